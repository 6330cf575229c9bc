/** Defects that this project had once, and variants of what is in the list. */

import type { Exhibit } from '../exhibit.ts';

export const foundHere: readonly Exhibit[] = [
  {
    number: 51,
    title: "a node's own older snapshot takes the place of a received one",
    note: 'Taking the snapshot took longer than receiving the other one.',
    file: 'raft/snapshots.ts',
    find: '  if (snapshots.latest !== null && snapshots.latest.index >= index) return;\n',
    replace: '',
    caughtBy: { rules: 'snapshots/own-older-snapshot-comes-too-late' },
  },
  {
    number: 52,
    title: 'an ack that arrives after a later one lowers the match index',
    note: 'The leader forgets which entries are durable.',
    file: 'raft/progress.ts',
    find: '  if (matchIndex < progress.matchIndex) return; // an answer that was overtaken\n',
    replace: '',
    caughtBy: { rules: 'replication/stale-ack-is-ignored' },
  },
  {
    number: 53,
    title: 'match indices are sorted as texts',
    note: "This is JavaScript's default order, in which 9 comes after 10.",
    file: 'raft/quorum.ts',
    find: '(values[at - 1] ?? 0) < value; at--',
    replace: 'String(values[at - 1] ?? 0) < String(value); at--',
    caughtBy: { rules: 'commitment/ten-is-more-than-nine' },
  },
  {
    number: 54,
    title: 'the reply to a heartbeat counts entries that are not yet durable',
    note: 'Like 35, but through replies to heartbeats.',
    seen: 'https://github.com/cloud-software-foundation/c5/issues/263',
    file: 'raft/follower.ts',
    find: 'matchIndex: earlier(state.verifiedIndex, state.durability.durableIndex),',
    replace: 'matchIndex: state.verifiedIndex,',
    caughtBy: { rules: 'durability/heartbeat-is-answered-for-what-is-durable' },
  },
  {
    number: 55,
    title: "parts of two leaders' snapshots are joined to one snapshot",
    note: 'Snapshots of the same entries may have different bytes.',
    file: 'raft/roles.ts',
    find: '  state.snapshots.receiving = null;\n',
    replace: '',
    caughtBy: {
      stories: 'raft/regressions.test: parts of two leaders are not put together to one snapshot',
    },
  },
  {
    number: 56,
    title: 'a removed leader hands over to a voter that cannot win',
    note: 'The voter has a higher priority, but lacks the last entries.',
    file: 'raft/transfer.ts',
    find: 'find(({ matchIndex }) => matchIndex === last)?.peer ?? null;',
    replace: 'find(({ matchIndex }) => matchIndex <= last)?.peer ?? null;',
    caughtBy: {
      stories: 'raft/regressions.test: a removed leader tells only a voter that can win',
    },
  },
  {
    number: 57,
    title: 'a single voter with a slow disk campaigns for ever',
    note: 'It does not wait for its own vote.',
    file: 'raft/elections.ts',
    find: "role.kind === 'follower' && !hearsLeader(state) && !isBoundByLease(state);",
    replace: '!hearsLeader(state) && !isBoundByLease(state);',
    caughtBy: {
      stories:
        'raft/regressions.test: a single voter leads although its disk takes longer than a tick',
    },
  },
  {
    number: 58,
    title: 'a voter that becomes the only one breaks the lease of its leader',
    note: 'It does not wait for an election timeout, although it has just replied to a leader.',
    file: 'raft/elections.ts',
    find: "role.kind === 'follower' && !hearsLeader(state) && !isBoundByLease(state);",
    replace: "role.kind === 'follower';",
    caughtBy: {
      stories:
        'raft/regressions.test: ' +
        'a voter that becomes the only one does not break the lease of its leader',
    },
  },
  {
    number: 59,
    title: 'a leader under load replaces the snapshot that it is sending',
    note: 'The follower starts again each time, and never catches up.',
    file: 'raft/snapshots.ts',
    find: 'const patienceWhileSending = 8;',
    replace: 'const patienceWhileSending = 1;',
    caughtBy: {
      stories:
        'raft/regressions.test: ' +
        'a leader under load does not replace the snapshot that it is sending',
    },
  },
  {
    number: 60,
    title: 'a lease ends because the start times of rounds are forgotten',
    note: 'More rounds began within one round trip than the leader remembered.',
    file: 'raft/timing/round-trips.ts',
    find: '  if (starts.at(-1)?.ticks === start.ticks) return;\n',
    replace: '',
    caughtBy: {
      stories: 'raft/regressions.test: a lease outlives many rounds in one round trip',
    },
  },
  {
    number: 61,
    title: 'entries that were deleted before they were durable are acknowledged',
    note:
      'Two leaders sent appends between two writes. The first gets an ack for deleted ' +
      'entries.',
    file: 'raft/durability.ts',
    find: '  distrustAfter(durability, kept);\n  withdrawAcknowledgements(state, kept);\n',
    replace: '  distrustAfter(durability, kept);\n',
    caughtBy: { rules: 'durability/deleted-before-durable-is-not-acknowledged' },
  },
  {
    number: 62,
    title: 'an answer to a request that an earlier life forwarded is accepted by this life',
    note: 'Each life of a node numbered its attempts from the same number.',
    file: 'replica/replica.ts',
    find: 'life: drawLife(createRandom(seed)),',
    replace: 'life: 1,',
    caughtBy: {
      stories:
        'replica/exactly-once.test: ' +
        'an answer to what an earlier life has forwarded is not taken for one of this life',
    },
  },
  {
    number: 63,
    title: 'a reply to a pre-vote of an earlier life of the node counts',
    note: 'Each life numbered its rounds from the same number.',
    file: 'raft/raft.ts',
    find: 'preVoteRound: firstNumber,',
    replace: 'preVoteRound: 0,',
    caughtBy: { rules: 'prevote/answer-to-an-earlier-life' },
  },
];
