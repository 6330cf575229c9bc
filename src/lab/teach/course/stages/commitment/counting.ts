/** Test cases in which the node is the leader, and must count replicas correctly to advance its commit index. */

import type { Message } from '../../../../check/wire/violation.ts';
import type { Call } from '../fixture/client-watcher.ts';
import { elect } from '../fixture/elections.ts';
import { type Fixture, replyTo } from '../fixture/fixture.ts';
import {
  cut,
  expectResult,
  expectResults,
  heal,
  holdResults,
  missNextWrite,
  releaseResults,
  settle,
} from '../fixture/followers.ts';
import { replicateLog } from '../fixture/leaders.ts';
import { type Body, formatLog, is } from '../fixture/messages.ts';
import type { Peer } from '../fixture/peer.ts';
import { cas, formatBody, indexOf, write } from '../fixture/store.ts';
import { maxDelayMs } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';

export async function commitsWithMajority(fixture: Fixture): Promise<void> {
  const { size, majority } = fixture.checker;
  fixture.beginCase(
    `n1 leads a cluster of ${size}, and its messages reach just enough followers to form a majority.`,
  );
  const n2 = fixture.peer(2);
  // The 3-node test showed that the leader waits for acknowledgements. An early reply at another cluster size therefore
  // points to a wrong quorum size.
  if (size !== 3) fixture.checker.blame(rules.commitByMajority, rules.answerAfterCommit);
  await elect(fixture);
  await settle(fixture);
  cut(fixture, fixture.peers.slice(majority - 1));
  await expectResult(fixture, write(1, 1), rules.advanceCommit);
  const index = indexOf(write(1, 1), fixture.log.committed);
  if (await fixture.until(() => leaderCommitFor(n2) >= index, 2 * maxDelayMs)) return;
  const actual = `leaderCommit stays ${leaderCommitFor(n2)}`;
  fixture.checker.fail(rules.advanceCommit, `leaderCommit ${index}`, actual);
}

export function leaderCommitFor({ lastByType }: Peer): number {
  return Number(lastByType.get('AppendEntries')?.message.body['leaderCommit']);
}

export async function countsStaggeredFollowers(fixture: Fixture): Promise<void> {
  const { size, majority } = fixture.checker;
  fixture.beginCase(
    `n1 leads a cluster of ${size}. A minority stops receiving entries early on, and the responses from n2 lag one entry behind.`,
  );
  const n2 = fixture.peer(2);
  await elect(fixture);
  for (const value of [1, 2]) await expectResult(fixture, write(1, value), rules.advanceCommit);
  await settle(fixture);
  cut(fixture, fixture.peers.slice(majority - 1));
  fixture.checker.blame(rules.commitByMajority, rules.answerAfterCommit);
  n2.holdsResponses = true;
  const calls: Call[] = [];
  for (let value = 3; value <= 12; value++) {
    const earlier = n2.heldResponses.splice(0);
    fixture.trace.rewind(0);
    fixture.annotate(`The log of n1 has ${fixture.log.entries.length} entries.`);
    calls.push(await fixture.call(write(1, value)));
    await fixture.deliver(...earlier);
    await fixture.until(() => indexOf(write(1, value), n2.log) > 0, 2 * maxDelayMs);
  }
  n2.holdsResponses = false;
  await releaseResults(fixture, [n2]);
  await expectResults(fixture, calls, rules.advanceCommit);
}

/**
 * Sends a write that n2 acknowledges immediately. n3's acknowledgement is delayed, and n3 is then disconnected.
 *
 * @param meanwhile runs before n3's acknowledgement is delivered
 * @returns false if the node remains leader but does not answer the client
 */
async function commitsWithDelayedResult(
  fixture: Fixture,
  command: Body,
  meanwhile: () => Promise<unknown>,
): Promise<boolean> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  heal(fixture, [n2, n3]);
  await settle(fixture);
  n3.holdsResponses = true;
  const call = await fixture.call(command);
  const hasBoth = (): boolean => [n2, n3].every(({ log }) => indexOf(command, log) > 0);
  const isSent = await fixture.until(hasBoth, maxDelayMs);
  await holdResults(fixture, [n3]);
  await meanwhile();
  await releaseResults(fixture, [n3]);
  const releasedMs = fixture.nowMs;
  const isAnswered = await fixture.until(() => call.response !== null, 2 * maxDelayMs);
  return isAnswered || !isSent || (n2.lastByType.get('AppendEntries')?.atMs ?? 0) <= releasedMs;
}

export async function commitsWhatAMajorityHas(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 leads a cluster of 5. n2 acknowledges two writes, and one of its old responses arrives again. Then n3 acknowledges the first write.',
  );
  const n2 = fixture.peer(2);
  await elect(fixture);
  await settle(fixture);
  cut(fixture, fixture.peers.slice(2));
  const old = n2.lastByType.get('AppendEntries')?.message;
  // Skip this test if the leader ignores delayed responses. It is allowed to count only responses to its latest
  // request.
  if (!(await commitsWithDelayedResult(fixture, write(1, 1), () => fixture.advance(maxDelayMs))))
    return;
  fixture.trace.rewind(0);
  const isCommitted = await commitsWithDelayedResult(fixture, write(1, 2), async () => {
    await fixture.call(write(1, 3), 'c2');
    await fixture.advance(maxDelayMs);
    await fixture.drain();
    cut(fixture, [n2]);
    if (old !== undefined)
      await fixture.deliver(replyTo(old, n2.defaultResponse(old.body) ?? old.body));
  });
  if (isCommitted) return;
  const expected = `the result of ${formatBody(write(1, 2))}, because n1, n2 and n3 have it`;
  fixture.checker.fail(rules.advanceCommit, expected, 'no answer was sent');
}

