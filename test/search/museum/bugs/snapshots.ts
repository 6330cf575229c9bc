/** Bugs in taking and installing snapshots. */

import type { SeededBug } from '../seeded-bug.ts';

export const snapshots: readonly SeededBug[] = [
  {
    number: 18,
    title: 'a stale snapshot rolls the state back',
    note:
      'The snapshot was delayed, and all its entries are already applied. An assertion in the ' +
      'core halts the node.',
    seen: 'https://github.com/etcd-io/etcd/pull/1763',
    file: 'raft/snapshots.ts',
    find: `    snapshot.index <= state.commitIndex ||
    (snapshot.index`,
    replace: '    (snapshot.index',
    caughtBy: { rules: 'snapshots/snapshot-within-commit-index-is-ignored' },
  },
  {
    number: 19,
    title: 'installing a snapshot keeps a conflicting log suffix',
    note: 'Entries after one that conflicts with the snapshot were never committed. (Figure 13)',
    file: 'raft/log.ts',
    find: '  log.entries.length = 0;\n',
    replace: '  log.entries.splice(0, index - log.baseIndex);\n',
    caughtBy: { rules: 'snapshots/snapshot-replaces-entire-conflicting-log' },
  },
  {
    number: 45,
    title: "a snapshot's index is behind its state",
    note: 'The snapshot contains more than its index says, so a restart applies commands again.',
    seen: 'https://github.com/MartinKalema/horizontal-scaling-convex/pull/295',
    file: 'raft/snapshots.ts',
    find: 'const { snapshots, applyingIndex } = state;',
    replace: 'const { snapshots, appliedIndex: applyingIndex } = state;',
    caughtBy: {
      rules: 'snapshots/snapshot-records-its-last-index',
      stories:
        'raft/snapshots.test: reaching snapshotBytes triggers a snapshot, even with few entries',
    },
  },
];
