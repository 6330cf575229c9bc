/** Stage 8: commitment. The watchers judge every `leaderCommit`, and every answer to a client. */

import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import type { Call } from './scene/client-watcher.ts';
import { atEdge, longLog } from './scene/edges.ts';
import { askForVote, elect } from './scene/elections.ts';
import {
  cut,
  expectResult,
  expectResults,
  heal,
  holdResults,
  propose,
  releaseResults,
  settle,
} from './scene/followers.ts';
import { append, appendEntries, commit, crown, giveLog, probe } from './scene/leaders.ts';
import { type Body, is, showLog } from './scene/messages.ts';
import type { Peer } from './scene/peer.ts';
import { answerTo, type Scene } from './scene/scene.ts';
import { type Check, stageOf } from './scene/stage-of.ts';
import { cas, indexOf, show, write } from './scene/store.ts';
import { dueMs, patienceMs } from './scene/timing.ts';

async function commitsWithMajority(scene: Scene): Promise<void> {
  const { size, majority } = scene.judge;
  scene.situation(`n1 leads a cluster of ${size}, and reaches just enough followers.`);
  const n2 = scene.peer(2);
  // With 3 nodes it has shown that it waits for a result.
  if (size !== 3) scene.judge.suspect(rules.commitByMajority, rules.answerAfterCommit);
  await elect(scene);
  await settle(scene);
  cut(scene, scene.peers.slice(majority - 1));
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  const index = indexOf(write(1, 1), scene.log.committed);
  if (await scene.until(() => leaderCommitFor(n2) >= index, 2 * dueMs)) return;
  const came = `it stays ${leaderCommitFor(n2)}`;
  scene.judge.fail(rules.advanceCommit, `leaderCommit ${index}`, came, n2.name);
}

function leaderCommitFor({ last }: Peer): number {
  return Number(last.get('AppendEntries')?.message.body['leaderCommit']);
}

async function countsStaggeredFollowers(scene: Scene): Promise<void> {
  const { size, majority } = scene.judge;
  scene.situation(
    `n1 leads ${size} nodes. A minority stays at one of the first entries, and the results of n2 lag one entry behind.`,
  );
  const n2 = scene.peer(2);
  await elect(scene);
  for (const value of [1, 2]) await expectResult(scene, write(1, value), rules.advanceCommit);
  await settle(scene);
  cut(scene, scene.peers.slice(majority - 1));
  scene.judge.suspect(rules.commitByMajority, rules.answerAfterCommit);
  n2.isSlow = true;
  const calls: Call[] = [];
  for (let value = 3; value <= 12; value++) {
    const earlier = n2.held.splice(0);
    scene.story.rewind(0);
    scene.say(`The log of n1 has ${scene.log.entries.length} entries.`);
    calls.push(await scene.call(write(1, value)));
    await scene.deliver(...earlier);
    await scene.until(() => indexOf(write(1, value), n2.log) > 0, 2 * dueMs);
  }
  n2.isSlow = false;
  await releaseResults(scene, [n2]);
  await expectResults(scene, calls, rules.advanceCommit);
}

/**
 * n2 acknowledges a write at once. The result of n3 is delayed, and then n3 is cut off.
 *
 * @param meanwhile what happens before that result arrives
 * @returns false if the node goes on leading, and does not answer the client
 */
async function commitsWithDelayedResult(
  scene: Scene,
  command: Body,
  meanwhile: () => Promise<unknown>,
): Promise<boolean> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  heal(scene, [n2, n3]);
  await settle(scene);
  n3.isSlow = true;
  const call = await scene.call(command);
  const hasBoth = (): boolean => [n2, n3].every(({ log }) => indexOf(command, log) > 0);
  const isSent = await scene.until(hasBoth, dueMs);
  await holdResults(scene, [n3]);
  await meanwhile();
  await releaseResults(scene, [n3]);
  const releasedMs = scene.nowMs;
  const isAnswered = await scene.until(() => call.answer !== null, 2 * dueMs);
  return isAnswered || !isSent || (n2.last.get('AppendEntries')?.atMs ?? 0) <= releasedMs;
}

async function commitsWhatAMajorityHas(scene: Scene): Promise<void> {
  scene.situation(
    'n1 leads 5 nodes. n2 acknowledges two writes, and one of its old results arrives again. Then n3 acknowledges the first write.',
  );
  const n2 = scene.peer(2);
  await elect(scene);
  await settle(scene);
  cut(scene, scene.peers.slice(2));
  const old = n2.last.get('AppendEntries')?.message;
  // A leader may heed only the result of its latest request. Then this case shows nothing.
  if (!(await commitsWithDelayedResult(scene, write(1, 1), () => scene.pass(dueMs)))) return;
  scene.story.rewind(0);
  const isCommitted = await commitsWithDelayedResult(scene, write(1, 2), async () => {
    await scene.call(write(1, 3), 'c2');
    await scene.pass(dueMs);
    await scene.drain();
    cut(scene, [n2]);
    if (old !== undefined) await scene.deliver(answerTo(old, n2.usualAnswer(old.body) ?? old.body));
  });
  if (isCommitted) return;
  const expected = `the result of ${show(write(1, 2))}, because n1, n2 and n3 have it`;
  scene.judge.fail(rules.advanceCommit, expected, 'no answer came');
}

