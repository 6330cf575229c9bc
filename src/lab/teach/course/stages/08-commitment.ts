/** Stage 8: commitment. The grader validates every `leaderCommit` and client response that the node sends. */

import type { Stage } from '../stage.ts';
import {
  appliesAllAtOnce,
  appliesInOrder,
  commitsByHeartbeat,
  commitsOlderEntries,
  commitsWithEntries,
  followerWaits,
  servesManyClients,
  tellsClientsApart,
} from './commitment/applying.ts';
import {
  commitsOnlyTheFirst,
  commitsWhatAMajorityHas,
  commitsWithMajority,
  countsEntriesOnce,
  countsStaggeredFollowers,
  countsWhatWasSent,
  forgetsEarlierTerms,
  keepsCommitIndex,
  waitsForMajority,
} from './commitment/counting.ts';
import {
  figure8,
  figure8WithLongLog,
  figure8WithNewEntry,
  figure8WithOneEntry,
} from './commitment/figure-8.ts';
import { longLog, withSetups, withSimilarIds } from './fixture/setups.ts';
import { type Check, stageOf } from './fixture/stage-of.ts';

export const commitmentChecks: readonly Check[] = [
  { nodes: 3, cases: [countsWhatWasSent] },
  { nodes: 3, cases: [commitsWithMajority, appliesInOrder, waitsForMajority] },
  { nodes: 3, cases: [commitsOlderEntries] },
  { nodes: 5, cases: [forgetsEarlierTerms] },
  { nodes: 5, cases: [figure8] },
  { nodes: 3, cases: [figure8WithNewEntry] },
  { nodes: 3, cases: [followerWaits] },
  { nodes: 3, cases: [keepsCommitIndex] },
];

export const commitment: Stage = stageOf(
  { number: 8, title: 'Commitment', page: '08-commitment.md', isOptional: false },
  [
    { nodes: 3, cases: [commitsWithMajority] },
    ...commitmentChecks.slice(0, 1),
    { nodes: 3, cases: [commitsOnlyTheFirst] },
    { nodes: 3, cases: [countsEntriesOnce] },
    ...commitmentChecks.slice(1, 2),
    ...[4, 5, 2, 7].map((nodes) => ({ nodes, cases: [commitsWithMajority, waitsForMajority] })),
    ...[3, 5].map((nodes) => ({ nodes, cases: [countsStaggeredFollowers] })),
    { nodes: 3, cases: [appliesAllAtOnce, servesManyClients, tellsClientsApart] },
    ...commitmentChecks.slice(2),
    { nodes: 5, cases: [figure8WithLongLog] },
    { nodes: 3, cases: [figure8WithOneEntry] },
    { nodes: 3, cases: [commitsWithMajority, figure8WithOneEntry] },
    { nodes: 5, cases: [commitsWhatAMajorityHas] },
    { nodes: 5, cases: [commitsByHeartbeat] },
    { nodes: 5, cases: [commitsWithEntries] },
    withSimilarIds(commitsWithMajority, waitsForMajority),
    ...withSetups([longLog], commitmentChecks),
  ],
);
