/**
 * Test cases in which the node installs a snapshot captured from another process of the same program. The snapshot
 * covers `edgeCaseLog` and two writes from a later term.
 */

import type { Rule } from '../../../../check/wire/violation.ts';
import {
  askForVote,
  campaignAsPeer,
  elect,
  expectCampaign,
  expectCampaignDespite,
  expectNoOldVote,
  repeat,
  voteOf,
} from '../fixture/elections.ts';
import type { Fixture } from '../fixture/fixture.ts';
import { cut, expectResult, holdResults, propose, settle } from '../fixture/followers.ts';
import { serve } from '../fixture/forwarding.ts';
import {
  append,
  appendEntries,
  commit,
  commitAndAwaitApply,
  keepLeading,
  makeLeader,
  probe,
  replicateLog,
} from '../fixture/leaders.ts';
import { type Entry, formatLog, logOf } from '../fixture/messages.ts';
import { compact, edgeCaseLog } from '../fixture/setups.ts';
import { indexOf, read, write } from '../fixture/store.ts';
import { logSymptoms, mapSymptoms, termSymptoms, voteSymptoms } from '../fixture/symptoms.ts';
import { maxDelayMs, maxLeaseMs } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';
import {
  chunksFrom,
  expectMap,
  expectSnapshotCovers,
  fetchSnapshot,
  install,
  type Snapshot,
  snapshotOf,
} from './transfer.ts';

export type InstallCase = (fixture: Fixture, snapshot: Snapshot) => Promise<void>;

/** Returns a log of `length` entries that starts with `edgeCaseLog`, and then conflicts with the leader's snapshot. */
function conflictingLog(length: number): Entry[] {
  return [...edgeCaseLog, ...logOf(Array(length - edgeCaseLog.length).fill(1))];
}

async function replacesItsLog(fixture: Fixture, snapshot: Snapshot): Promise<void> {
  const { checker } = fixture;
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase('A deposed leader sends a snapshot.');
  checker.blame(rules.installSnapshot, rules.answerRequests);
  checker.blame(
    rules.refuseStaleSnapshot,
    ...logSymptoms,
    ...termSymptoms,
    rules.refusalKeepsTimer,
  );
  makeLeader(fixture, n2, snapshot.log);
  await replicateLog(fixture, n3, conflictingLog(snapshot.log.length + 2));
  await install(fixture, n2, snapshot);
  await probe(fixture, n3);
  await expectCampaignDespite(fixture, () => install(fixture, n2, snapshot));

  fixture.beginCase(
    "The leader's snapshot conflicts with the longer log of n1. Then n1 becomes leader.",
  );
  checker.blame(rules.installSnapshot, rules.answerRequests, ...logSymptoms);
  checker.blame(rules.snapshotHasTerm, rules.adoptHigherTerm);
  commit(fixture, makeLeader(fixture, n2, snapshot.log));
  await install(fixture, n2, snapshot);
  await probe(fixture, n2);
  checker.blame(rules.deleteConflictingLog, rules.advertiseLastEntry);
  await expectMap(fixture, rules.installSnapshot);
}

async function savesSnapshot(fixture: Fixture, snapshot: Snapshot): Promise<void> {
  fixture.beginCase('n1 crashes after it has acknowledged a snapshot. Then it becomes leader.');
  const n2 = makeLeader(fixture, fixture.peer(2), snapshot.log);
  commit(fixture, n2);
  let results = 0;
  fixture.crashAfter(
    ({ body }) => body.type === 'InstallSnapshotResult' && ++results === snapshot.chunks.length,
  );
  await install(fixture, n2, snapshot);
  await fixture.restart();
  fixture.checker.blame(rules.saveSnapshot, ...logSymptoms, ...termSymptoms);
  await probe(fixture, n2);
  await expectMap(fixture, rules.saveSnapshot);
}

async function ignoresLateSnapshot(fixture: Fixture, snapshot: Snapshot): Promise<void> {
  fixture.beginCase(
    'n1 receives a delayed snapshot that covers fewer entries than it has applied. It is told to compact its log, and then becomes leader.',
  );
  fixture.checker.blame(rules.ignoreLateSnapshot, ...logSymptoms, ...mapSymptoms);
  const [n2, n3] = [makeLeader(fixture, fixture.peer(2), snapshot.log), fixture.peer(3)];
  n2.add(write(1, 5));
  fixture.annotate('n2 appends write(1, 5).');
  await commitAndAwaitApply(fixture, n2);
  await install(fixture, n2, snapshot);
  await compact(fixture);
  const applied = n2.log.length;
  cut(fixture, [n3]);
  await elect(fixture, [n2]);
  await expectResult(fixture, read(1), rules.ignoreLateSnapshot);
  const start = fixture.trace.length;
  const taken = await fetchSnapshot(fixture, n3);
  fixture.trace.rewind(start);
  expectSnapshotCovers(fixture, taken, applied, rules.ignoreLateSnapshot);
}

