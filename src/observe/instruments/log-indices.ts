/** Metrics for this node's log indices (commit, applied, first, last) and log size. */

import type { RaftStatus } from '../../raft/index.ts';
import type { Registry } from '../metrics/registry.ts';
import type { Instrument } from './instrument.ts';
import type { RaftSource } from './raft-source.ts';

const indexGauges: [name: string, help: string, read: (status: RaftStatus) => number][] = [
  [
    'raft_commit_index',
    'The highest index that this node knows to be committed. On all nodes it should be about the same.',
    (now) => now.commitIndex,
  ],
  [
    'raft_applied_index',
    'The highest index that the state machine of this node has applied. Normally it is the commit index.',
    (now) => now.appliedIndex,
  ],
  [
    'raft_durable_index',
    'The highest index up to which the log is durable on this node.',
    (now) => now.durableIndex,
  ],
  [
    'raft_first_log_index',
    'The first index that the log retains; earlier entries are covered by a snapshot.',
    (now) => now.firstIndex,
  ],
  ['raft_last_log_index', 'The last index of the log, committed or not.', (now) => now.lastIndex],
  [
    'raft_log_entries',
    'How many entries the log retains. It grows until the next snapshot.',
    (now) => now.lastIndex - now.firstIndex + 1,
  ],
];

export function registerLogIndices(registry: Registry, source: RaftSource): Instrument {
  for (const [name, help, read] of indexGauges) {
    registry.collectGauge({ name, help }, () => {
      const now = source.status();
      return now === undefined ? undefined : read(now);
    });
  }
  registry.collectGauge(
    {
      name: 'raft_log_size_bytes',
      help: 'Size of all commands in the retained log, in bytes.',
      unit: 'bytes',
    },
    () => source.core?.log.entries.reduce((sum, { bytes }) => sum + bytes, 0),
  );
  const compacted = registry.counter({
    name: 'raft_log_compacted_entries_total',
    help: 'Entries that were deleted from the beginning of the log after a snapshot of this node.',
  });
  let base = 0;
  return {
    onLoaded(core) {
      base = core.log.baseIndex;
    },
    effects: {
      // A snapshot from the leader replaces the log, which does not count as compaction.
      restore(_, core) {
        base = core.log.baseIndex;
      },
      compact({ index }) {
        compacted.inc(Math.max(0, index - base));
        base = index;
      },
    },
  };
}
