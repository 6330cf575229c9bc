/**
 * A read needs a quorum's response to a heartbeat, but the core sends one to every follower. This module holds back the
 * heartbeats that the quorum does not need, and sends only the latest. With three nodes, that halves a read's messages.
 *
 * A follower is *spare* if those who have answered a later round form a quorum with the leader. If one of them stops
 * answering, the spare follower overtakes it. To the core, all this looks like a delay in the network.
 */

import { hasQuorum, type NodeId, type RaftView } from '../../raft/index.ts';
import type { Clock, PeerMessage, Transport } from '../../replica/index.ts';

/** How long a heartbeat is held. A read loses this time if a follower of the quorum stops answering. */
export const holdMs = 2;

export function withSpareHeartbeats<Command, Result>(
  transport: Omit<Transport<Command, Result>, 'flush'>,
  clock: Pick<Clock, 'after'>,
  view: RaftView,
): Transport<Command, Result> {
  const held = new Map<NodeId, PeerMessage<Command, Result>>();
  const release = (): void => {
    for (const message of held.values()) transport.send(message);
    held.clear();
  };
  return {
    send(message) {
      if (message.kind !== 'heartbeatRequest' || !isSpare(message.to, view))
        return transport.send(message);
      if (held.size === 0) clock.after(holdMs, release);
      held.set(message.to, message);
    },
    reaches: (node) => transport.reaches?.(node) ?? true,
    stop() {
      held.clear();
      transport.stop?.();
    },
  };
}

function isSpare(follower: NodeId, { id, role, memberships }: RaftView): boolean {
  const membership = memberships.at(-1)?.membership;
  if (role.kind !== 'leader' || role.reads.length === 0 || membership === undefined) return false;
  const roundOf = (node: NodeId): number =>
    role.progress.find(({ peer }) => peer === node)?.ackedRound ?? 0;
  const round = roundOf(follower);
  return hasQuorum(membership, (voter) => voter === id || roundOf(voter) > round);
}
