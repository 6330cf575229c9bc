/** Cases in which the node takes snapshots, and sends them as a leader. */

import type { Message } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import { campaignsBeyond, elect } from '../scene/elections.ts';
import {
  cut,
  expectReplicated,
  expectResult,
  expectResults,
  heal,
  propose,
  releaseResults,
  settle,
} from '../scene/followers.ts';
import {
  append,
  commit,
  keepLeading,
  letApply,
  makeLeader,
  probe,
  replicateLog,
} from '../scene/leaders.ts';
import { type Entry, is, logOf } from '../scene/messages.ts';
import type { Peer } from '../scene/peer.ts';
import { answerTo, type Scene } from '../scene/scene.ts';
import { compact, edgeCaseLog } from '../scene/setups.ts';
import { cas, keysOf, read, resultOf, show, write } from '../scene/store.ts';
import { logSymptoms, mapSymptoms } from '../scene/symptoms.ts';
import { longestTimeoutMs, maxDelayMs, maxLeaseMs, timeoutForSteps } from '../scene/timing.ts';
import { expectEnd, expectMap, fetchSnapshot, receiveSnapshot, type Snapshot } from './transfer.ts';

/** Tests that a leader sends its snapshot to an empty follower, and stores it in `snapshot` for later tests. */
export async function sendsSnapshot(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation(
    'n1 is the leader, and is told to compact its log. Then n3, whose log is empty, becomes reachable again.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await replicateLog(scene, n2, edgeCaseLog);
  cut(scene, [n3]);
  await elect(scene, [n2]);
  const start = scene.trace.length;
  for (const command of [write(1, 1), cas(1, 1, 2)]) {
    await expectResult(scene, command, rules.advanceCommit);
  }
  scene.trace.rewind(start);
  scene.note(
    'n1 has committed write(1, 1) and cas(1, 1, 2). Its next entry stays uncommitted for now.',
  );
  const applied = scene.log.committed.length;
  n2.link = 'only heartbeats';
  const call = await propose(scene, write(2, 3));
  await compact(scene);
  scene.checker.suspect(rules.indexesGoOn, ...logSymptoms);
  scene.checker.suspect(rules.sendSnapshot, rules.answerAfterCommit, rules.commitByMajority);
  receiveSnapshot(scene, n3, snapshot);
  heal(scene, [n3]);
  await expectReplicated(scene, write(2, 3), rules.sendSnapshot, [n3]);
  expectEnd(scene, snapshot, applied, rules.takeSnapshot);
  await expectResults(scene, [call], rules.indexesGoOn);

  scene.situation('n1 compacts its whole log, crashes, and becomes leader again.');
  heal(scene);
  await expectResult(scene, write(2, 4), rules.indexesGoOn);
  await compact(scene);
  await scene.advance(2 * maxDelayMs);
  await scene.restart();
  scene.checker.suspect(rules.indexesGoOn, ...logSymptoms);
  await expectMap(scene, rules.saveSnapshot);
}

export async function compactsAgainAndAgain(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is told to compact before anything is committed, and then gets entries of terms 1 to 4. It compacts twice after index 2 is committed, and again after indexes 5 and 6 are committed. Then it becomes leader.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.checker.suspect(rules.takeSnapshot, ...logSymptoms, rules.acceptLeader);
  await replicateLog(scene, n3, logOf([1, 1, 1]));
  await compact(scene);
  await scene.advance(maxDelayMs);
  n3.log = [];
  n2.term = 4;
  const log = logOf([1, 1, 2, 2, 2, 3, 4, 4]).with(5, { term: 3, command: null });
  await replicateLog(scene, n2, log);
  await probe(scene, n2, 3);
  for (const index of [2, 2, 5, 6]) {
    const start = scene.trace.length;
    commit(scene, n2, index);
    await keepLeading(scene, n2, 2 * maxDelayMs);
    scene.trace.rewind(start);
    scene.note(`n1 has been told that the log is committed up to index ${index}.`);
    await compact(scene);
    scene.checker.suspect(rules.takeSnapshot, rules.acceptLeader, rules.storeEntries);
    await probe(scene, n2, index);
    scene.checker.suspect(rules.indexesGoOn, ...logSymptoms);
    await probe(scene, n2);
  }
  cut(scene, [n3]);
  await elect(scene, [n2]);
  expectEnd(scene, await fetchSnapshot(scene, n3, 1000), 6, rules.takeSnapshot);
}

export async function savesSnapshotWithLog(scene: Scene): Promise<void> {
  scene.situation('n1 compacts only a prefix of its log, and crashes right after its first save.');
  const n2 = makeLeader(scene, scene.peer(2), edgeCaseLog);
  await letApply(scene, n2);
  for (const key of [1, 2]) n2.add(write(key, 1));
  await append(scene, n2, edgeCaseLog.length);
  scene.crashAfter(({ dest }) => dest === 'disk');
  await compact(scene);
  await scene.restart();
  scene.checker.suspect(rules.saveSnapshot, ...logSymptoms);
  await probe(scene, n2);
  await expectMap(scene, rules.saveSnapshot);
}

export async function waitsForCompact(scene: Scene): Promise<void> {
  scene.situation(
    'n1 has applied 130 entries, and has received no `compact`. It becomes leader, and n3 lacks those entries.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await letApply(scene, await replicateLog(scene, n2, logOf(Array(130).fill(1))));
  await elect(scene, [n2]);
  await propose(scene, write(1, 1));
  await expectReplicated(scene, write(1, 1), rules.backUp, [n3]);

  scene.situation('n1 compacts a map of 131 keys, crashes, and becomes leader again.');
  await compact(scene);
  await scene.restart();
  await elect(scene);
  scene.checker.suspect(rules.keepKeysAndValues, ...mapSymptoms);
  for (const key of [101, 230]) await expectResult(scene, read(key), rules.saveSnapshot);
}

/** Makes the peer disconnect when it receives a snapshot's last chunk, and holds back its response to that chunk. */
function delayLastResult(peer: Peer): void {
  peer.answer = (request) => {
    if (is(request, 'InstallSnapshot') && request.done) {
      peer.isSlow = true;
      peer.link = 'down';
    }
    return peer.defaultResponse(request);
  };
}

export async function confirmsNoReadLate(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader, and the response to its snapshot for n3 is delayed. n2 and n3 elect n2, which commits a write. Then a client reads at n1.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  cut(scene, [n3]);
  await elect(scene, [n2]);
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  await settle(scene);
  await compact(scene);
  delayLastResult(n3);
  heal(scene, [n3]);
  await scene.until(() => n3.held.length > 0, timeoutForSteps(4));
  cut(scene, [n2, n3]);
  await scene.advance(maxLeaseMs);
  makeLeader(scene, n2, n2.log).add(write(1, 2));
  n2.link = 'down';
  commit(scene, n2);
  await scene.call(read(1));
  await releaseResults(scene, [n3]);
  await scene.advance(maxDelayMs);
}

export async function repairsAcrossSnapshot(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader, with a snapshot up to index 10. n3 has 9 entries, n4 has a different entry at index 9, and n5 has none.',
  );
  const [n2, n3, n4, n5] = [scene.peer(2), scene.peer(3), scene.peer(4), scene.peer(5)];
  scene.checker.suspect(rules.indexesGoOn, ...logSymptoms);
  await letApply(scene, await replicateLog(scene, n2, [...edgeCaseLog, ...logOf([2, 2])]));
  await compact(scene);
  n3.log = n2.log.slice(0, -1);
  n4.log = [...edgeCaseLog, ...logOf([1, 1, 1, 1])];
  delayLastResult(n5);
  await elect(scene);
  await propose(scene, write(1, 1));
  await expectReplicated(scene, write(1, 1), rules.sendSnapshot, [n3, n4]);
  await scene.until(() => n5.held.length > 0, timeoutForSteps(10));

  scene.situation(
    'n5 has installed the snapshot up to index 10. n1 commits more entries and compacts again. Then the delayed response from n5 arrives twice.',
  );
  await expectResult(scene, write(1, 2), rules.indexesGoOn);
  await compact(scene);
  await propose(scene, write(1, 3));
  n5.answer = (request) => n5.defaultResponse(request);
  n5.isSlow = false;
  await scene.deliver(...n5.held, ...n5.held);
  heal(scene, [n5]);
  await expectReplicated(scene, write(1, 3), rules.sendSnapshot, [n5]);
}

export async function learnsTermFromResult(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader, and only the response to its InstallSnapshot has a later term.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await letApply(scene, await replicateLog(scene, n2, logOf([1])));
  await compact(scene);
  cut(scene, [n3]);
  const { term } = await elect(scene, [n2]);
  heal(scene, [n3]);
  n3.answer = (request) => {
    if (!is(request, 'InstallSnapshot')) return n3.term > term ? null : n3.defaultResponse(request);
    n3.term = term + 3;
    return n3.defaultResponse(request);
  };
  if (!(await scene.until(() => n3.term > term, timeoutForSteps(4)))) return;
  scene.checker.suspect(rules.snapshotHasTerm, rules.electionTimeout, rules.leaderStepsDown);
  await campaignsBeyond(scene, n3.term, rules.snapshotHasTerm);
}

export async function ignoresOldResult(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader in two terms. The InstallSnapshot that it sent in the first term reaches n3 only in the second term, and n3 refuses it.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await letApply(scene, await replicateLog(scene, n2, logOf([1, 1])));
  await compact(scene);
  const late: Message[] = [];
  scene.onSent = (message) => {
    if (message.dest !== n3.name || !is(message.body, 'InstallSnapshot')) return;
    late.push(message);
  };
  n3.answer = (request) => (is(request, 'InstallSnapshot') ? null : n3.defaultResponse(request));
  await elect(scene, [n2]);
  await scene.until(() => late.length > 0, timeoutForSteps(4));
  scene.onSent = () => {};
  cut(scene, [n3]);
  await replicateLog(scene, n2, scene.log.known);
  const { term } = await elect(scene, [n2]);
  await scene.deliver(...late.map((it) => answerTo(it, { type: 'InstallSnapshotResult', term })));
  n3.answer = (request) => n3.defaultResponse(request);
  heal(scene, [n3]);
  await propose(scene, write(1, 1));
  await expectReplicated(scene, write(1, 1), rules.sendSnapshot, [n3]);
}

export async function singleNodeCompacts(scene: Scene): Promise<void> {
  scene.situation('n1 is the only node. It compacts after each write, and is then restarted.');
  await scene.advance(longestTimeoutMs);
  const log: Entry[] = edgeCaseLog.filter(({ command }) => command !== null);
  for (const { command } of log) {
    await compact(scene);
    if (command !== null) await expectResult(scene, command, rules.indexesGoOn);
  }
  await scene.restart();
  await scene.advance(longestTimeoutMs);
  for (const command of keysOf(log).map(read)) {
    const answer = show(await expectResult(scene, command, rules.saveSnapshot));
    const result = show(resultOf(command, log));
    if (answer === result) continue;
    scene.checker.fail(rules.saveSnapshot, `${result} for ${show(command)}`, `c1 got ${answer}`);
  }
}
