/** Bugs that this project once had, and variants of the well-known bugs. */

import type { SeededBug } from '../seeded-bug.ts';

export const regressions: readonly SeededBug[] = [
  {
    number: 51,
    title: "a node's own older snapshot replaces a received one",
    note: 'Taking the snapshot took longer than receiving the other one.',
    file: 'raft/snapshots.ts',
    find: '  if (snapshots.latest !== null && snapshots.latest.index >= index) return;\n',
    replace: '',
    caughtBy: { rules: 'snapshots/older-local-snapshot-is-ignored-after-install' },
  },
  {
    number: 52,
    title: 'an ack that arrives after a later one lowers the match index',
    note: 'The leader forgets which entries are durable.',
    file: 'raft/progress.ts',
    find: '  if (matchIndex < progress.matchIndex) return;\n',
    replace: '',
    caughtBy: { rules: 'replication/stale-ack-is-ignored' },
  },
  {
    number: 53,
    title: 'match indices are sorted as strings',
    note: "This is JavaScript's default order, in which 9 comes after 10.",
    file: 'raft/quorum.ts',
    find: '(values[at - 1] ?? 0) < value; at--',
    replace: 'String(values[at - 1] ?? 0) < String(value); at--',
    caughtBy: { rules: 'commitment/indices-are-compared-as-numbers' },
  },
  {
    number: 54,
    title: 'the reply to a heartbeat counts entries that are not yet durable',
    note: 'Like 35, but through replies to heartbeats.',
    seen: 'https://github.com/cloud-software-foundation/c5/issues/263',
    file: 'raft/follower.ts',
    find: 'matchIndex: minIndex(state.verifiedIndex, state.durability.durableIndex),',
    replace: 'matchIndex: state.verifiedIndex,',
    caughtBy: { rules: 'durability/heartbeat-acks-only-durable-entries' },
  },
  {
    number: 55,
    title: 'chunks from two leaders are joined into one snapshot',
    note: 'Snapshots of the same entries may have different bytes.',
    file: 'raft/roles.ts',
    find: '  state.snapshots.receiving = null;\n',
    replace: '',
    caughtBy: {
      stories:
        'raft/regressions.test: snapshot chunks from two different leaders are never combined',
    },
  },
  {
    number: 56,
    title: 'a removed leader transfers leadership to a voter that cannot win',
    note: 'The voter has a higher priority, but lacks the last entries.',
    file: 'raft/transfer.ts',
    find: 'find(({ matchIndex }) => matchIndex === last)?.peer ?? null;',
    replace: 'find(({ matchIndex }) => matchIndex <= last)?.peer ?? null;',
    caughtBy: {
      stories:
        'raft/regressions.test: ' +
        'a removed leader sends TimeoutNow only to a voter with the complete log',
    },
  },
  {
    number: 57,
    title: 'a single voter with a slow disk campaigns for ever',
    note: 'It starts the next election before its own vote is durable.',
    file: 'raft/elections.ts',
    find: "role.kind === 'follower' && !hasLiveLeader(state) && !isBoundByLease(state);",
    replace: '!hasLiveLeader(state) && !isBoundByLease(state);',
    caughtBy: {
      stories:
        'raft/regressions.test: ' +
        'a sole voter becomes leader even if a disk write takes longer than a tick',
    },
  },
  {
    number: 58,
    title: 'a voter that becomes the only one breaks the lease of its leader',
    note: 'It does not wait for an election timeout, although it has just replied to a leader.',
    file: 'raft/elections.ts',
    find: "role.kind === 'follower' && !hasLiveLeader(state) && !isBoundByLease(state);",
    replace: "role.kind === 'follower';",
    caughtBy: {
      stories:
        'raft/regressions.test: ' +
        "a follower that becomes the sole voter still respects the leader's lease",
    },
  },
  {
    number: 59,
    title: 'a leader under load replaces the snapshot that it is sending',
    note: 'The follower starts again each time, and never catches up.',
    file: 'raft/snapshots.ts',
    find: 'const thresholdFactorWhileSending = 8;',
    replace: 'const thresholdFactorWhileSending = 1;',
    caughtBy: {
      stories:
        'raft/regressions.test: ' +
        'a leader under load does not replace the snapshot that it is sending',
    },
  },
  {
    number: 60,
    title: 'a lease expires because the start times of heartbeat rounds are dropped',
    note: 'More rounds begin within one round trip than the leader keeps start times for.',
    file: 'raft/rounds.ts',
    find: '  if (starts.at(-1)?.ticks === start.ticks) return;\n',
    replace: '',
    caughtBy: {
      stories:
        'raft/regressions.test: ' +
        'a lease remains valid when many heartbeat rounds start within one round trip',
    },
  },
  {
    number: 61,
    title: 'entries that were deleted before they were durable are acknowledged',
    note:
      'Two leaders sent appends between two writes. The first gets an ack for deleted ' +
      'entries.',
    file: 'raft/durability.ts',
    find: '  capDurableIndex(durability, lastKeptIndex);\n  withdrawAcknowledgements(state, lastKeptIndex);\n',
    replace: '  capDurableIndex(durability, lastKeptIndex);\n',
    caughtBy: { rules: 'durability/entries-truncated-before-sync-are-not-acked' },
  },
  {
    number: 62,
    title:
      'a restarted node accepts a response to a request that its previous incarnation forwarded',
    note: 'Every incarnation numbers its attempts from the same value.',
    file: 'replica/dispatcher.ts',
    find: 'const incarnation = options.incarnation ?? randomIncarnation(createRandom(options.seed));',
    replace: 'const incarnation = 1;',
    caughtBy: {
      stories:
        'replica/exactly-once.test: ' +
        'a restarted node ignores responses to commands forwarded before the restart',
    },
  },
  {
    number: 63,
    title: 'a restarted node counts a response to a pre-vote of its previous incarnation',
    note: 'Every incarnation numbers its pre-vote rounds from the same value.',
    file: 'raft/raft.ts',
    find: 'preVoteRound: firstSequence,',
    replace: 'preVoteRound: 0,',
    caughtBy: { rules: 'prevote/response-from-before-restart-is-ignored' },
  },
];
