/** The models that `raftwright explore` checks. Each one targets a particular class of bugs. */

import { asNodeId, type MessageKind, type NodeId } from '../../../raft/index.ts';
import { a, b, c, type PreludeStep, startOf, type World, worldOf } from './world.ts';

const abc = [a, b, c];
const votes: readonly MessageKind[] = ['voteRequest', 'voteResponse'];

function timeout(node: NodeId): PreludeStep {
  return { kind: 'act', node, action: { kind: 'timeout' } };
}

/** Returns setup steps that elect `node`, and leave its first messages as leader undelivered. */
function electionSteps(node: NodeId, among: readonly NodeId[]): readonly PreludeStep[] {
  return [timeout(node), { kind: 'settle', among, only: votes }];
}

/** Returns setup steps that elect `node`, and deliver all messages between the nodes in `among`. */
function stableLeaderSteps(node: NodeId, among: readonly NodeId[]): readonly PreludeStep[] {
  return [
    ...electionSteps(node, among),
    { kind: 'settle', among },
    { kind: 'act', node, action: { kind: 'heartbeat' } },
    { kind: 'settle', among },
    { kind: 'lose' },
  ];
}

/**
 * Figure 8 (c) of the Raft paper, with three nodes. Node c led term 3, but did not replicate its entry. Node a has won
 * term 4, and is about to replicate its entry from term 2.
 */
const figure8 = {
  ids: abc,
  starts: [
    startOf(a, { term: 3, log: [1, 2] }),
    startOf(b, { term: 3, votedFor: c, log: [1] }),
    startOf(c, { term: 3, votedFor: c, log: [1, 3] }),
  ],
  settings: { maxAppendEntries: 1 },
  prelude: electionSteps(a, [a, b]),
  mayTimeOut: [c],
};

const electionWorlds: readonly World[] = [
  worldOf({
    name: 'elections',
    description: 'Three nodes campaign against each other, and one may crash.',
    ids: abc,
    budgets: { timeouts: 2, crashes: 1 },
  }),
  worldOf({
    name: 'plain-elections',
    description: 'Three nodes campaign without pre-vote and check-quorum, as in Figure 2.',
    ids: abc,
    settings: { preVote: false, checkQuorum: false },
    budgets: { timeouts: 2 },
  }),
  worldOf({
    name: 'pre-votes',
    description:
      'Pre-votes are sent as messages instead of always being granted, and may arrive late or from an earlier round.',
    ids: abc,
    preVotes: 'asked',
    budgets: { timeouts: 2 },
  }),
  worldOf({
    name: 'late-votes',
    description: 'Votes from an earlier election arrive during a later one.',
    ids: abc,
    budgets: { timeouts: 3 },
    mayTimeOut: [a, b],
    maxInFlight: 5,
  }),
  worldOf({
    name: 'repeated-votes',
    description: 'Two of four voters are up, and duplicated votes must not add up to a majority.',
    ids: [a, b],
    voters: [a, b, c, asNodeId('d')],
    slowDisks: [a, b],
    budgets: { timeouts: 2, duplicates: 3, crashes: 1 },
  }),
  worldOf({
    name: 'alone',
    description:
      'A single voter wins with its own vote, once its slow disk has persisted the vote.',
    ids: [a],
    slowDisks: [a],
    budgets: { timeouts: 3, crashes: 2, proposals: 3 },
  }),
  worldOf({
    name: 'slow-votes',
    description: 'A voter with a slow disk crashes between two campaigns.',
    ids: abc,
    slowDisks: [b],
    budgets: { timeouts: 2, crashes: 1 },
    mayTimeOut: [a, c],
    mayCrash: [b],
  }),
  worldOf({
    name: 'two-slow-disks',
    description: 'Two nodes with slow disks interleave elections, proposals and crashes.',
    ids: [a, b],
    slowDisks: [a, b],
    budgets: { timeouts: 2, proposals: 1, crashes: 1, heartbeats: 1 },
  }),
  worldOf({
    name: 'longer-log',
    description:
      'In an election, a long log that ends in an old term loses to a short log that ends in a later term.',
    ids: abc,
    starts: [
      startOf(a, { term: 1, log: [1] }),
      startOf(b, { term: 2, log: [1, 1, 1] }),
      startOf(c, { term: 1, log: [1] }),
    ],
    prelude: electionSteps(a, [a, c]),
    budgets: { timeouts: 1 },
    mayTimeOut: [b],
    maxInFlight: 6,
  }),
];

