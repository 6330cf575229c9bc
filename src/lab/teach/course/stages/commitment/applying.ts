/** Cases in which the node must apply committed entries, as a leader and as a follower. */

import type { Rule } from '../../../../check/wire/violation.ts';
import type { Call } from '../fixture/client-watcher.ts';
import { elect } from '../fixture/elections.ts';
import type { Fixture } from '../fixture/fixture.ts';
import { cut, expectResult, expectResults, propose } from '../fixture/followers.ts';
import {
  append,
  appendEntries,
  commit,
  makeLeader,
  probe,
  replicateLog,
} from '../fixture/leaders.ts';
import type { Peer } from '../fixture/peer.ts';
import { cas, formatBody, indexOf, write } from '../fixture/store.ts';
import { maxDelayMs, timeoutForSteps } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';
import { leaderCommitFor } from './counting.ts';

export async function appliesAllAtOnce(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    "n1 is elected with 130 entries, including one no-op, and n2 has the same entries. Committing the first entry of n1's own term commits them all.",
  );
  const n2 = await replicateLog(
    fixture,
    fixture.peer(2),
    fixture.logOf(Array(130).fill(1)).with(1, { term: 1, command: null }),
  );
  cut(fixture, [fixture.peer(3)]);
  await elect(fixture, [n2]);
  const call = await propose(fixture, write(1, 1));
  const index = indexOf(write(1, 1), fixture.log.entries);
  const isAnswered = (): boolean => call.response !== null;
  await fixture.until(() => isAnswered() || leaderCommitFor(n2) >= index, timeoutForSteps(260));
  if (leaderCommitFor(n2) >= index && !(await fixture.until(isAnswered, 2 * maxDelayMs))) {
    const expected = `the result of ${formatBody(write(1, 1))} within 100 ms, because n1 has sent leaderCommit ${index}`;
    fixture.checker.fail(rules.applyInOrder, expected, 'no answer was sent');
  }
  await expectResults(fixture, [call], rules.advanceCommit);
  await expectResult(fixture, cas(230, 130, 0), rules.applyInOrder);
}

export async function appliesInOrder(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader. Several clients send commands with the same msg_id, and only the last response from n2 arrives.',
  );
  const n2 = fixture.peer(2);
  n2.holdsResponses = true;
  const calls: Call[] = [];
  for (const command of [cas(1, 1, 2), cas(1, 1, 3), cas(1, 2, 4), cas(2, 0, 1), write(2, 5)]) {
    calls.push(await fixture.call(command, `c${calls.length + 1}`, 1));
  }
  await fixture.until(() => indexOf(write(2, 5), n2.log) > 0, 20);
  n2.holdsResponses = false;
  await fixture.deliver(...n2.heldResponses.splice(0).slice(-1));
  await expectResults(fixture, calls, rules.advanceCommit);
  await expectResult(fixture, cas(1, 4, 6), rules.advanceCommit);
}

export async function tellsClientsApart(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader. Client c80 uses the msg_ids 1 and 11, and client c801 uses the msg_id 1.',
  );
  const calls = [
    await fixture.call(write(3, 1), 'c80', 1),
    await fixture.call(write(3, 2), 'c80', 11),
    await fixture.call(write(3, 3), 'c801', 1),
  ];
  await expectResults(fixture, calls, rules.advanceCommit);
}

export async function servesManyClients(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader, and 70 clients write at the same time. Most responses from n2 get lost.',
  );
  const n2 = fixture.peer(2);
  n2.holdsResponses = true;
  const calls: Call[] = [];
  for (let key = 1; key <= 70; key++) calls.push(await fixture.call(write(key, 0), `c${key}`));
  await fixture.until(() => indexOf(write(60, 0), n2.log) > 0, 20);
  n2.holdsResponses = false;
  await fixture.deliver(...n2.heldResponses.splice(0).slice(-1));
  const index = fixture.log.committed.length;
  if (!(await fixture.until(() => leaderCommitFor(n2) >= index, 4 * maxDelayMs))) {
    const expected = `leaderCommit ${index} at once, because n2 has acknowledged that entry`;
    const actual = `leaderCommit is ${leaderCommitFor(n2)} after ${4 * maxDelayMs} ms`;
    fixture.checker.fail(rules.advanceCommit, expected, actual);
  }
  await expectResults(fixture, calls, rules.advanceCommit);
}

export async function commitsOlderEntries(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader, and its followers have to refuse its new entry: they lack older ones.',
  );
  await replicateLog(fixture, fixture.peer(2), fixture.logOf([1, 1, 1]));
  cut(fixture, [fixture.peer(2)]);
  await elect(fixture, [fixture.peer(3)]);
  await expectResult(fixture, write(1, 1), rules.advanceCommit);
  fixture.annotate(
    'The older entries are committed together with the new entry, so a cas must see the values that they wrote.',
  );
  await expectResult(fixture, cas(101, 1, 0), rules.advanceCommit);
  await expectResult(fixture, cas(103, 3, 0), rules.advanceCommit);
}

