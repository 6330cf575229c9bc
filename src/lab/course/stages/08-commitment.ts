/** Stage 8: commitment. The watchers judge every `leaderCommit`, and every answer to a client. */

import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import type { Call } from './scene/client-watcher.ts';
import { askForVote, elect } from './scene/elections.ts';
import {
  cut,
  expectResult,
  expectResults,
  holdResults,
  releaseResults,
  settle,
} from './scene/followers.ts';
import { append, commit, crown, giveLog, probe } from './scene/leaders.ts';
import { logOf, showLog } from './scene/messages.ts';
import type { Scene } from './scene/scene.ts';
import { stageOf } from './scene/stage-of.ts';
import { cas, indexOf, write } from './scene/store.ts';
import { dueMs, patienceMs } from './scene/timing.ts';

async function commitsWithMajority(scene: Scene): Promise<void> {
  const { size, majority } = scene.judge;
  scene.situation(`n1 leads a cluster of ${size}, and reaches just enough followers.`);
  const n2 = scene.peer(2);
  // With 3 nodes it has shown that it waits for a result.
  if (size > 3) scene.judge.suspect(rules.commitByMajority, rules.answerAfterCommit);
  await elect(scene);
  await settle(scene);
  cut(scene, scene.peers.slice(majority - 1));
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  const index = indexOf(write(1, 1), scene.log.committed);
  const told = (): number => Number(n2.last.get('AppendEntries')?.message.body['leaderCommit']);
  if (await scene.until(() => told() >= index, 2 * dueMs)) return;
  scene.judge.fail(rules.advanceCommit, `leaderCommit ${index}`, `it stays ${told()}`, n2.name);
}

async function appliesInOrder(scene: Scene): Promise<void> {
  scene.situation(
    'n1 leads. Several clients send commands with the same msg_id, and only the last result of n2 arrives.',
  );
  const n2 = scene.peer(2);
  n2.isSlow = true;
  const calls: Call[] = [];
  for (const command of [cas(1, 1, 2), cas(1, 1, 3), cas(1, 2, 4), cas(2, 0, 1), write(2, 5)]) {
    calls.push(await scene.call(command, `c${calls.length + 1}`, 1));
  }
  await scene.until(() => indexOf(write(2, 5), n2.log) > 0, 20);
  n2.isSlow = false;
  await scene.deliver(...n2.held.splice(0).slice(-1));
  await expectResults(scene, calls, rules.advanceCommit);
  await expectResult(scene, cas(1, 4, 6), rules.advanceCommit);
}

async function waitsForMajority(scene: Scene): Promise<void> {
  const { size, majority } = scene.judge;
  scene.situation(
    `n1 leads a cluster of ${size}, and its next entry stays one copy short of a majority.`,
  );
  if (size > 3) scene.judge.suspect(rules.commitByMajority, rules.answerAfterCommit);
  for (const peer of scene.peers) peer.copies = 2;
  cut(scene, scene.peers.slice(majority - 2));
  await scene.call(write(1, 7));
  await scene.pass(3 * dueMs);
}

async function countsWhatWasSent(scene: Scene): Promise<void> {
  scene.situation('n1 leads. Results for older requests arrive after it has appended an entry.');
  scene.judge.suspect(rules.matchWhatWasSent, rules.commitByMajority, rules.answerAfterCommit);
  await elect(scene);
  await settle(scene);
  await holdResults(scene, scene.peers);
  await scene.call(write(3, 1));
  await scene.until(() => indexOf(write(3, 1), scene.log.entries) > 0, dueMs);
  await releaseResults(scene, scene.peers);
  await scene.pass(dueMs);
}

async function commitsOlderEntries(scene: Scene): Promise<void> {
  scene.situation(
    'n1 leads, and its followers have to refuse its new entry: they lack older ones.',
  );
  await giveLog(scene, scene.peer(2), logOf([1, 1, 1]));
  cut(scene, [scene.peer(2)]);
  await elect(scene, [scene.peer(3)]);
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  scene.say('The older entries are committed with it, so a cas must find their values.');
  await expectResult(scene, cas(101, 1, 0), rules.advanceCommit);
  await expectResult(scene, cas(103, 3, 0), rules.advanceCommit);
}

