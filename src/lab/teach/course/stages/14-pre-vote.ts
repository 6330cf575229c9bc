/**
 * Optional stage 14: a node runs a pre-vote before raising its term, and a PreVote changes no state on its receiver.
 */

import { checkCluster } from '../cluster/stage.ts';
import type { Program } from '../program.ts';
import type { Failure, Stage } from '../stage.ts';
import { electionChecks } from './03-elections.ts';
import { heartbeatChecks } from './04-heartbeats.ts';
import { clientChecks } from './09-clients-and-forwarding.ts';
import { readChecks } from './10-reads.ts';
import { answersPreVotes, comparesLogs, hearsSnapshot } from './pre-votes/answering.ts';
import {
  asksFirst,
  keepsVotesApart,
  learnsTheNextTerm,
  needsMajority,
  refusesClients,
  stopsAskingInNewTerm,
} from './pre-votes/asking.ts';
import * as rules from './rules/index.ts';
import { lateResultChecks } from './scene/late-results.ts';
import type { Scene } from './scene/scene.ts';
import {
  blaming,
  compactions,
  edgeCaseLog,
  longLog,
  preVotes,
  withSetups,
} from './scene/setups.ts';
import { type Check, runChecks } from './scene/stage-of.ts';
import { rulesBefore } from './scene/symptoms.ts';
import { longestTimeoutMs } from './scene/timing.ts';
import { snapshotOf } from './snapshots/transfer.ts';

const number = 14;

/**
 * The seeds for this stage's cluster test. Two suffice, because the cluster tests of stages 12 and 13 also exercise
 * pre-vote once the program implements it.
 */
const clusterSeeds = { from: 13, to: 14 };

const comparing: Check = { nodes: 3, cases: [comparesLogs] };

const ownChecks: readonly Check[] = [
  { nodes: 5, cases: [asksFirst] },
  { nodes: 3, cases: [answersPreVotes] },
  comparing,
  { nodes: 3, cases: [refusesClients] },
  { nodes: 5, cases: [keepsVotesApart, stopsAskingInNewTerm, needsMajority] },
  { nodes: 4, cases: [needsMajority, learnsTheNextTerm] },
  ...lateResultChecks('PreVote'),
];

const earlierChecks = withSetups(
  [blaming([rules.preVoteChangesNothing, ...rulesBefore(number)]), preVotes],
  [...electionChecks, ...heartbeatChecks, ...clientChecks.slice(0, 1), ...readChecks.slice(0, 1)],
);

/**
 * Runs the remaining pre-vote checks, with log compaction if the program implements snapshots. Snapshots (stage 13) are
 * not a prerequisite for this stage.
 */
async function checkWithSnapshots(program: Program): Promise<Failure | null> {
  const snapshot = await snapshotOf(program, edgeCaseLog);
  const compacts = 'chunks' in snapshot;
  const checks: Check[] = compacts
    ? [
        ...withSetups([longLog, compactions], [comparing]),
        { nodes: 3, cases: [(scene) => hearsSnapshot(scene, snapshot)] },
      ]
    : withSetups([longLog], [comparing]);
  const failure = await runChecks(program, number, checks);
  return failure ?? checkCluster(program, { seeds: clusterSeeds, compacts });
}

/**
 * Runs the pre-vote checks and returns the first failure. Returns null if the program passes or never sends PreVote.
 */
export async function failureOfPreVotes(program: Program): Promise<Failure | null> {
  let asks = false;
  const waits = async (scene: Scene): Promise<void> => {
    asks = await scene.until(() => scene.peer(2).last.has('PreVote'), longestTimeoutMs);
  };
  await runChecks(program, number, [{ nodes: 3, cases: [waits] }]);
  return asks ? runChecks(program, number, ownChecks) : null;
}

export const preVote: Stage = {
  number,
  title: 'Pre-vote',
  page: '14-pre-vote.md',
  isExtra: true,
  check: async (program) =>
    (await runChecks(program, number, [...ownChecks, ...earlierChecks])) ??
    checkWithSnapshots(program),
};
