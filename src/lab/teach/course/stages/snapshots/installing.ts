/**
 * Test cases in which the node installs a snapshot captured from another process of the same program. The snapshot
 * covers `edgeCaseLog` and two writes from a later term.
 */

import type { Rule } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import {
  askForVote,
  campaignsDespite,
  elect,
  expectNoOldVote,
  nodeCampaigns,
  repeat,
  rivalCampaigns,
  voteOf,
} from '../scene/elections.ts';
import { cut, expectResult, holdResults, propose, settle } from '../scene/followers.ts';
import { serve } from '../scene/forwarding.ts';
import {
  append,
  appendEntries,
  commit,
  keepLeading,
  letApply,
  makeLeader,
  probe,
  replicateLog,
} from '../scene/leaders.ts';
import { type Entry, formatLog, logOf } from '../scene/messages.ts';
import type { Scene } from '../scene/scene.ts';
import { compact, edgeCaseLog } from '../scene/setups.ts';
import { indexOf, read, write } from '../scene/store.ts';
import { logSymptoms, mapSymptoms, termSymptoms, voteSymptoms } from '../scene/symptoms.ts';
import { maxDelayMs, maxLeaseMs } from '../scene/timing.ts';
import {
  chunksFrom,
  expectEnd,
  expectMap,
  fetchSnapshot,
  install,
  type Snapshot,
  snapshotOf,
} from './transfer.ts';

export type InstallCase = (scene: Scene, snapshot: Snapshot) => Promise<void>;

/** Returns a log of `length` entries that starts with `edgeCaseLog`, and then conflicts with the leader's snapshot. */
function conflicting(length: number): Entry[] {
  return [...edgeCaseLog, ...logOf(Array(length - edgeCaseLog.length).fill(1))];
}

async function replacesItsLog(scene: Scene, snapshot: Snapshot): Promise<void> {
  const { checker } = scene;
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('A deposed leader sends a snapshot.');
  checker.suspect(rules.installSnapshot, rules.answerRequests);
  checker.suspect(
    rules.refuseStaleSnapshot,
    ...logSymptoms,
    ...termSymptoms,
    rules.refusalKeepsTimer,
  );
  makeLeader(scene, n2, snapshot.log);
  await replicateLog(scene, n3, conflicting(snapshot.log.length + 2));
  await install(scene, n2, snapshot);
  await probe(scene, n3);
  await campaignsDespite(scene, () => install(scene, n2, snapshot));

  scene.situation(
    "The leader's snapshot conflicts with the longer log of n1. Then n1 becomes leader.",
  );
  checker.suspect(rules.installSnapshot, rules.answerRequests, ...logSymptoms);
  checker.suspect(rules.snapshotHasTerm, rules.adoptHigherTerm);
  commit(scene, makeLeader(scene, n2, snapshot.log));
  await install(scene, n2, snapshot);
  await probe(scene, n2);
  checker.suspect(rules.deleteConflictingLog, rules.advertiseLastEntry);
  await expectMap(scene, rules.installSnapshot);
}

async function savesSnapshot(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation('n1 crashes after it has acknowledged a snapshot. Then it becomes leader.');
  const n2 = makeLeader(scene, scene.peer(2), snapshot.log);
  commit(scene, n2);
  let results = 0;
  scene.crashAfter(
    ({ body }) => body.type === 'InstallSnapshotResult' && ++results === snapshot.chunks.length,
  );
  await install(scene, n2, snapshot);
  await scene.restart();
  scene.checker.suspect(rules.saveSnapshot, ...logSymptoms, ...termSymptoms);
  await probe(scene, n2);
  await expectMap(scene, rules.saveSnapshot);
}

async function ignoresLateSnapshot(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation(
    'n1 receives a delayed snapshot that covers fewer entries than it has applied. It is told to compact its log, and then becomes leader.',
  );
  scene.checker.suspect(rules.ignoreLateSnapshot, ...logSymptoms, ...mapSymptoms);
  const [n2, n3] = [makeLeader(scene, scene.peer(2), snapshot.log), scene.peer(3)];
  n2.add(write(1, 5));
  scene.note('n2 appends write(1, 5).');
  await letApply(scene, n2);
  await install(scene, n2, snapshot);
  await compact(scene);
  const applied = n2.log.length;
  cut(scene, [n3]);
  await elect(scene, [n2]);
  await expectResult(scene, read(1), rules.ignoreLateSnapshot);
  const start = scene.trace.length;
  const taken = await fetchSnapshot(scene, n3);
  scene.trace.rewind(start);
  expectEnd(scene, taken, applied, rules.ignoreLateSnapshot);
}

