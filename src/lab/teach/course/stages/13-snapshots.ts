/** Optional stage 13: tests snapshots, and then repeats earlier checks and the cluster test with log compaction. */

import { checkCluster, optionalStageSeeds } from '../cluster/stage.ts';
import type { Stage } from '../stage.ts';
import { appendingChecks, storingCheck } from './05-appending.ts';
import { deletingCheck, repairingChecks } from './06-repairing-logs.ts';
import { restrictionCheck } from './07-the-election-restriction.ts';
import { commitmentChecks } from './08-commitment.ts';
import { clientChecks } from './09-clients-and-forwarding.ts';
import { readChecks } from './10-reads.ts';
import { checksAfterRestart, crashChecks } from './11-crashes.ts';
import type { Fixture } from './fixture/fixture.ts';
import { lateResultChecks } from './fixture/late-results.ts';
import { blaming, compactOnCommit, longLog, restartOnce, withSetups } from './fixture/setups.ts';
import { type Check, runChecks } from './fixture/stage-of.ts';
import { rulesBefore } from './fixture/symptoms.ts';
import * as rules from './rules/index.ts';
import { checkChunks } from './snapshots/chunks.ts';
import { copyingChecks } from './snapshots/copying.ts';
import { installCases } from './snapshots/installing.ts';
import * as taking from './snapshots/taking.ts';
import type { Snapshot } from './snapshots/transfer.ts';

const number = 13;

const blameSnapshots = blaming(
  [rules.sendSnapshot, rules.backUp, rules.surviveLateResults],
  [rules.saveSnapshot, rules.saveLog, rules.saveTogether, rules.rebuildState],
  [rules.indexesGoOn, ...rulesBefore(number)],
);

function withCompaction(checks: readonly Check[]): Check[] {
  return withSetups([blameSnapshots, longLog, compactOnCommit], checks);
}

/**
 * Returns the checks of stage 13. Their order matters: `sendsSnapshot` records the snapshot that later checks install.
 */
function allChecks(): Check[] {
  const snapshot: Snapshot = { chunks: [], log: [] };
  const singleCaseCheck = (
    testCase: (fixture: Fixture, snapshot: Snapshot) => Promise<void>,
    nodes = 3,
  ): Check => ({
    nodes,
    cases: [(fixture) => testCase(fixture, snapshot)],
  });
  return [
    singleCaseCheck(taking.compactsRepeatedly),
    singleCaseCheck(taking.savesSnapshotWithLog),
    singleCaseCheck(taking.sendsSnapshot),
    ...withCompaction([storingCheck, deletingCheck]),
    ...installCases.map((testCase) => singleCaseCheck(testCase)),
    ...copyingChecks(),
    singleCaseCheck(taking.repairsAcrossSnapshot, 5),
    singleCaseCheck(taking.learnsTermFromResult),
    singleCaseCheck(taking.ignoresOldResult),
    ...withSetups([longLog, compactOnCommit], lateResultChecks('InstallSnapshot')),
    singleCaseCheck(taking.staleSnapshotResultConfirmsNoRead),
    singleCaseCheck(taking.singleNodeCompacts, 1),
    singleCaseCheck(taking.waitsForCompact),
    ...withCompaction([
      ...appendingChecks.filter((check) => check !== storingCheck),
      ...repairingChecks,
      restrictionCheck,
      ...commitmentChecks,
      ...clientChecks,
      ...readChecks,
      ...crashChecks,
    ]),
    ...withCompaction(withSetups([restartOnce], checksAfterRestart)),
  ];
}

export const snapshots: Stage = {
  number,
  title: 'Snapshots',
  page: '13-snapshots.md',
  isOptional: true,
  check: async (program) =>
    (await runChecks(program, number, allChecks())) ??
    (await checkChunks(program)) ??
    checkCluster(program, { seeds: optionalStageSeeds, compacts: true }),
};
