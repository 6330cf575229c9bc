/** Cases in which the node takes snapshots, and sends them as a leader. */

import type { Message } from '../../../../check/wire/violation.ts';
import { elect, expectCampaignAfterTerm } from '../fixture/elections.ts';
import { type Fixture, replyTo } from '../fixture/fixture.ts';
import {
  cut,
  expectReplicated,
  expectResult,
  expectResults,
  heal,
  propose,
  releaseResults,
  settle,
} from '../fixture/followers.ts';
import {
  append,
  commit,
  commitAndAwaitApply,
  keepLeading,
  makeLeader,
  probe,
  replicateLog,
} from '../fixture/leaders.ts';
import { type Entry, is, logOf } from '../fixture/messages.ts';
import type { Peer } from '../fixture/peer.ts';
import { compact, edgeCaseLog } from '../fixture/setups.ts';
import { cas, formatBody, keysOf, read, resultOf, write } from '../fixture/store.ts';
import { logSymptoms, mapSymptoms } from '../fixture/symptoms.ts';
import { maxDelayMs, maxElectionWaitMs, maxLeaseMs, timeoutForSteps } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';
import {
  expectMap,
  expectSnapshotCovers,
  fetchSnapshot,
  receiveSnapshot,
  type Snapshot,
} from './transfer.ts';

/** Tests that a leader sends its snapshot to an empty follower, and stores it in `snapshot` for later tests. */
export async function sendsSnapshot(fixture: Fixture, snapshot: Snapshot): Promise<void> {
  fixture.beginCase(
    'n1 is the leader, and is told to compact its log. Then n3, whose log is empty, becomes reachable again.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  await replicateLog(fixture, n2, edgeCaseLog);
  cut(fixture, [n3]);
  await elect(fixture, [n2]);
  const start = fixture.trace.length;
  for (const command of [write(1, 1), cas(1, 1, 2)]) {
    await expectResult(fixture, command, rules.advanceCommit);
  }
  fixture.trace.rewind(start);
  fixture.annotate(
    'n1 has committed write(1, 1) and cas(1, 1, 2). Its next entry stays uncommitted for now.',
  );
  const applied = fixture.log.committed.length;
  n2.link = 'only heartbeats';
  const call = await propose(fixture, write(2, 3));
  await compact(fixture);
  fixture.checker.blame(rules.indexesGoOn, ...logSymptoms);
  fixture.checker.blame(rules.sendSnapshot, rules.answerAfterCommit, rules.commitByMajority);
  receiveSnapshot(fixture, n3, snapshot);
  heal(fixture, [n3]);
  await expectReplicated(fixture, write(2, 3), rules.sendSnapshot, [n3]);
  expectSnapshotCovers(fixture, snapshot, applied, rules.takeSnapshot);
  await expectResults(fixture, [call], rules.indexesGoOn);

  fixture.beginCase('n1 compacts its whole log, crashes, and becomes leader again.');
  heal(fixture);
  await expectResult(fixture, write(2, 4), rules.indexesGoOn);
  await compact(fixture);
  await fixture.advance(2 * maxDelayMs);
  await fixture.restart();
  fixture.checker.blame(rules.indexesGoOn, ...logSymptoms);
  await expectMap(fixture, rules.saveSnapshot);
}

export async function compactsRepeatedly(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is told to compact before anything is committed, and then gets entries of terms 1 to 4. It compacts twice after index 2 is committed, and again after indexes 5 and 6 are committed. Then it becomes leader.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.checker.blame(rules.takeSnapshot, ...logSymptoms, rules.acceptLeader);
  await replicateLog(fixture, n3, logOf([1, 1, 1]));
  await compact(fixture);
  await fixture.advance(maxDelayMs);
  n3.log = [];
  n2.term = 4;
  const log = logOf([1, 1, 2, 2, 2, 3, 4, 4]).with(5, { term: 3, command: null });
  await replicateLog(fixture, n2, log);
  await probe(fixture, n2, 3);
  for (const index of [2, 2, 5, 6]) {
    const start = fixture.trace.length;
    commit(fixture, n2, index);
    await keepLeading(fixture, n2, 2 * maxDelayMs);
    fixture.trace.rewind(start);
    fixture.annotate(`n1 has been told that the log is committed up to index ${index}.`);
    await compact(fixture);
    fixture.checker.blame(rules.takeSnapshot, rules.acceptLeader, rules.storeEntries);
    await probe(fixture, n2, index);
    fixture.checker.blame(rules.indexesGoOn, ...logSymptoms);
    await probe(fixture, n2);
  }
  cut(fixture, [n3]);
  await elect(fixture, [n2]);
  expectSnapshotCovers(fixture, await fetchSnapshot(fixture, n3, 1000), 6, rules.takeSnapshot);
}

export async function savesSnapshotWithLog(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 compacts only a prefix of its log, and crashes right after its first save.',
  );
  const n2 = makeLeader(fixture, fixture.peer(2), edgeCaseLog);
  await commitAndAwaitApply(fixture, n2);
  for (const key of [1, 2]) n2.add(write(key, 1));
  await append(fixture, n2, edgeCaseLog.length);
  fixture.crashAfter(({ dest }) => dest === 'disk');
  await compact(fixture);
  await fixture.restart();
  fixture.checker.blame(rules.saveSnapshot, ...logSymptoms);
  await probe(fixture, n2);
  await expectMap(fixture, rules.saveSnapshot);
}