async function keepsLaterEntries(fixture: Fixture, snapshot: Snapshot): Promise<void> {
  fixture.beginCase('n1 twice receives a snapshot that covers a prefix of its log.');
  const n2 = makeLeader(fixture, fixture.peer(2), snapshot.log);
  n2.add(write(1, 5));
  n2.add(write(2, 6));
  await append(fixture, n2, 0);
  commit(fixture, n2, snapshot.log.length);
  fixture.checker.blame(rules.keepLaterEntries, ...logSymptoms);
  for (let count = 0; count < 2; count++) {
    await install(fixture, n2, snapshot);
    await probe(fixture, n2);
  }

  fixture.beginCase(
    'n1 compacts its log. An older snapshot and old entries arrive late, before and after a restart. Then n1 becomes leader.',
  );
  fixture.checker.blame(rules.keepLaterEntries, ...logSymptoms);
  await commitAndAwaitApply(fixture, n2);
  await compact(fixture);
  for (const isRestarted of [false, true]) {
    if (isRestarted) await fixture.restart();
    fixture.checker.blame(rules.ignoreLateSnapshot, ...logSymptoms);
    await install(fixture, n2, snapshot);
    await probe(fixture, n2);
    fixture.checker.blame(rules.keepLaterEntries, ...logSymptoms);
    await fixture.ask(n2, appendEntries(n2, 1, 3));
    await probe(fixture, n2);
  }
  await expectMap(fixture, rules.keepLaterEntries);
}

async function appendsAcrossSnapshot(fixture: Fixture, snapshot: Snapshot): Promise<void> {
  const end = snapshot.log.length;
  fixture.beginCase(
    `n1 has a snapshot up to index ${end}, and two entries from a deposed leader. The new leader's AppendEntries requests start at indexes that the snapshot covers. Then n1 becomes leader.`,
  );
  const n2 = makeLeader(fixture, fixture.peer(2), snapshot.log);
  commit(fixture, n2);
  await install(fixture, n2, snapshot);
  for (const key of [101, 102]) n2.add(write(key, 1));
  await append(fixture, n2, end);
  const n3 = makeLeader(fixture, fixture.peer(3), snapshot.log);
  for (const value of [5, 6, 7]) n3.add(write(2, value));
  commit(fixture, n3);
  fixture.checker.blame(rules.keepLaterEntries, rules.honestMatchIndex, ...logSymptoms);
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
    await append(fixture, n3, after, upTo);
    await fixture.advance(20);
  }
  await repeat(fixture, () => fixture.ask(n3, appendEntries(n3, 2, 2)));
  await expectMap(fixture, rules.keepLaterEntries);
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
  return async (fixture, snapshot) => {
    const end = snapshot.log.length;
    fixture.beginCase(
      `n1 has compacted 3 entries, and gets a snapshot up to index ${end}. Its log ${text}. It is restarted, and becomes leader.`,
    );
    fixture.checker.blame(rule, ...logSymptoms);
    const n2 = makeLeader(fixture, fixture.peer(2), snapshot.log);
    for (const value of [5, 6]) n2.add(write(1, value));
    const n3 = await replicateLog(fixture, fixture.peer(3), logOfNode(n2.log, end));
    commit(fixture, n3, 3);
    await keepLeading(fixture, n3, 2 * maxDelayMs);
    await compact(fixture);
    commit(fixture, makeLeader(fixture, n2, n2.log), end);
    await install(fixture, n2, snapshot);
    await expectCampaign(fixture);
    await fixture.restart();
    await expectCampaign(fixture);
    await commitAndAwaitApply(fixture, makeLeader(fixture, n2, n2.log));
    await expectMap(fixture, rules.installSnapshot);
  };
}

async function installsTwice(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 installs a snapshot of two no-ops, applies write(1, 1), and installs a second snapshot that includes write(1, 2). A new leader then puts a different entry after that snapshot. Then n1 becomes leader.',
  );
  const commands = [null, null, write(1, 1), write(1, 2), write(2, 1)];
  const log = commands.map((command) => ({ term: 1, command }));
  const n2 = makeLeader(fixture, fixture.peer(2), log);
  fixture.checker.blame(rules.installSnapshot, ...logSymptoms);
  commit(fixture, n2, 2);
  await install(fixture, n2, await takeSnapshotOf(fixture, log.slice(0, 2)));
  commit(fixture, n2, 3);
  await keepLeading(fixture, n2, 2 * maxDelayMs);
  commit(fixture, n2, 4);
  await install(fixture, n2, await takeSnapshotOf(fixture, log.slice(0, 4)));
  await fixture.advance(20);
  const n3 = makeLeader(fixture, fixture.peer(3), log.slice(0, 4));
  n3.add(null);
  await append(fixture, n3, 4);
  await expectMap(fixture, rules.installSnapshot);
}

