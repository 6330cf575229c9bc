/**
 * The voters of an etcd cluster may have stopped at different log entries. Only voters with identical logs bootstrap
 * the new cluster together. If they are a majority, their log contains every acknowledged write. A voter with a
 * different log is outvoted: it discards its state and joins them.
 */

import { type Bootstrap, configuredAddresses } from './bootstrap.ts';
import type { PeerIntroduction } from './introduction.ts';

/**
 * Checks whether a majority of the members migrated from an etcd log that differs from this member's. Applies only
 * while this member has no cluster yet.
 *
 * @returns the bootstrap for joining the majority's cluster, or null if this member must keep its state
 */
export function bootstrapIfOutvoted(
  local: Bootstrap,
  responses: readonly PeerIntroduction[],
): Bootstrap | null {
  const { node, etcdLog } = local;
  const found = responses.find(
    (it) =>
      etcdLog !== undefined &&
      it.isNewest &&
      it.cluster !== local.cluster &&
      it.etcdLog?.cluster === etcdLog.cluster &&
      // If the peers' etcd log lacks entries that this member knows to be committed, they migrated from outdated
      // copies.
      it.etcdLog.lastChange >= etcdLog.committedChange &&
      it.members.some((member) => member.node === node && !member.hasStarted),
  );
  if (found === undefined) return null;
  const etcdPeerURLs = found.members.map((member) => [member.node, member.peerURLs] as const);
  const { cluster, first, level } = found;
  const addresses = configuredAddresses(new Map(etcdPeerURLs));
  return { cluster, node, first, level, addresses, etcdPeerURLs, isOutvoted: true };
}