async function keepsCommitIndex(scene: Scene): Promise<void> {
  scene.situation('n1 leads, and has committed two writes. Results for the first arrive again.');
  const n2 = scene.peer(2);
  await elect(scene);
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  await settle(scene);
  for (const peer of scene.peers) peer.isSlow = true;
  await scene.until(() => scene.peers.every(({ held }) => held.length > 0), dueMs);
  const late = scene.peers.flatMap(({ held }) => held);
  for (const peer of scene.peers) peer.isSlow = false;
  await releaseResults(scene, scene.peers);
  await expectResult(scene, cas(1, 1, 2), rules.advanceCommit);
  await settle(scene);
  const index = leaderCommitFor(n2);
  scene.onSent = ({ dest, body }) => {
    if (dest !== n2.name || !is(body, 'AppendEntries')) return;
    if (body.leaderCommit >= Math.min(index, body.prevLogIndex)) return;
    const expected = `leaderCommit ${index}, as before`;
    scene.judge.fail(rules.commitNeverFalls, expected, `it is ${body.leaderCommit}`);
  };
  scene.say('The results for the first write arrive again.');
  await scene.deliver(...late);
  await scene.pass(dueMs);
  scene.onSent = () => {};
  scene.judge.suspect(rules.commitNeverFalls, rules.applyInOrder, rules.answerAfterCommit);
  await expectResult(scene, cas(1, 2, 3), rules.advanceCommit);
}