async function installsOverItsMap(fixture: Fixture, snapshot: Snapshot): Promise<void> {
  fixture.beginCase(
    'n1 installs a snapshot of its first entry, and then a later snapshot. Then it becomes leader.',
  );
  const n2 = makeLeader(fixture, fixture.peer(2), snapshot.log);
  fixture.checker.blame(rules.installSnapshot, ...logSymptoms);
  commit(fixture, n2, 1);
  const first = await takeSnapshotOf(fixture, snapshot.log.slice(0, 1));
  await install(fixture, n2, first);
  commit(fixture, n2);
  await install(fixture, n2, snapshot);
  fixture.annotate('The first snapshot arrives again.');
  await install(fixture, n2, first);
  await probe(fixture, n2);
  await expectMap(fixture, rules.installSnapshot);
}

async function takeSnapshotOf(fixture: Fixture, log: readonly Entry[]): Promise<Snapshot> {
  const snapshot = await snapshotOf(fixture.program, log);
  if ('chunks' in snapshot) return snapshot;
  fixture.annotate(
    `Another process of your program was asked to take a snapshot of ${formatLog(log)}, and to send it.`,
  );
  throw snapshot.violation;
}

async function savesInstalledWithLog(fixture: Fixture, snapshot: Snapshot): Promise<void> {
  fixture.beginCase(
    'n1 gets a snapshot that covers a prefix of its log, and crashes right after its first save.',
  );
  const n2 = makeLeader(fixture, fixture.peer(2), snapshot.log);
  for (const key of [1, 2]) n2.add(write(key, 5));
  await append(fixture, n2, 0);
  commit(fixture, n2, snapshot.log.length);
  fixture.crashAfter(({ dest }) => dest === 'disk');
  for (const chunk of chunksFrom(n2, snapshot)) await fixture.send(n2, chunk);
  await fixture.until(() => !fixture.isUp, maxDelayMs);
  await fixture.restart();
  fixture.checker.blame(rules.saveSnapshot, ...logSymptoms);
  await probe(fixture, n2);
  await expectMap(fixture, rules.saveSnapshot);
}

async function followsSnapshots(fixture: Fixture, snapshot: Snapshot): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const roleSymptoms = [rules.heartbeatRestartsTimer, rules.stepDown, rules.leaderStepsDown];
  fixture.beginCase(
    "n1's responses are lost, so the leader n2 keeps resending its snapshot, and sends no heartbeats.",
  );
  fixture.checker.blame(rules.snapshotHasTerm, ...roleSymptoms);
  commit(fixture, makeLeader(fixture, n2, snapshot.log));
  await repeat(fixture, () => install(fixture, n2, snapshot));

  fixture.beginCase(
    'n1 campaigns. n2 wins that term, and sends a snapshot. Then a vote for n1 arrives.',
  );
  fixture.checker.blame(rules.snapshotHasTerm, ...roleSymptoms);
  n2.term = (await expectCampaign(fixture)).term;
  const vote = voteOf(n3);
  await install(fixture, n2, snapshot);
  await fixture.deliver(vote);
  await fixture.advance(maxDelayMs);

  fixture.beginCase(
    'n1 votes for n2, and then receives a snapshot from n2. n3 requests a vote in the same term.',
  );
  fixture.checker.blame(rules.snapshotHasTerm, ...voteSymptoms);
  n3.log = [...n2.log];
  n2.term = await campaignAsPeer(fixture, n2, rules.newTermNewVote);
  await install(fixture, n2, snapshot);
  await fixture.advance(maxLeaseMs);
  await askForVote(fixture, n3, n2.term);

  fixture.beginCase(
    'n1 has voted for n2. It gets a snapshot from n3 in a later term, and crashes.',
  );
  fixture.checker.blame(rules.snapshotHasTerm, rules.adoptHigherTerm, ...termSymptoms);
  await install(fixture, makeLeader(fixture, n3, n3.log), snapshot);
  await fixture.restart();
  await probe(fixture, n2);
  await expectNoOldVote(fixture, n3.term, rules.snapshotHasTerm);
}

async function installsWithPendingClients(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is deposed while two clients wait. The snapshot from the new leader n2 includes the write of the first client, but not of the second.',
  );
  const n2 = fixture.peer(2);
  await elect(fixture);
  await settle(fixture);
  n2.holdsResponses = true;
  cut(fixture, [fixture.peer(3)]);
  const calls = [await propose(fixture, write(1, 1))];
  await fixture.until(() => indexOf(write(1, 1), n2.log) > 0, maxDelayMs);
  await holdResults(fixture, [n2]);
  calls.push(await fixture.call(write(1, 2), 'c2'));
  await fixture.advance(maxDelayMs);
  makeLeader(fixture, n2, n2.log);
  for (const value of [1, 2]) n2.add(write(2, value));
  commit(fixture, n2);
  const snapshot = await takeSnapshotOf(fixture, n2.log);
  fixture.checker.blame(rules.answerOwnEntry, rules.answerAfterCommit);
  await install(fixture, n2, snapshot);
  for (const value of [3, 4]) n2.add(write(2, value));
  await commitAndAwaitApply(fixture, n2);
  for (const call of calls) serve(fixture, n2, call);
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
    conflictingLog(end + 1),
  ),
  installsOverItsMap,
  installsTwice,
  savesInstalledWithLog,
  followsSnapshots,
  installsWithPendingClients,
];
