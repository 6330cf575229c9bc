/**
 * The voters of an etcd may have stopped at different entries. Only those with the same log found the new cluster, and
 * if they are a majority, that log has every acknowledged write. Another voter then drops its state, and joins them.
 */

import { type Bootstrap, statedAddresses } from './bootstrap.ts';
import type { Answer } from './introduction.ts';

/**
 * For a member that belongs to no cluster yet.
 *
 * @returns the bootstrap with which it joins the cluster of the others, or null if it must keep its state
 */
export function bootstrapIfOutvoted(own: Bootstrap, answers: readonly Answer[]): Bootstrap | null {
  const { node, etcdLog } = own;
  const found = answers.find(
    (it) =>
      etcdLog !== undefined &&
      it.isNewest &&
      it.cluster !== own.cluster &&
      it.etcdLog?.cluster === etcdLog.cluster &&
      // If the others' log ends before this member's committed changes, they have taken over old copies.
      it.etcdLog.lastChange >= etcdLog.committedChange &&
      it.members.some((member) => member.node === node && !member.hasStarted),
  );
  if (found === undefined) return null;
  const etcdPeerURLs = found.members.map((member) => [member.node, member.peerURLs] as const);
  const { cluster, first, level = 0 } = found;
  const addresses = statedAddresses(new Map(etcdPeerURLs));
  return { cluster, node, first, level, addresses, etcdPeerURLs, isOutvoted: true };
}