export async function waitsForCompact(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 has applied 130 entries, and has received no `compact`. It becomes leader, and n3 lacks those entries.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  await commitAndAwaitApply(fixture, await replicateLog(fixture, n2, logOf(Array(130).fill(1))));
  await elect(fixture, [n2]);
  await propose(fixture, write(1, 1));
  await expectReplicated(fixture, write(1, 1), rules.backUp, [n3]);

  fixture.beginCase('n1 compacts a map of 131 keys, crashes, and becomes leader again.');
  await compact(fixture);
  await fixture.restart();
  await elect(fixture);
  fixture.checker.blame(rules.keepKeysAndValues, ...mapSymptoms);
  for (const key of [101, 230]) await expectResult(fixture, read(key), rules.saveSnapshot);
}

/** Makes the peer disconnect when it receives a snapshot's last chunk, and holds back its response to that chunk. */
function delayLastResult(peer: Peer): void {
  peer.respond = (request) => {
    if (is(request, 'InstallSnapshot') && request.done) {
      peer.holdsResponses = true;
      peer.link = 'down';
    }
    return peer.defaultResponse(request);
  };
}

export async function staleSnapshotResultConfirmsNoRead(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    "n1 is the leader, and sends n3 a snapshot, but n3's response is delayed. n2 and n3 elect n2, which commits a write. Then a client sends a read to n1.",
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  cut(fixture, [n3]);
  await elect(fixture, [n2]);
  await expectResult(fixture, write(1, 1), rules.advanceCommit);
  await settle(fixture);
  await compact(fixture);
  delayLastResult(n3);
  heal(fixture, [n3]);
  await fixture.until(() => n3.heldResponses.length > 0, timeoutForSteps(4));
  cut(fixture, [n2, n3]);
  await fixture.advance(maxLeaseMs);
  makeLeader(fixture, n2, n2.log).add(write(1, 2));
  n2.link = 'down';
  commit(fixture, n2);
  await fixture.call(read(1));
  await releaseResults(fixture, [n3]);
  await fixture.advance(maxDelayMs);
}