async function appliesAllAtOnce(scene: Scene): Promise<void> {
  scene.situation(
    'n1 wins with 130 entries, one of them a no-op. n2 has them, too. Its own first entry commits them.',
  );
  const n2 = await giveLog(
    scene,
    scene.peer(2),
    scene.logOf(Array(130).fill(1)).with(1, { term: 1, command: null }),
  );
  cut(scene, [scene.peer(3)]);
  await elect(scene, [n2]);
  const call = await propose(scene, write(1, 1));
  const index = indexOf(write(1, 1), scene.log.entries);
  const isAnswered = (): boolean => call.answer !== null;
  await scene.until(() => isAnswered() || leaderCommitFor(n2) >= index, patienceMs(260));
  if (leaderCommitFor(n2) >= index && !(await scene.until(isAnswered, 2 * dueMs))) {
    const expected = `the result of ${show(write(1, 1))} within 100 ms, because n1 has sent leaderCommit ${index}`;
    scene.judge.fail(rules.applyInOrder, expected, 'no answer came');
  }
  await expectResults(scene, [call], rules.advanceCommit);
  await expectResult(scene, cas(230, 130, 0), rules.applyInOrder);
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

async function servesManyClients(scene: Scene): Promise<void> {
  scene.situation('n1 leads, and 70 clients write at the same time.');
  const calls: Call[] = [];
  for (let key = 1; key <= 70; key++) calls.push(await scene.call(write(key, 0), `c${key}`));
  await expectResults(scene, calls, rules.advanceCommit);
}

async function waitsForMajority(scene: Scene): Promise<void> {
  const { size, majority } = scene.judge;
  scene.situation(
    `n1 leads a cluster of ${size}, and its next entry stays one copy short of a majority.`,
  );
  if (size !== 3) scene.judge.suspect(rules.commitByMajority, rules.answerAfterCommit);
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
  await giveLog(scene, scene.peer(2), scene.logOf([1, 1, 1]));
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
  await giveLog(scene, n2, scene.logOf(terms));
  n3.log = scene.logOf([1]);
  n4.log = scene.logOf([1]);
  n5.log = scene.logOf([1, 3]);
  await askForVote(scene, n5, 3);
  cut(
    scene,
    [n5],
    `n5 has led term 3 and crashed, with the log ${showLog(n5.log)}. n4 votes, and then crashes.`,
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
  await scene.until(() => scene.log.committed.length > scene.at(0), patienceMs(10));
}

async function figure8WithOneEntry(scene: Scene): Promise<void> {
  scene.situation('n1 leads, and n2 has its only uncommitted entry, which is of the term before.');
  const log = [...scene.log.known, { term: scene.term + 1, command: write(2, 1) }];
  await giveLog(scene, scene.peer(2), log);
  cut(scene, [scene.peer(3)]);
  await elect(scene, [scene.peer(2)]);
  scene.judge.suspect(rules.commitOwnTerm, rules.commitByMajority);
  await scene.pass(3 * dueMs);
}

async function figure8WithNewEntry(scene: Scene): Promise<void> {
  scene.situation('A majority has the entries of an earlier term, but only n1 has one of its own.');
  const n2 = await giveLog(scene, scene.peer(2), scene.logOf([1, 2]));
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
  await giveLog(scene, n2, scene.logOf([1, 1, 1]));
  crown(scene, n3, [...scene.logOf([1, 2, 2, 2]), { term: 2, command: null }]);
  // Applied once, these leave 5 in the key 204. Applied twice, they leave 6.
  n3.add(cas(204, 5, 6));
  n3.add(cas(204, 4, 5));
  n3.add(cas(203, 0, 9));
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
  await probe(scene, n3, scene.at(3));
  await scene.ask(n3, { ...appendEntries(n3, scene.at(3), scene.at(3)), term: n3.term - 1 });
  await probe(scene, n3, scene.at(0));
  await append(scene, n3, scene.at(0), scene.at(1));
  for (const _ of [1, 2]) {
    await probe(scene, n3, scene.at(1));
    await scene.pass(20);
  }
  await append(scene, n3, scene.at(1), scene.at(3));
  await append(scene, n3, scene.at(3));
  scene.say('A heartbeat and a request of n3 arrive late.');
  await probe(scene, n3, scene.at(4));
  await append(scene, n3, scene.at(4));
  scene.say('To see the map of n1, the grader makes it the leader, and tries a cas on each key.');
  await elect(scene);
  for (const command of [
    cas(102, 2, 0),
    cas(103, 3, 0),
    cas(202, 2, 0),
    cas(203, 3, 0),
    cas(204, 5, 0),
    cas(101, 1, 0),
  ]) {
    await expectResult(scene, command, rules.advanceCommit);
  }
}

/** @param tell how the leader tells the node of a commit */
async function followerCommits(
  scene: Scene,
  tell: (leader: Peer) => Promise<unknown>,
): Promise<void> {
  scene.situation(
    'n2 tells n1 that its entries are committed. Then n1 leads, and reaches only n2.',
  );
  const n2 = crown(scene, scene.peer(2), scene.logOf([2, 2, 2, 2]));
  await append(scene, n2, scene.at(0), scene.at(3));
  const early = appendEntries(n2, scene.at(1), scene.at(1));
  commit(scene, n2, scene.at(3));
  await tell(n2);
  scene.say('Two heartbeats for an earlier index arrive.');
  await scene.ask(n2, early);
  commit(scene, n2);
  await probe(scene, n2, scene.at(2));
  for (const peer of scene.peers.slice(1)) peer.link = 'only votes';
  await elect(scene);
  // A leader may send each follower no more of its commit index than that has acknowledged.
  await scene.until(() => scene.log.storedOn(2) >= scene.at(3), 2 * dueMs);
  if (scene.log.storedOn(2) < scene.at(3)) return;
  const askedMs = scene.nowMs + dueMs;
  await scene.pass(2 * dueMs);
  const sent = leaderCommitFor(n2);
  if (sent >= scene.at(3) || (n2.last.get('AppendEntries')?.atMs ?? 0) < askedMs) return;
  scene.judge.fail(
    sent === scene.at(2) ? rules.commitNeverFalls : rules.followerCommit,
    `a leaderCommit of at least ${scene.at(3)}, which n2 has told n1`,
    `it is ${sent}`,
    n2.name,
  );
}

const commitsByHeartbeat = (scene: Scene): Promise<void> =>
  followerCommits(scene, (leader) => probe(scene, leader, scene.at(3)));

const commitsWithEntries = (scene: Scene): Promise<void> =>
  followerCommits(scene, (leader) => append(scene, leader, scene.at(3)));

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
  { number: 8, title: 'Commitment', page: '08-commitment.md', isExtra: false },
  [
    { nodes: 3, cases: [commitsWithMajority] },
    ...commitmentChecks.slice(0, 2),
    ...[4, 5, 2, 7].map((nodes) => ({ nodes, cases: [commitsWithMajority, waitsForMajority] })),
    ...[3, 5].map((nodes) => ({ nodes, cases: [countsStaggeredFollowers] })),
    { nodes: 3, cases: [appliesAllAtOnce, servesManyClients] },
    ...commitmentChecks.slice(2),
    { nodes: 5, cases: [figure8WithLongLog] },
    { nodes: 3, cases: [figure8WithOneEntry] },
    { nodes: 3, cases: [commitsWithMajority, figure8WithOneEntry] },
    { nodes: 5, cases: [commitsWhatAMajorityHas] },
    { nodes: 5, cases: [commitsByHeartbeat] },
    { nodes: 5, cases: [commitsWithEntries] },
    ...atEdge([longLog], commitmentChecks),
  ],
);
