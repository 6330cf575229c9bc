/** Test cases in which the node is the leader, and must count replicas correctly to advance its commit index. */

import type { Message } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import type { Call } from '../scene/client-watcher.ts';
import { elect } from '../scene/elections.ts';
import {
  cut,
  expectResult,
  expectResults,
  heal,
  holdResults,
  missNextWrite,
  releaseResults,
  settle,
} from '../scene/followers.ts';
import { replicateLog } from '../scene/leaders.ts';
import { type Body, formatLog, is } from '../scene/messages.ts';
import type { Peer } from '../scene/peer.ts';
import { answerTo, type Scene } from '../scene/scene.ts';
import { cas, indexOf, show, write } from '../scene/store.ts';
import { maxDelayMs } from '../scene/timing.ts';

export async function commitsWithMajority(scene: Scene): Promise<void> {
  const { size, majority } = scene.checker;
  scene.situation(
    `n1 leads a cluster of ${size}, and reaches just enough followers for a majority.`,
  );
  const n2 = scene.peer(2);
  // The 3-node test showed that the leader waits for acknowledgements. An early reply at another cluster size therefore
  // points to a wrong quorum size.
  if (size !== 3) scene.checker.suspect(rules.commitByMajority, rules.answerAfterCommit);
  await elect(scene);
  await settle(scene);
  cut(scene, scene.peers.slice(majority - 1));
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  const index = indexOf(write(1, 1), scene.log.committed);
  if (await scene.until(() => leaderCommitFor(n2) >= index, 2 * maxDelayMs)) return;
  const actual = `leaderCommit stays ${leaderCommitFor(n2)}`;
  scene.checker.fail(rules.advanceCommit, `leaderCommit ${index}`, actual, n2.name);
}

export function leaderCommitFor({ last }: Peer): number {
  return Number(last.get('AppendEntries')?.message.body['leaderCommit']);
}

export async function countsStaggeredFollowers(scene: Scene): Promise<void> {
  const { size, majority } = scene.checker;
  scene.situation(
    `n1 leads a cluster of ${size}. A minority stops receiving entries early on, and the responses from n2 lag one entry behind.`,
  );
  const n2 = scene.peer(2);
  await elect(scene);
  for (const value of [1, 2]) await expectResult(scene, write(1, value), rules.advanceCommit);
  await settle(scene);
  cut(scene, scene.peers.slice(majority - 1));
  scene.checker.suspect(rules.commitByMajority, rules.answerAfterCommit);
  n2.isSlow = true;
  const calls: Call[] = [];
  for (let value = 3; value <= 12; value++) {
    const earlier = n2.held.splice(0);
    scene.trace.rewind(0);
    scene.note(`The log of n1 has ${scene.log.entries.length} entries.`);
    calls.push(await scene.call(write(1, value)));
    await scene.deliver(...earlier);
    await scene.until(() => indexOf(write(1, value), n2.log) > 0, 2 * maxDelayMs);
  }
  n2.isSlow = false;
  await releaseResults(scene, [n2]);
  await expectResults(scene, calls, rules.advanceCommit);
}

