/** Metrics for leader step-downs and leadership transfers. */

import type { RequestId } from '../../raft/index.ts';
import type { Registry } from '../metrics/registry.ts';
import type { Instrument } from './instrument.ts';
import { counterOf } from './label-values.ts';
import type { RaftSource } from './raft-source.ts';

const reasons = [
  'higherTerm',
  'quorumLost',
  'removed',
  'transfer',
  'storage',
  'internalError',
] as const;

const results = ['done', 'timedOut', 'leadershipLost', 'refused'] as const;

export function registerLeadership(registry: Registry, source: RaftSource): Instrument {
  const stepDowns = counterOf(
    registry,
    {
      name: 'raft_step_downs_total',
      help: 'Times that this node stepped down as leader, by reason: it saw a higher term, lost its quorum, was removed from the cluster or transferred leadership; or its log store ("storage") or state machine ("internal_error") failed, which stops the node permanently. Normally only transfers.',
      labels: ['reason'],
    },
    reasons,
  );
  const transfers = counterOf(
    registry,
    {
      name: 'raft_leadership_transfers_total',
      help: 'Leadership transfers attempted by this node, by result. A transfer is refused if this node is not the leader, or the target cannot become leader.',
      labels: ['result'],
    },
    results,
  );
  /** The leadership transfer in progress, compared by identity: the Raft core keeps one object per transfer. */
  let activeTransfer: object | null = null;
  /** Transfer requests that the core has not answered yet. They come from operators, so the set stays small. */
  const pendingRequests = new Set<RequestId>();
  return {
    inputs: { transferLeadership: ({ requestId }) => void pendingRequests.add(requestId) },
    onStep(_, { role }) {
      // If the role has changed, onRoleChange reports how the transfer ended.
      if (role.kind !== 'leader' || role.transfer === activeTransfer) return;
      if (activeTransfer !== null) transfers.timedOut.inc();
      activeTransfer = role.transfer;
    },
    effects: {
      transferred: ({ requestId }) => void pendingRequests.delete(requestId),
      refuse({ requestId, refusal }) {
        if (pendingRequests.delete(requestId) && refusal.definite) transfers.refused.inc();
      },
    },
    onRoleChange({ previousRole, reason }) {
      if (previousRole !== 'leader') return;
      const isTransferred = activeTransfer !== null && reason === 'higherTerm';
      if (activeTransfer !== null) transfers[isTransferred ? 'done' : 'leadershipLost'].inc();
      activeTransfer = null;
      if (isTransferred) stepDowns.transfer.inc();
      else if (reason === 'quorumLost' || reason === 'removed') stepDowns[reason].inc();
      else stepDowns.higherTerm.inc();
    },
    onHalted() {
      const status = source.core;
      if (status?.role.kind !== 'leader') return;
      if (activeTransfer !== null) transfers.leadershipLost.inc();
      activeTransfer = null;
      stepDowns[status.haltReason === null ? 'internalError' : 'storage'].inc();
    },
  };
}