const logWorlds: readonly World[] = [
  worldOf({
    ...figure8,
    name: 'figure-8',
    description:
      'Figure 8 of the paper: replication to a majority does not commit an entry of an earlier term.',
    budgets: { timeouts: 1 },
    maxInFlight: 5,
  }),
  worldOf({
    ...figure8,
    name: 'overwritten',
    description: 'A disk write completes after a new leader has overwritten its entries.',
    slowDisks: [b],
    budgets: { timeouts: 1 },
    maxInFlight: 5,
  }),
  worldOf({
    ...figure8,
    name: 'old-verified',
    description:
      "A log prefix that matched an earlier leader's log need not match a later leader's.",
    prelude: [
      ...electionSteps(a, [a, b]),
      { kind: 'settle', among: [a, b], only: ['appendRequest'] },
      { kind: 'lose' },
      timeout(c),
      { kind: 'lose' },
      ...electionSteps(c, [b, c]),
    ],
    budgets: { heartbeats: 1 },
    maxInFlight: 6,
  }),
  worldOf({
    name: 'conflicts',
    description: 'A follower has conflicting entries, and appends are duplicated and reordered.',
    ids: [a, b],
    starts: [startOf(a, { term: 3, log: [1, 2] }), startOf(b, { term: 3, log: [1, 1, 1] })],
    settings: { maxAppendEntries: 1 },
    prelude: electionSteps(a, [a, b]),
    budgets: { proposals: 1, heartbeats: 1, duplicates: 1 },
    maxInFlight: 4,
  }),
  worldOf({
    name: 'stale-answers',
    description: 'Responses are delayed and duplicated, even across a crash or a change of term.',
    ids: [a, b],
    prelude: stableLeaderSteps(a, [a, b]),
    budgets: { timeouts: 1, proposals: 1, heartbeats: 2, crashes: 1, duplicates: 1 },
  }),
  worldOf({
    name: 'snapshots',
    description: 'A learner is caught up by snapshots and entries, in whatever order they arrive.',
    ids: [a, b],
    voters: [a],
    learners: [b],
    settings: { snapshotEntries: 1, trailingEntries: 0 },
    prelude: electionSteps(a, [a]),
    budgets: { proposals: 2, duplicates: 1, crashes: 1 },
    mayCrash: [b],
  }),
  worldOf({
    name: 'lagging-voter',
    description: 'A lagging voter receives a snapshot, while another leader may be elected.',
    ids: abc,
    starts: [
      startOf(a, { term: 1, log: [1] }),
      startOf(b, { term: 1, log: [1] }),
      startOf(c, { term: 1, log: [1, 1, 1] }),
    ],
    settings: { snapshotEntries: 2, trailingEntries: 0 },
    prelude: [...stableLeaderSteps(a, [a, b])],
    budgets: { timeouts: 1, proposals: 1 },
    mayTimeOut: [b],
    maxInFlight: 5,
  }),
];

