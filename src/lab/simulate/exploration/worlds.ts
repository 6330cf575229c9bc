/** The models that `raftwright explore` checks. Each one targets a particular class of bugs. */

import { asNodeId, type MessageKind, type NodeId } from '../../../raft/index.ts';
import { a, b, c, type PreludeStep, startOf, type World, worldOf } from './world.ts';

const abc = [a, b, c];
const votes: readonly MessageKind[] = ['voteRequest', 'voteResponse'];

function timeout(node: NodeId): PreludeStep {
  return { kind: 'act', node, action: { kind: 'timeout' } };
}

/** Returns setup steps that elect `node`, and leave its first messages as leader undelivered. */
function elected(node: NodeId, among: readonly NodeId[]): readonly PreludeStep[] {
  return [timeout(node), { kind: 'settle', among, only: votes }];
}

/** Returns setup steps that elect `node`, and deliver all messages between the nodes in `among`. */
function settled(node: NodeId, among: readonly NodeId[]): readonly PreludeStep[] {
  return [
    ...elected(node, among),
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
  prelude: elected(a, [a, b]),
  mayTimeOut: [c],
};

const electionWorlds: readonly World[] = [
  worldOf({
    name: 'elections',
    aim: 'Three nodes campaign against each other, and one may crash.',
    ids: abc,
    budgets: { timeouts: 2, crashes: 1 },
  }),
  worldOf({
    name: 'pre-votes',
    aim: 'Pre-votes are real messages, which may arrive late or from an earlier round.',
    ids: abc,
    preVotes: 'asked',
    budgets: { timeouts: 2 },
  }),
  worldOf({
    name: 'late-votes',
    aim: 'Votes from an earlier election arrive during a later one.',
    ids: abc,
    budgets: { timeouts: 3 },
    mayTimeOut: [a, b],
    maxInFlight: 5,
  }),
  worldOf({
    name: 'repeated-votes',
    aim: 'Two of four voters are up, and duplicated votes must not add up to a majority.',
    ids: [a, b],
    voters: [a, b, c, asNodeId('d')],
    slowDisks: [a, b],
    budgets: { timeouts: 2, duplicates: 3, crashes: 1 },
  }),
  worldOf({
    name: 'alone',
    aim: 'A single voter wins with its own vote, once its slow disk has persisted the vote.',
    ids: [a],
    slowDisks: [a],
    budgets: { timeouts: 3, crashes: 2, proposals: 3 },
  }),
  worldOf({
    name: 'slow-votes',
    aim: 'A voter with a slow disk crashes between two campaigns.',
    ids: abc,
    slowDisks: [b],
    budgets: { timeouts: 2, crashes: 1 },
    mayTimeOut: [a, c],
    mayCrash: [b],
  }),
  worldOf({
    name: 'two-slow-disks',
    aim: 'Two nodes with slow disks interleave elections, proposals and crashes.',
    ids: [a, b],
    slowDisks: [a, b],
    budgets: { timeouts: 2, proposals: 1, crashes: 1, heartbeats: 1 },
  }),
  worldOf({
    name: 'longer-log',
    aim: 'In an election, a long log that ends in an old term loses to a short log that ends in a later term.',
    ids: abc,
    starts: [
      startOf(a, { term: 1, log: [1] }),
      startOf(b, { term: 2, log: [1, 1, 1] }),
      startOf(c, { term: 1, log: [1] }),
    ],
    prelude: elected(a, [a, c]),
    budgets: { timeouts: 1 },
    mayTimeOut: [b],
    maxInFlight: 6,
  }),
];

const logWorlds: readonly World[] = [
  worldOf({
    ...figure8,
    name: 'figure-8',
    aim: 'Figure 8 of the paper: replication to a majority does not commit an entry of an earlier term.',
    budgets: { timeouts: 1 },
    maxInFlight: 5,
  }),
  worldOf({
    ...figure8,
    name: 'overwritten',
    aim: 'A disk write completes after a new leader has overwritten its entries.',
    slowDisks: [b],
    budgets: { timeouts: 1 },
    maxInFlight: 5,
  }),
  worldOf({
    ...figure8,
    name: 'old-verified',
    aim: "A log prefix that matched an earlier leader's log need not match a later leader's.",
    prelude: [
      ...elected(a, [a, b]),
      { kind: 'settle', among: [a, b], only: ['appendRequest'] },
      { kind: 'lose' },
      timeout(c),
      { kind: 'lose' },
      ...elected(c, [b, c]),
    ],
    budgets: { heartbeats: 1 },
    maxInFlight: 6,
  }),
  worldOf({
    name: 'conflicts',
    aim: 'A follower has conflicting entries, and appends are duplicated and reordered.',
    ids: [a, b],
    starts: [startOf(a, { term: 3, log: [1, 2] }), startOf(b, { term: 3, log: [1, 1, 1] })],
    settings: { maxAppendEntries: 1 },
    prelude: elected(a, [a, b]),
    budgets: { proposals: 1, heartbeats: 1, duplicates: 1 },
    maxInFlight: 4,
  }),
  worldOf({
    name: 'stale-answers',
    aim: 'Responses are delayed and duplicated, even across a crash or a change of term.',
    ids: [a, b],
    prelude: settled(a, [a, b]),
    budgets: { timeouts: 1, proposals: 1, heartbeats: 2, crashes: 1, duplicates: 1 },
  }),
  worldOf({
    name: 'snapshots',
    aim: 'A learner is caught up by snapshots and entries, in whatever order they arrive.',
    ids: [a, b],
    voters: [a],
    learners: [b],
    settings: { snapshotEntries: 1, trailingEntries: 0 },
    prelude: elected(a, [a]),
    budgets: { proposals: 2, duplicates: 1, crashes: 1 },
    mayCrash: [b],
  }),
  worldOf({
    name: 'lagging-voter',
    aim: 'A lagging voter receives a snapshot, while another leader may be elected.',
    ids: abc,
    starts: [
      startOf(a, { term: 1, log: [1] }),
      startOf(b, { term: 1, log: [1] }),
      startOf(c, { term: 1, log: [1, 1, 1] }),
    ],
    settings: { snapshotEntries: 2, trailingEntries: 0 },
    prelude: [...settled(a, [a, b])],
    budgets: { timeouts: 1, proposals: 1 },
    mayTimeOut: [b],
    maxInFlight: 5,
  }),
];

const requestWorlds: readonly World[] = [
  worldOf({
    name: 'deposed-reads',
    aim: 'A leader receives a read request while another leader is elected and commits entries.',
    ids: abc,
    prelude: settled(a, abc),
    budgets: { timeouts: 1, reads: 1 },
    mayTimeOut: [b],
  }),
  worldOf({
    name: 'new-leader-reads',
    aim: 'A new leader receives a read request before it knows the commit index.',
    ids: abc,
    prelude: [...elected(a, abc), { kind: 'settle', among: abc }],
    budgets: { timeouts: 1, proposals: 1, reads: 1 },
    mayTimeOut: [b],
    mayRead: [b],
    maxInFlight: 6,
  }),
  worldOf({
    name: 'follower-reads',
    aim: 'A follower asks for read indices, crashes and asks again, while entries are committed.',
    ids: [a, b],
    prelude: settled(a, [a, b]),
    budgets: { proposals: 1, reads: 2, crashes: 1, timeouts: 1 },
    mayRead: [b],
    mayCrash: [b],
    mayTimeOut: [b],
  }),
  worldOf({
    name: 'late-questions',
    aim: 'A read index request is delayed or duplicated until its sender has elected another leader.',
    ids: abc,
    prelude: settled(a, abc),
    budgets: { timeouts: 1, proposals: 1, reads: 2, duplicates: 1 },
    mayRead: [b],
    mayTimeOut: [c],
    maxInFlight: 4,
  }),
  worldOf({
    name: 'old-rounds',
    aim: 'A heartbeat response from an earlier term does not confirm a read in a later term.',
    ids: abc,
    prelude: [
      ...settled(a, abc),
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
    aim: 'A leader receives a proposal during a leadership transfer, and may abort the transfer.',
    ids: abc,
    prelude: settled(a, abc),
    transferTargets: abc,
    budgets: { transfers: 1, proposals: 1, heartbeats: 1 },
    maxInFlight: 6,
  }),
];

const membershipWorlds: readonly World[] = [
  worldOf({
    name: 'third-voter',
    aim: 'The cluster grows from two voters to three, with an election during the change.',
    ids: abc,
    voters: [a, b],
    prelude: settled(a, [a, b]),
    changes: [{ voters: abc, learners: [] }],
    budgets: { changes: 1, timeouts: 1 },
    mayTimeOut: [b],
  }),
  worldOf({
    name: 'replacement',
    aim: 'One voter replaces another, which has a slow disk and may crash.',
    ids: [a, b],
    voters: [a],
    slowDisks: [a],
    prelude: settled(a, [a]),
    changes: [{ voters: [b], learners: [] }],
    budgets: { changes: 1, timeouts: 2, crashes: 1 },
    maxInFlight: 4,
  }),
  worldOf({
    name: 'hasty-changes',
    aim: 'Two successive leaders receive membership changes before they know the commit index.',
    ids: abc,
    voters: [a, b],
    prelude: settled(a, [a, b]),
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
    aim: "An unreplicated membership change is overwritten by the next leader's change.",
    ids: abc,
    prelude: [
      ...settled(a, abc),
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
    aim: 'A learner that is being promoted receives the membership through snapshots.',
    ids: [a, b],
    voters: [a],
    settings: { snapshotEntries: 1, trailingEntries: 0 },
    prelude: settled(a, [a]),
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