export async function repairsAcrossSnapshot(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader, with a snapshot up to index 10. n3 has 9 entries, n4 has a different entry at index 9, and n5 has none.',
  );
  const [n2, n3, n4, n5] = [fixture.peer(2), fixture.peer(3), fixture.peer(4), fixture.peer(5)];
  fixture.checker.blame(rules.indexesGoOn, ...logSymptoms);
  await commitAndAwaitApply(
    fixture,
    await replicateLog(fixture, n2, [...edgeCaseLog, ...logOf([2, 2])]),
  );
  await compact(fixture);
  n3.log = n2.log.slice(0, -1);
  n4.log = [...edgeCaseLog, ...logOf([1, 1, 1, 1])];
  delayLastResult(n5);
  await elect(fixture);
  await propose(fixture, write(1, 1));
  await expectReplicated(fixture, write(1, 1), rules.sendSnapshot, [n3, n4]);
  await fixture.until(() => n5.heldResponses.length > 0, timeoutForSteps(10));

  fixture.beginCase(
    'n5 has installed the snapshot up to index 10. n1 commits more entries and compacts again. Then the delayed response from n5 arrives twice.',
  );
  await expectResult(fixture, write(1, 2), rules.indexesGoOn);
  await compact(fixture);
  await propose(fixture, write(1, 3));
  n5.respond = (request) => n5.defaultResponse(request);
  n5.holdsResponses = false;
  await fixture.deliver(...n5.heldResponses, ...n5.heldResponses);
  heal(fixture, [n5]);
  await expectReplicated(fixture, write(1, 3), rules.sendSnapshot, [n5]);
}

export async function learnsTermFromResult(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader. It can learn of a later term only from the response to its InstallSnapshot.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  await commitAndAwaitApply(fixture, await replicateLog(fixture, n2, logOf([1])));
  await compact(fixture);
  cut(fixture, [n3]);
  const { term } = await elect(fixture, [n2]);
  heal(fixture, [n3]);
  n3.respond = (request) => {
    if (!is(request, 'InstallSnapshot')) return n3.term > term ? null : n3.defaultResponse(request);
    n3.term = term + 3;
    return n3.defaultResponse(request);
  };
  if (!(await fixture.until(() => n3.term > term, timeoutForSteps(4)))) return;
  fixture.checker.blame(rules.snapshotHasTerm, rules.electionTimeout, rules.leaderStepsDown);
  await expectCampaignAfterTerm(fixture, n3.term, rules.snapshotHasTerm);
}

export async function ignoresOldResult(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader in two terms. The InstallSnapshot that it sent in the first term reaches n3 only in the second term, and n3 refuses it.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  await commitAndAwaitApply(fixture, await replicateLog(fixture, n2, logOf([1, 1])));
  await compact(fixture);
  const late: Message[] = [];
  fixture.onSent = (message) => {
    if (message.dest !== n3.name || !is(message.body, 'InstallSnapshot')) return;
    late.push(message);
  };
  n3.respond = (request) => (is(request, 'InstallSnapshot') ? null : n3.defaultResponse(request));
  await elect(fixture, [n2]);
  await fixture.until(() => late.length > 0, timeoutForSteps(4));
  fixture.onSent = () => {};
  cut(fixture, [n3]);
  await replicateLog(fixture, n2, fixture.log.known);
  const { term } = await elect(fixture, [n2]);
  await fixture.deliver(...late.map((it) => replyTo(it, { type: 'InstallSnapshotResult', term })));
  n3.respond = (request) => n3.defaultResponse(request);
  heal(fixture, [n3]);
  await propose(fixture, write(1, 1));
  await expectReplicated(fixture, write(1, 1), rules.sendSnapshot, [n3]);
}

export async function singleNodeCompacts(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the only node. It compacts after each write, and is then restarted.');
  await fixture.advance(maxElectionWaitMs);
  const log: Entry[] = edgeCaseLog.filter(({ command }) => command !== null);
  for (const { command } of log) {
    await compact(fixture);
    if (command !== null) await expectResult(fixture, command, rules.indexesGoOn);
  }
  await fixture.restart();
  await fixture.advance(maxElectionWaitMs);
  for (const command of keysOf(log).map(read)) {
    const answer = formatBody(await expectResult(fixture, command, rules.saveSnapshot));
    const result = formatBody(resultOf(command, log));
    if (answer === result) continue;
    fixture.checker.fail(
      rules.saveSnapshot,
      `${result} for ${formatBody(command)}`,
      `c1 got ${answer}`,
    );
  }
}