const requestWorlds: readonly World[] = [
  worldOf({
    name: 'deposed-reads',
    description:
      'A leader receives a read request while another leader is elected and commits entries.',
    ids: abc,
    prelude: stableLeaderSteps(a, abc),
    budgets: { timeouts: 1, reads: 1 },
    mayTimeOut: [b],
  }),
  worldOf({
    name: 'new-leader-reads',
    description: 'A new leader receives a read request before it knows the commit index.',
    ids: abc,
    prelude: [...electionSteps(a, abc), { kind: 'settle', among: abc }],
    budgets: { timeouts: 1, proposals: 1, reads: 1 },
    mayTimeOut: [b],
    mayRead: [b],
    maxInFlight: 6,
  }),
  worldOf({
    name: 'follower-reads',
    description:
      'A follower asks for read indices, crashes and asks again, while entries are committed.',
    ids: [a, b],
    prelude: stableLeaderSteps(a, [a, b]),
    budgets: { proposals: 1, reads: 2, crashes: 1, timeouts: 1 },
    mayRead: [b],
    mayCrash: [b],
    mayTimeOut: [b],
  }),
  worldOf({
    name: 'late-questions',
    description:
      'A delayed or duplicated read index request arrives after its sender has helped to elect another leader.',
    ids: abc,
    prelude: stableLeaderSteps(a, abc),
    budgets: { timeouts: 1, proposals: 1, reads: 2, duplicates: 1 },
    mayRead: [b],
    mayTimeOut: [c],
    maxInFlight: 4,
  }),
  worldOf({
    name: 'old-rounds',
    description:
      'A heartbeat response from an earlier term does not confirm a read in a later term.',
    ids: abc,
    prelude: [
      ...stableLeaderSteps(a, abc),
      { kind: 'act', node: a, action: { kind: 'heartbeat' } },
      { kind: 'settle', among: [a, b], only: ['heartbeatRequest'] },
      timeout(a),
      timeout(a),
      { kind: 'settle', among: abc, only: votes },
      { kind: 'settle', among: abc, only: ['appendRequest', 'appendResponse'] },
      { kind: 'act', node: a, action: { kind: 'heartbeat' } },
    ],
    budgets: { timeouts: 1, reads: 1 },
    mayTimeOut: [c],
    mayRead: [a],
    maxInFlight: 8,
  }),
  worldOf({
    name: 'transfer',
    description:
      'A leader receives a proposal during a leadership transfer, and may abort the transfer.',
    ids: abc,
    prelude: stableLeaderSteps(a, abc),
    transferTargets: abc,
    budgets: { transfers: 1, proposals: 1, heartbeats: 1 },
    maxInFlight: 6,
  }),
];

const membershipWorlds: readonly World[] = [
  worldOf({
    name: 'third-voter',
    description: 'The cluster grows from two voters to three, with an election during the change.',
    ids: abc,
    voters: [a, b],
    prelude: stableLeaderSteps(a, [a, b]),
    changes: [{ voters: abc, learners: [] }],
    budgets: { changes: 1, timeouts: 1 },
    mayTimeOut: [b],
  }),
  worldOf({
    name: 'replacement',
    description: 'A new voter replaces an old voter that has a slow disk and may crash.',
    ids: [a, b],
    voters: [a],
    slowDisks: [a],
    prelude: stableLeaderSteps(a, [a]),
    changes: [{ voters: [b], learners: [] }],
    budgets: { changes: 1, timeouts: 2, crashes: 1 },
    maxInFlight: 4,
  }),
  worldOf({
    name: 'hasty-changes',
    description:
      'Two successive leaders receive membership changes before they know the commit index.',
    ids: abc,
    voters: [a, b],
    prelude: stableLeaderSteps(a, [a, b]),
    changes: [
      { voters: [a], learners: [] },
      { voters: [b], learners: [] },
    ],
    budgets: { changes: 2, timeouts: 2 },
    mayTimeOut: [a, b],
    maxInFlight: 6,
  }),
  worldOf({
    name: 'forgotten-change',
    description: "An unreplicated membership change is overwritten by the next leader's change.",
    ids: abc,
    prelude: [
      ...stableLeaderSteps(a, abc),
      {
        kind: 'act',
        node: a,
        action: { kind: 'change', request: 300, voters: [a, b], learners: [] },
      },
      { kind: 'lose' },
    ],
    changes: [{ voters: [b, c], learners: [] }],
    budgets: { changes: 1, timeouts: 1 },
    mayTimeOut: [b],
    maxInFlight: 6,
  }),
  worldOf({
    name: 'membership-snapshots',
    description: 'A learner that is being promoted receives the membership through snapshots.',
    ids: [a, b],
    voters: [a],
    settings: { snapshotEntries: 1, trailingEntries: 0 },
    prelude: stableLeaderSteps(a, [a]),
    changes: [
      { voters: [a], learners: [b] },
      { voters: [a, b], learners: [] },
    ],
    budgets: { changes: 2, crashes: 1 },
  }),
];

export const worlds: readonly World[] = [
  ...electionWorlds,
  ...logWorlds,
  ...requestWorlds,
  ...membershipWorlds,
];
