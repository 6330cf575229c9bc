/** Metrics of why this node starts elections. */

import type { NodeId } from '../../raft/index.ts';
import { defaultTickMs } from '../../replica/index.ts';
import type { Registry } from '../metrics/registry.ts';
import type { Instrument } from './instrument.ts';
import { counterOf } from './label-values.ts';
import type { RaftSource } from './raft-source.ts';

const reasons = [
  'startup',
  'leaderSilent',
  'leaderSteppedDown',
  'quorumLost',
  'noWinner',
  'transfer',
] as const;

export function registerElectionReasons(registry: Registry, source: RaftSource): Instrument {
  const elections = counterOf(
    registry,
    {
      name: 'raft_election_reasons_total',
      help: 'Elections started by this node, by reason: it had seen no leader since its "startup"; the leader was silent for the election timeout, or had stepped down; this node was the leader, and lost its quorum; the previous election had no winner that this node has heard of; or the leader asked for a "transfer".',
      labels: ['reason'],
    },
    reasons,
  );
  registry.collectGauge(
    {
      name: 'raft_election_timeout_seconds',
      help: 'The current base election timeout, in seconds. The node waits for a random time of at least this length. It adapts to the latency of the network, and to stalls of the processes.',
      unit: 'seconds',
    },
    () => (source.core ? (source.core.timers.electionTicks * defaultTickMs) / 1000 : undefined),
  );
  /** The reason of this node's next election. */
  let next: (typeof reasons)[number] = 'startup';
  let knownLeader: NodeId | null = null;
  return {
    received: {
      preVoteRequest({ from, term }) {
        if (from === knownLeader && term > (source.core?.currentTerm ?? 0))
          next = 'leaderSteppedDown';
      },
    },
    onRoleChange({ role, leader, reason }) {
      if (role === 'candidate') elections[reason === 'transferReceived' ? 'transfer' : next].inc();
      if (leader !== null) next = 'leaderSilent';
      else if (reason === 'quorumLost') next = 'quorumLost';
      else if (role === 'candidate' || reason === 'higherTerm') next = 'noWinner';
      knownLeader = leader;
    },
  };
}