export async function keepsCommitIndex(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader, and has committed two writes. Responses for the first write arrive again.',
  );
  const n2 = fixture.peer(2);
  await elect(fixture);
  await expectResult(fixture, write(1, 1), rules.advanceCommit);
  await settle(fixture);
  for (const peer of fixture.peers) peer.holdsResponses = true;
  await fixture.until(
    () => fixture.peers.every(({ heldResponses }) => heldResponses.length > 0),
    maxDelayMs,
  );
  const late = fixture.peers.flatMap(({ heldResponses }) => heldResponses);
  for (const peer of fixture.peers) peer.holdsResponses = false;
  await releaseResults(fixture, fixture.peers);
  await expectResult(fixture, cas(1, 1, 2), rules.advanceCommit);
  await settle(fixture);
  const index = leaderCommitFor(n2);
  fixture.onSent = ({ dest, body }) => {
    if (dest !== n2.name || !is(body, 'AppendEntries')) return;
    if (body.leaderCommit >= Math.min(index, body.prevLogIndex)) return;
    const expected = `leaderCommit ${index}, as before`;
    fixture.checker.fail(rules.commitNeverFalls, expected, `leaderCommit is ${body.leaderCommit}`);
  };
  fixture.annotate('The responses for the first write arrive again.');
  await fixture.deliver(...late);
  await fixture.advance(maxDelayMs);
  fixture.onSent = () => {};
  fixture.checker.blame(rules.commitNeverFalls, rules.applyInOrder, rules.answerAfterCommit);
  await expectResult(fixture, cas(1, 2, 3), rules.advanceCommit);
}

export async function waitsForMajority(fixture: Fixture): Promise<void> {
  const { size, majority } = fixture.checker;
  fixture.beginCase(
    `n1 leads a cluster of ${size}, and its next entry stays one replica short of a majority.`,
  );
  if (size !== 3) fixture.checker.blame(rules.commitByMajority, rules.answerAfterCommit);
  for (const peer of fixture.peers) peer.copies = 2;
  cut(fixture, fixture.peers.slice(majority - 2));
  await fixture.call(write(1, 7));
  await fixture.advance(3 * maxDelayMs);
}

export async function countsWhatWasSent(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader. Responses for older requests arrive after it has appended an entry.',
  );
  fixture.checker.blame(rules.matchWhatWasSent, rules.commitByMajority, rules.answerAfterCommit);
  await elect(fixture);
  await settle(fixture);
  await holdResults(fixture, fixture.peers);
  await fixture.call(write(3, 1));
  await fixture.until(() => indexOf(write(3, 1), fixture.log.entries) > 0, maxDelayMs);
  await releaseResults(fixture, fixture.peers);
  await fixture.advance(maxDelayMs);
}

/**
 * Elects n1 and sends it two writes. The first reaches only n2, and the second reaches no follower. Returns n2's
 * undelivered responses.
 */
async function replicateFirstWrite(fixture: Fixture): Promise<Message[]> {
  await elect(fixture);
  await settle(fixture);
  cut(fixture, [fixture.peer(3)]);
  await missNextWrite(fixture, fixture.peer(2), write(4, 2));
  return fixture.peer(2).heldResponses;
}

export async function commitsOnlyTheFirst(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the leader. n2 acknowledges one entry, and misses the next one.');
  fixture.checker.blame(rules.commitByMajority, rules.answerAfterCommit);
  await fixture.deliver(...(await replicateFirstWrite(fixture)).slice(-1));
  await fixture.advance(maxDelayMs);
}

export async function countsEntriesOnce(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader. n2 acknowledges the same entry several times, and misses the next one.',
  );
  fixture.checker.blame(rules.matchWhatWasSent, rules.commitByMajority, rules.answerAfterCommit);
  const results = await replicateFirstWrite(fixture);
  await fixture.deliver(...results, ...results);
  await fixture.advance(maxDelayMs);
}

export async function forgetsEarlierTerms(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 leads a cluster of 5 in two different terms. Between those terms, another leader replaces its entries.',
  );
  const [n2, n3, n4, n5] = [fixture.peer(2), fixture.peer(3), fixture.peer(4), fixture.peer(5)];
  await elect(fixture);
  await settle(fixture);
  const log = fixture.log.known;
  cut(fixture, [n3, n4, n5]);
  for (const value of [1, 2, 3, 4]) await fixture.call(write(1, value));
  await fixture.advance(maxDelayMs);
  await holdResults(fixture, [n2]);
  fixture.trace.rewind(0);
  fixture.annotate(
    `As the leader of term ${fixture.term}, n1 has replicated ${formatLog(n2.log)} only to n2.`,
  );
  await replicateLog(fixture, n3, [...log, { term: fixture.term + 1, command: write(2, 1) }]);
  n4.link = 'up';
  await elect(fixture, [n3, n4]);
  cut(fixture, [n4], 'From now on, only n3 receives messages from n1.');
  fixture.checker.blame(
    rules.countCurrentResults,
    rules.commitByMajority,
    rules.answerAfterCommit,
    rules.describeOwnLog,
  );
  await fixture.call(write(1, 5));
  await fixture.advance(maxDelayMs);
  await releaseResults(fixture, [n2]);
  await fixture.advance(maxDelayMs);
}