async function forgetsEarlierTerms(scene: Scene): Promise<void> {
  scene.situation('n1 leads 5 nodes twice. In between, another leader replaces its entries.');
  const [n2, n3, n4, n5] = [scene.peer(2), scene.peer(3), scene.peer(4), scene.peer(5)];
  await elect(scene);
  await settle(scene);
  const log = scene.log.known;
  cut(scene, [n3, n4, n5]);
  for (const value of [1, 2, 3, 4]) await scene.call(write(1, value));
  await scene.pass(dueMs);
  await holdResults(scene, [n2]);
  scene.story.rewind(0);
  scene.say(`As the leader of term ${scene.term}, n1 has copied ${showLog(n2.log)} to n2 alone.`);
  await giveLog(scene, n3, [...log, { term: scene.term + 1, command: write(2, 1) }]);
  n4.link = 'up';
  await elect(scene, [n3, n4]);
  cut(scene, [n4], 'From now on, only n3 hears n1.');
  scene.judge.suspect(
    rules.countCurrentResults,
    rules.commitByMajority,
    rules.answerAfterCommit,
    rules.describeOwnLog,
  );
  await scene.call(write(1, 5));
  await scene.pass(dueMs);
  await releaseResults(scene, [n2]);
  await scene.pass(dueMs);
}

/** n1 is S1 of Figure 8, just before (c). */
async function leadFigure8(scene: Scene, terms: readonly number[]): Promise<void> {
  const [n2, n3, n4, n5] = [scene.peer(2), scene.peer(3), scene.peer(4), scene.peer(5)];
  await giveLog(scene, n2, logOf(terms));
  n3.log = logOf([1]);
  n4.log = logOf([1]);
  n5.log = logOf([1, 3]);
  await askForVote(scene, n5, 3);
  cut(
    scene,
    [n5],
    'n5 has led term 3 and crashed, with the log [1 3]. n4 votes, and then crashes.',
  );
  await elect(scene, [n2, n4]);
  n4.link = 'down';
  scene.judge.suspect(rules.commitOwnTerm, rules.commitByMajority);
}

async function figure8(scene: Scene): Promise<void> {
  scene.situation('Figure 8 (c): n1 leads, and copies an entry of term 2 to a majority.');
  await leadFigure8(scene, [1, 2]);
  await scene.pass(6 * dueMs);
}

async function figure8WithLongLog(scene: Scene): Promise<void> {
  scene.situation('Figure 8 (c), with more entries of term 2 than most leaders send at once.');
  await leadFigure8(scene, [1, ...Array.from({ length: 130 }, () => 2)]);
  await scene.call(write(1, 1));
  await scene.until(() => scene.log.committed.length > 0, patienceMs(10));
}

async function figure8WithNewEntry(scene: Scene): Promise<void> {
  scene.situation('A majority has the entries of an earlier term, but only n1 has one of its own.');
  const n2 = await giveLog(scene, scene.peer(2), logOf([1, 2]));
  n2.isSlow = true;
  await elect(scene, [scene.peer(3)]);
  cut(scene, [scene.peer(3)]);
  await holdResults(scene, [n2]);
  await scene.call(write(1, 1));
  await scene.pass(20);
  await releaseResults(scene, [n2]);
  await scene.pass(dueMs);
}

async function followerWaits(scene: Scene): Promise<void> {
  scene.situation(
    'n1 has entries of a deposed leader, at indexes that the new leader n3 has committed.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await giveLog(scene, n2, logOf([1, 1, 1]));
  crown(scene, n3, [...logOf([1, 2, 2, 2]), { term: 2, command: null }]);
  n3.add(cas(204, 4, 5));
  n2.log = [...n3.log];
  commit(scene, n3);
  scene.judge.suspect(
    rules.followerCommit,
    rules.applyInOrder,
    rules.answerAfterCommit,
    rules.storeEntries,
    rules.leaderAppendOnly,
    rules.advertiseLastEntry,
    rules.advanceCommit,
  );
  await probe(scene, n3, 3);
  for (const _ of [1, 2]) {
    await probe(scene, n3, 1);
    await scene.pass(20);
  }
  await append(scene, n3, 1, 3);
  await append(scene, n3, 3);
  scene.say('To see the map of n1, the grader makes it the leader, and tries a cas on each key.');
  await elect(scene);
  for (const command of [
    cas(102, 2, 0),
    cas(103, 3, 0),
    cas(202, 2, 0),
    cas(204, 5, 0),
    cas(101, 1, 0),
  ]) {
    await expectResult(scene, command, rules.advanceCommit);
  }
}

export const commitment: Stage = stageOf(
  { number: 8, title: 'Commitment', page: '08-commitment.md', isExtra: false },
  [
    { nodes: 3, cases: [commitsWithMajority] },
    { nodes: 3, cases: [countsWhatWasSent] },
    { nodes: 3, cases: [commitsWithMajority, appliesInOrder, waitsForMajority] },
    { nodes: 4, cases: [commitsWithMajority, waitsForMajority] },
    { nodes: 5, cases: [commitsWithMajority, waitsForMajority] },
    { nodes: 3, cases: [commitsOlderEntries] },
    { nodes: 5, cases: [forgetsEarlierTerms] },
    { nodes: 5, cases: [figure8] },
    { nodes: 5, cases: [figure8WithLongLog] },
    { nodes: 3, cases: [figure8WithNewEntry] },
    { nodes: 3, cases: [followerWaits] },
  ],
);