/**
 * Sends a write that n2 acknowledges immediately. n3's acknowledgement is delayed, and n3 is then disconnected.
 *
 * @param meanwhile runs before n3's acknowledgement is delivered
 * @returns false if the node remains leader but does not answer the client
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
  const isSent = await scene.until(hasBoth, maxDelayMs);
  await holdResults(scene, [n3]);
  await meanwhile();
  await releaseResults(scene, [n3]);
  const releasedMs = scene.nowMs;
  const isAnswered = await scene.until(() => call.answer !== null, 2 * maxDelayMs);
  return isAnswered || !isSent || (n2.last.get('AppendEntries')?.atMs ?? 0) <= releasedMs;
}

export async function commitsWhatAMajorityHas(scene: Scene): Promise<void> {
  scene.situation(
    'n1 leads a cluster of 5. n2 acknowledges two writes, and one of its old responses arrives again. Then n3 acknowledges the first write.',
  );
  const n2 = scene.peer(2);
  await elect(scene);
  await settle(scene);
  cut(scene, scene.peers.slice(2));
  const old = n2.last.get('AppendEntries')?.message;
  // Skip this test if the leader ignores delayed responses. It is allowed to count only responses to its latest
  // request.
  if (!(await commitsWithDelayedResult(scene, write(1, 1), () => scene.advance(maxDelayMs))))
    return;
  scene.trace.rewind(0);
  const isCommitted = await commitsWithDelayedResult(scene, write(1, 2), async () => {
    await scene.call(write(1, 3), 'c2');
    await scene.advance(maxDelayMs);
    await scene.drain();
    cut(scene, [n2]);
    if (old !== undefined)
      await scene.deliver(answerTo(old, n2.defaultResponse(old.body) ?? old.body));
  });
  if (isCommitted) return;
  const expected = `the result of ${show(write(1, 2))}, because n1, n2 and n3 have it`;
  scene.checker.fail(rules.advanceCommit, expected, 'no answer was sent');
}

export async function keepsCommitIndex(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader, and has committed two writes. Responses for the first write arrive again.',
  );
  const n2 = scene.peer(2);
  await elect(scene);
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  await settle(scene);
  for (const peer of scene.peers) peer.isSlow = true;
  await scene.until(() => scene.peers.every(({ held }) => held.length > 0), maxDelayMs);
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
    scene.checker.fail(rules.commitNeverFalls, expected, `leaderCommit is ${body.leaderCommit}`);
  };
  scene.note('The responses for the first write arrive again.');
  await scene.deliver(...late);
  await scene.advance(maxDelayMs);
  scene.onSent = () => {};
  scene.checker.suspect(rules.commitNeverFalls, rules.applyInOrder, rules.answerAfterCommit);
  await expectResult(scene, cas(1, 2, 3), rules.advanceCommit);
}

export async function waitsForMajority(scene: Scene): Promise<void> {
  const { size, majority } = scene.checker;
  scene.situation(
    `n1 leads a cluster of ${size}, and its next entry stays one replica short of a majority.`,
  );
  if (size !== 3) scene.checker.suspect(rules.commitByMajority, rules.answerAfterCommit);
  for (const peer of scene.peers) peer.copies = 2;
  cut(scene, scene.peers.slice(majority - 2));
  await scene.call(write(1, 7));
  await scene.advance(3 * maxDelayMs);
}

export async function countsWhatWasSent(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader. Responses for older requests arrive after it has appended an entry.',
  );
  scene.checker.suspect(rules.matchWhatWasSent, rules.commitByMajority, rules.answerAfterCommit);
  await elect(scene);
  await settle(scene);
  await holdResults(scene, scene.peers);
  await scene.call(write(3, 1));
  await scene.until(() => indexOf(write(3, 1), scene.log.entries) > 0, maxDelayMs);
  await releaseResults(scene, scene.peers);
  await scene.advance(maxDelayMs);
}

/**
 * Elects n1 and sends it two writes. The first reaches only n2, and the second reaches no follower. Returns n2's
 * undelivered responses.
 */
async function copyFirstWrite(scene: Scene): Promise<Message[]> {
  await elect(scene);
  await settle(scene);
  cut(scene, [scene.peer(3)]);
  await missNextWrite(scene, scene.peer(2), write(4, 2));
  return scene.peer(2).held;
}

export async function commitsOnlyTheFirst(scene: Scene): Promise<void> {
  scene.situation('n1 is the leader. n2 acknowledges one entry, and misses the next one.');
  scene.checker.suspect(rules.commitByMajority, rules.answerAfterCommit);
  await scene.deliver(...(await copyFirstWrite(scene)).slice(-1));
  await scene.advance(maxDelayMs);
}

export async function countsEntriesOnce(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader. n2 acknowledges the same entry several times, and misses the next one.',
  );
  scene.checker.suspect(rules.matchWhatWasSent, rules.commitByMajority, rules.answerAfterCommit);
  const results = await copyFirstWrite(scene);
  await scene.deliver(...results, ...results);
  await scene.advance(maxDelayMs);
}

export async function forgetsEarlierTerms(scene: Scene): Promise<void> {
  scene.situation(
    'n1 leads a cluster of 5 in two different terms. Between those terms, another leader replaces its entries.',
  );
  const [n2, n3, n4, n5] = [scene.peer(2), scene.peer(3), scene.peer(4), scene.peer(5)];
  await elect(scene);
  await settle(scene);
  const log = scene.log.known;
  cut(scene, [n3, n4, n5]);
  for (const value of [1, 2, 3, 4]) await scene.call(write(1, value));
  await scene.advance(maxDelayMs);
  await holdResults(scene, [n2]);
  scene.trace.rewind(0);
  scene.note(
    `As the leader of term ${scene.term}, n1 has replicated ${formatLog(n2.log)} only to n2.`,
  );
  await replicateLog(scene, n3, [...log, { term: scene.term + 1, command: write(2, 1) }]);
  n4.link = 'up';
  await elect(scene, [n3, n4]);
  cut(scene, [n4], 'From now on, only n3 receives messages from n1.');
  scene.checker.suspect(
    rules.countCurrentResults,
    rules.commitByMajority,
    rules.answerAfterCommit,
    rules.describeOwnLog,
  );
  await scene.call(write(1, 5));
  await scene.advance(maxDelayMs);
  await releaseResults(scene, [n2]);
  await scene.advance(maxDelayMs);
}