export async function followerWaits(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 has entries from a deposed leader, at indexes that the new leader n3 has committed.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  await replicateLog(fixture, n2, fixture.logOf([1, 1, 1]));
  makeLeader(fixture, n3, [...fixture.logOf([1, 2, 2, 2]), { term: 2, command: null }]);
  // These commands detect double application: key 204 ends up as 5 if they are applied once, and as 6 if twice.
  n3.add(cas(204, 5, 6));
  n3.add(cas(204, 4, 5));
  n3.add(cas(203, 0, 9));
  n2.log = [...n3.log];
  commit(fixture, n3);
  fixture.checker.blame(
    rules.followerCommit,
    rules.applyInOrder,
    rules.answerAfterCommit,
    rules.storeEntries,
    rules.leaderAppendOnly,
    rules.advertiseLastEntry,
    rules.advanceCommit,
  );
  await probe(fixture, n3, fixture.at(3));
  await fixture.ask(n3, { ...appendEntries(n3, fixture.at(3), fixture.at(3)), term: n3.term - 1 });
  await probe(fixture, n3, fixture.at(0));
  await append(fixture, n3, fixture.at(0), fixture.at(1));
  for (const _ of [1, 2]) {
    await probe(fixture, n3, fixture.at(1));
    await fixture.advance(20);
  }
  await append(fixture, n3, fixture.at(1), fixture.at(3));
  await append(fixture, n3, fixture.at(3));
  fixture.annotate('A heartbeat and another AppendEntries from n3 arrive late.');
  await probe(fixture, n3, fixture.at(4));
  await append(fixture, n3, fixture.at(4));
  fixture.annotate(
    "To inspect n1's key-value map, the grader makes n1 the leader, and tries a cas on each key.",
  );
  await elect(fixture);
  for (const command of [
    cas(102, 2, 0),
    cas(103, 3, 0),
    cas(202, 2, 0),
    cas(203, 3, 0),
    cas(204, 5, 0),
    cas(101, 1, 0),
  ]) {
    await expectResult(fixture, command, rules.advanceCommit);
  }
}

/**
 * Checks that a follower adopts the leader's commit index and never lowers it.
 *
 * @param announceCommit sends the AppendEntries that carries the new commit index
 */
async function followerCommits(
  fixture: Fixture,
  announceCommit: (leader: Peer) => Promise<unknown>,
): Promise<void> {
  fixture.beginCase(
    "n2 tells n1 that the entries in n1's log are committed. Then n1 becomes leader, and can replicate only to n2.",
  );
  const n2 = makeLeader(fixture, fixture.peer(2), fixture.logOf([2, 2, 2, 2]));
  await append(fixture, n2, fixture.at(0), fixture.at(3));
  const early = appendEntries(n2, fixture.at(1), fixture.at(1));
  commit(fixture, n2, fixture.at(3));
  await announceCommit(n2);
  fixture.annotate('Two heartbeats with a lower prevLogIndex arrive.');
  await fixture.ask(n2, early);
  commit(fixture, n2);
  await probe(fixture, n2, fixture.at(2));
  for (const peer of fixture.peers.slice(1)) peer.link = 'only votes';
  await expectCommitIndex(fixture, fixture.at(3), rules.followerCommit);
  fixture.annotate(
    'n1 steps down because a response from n2 has a later term. Then n1 is elected again.',
  );
  n2.term = fixture.term + 1;
  await expectCommitIndex(fixture, fixture.at(3), rules.commitNeverFalls);
}

/**
 * Asserts that the node's commit index is at least `index`, by electing the node and reading `leaderCommit` from its
 * requests to n2. The caller must prevent the node from committing new entries.
 */
async function expectCommitIndex(fixture: Fixture, index: number, rule: Rule): Promise<void> {
  const n2 = fixture.peer(2);
  await elect(fixture);
  // A leader may cap the commit index that it sends at the follower's match index.
  await fixture.until(() => fixture.log.lastIndexStoredOn(2) >= index, 2 * maxDelayMs);
  if (fixture.log.lastIndexStoredOn(2) < index) return;
  const askedMs = fixture.nowMs + maxDelayMs;
  await fixture.advance(2 * maxDelayMs);
  const sent = leaderCommitFor(n2);
  if (sent >= index || (n2.lastByType.get('AppendEntries')?.atMs ?? 0) < askedMs) return;
  fixture.checker.fail(
    sent === index - 1 ? rules.commitNeverFalls : rule,
    `a leaderCommit of at least ${index}, which n2 has already announced to n1`,
    `leaderCommit is ${sent}`,
  );
}

export const commitsByHeartbeat = (fixture: Fixture): Promise<void> =>
  followerCommits(fixture, (leader) => probe(fixture, leader, fixture.at(3)));

export const commitsWithEntries = (fixture: Fixture): Promise<void> =>
  followerCommits(fixture, (leader) => append(fixture, leader, fixture.at(3)));
