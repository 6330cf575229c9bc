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
import type { Fixture } from './fixture/fixture.ts';
import { lateResultChecks } from './fixture/late-results.ts';
import {
  blaming,
  compactOnCommit,
  edgeCaseLog,
  injectPreVotes,
  longLog,
  withSetups,
} from './fixture/setups.ts';
import { type Check, runChecks } from './fixture/stage-of.ts';
import { rulesBefore } from './fixture/symptoms.ts';
import { maxElectionWaitMs } from './fixture/timing.ts';
import { answersPreVotes, comparesLogs, snapshotCancelsPreVote } from './pre-votes/answering.ts';
import {
  abandonsPreVoteInNewTerm,
  keepsVotesApart,
  learnsTheNextTerm,
  needsMajority,
  refusesClients,
  sendsPreVoteBeforeElection,
} from './pre-votes/asking.ts';
import * as rules from './rules/index.ts';
import { snapshotOf } from './snapshots/transfer.ts';

const number = 14;

/**
 * The seeds for this stage's cluster test. Two suffice, because the cluster tests of stages 12 and 13 also exercise
 * pre-vote once the program implements it.
 */
const clusterSeeds = { from: 13, to: 14 };

const logComparisonCheck: Check = { nodes: 3, cases: [comparesLogs] };

const preVoteChecks: readonly Check[] = [
  { nodes: 5, cases: [sendsPreVoteBeforeElection] },
  { nodes: 3, cases: [answersPreVotes] },
  logComparisonCheck,
  { nodes: 3, cases: [refusesClients] },
  { nodes: 5, cases: [keepsVotesApart, abandonsPreVoteInNewTerm, needsMajority] },
  { nodes: 4, cases: [needsMajority, learnsTheNextTerm] },
  ...lateResultChecks('PreVote'),
];

const earlierChecks = withSetups(
  [blaming([rules.preVoteChangesNothing, ...rulesBefore(number)]), injectPreVotes],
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
        ...withSetups([longLog, compactOnCommit], [logComparisonCheck]),
        { nodes: 3, cases: [(fixture) => snapshotCancelsPreVote(fixture, snapshot)] },
      ]
    : withSetups([longLog], [logComparisonCheck]);
  const failure = await runChecks(program, number, checks);
  return failure ?? checkCluster(program, { seeds: clusterSeeds, compacts });
}

/**
 * Runs the pre-vote checks and returns the first failure. Returns null if the program passes or never sends PreVote.
 */
export async function checkPreVoteIfUsed(program: Program): Promise<Failure | null> {
  let sendsPreVote = false;
  const waits = async (fixture: Fixture): Promise<void> => {
    sendsPreVote = await fixture.until(
      () => fixture.peer(2).lastByType.has('PreVote'),
      maxElectionWaitMs,
    );
  };
  await runChecks(program, number, [{ nodes: 3, cases: [waits] }]);
  return sendsPreVote ? runChecks(program, number, preVoteChecks) : null;
}

export const preVote: Stage = {
  number,
  title: 'Pre-vote',
  page: '14-pre-vote.md',
  isOptional: true,
  check: async (program) =>
    (await runChecks(program, number, [...preVoteChecks, ...earlierChecks])) ??
    checkWithSnapshots(program),
};