async function keepsLaterEntries(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation('n1 twice receives a snapshot that covers a prefix of its log.');
  const n2 = makeLeader(scene, scene.peer(2), snapshot.log);
  n2.add(write(1, 5));
  n2.add(write(2, 6));
  await append(scene, n2, 0);
  commit(scene, n2, snapshot.log.length);
  scene.checker.suspect(rules.keepLaterEntries, ...logSymptoms);
  for (let count = 0; count < 2; count++) {
    await install(scene, n2, snapshot);
    await probe(scene, n2);
  }

  scene.situation(
    'n1 compacts its log. An older snapshot and old entries arrive late, before and after a restart. Then n1 becomes leader.',
  );
  scene.checker.suspect(rules.keepLaterEntries, ...logSymptoms);
  await letApply(scene, n2);
  await compact(scene);
  for (const isRestarted of [false, true]) {
    if (isRestarted) await scene.restart();
    scene.checker.suspect(rules.ignoreLateSnapshot, ...logSymptoms);
    await install(scene, n2, snapshot);
    await probe(scene, n2);
    scene.checker.suspect(rules.keepLaterEntries, ...logSymptoms);
    await scene.ask(n2, appendEntries(n2, 1, 3));
    await probe(scene, n2);
  }
  await expectMap(scene, rules.keepLaterEntries);
}

async function appendsAcrossSnapshot(scene: Scene, snapshot: Snapshot): Promise<void> {
  const end = snapshot.log.length;
  scene.situation(
    `n1 has a snapshot up to index ${end}, and two entries from a deposed leader. The new leader's AppendEntries requests start at indexes that the snapshot covers. Then n1 becomes leader.`,
  );
  const n2 = makeLeader(scene, scene.peer(2), snapshot.log);
  commit(scene, n2);
  await install(scene, n2, snapshot);
  for (const key of [101, 102]) n2.add(write(key, 1));
  await append(scene, n2, end);
  const n3 = makeLeader(scene, scene.peer(3), snapshot.log);
  for (const value of [5, 6, 7]) n3.add(write(2, value));
  commit(scene, n3);
  scene.checker.suspect(rules.keepLaterEntries, rules.honestMatchIndex, ...logSymptoms);
  for (const [after, upTo] of [
    [2, 2],
    [0, 3],
    [end - 1, end],
    [end - 1, end + 1],
    [end + 1, end + 1],
    [0, end + 2],
    [2, 2],
    [0, 3],
    [end + 2, end + 2],
    [end + 3, end + 3],
    [end + 2, end + 3],
  ] as const) {
    await append(scene, n3, after, upTo);
    await scene.advance(20);
  }
  await repeat(scene, () => scene.ask(n3, appendEntries(n3, 2, 2)));
  await expectMap(scene, rules.keepLaterEntries);
}

/**
 * Creates a test that installs a snapshot on a node that has already compacted its log. This catches programs that
 * confuse array positions with log indexes.
 */
function installsOver(
  text: string,
  rule: Rule,
  logOfNode: (leaderLog: Entry[], end: number) => Entry[],
): InstallCase {
  return async (scene, snapshot) => {
    const end = snapshot.log.length;
    scene.situation(
      `n1 has compacted 3 entries, and gets a snapshot up to index ${end}. Its log ${text}. It is restarted, and becomes leader.`,
    );
    scene.checker.suspect(rule, ...logSymptoms);
    const n2 = makeLeader(scene, scene.peer(2), snapshot.log);
    for (const value of [5, 6]) n2.add(write(1, value));
    const n3 = await replicateLog(scene, scene.peer(3), logOfNode(n2.log, end));
    commit(scene, n3, 3);
    await keepLeading(scene, n3, 2 * maxDelayMs);
    await compact(scene);
    commit(scene, makeLeader(scene, n2, n2.log), end);
    await install(scene, n2, snapshot);
    await nodeCampaigns(scene);
    await scene.restart();
    await nodeCampaigns(scene);
    await letApply(scene, makeLeader(scene, n2, n2.log));
    await expectMap(scene, rules.installSnapshot);
  };
}

async function installsTwice(scene: Scene): Promise<void> {
  scene.situation(
    'n1 gets a snapshot of two no-ops, applies write(1, 1), and gets a snapshot with write(1, 2). The entry after the second snapshot is replaced later. Then n1 becomes leader.',
  );
  const commands = [null, null, write(1, 1), write(1, 2), write(2, 1)];
  const log = commands.map((command) => ({ term: 1, command }));
  const n2 = makeLeader(scene, scene.peer(2), log);
  scene.checker.suspect(rules.installSnapshot, ...logSymptoms);
  commit(scene, n2, 2);
  await install(scene, n2, await takeSnapshotOf(scene, log.slice(0, 2)));
  commit(scene, n2, 3);
  await keepLeading(scene, n2, 2 * maxDelayMs);
  commit(scene, n2, 4);
  await install(scene, n2, await takeSnapshotOf(scene, log.slice(0, 4)));
  await scene.advance(20);
  const n3 = makeLeader(scene, scene.peer(3), log.slice(0, 4));
  n3.add(null);
  await append(scene, n3, 4);
  await expectMap(scene, rules.installSnapshot);
}

async function installsOverItsMap(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation(
    'n1 installs a snapshot of its first entry, and then a later snapshot. Then it becomes leader.',
  );
  const n2 = makeLeader(scene, scene.peer(2), snapshot.log);
  scene.checker.suspect(rules.installSnapshot, ...logSymptoms);
  commit(scene, n2, 1);
  const first = await takeSnapshotOf(scene, snapshot.log.slice(0, 1));
  await install(scene, n2, first);
  commit(scene, n2);
  await install(scene, n2, snapshot);
  scene.note('The first snapshot arrives again.');
  await install(scene, n2, first);
  await probe(scene, n2);
  await expectMap(scene, rules.installSnapshot);
}

async function takeSnapshotOf(scene: Scene, log: readonly Entry[]): Promise<Snapshot> {
  const snapshot = await snapshotOf(scene.program, log);
  if ('chunks' in snapshot) return snapshot;
  scene.note(
    `Another process of your program was asked to take a snapshot of ${formatLog(log)}, and to send it.`,
  );
  throw snapshot.mistake;
}

async function savesInstalledWithLog(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation(
    'n1 gets a snapshot that covers a prefix of its log, and crashes right after its first save.',
  );
  const n2 = makeLeader(scene, scene.peer(2), snapshot.log);
  for (const key of [1, 2]) n2.add(write(key, 5));
  await append(scene, n2, 0);
  commit(scene, n2, snapshot.log.length);
  scene.crashAfter(({ dest }) => dest === 'disk');
  for (const chunk of chunksFrom(n2, snapshot)) await scene.send(n2, chunk);
  await scene.until(() => !scene.isUp, maxDelayMs);
  await scene.restart();
  scene.checker.suspect(rules.saveSnapshot, ...logSymptoms);
  await probe(scene, n2);
  await expectMap(scene, rules.saveSnapshot);
}

async function followsSnapshots(scene: Scene, snapshot: Snapshot): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const roleSymptoms = [rules.heartbeatRestartsTimer, rules.stepDown, rules.leaderStepsDown];
  scene.situation(
    'The responses from n1 get lost, so the leader n2 sends nothing but its snapshot.',
  );
  scene.checker.suspect(rules.snapshotHasTerm, ...roleSymptoms);
  commit(scene, makeLeader(scene, n2, snapshot.log));
  await repeat(scene, () => install(scene, n2, snapshot));

  scene.situation(
    'n1 campaigns. n2 wins that term, and sends a snapshot. Then a vote for n1 arrives.',
  );
  scene.checker.suspect(rules.snapshotHasTerm, ...roleSymptoms);
  n2.term = (await nodeCampaigns(scene)).term;
  const vote = voteOf(n3);
  await install(scene, n2, snapshot);
  await scene.deliver(vote);
  await scene.advance(maxDelayMs);

  scene.situation('n1 votes for n2, and gets its snapshot. n3 requests a vote in the same term.');
  scene.checker.suspect(rules.snapshotHasTerm, ...voteSymptoms);
  n3.log = [...n2.log];
  n2.term = await rivalCampaigns(scene, n2, rules.newTermNewVote);
  await install(scene, n2, snapshot);
  await scene.advance(maxLeaseMs);
  await askForVote(scene, n3, n2.term);

  scene.situation('n1 has voted for n2. It gets a snapshot from n3 in a later term, and crashes.');
  scene.checker.suspect(rules.snapshotHasTerm, rules.adoptHigherTerm, ...termSymptoms);
  await install(scene, makeLeader(scene, n3, n3.log), snapshot);
  await scene.restart();
  await probe(scene, n2);
  await expectNoOldVote(scene, n3.term, rules.snapshotHasTerm);
}

async function installsWithPendingClients(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is deposed while two clients wait. The snapshot from the new leader n2 includes the write of the first client, but not of the second.',
  );
  const n2 = scene.peer(2);
  await elect(scene);
  await settle(scene);
  n2.isSlow = true;
  cut(scene, [scene.peer(3)]);
  const calls = [await propose(scene, write(1, 1))];
  await scene.until(() => indexOf(write(1, 1), n2.log) > 0, maxDelayMs);
  await holdResults(scene, [n2]);
  calls.push(await scene.call(write(1, 2), 'c2'));
  await scene.advance(maxDelayMs);
  makeLeader(scene, n2, n2.log);
  for (const value of [1, 2]) n2.add(write(2, value));
  commit(scene, n2);
  const snapshot = await takeSnapshotOf(scene, n2.log);
  scene.checker.suspect(rules.answerOwnEntry, rules.answerAfterCommit);
  await install(scene, n2, snapshot);
  for (const value of [3, 4]) n2.add(write(2, value));
  await letApply(scene, n2);
  for (const call of calls) serve(scene, n2, call);
}

/** The test cases for snapshot installation. Each runs in a new process. */
export const installCases: readonly InstallCase[] = [
  replacesItsLog,
  savesSnapshot,
  ignoresLateSnapshot,
  keepsLaterEntries,
  appendsAcrossSnapshot,
  installsOver('is one entry shorter', rules.installSnapshot, (log, end) => log.slice(0, end - 1)),
  installsOver('matches the snapshot, and is longer', rules.keepLaterEntries, (log) => log),
  installsOver('conflicts with the snapshot, and is longer', rules.deleteConflictingLog, (_, end) =>
    conflicting(end + 1),
  ),
  installsOverItsMap,
  installsTwice,
  savesInstalledWithLog,
  followsSnapshots,
  installsWithPendingClients,
];
