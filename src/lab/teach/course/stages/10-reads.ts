/** Stage 10: reads. The grader checks the returned values, whichever read mechanism the node uses. */

import type { Message } from '../../../check/wire/violation.ts';
import type { Stage } from '../stage.ts';
import { elect, expectCampaign } from './fixture/elections.ts';
import type { Fixture } from './fixture/fixture.ts';
import {
  cut,
  expectResult,
  expectResults,
  heal,
  holdResults,
  releaseResults,
  settle,
} from './fixture/followers.ts';
import { expectRelayed } from './fixture/forwarding.ts';
import { append, commit, makeLeader, probe, replicateLog } from './fixture/leaders.ts';
import { leaseEndsInTime } from './fixture/leases.ts';
import type { Body } from './fixture/messages.ts';
import { type Check, stageOf } from './fixture/stage-of.ts';
import { cas, formatBody, keysOf, read, write } from './fixture/store.ts';
import { maxDelayMs, maxLeaseMs } from './fixture/timing.ts';
import * as rules from './rules/index.ts';

async function answersReads(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 has just been elected, and n3 is down. The first request is a read.');
  await elect(fixture);
  cut(fixture, [fixture.peer(3)]);
  await expectResult(fixture, read(1), rules.answerReads);
  await expectResult(fixture, write(1, 1), rules.advanceCommit);
  await expectResult(fixture, read(1), rules.answerReads, 'c2');
  await expectResult(fixture, read(1), rules.serveForwarded, 'n2');
  fixture.annotate('Two clients read, and only the last response from n2 arrives.');
  const n2 = fixture.peer(2);
  n2.holdsResponses = true;
  const calls = [await fixture.call(read(1), 'c2', 1), await fixture.call(read(1), 'c3', 1)];
  n2.holdsResponses = false;
  await fixture.deliver(...n2.heldResponses.splice(0).slice(-1));
  await expectResults(fixture, calls, rules.answerReads);
}

async function hidesUncommitted(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the leader. A write is not yet committed when a read arrives.');
  fixture.peer(2).link = 'only heartbeats';
  fixture.annotate('Only heartbeats reach n2.');
  await fixture.call(write(1, 2));
  await fixture.call(read(1), 'c2');
  await fixture.advance(2 * maxDelayMs);
}

async function answersEachReadInTurn(fixture: Fixture): Promise<void> {
  const n2 = fixture.peer(2);
  await elect(fixture);
  // A correct leader may ignore every response except the one to its latest request. The first iteration sends no
  // second read; it detects such a leader and skips the test.
  for (const hasSecondRead of [false, true]) {
    fixture.beginCase(
      "n1 is the leader. n2 confirms n1's leadership for one read, but a second read reaches n1 before n2's responses do.",
    );
    heal(fixture);
    await settle(fixture);
    cut(fixture, [fixture.peer(3)]);
    n2.holdsResponses = true;
    const call = await fixture.call(read(1));
    await fixture.advance(maxDelayMs);
    await holdResults(fixture, [n2]);
    if (hasSecondRead) await fixture.call(read(2), 'c2');
    await fixture.advance(maxDelayMs);
    await releaseResults(fixture, [n2]);
    const releasedMs = fixture.nowMs;
    if (await fixture.until(() => call.response !== null, 2 * maxDelayMs)) continue;
    if (!hasSecondRead || (n2.lastByType.get('AppendEntries')?.atMs ?? 0) <= releasedMs) return;
    fixture.checker.fail(
      rules.answerReads,
      "the result of read(1), for which n2 has confirmed n1's leadership",
      'none was sent',
    );
  }
}

async function followerForwards(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 follows n2, which has committed writes that n1 has not received yet.');
  const n2 = makeLeader(fixture, fixture.peer(2), fixture.initialLog);
  n2.add(write(1, 1));
  commit(fixture, n2);
  await append(fixture, n2, fixture.at(0));
  fixture.checker.blame(rules.noFollowerReads, rules.confirmLeadership);
  for (const key of [1, 2]) {
    n2.add(write(key, 2));
    commit(fixture, n2);
    fixture.annotate(
      `n2 and n3 commit ${formatBody(write(key, 2))}, and its client gets write_ok.`,
    );
    await expectRelayed(fixture, n2, read(key));
  }
}

async function candidateServesNoReads(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 campaigns, and lacks writes that n2 has committed. A client reads.');
  fixture.checker.blame(rules.noFollowerReads, rules.confirmLeadership);
  await expectCampaign(fixture);
  for (const key of [1, 2]) await fixture.call(read(key), `c${key}`);
  await fixture.advance(maxDelayMs);
}

async function newLeaderWaits(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  for (const value of [3, 4, 5]) {
    fixture.beginCase(
      'n2 committed a write that n1 had acknowledged, and crashed before n1 learned of the commit. n1 wins the next election.',
    );
    // Put no-ops before the write, so that a node that applies one entry at a time takes longer to reach the write.
    const entries = [null, null, write(1, value)].map((command) => ({
      term: fixture.term + 1,
      command,
    }));
    await replicateLog(fixture, n2, [...fixture.log.known, ...entries]);
    commit(fixture, n2);
    cut(
      fixture,
      [n2],
      `n2 commits ${formatBody(write(1, value))}, answers its client, and crashes.`,
    );
    // For values 3 and 4, n3's log lags, so n3 rejects the first AppendEntries. This is tested both before and after
    // n1's first commit. For value 5, n3's log matches, but n3 receives only heartbeats.
    if (value === 5) n3.log = [...n2.log];
    n3.link = 'only votes';
    await elect(fixture, [n3]);
    fixture.checker.blame(rules.newLeaderReads, rules.confirmLeadership);
    await fixture.call(read(1));
    n3.link = value === 5 ? 'only heartbeats' : 'up';
    for (const waitMs of [20, 30, 2 * maxDelayMs]) {
      await fixture.advance(waitMs);
      await fixture.call(read(1), 'c2');
    }
    if (value < 5) await expectResult(fixture, write(2, value), rules.advanceCommit);
  }
}

interface StaleReadOptions {
  readonly client?: string;
  /**
   * A client request that is sent before the leader is partitioned, and stays pending because the followers' responses
   * are delayed.
   */
  readonly pending?: Body;
  /**
   * Follower responses from an earlier term, to deliver to the deposed leader. Responses from n5 are turned into
   * rejections.
   */
  readonly late?: readonly Message[];
}

/** Turns a response into the refusal that a peer would send if it had received the request in `term`. */
function asRefusal(result: Message, term: number): Message {
  const { type, in_reply_to } = result.body;
  return { ...result, body: { type, in_reply_to, term, success: false } };
}

/** Checks that a leader that is partitioned and deposed does not answer the client's `command` from stale state. */
async function deposedLeaderServesNoStaleResult(
  fixture: Fixture,
  command: Body,
  { client = 'c2', pending, late = [] }: StaleReadOptions = {},
): Promise<void> {
  fixture.beginCase(
    'n1 leads a cluster of 5, and a partition separates n1 and n2 from the rest. The other three elect n3, which commits writes.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const others = fixture.peers.slice(1);
  const { term } = await elect(fixture);
  await expectResult(fixture, read(1), rules.answerReads);
  await expectResult(fixture, write(1, 0), rules.advanceCommit);
  await expectResult(fixture, cas(1, 0, 1), rules.advanceCommit);
  await expectResult(fixture, read(1), rules.answerReads);
  await settle(fixture);
  n2.copies = 2;
  for (const peer of others) peer.holdsResponses = true;
  if (pending !== undefined) await fixture.call(pending);
  await holdResults(fixture, others);
  await fixture.advance(maxLeaseMs);
  fixture.trace.rewind(0);
  fixture.annotate(
    "Key 1 has the value 1 in n1's key-value map. For 150 ms, n1's messages have reached only n2.",
  );
  if (pending !== undefined)
    fixture.annotate(`An earlier ${formatBody(pending)} from c1 is still pending.`);
  makeLeader(fixture, n3, n3.log).add(write(1, 2));
  n3.link = 'down';
  n3.add(write(2, 2));
  commit(fixture, n3);
  fixture.annotate('n3 commits write(1, 2) and write(2, 2), and their clients get write_ok.');
  fixture.checker.blame(rules.confirmLeadership, rules.answerAfterCommit);
  await fixture.call(command, client);
  await fixture.advance(maxDelayMs);
  await fixture.deliver(...late.map((it) => (it.src === 'n5' ? asRefusal(it, term) : it)));
  await releaseResults(fixture, others);
  await fixture.call(read(1), 'c3');
  if (pending === undefined) await fixture.advance(maxDelayMs);
  else await fixture.passLongWait();
  // Let n1 learn the new term from n3, through either a response or a heartbeat. n1 must not count such a response as a
  // confirmation of its leadership.
  if (command.type === 'read' && pending === undefined) heal(fixture, [n3]);
  else await probe(fixture, n3, 0);
  await fixture.advance(2 * maxDelayMs);
}

async function forgetsEarlierConfirmations(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 leads a cluster of 5, serves reads, and is deposed while a read is pending.',
  );
  await elect(fixture);
  for (let count = 0; count < 10; count++) await expectResult(fixture, read(3), rules.answerReads);
  for (const peer of fixture.peers) peer.holdsResponses = true;
  await fixture.call(read(4));
  await holdResults(fixture, fixture.peers);
  const late = fixture.peers.flatMap(({ heldResponses }) => heldResponses.splice(0));
  await replicateLog(fixture, fixture.peer(2), fixture.peer(2).log);
  heal(fixture);
  fixture.setupNotes = [...fixture.setupNotes, 'The node has served reads in an earlier term.'];
  await deposedLeaderServesNoStaleResult(fixture, read(1), { late });
}

/** Elects the node, and checks reads of every key that was written by its initial log. */
export async function readsInitialKeys(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader, and a client reads the keys that the first log entries wrote.',
  );
  await elect(fixture);
  for (const key of keysOf(fixture.initialLog))
    await expectResult(fixture, read(key), rules.answerReads);
}

const staleReadCheck = (command: Body, options?: StaleReadOptions): Check => ({
  nodes: 5,
  cases: [(fixture) => deposedLeaderServesNoStaleResult(fixture, command, options)],
});

export const readChecks: readonly Check[] = [
  { nodes: 3, cases: [answersReads, hidesUncommitted] },
  { nodes: 3, cases: [followerForwards, candidateServesNoReads] },
  { nodes: 3, cases: [newLeaderWaits] },
  staleReadCheck(read(2)),
];

export const reads: Stage = stageOf(
  { number: 10, title: 'Reads', page: '10-reads.md', isOptional: false },
  [
    ...readChecks,
    // Test each command in a new process, because a leader may have a fast path for when no other request is pending.
    ...[read(1), cas(1, 2, 3), cas(2, 2, 3), write(1, 1)].map((command) => staleReadCheck(command)),
    staleReadCheck(read(1), { client: 'n2' }),
    staleReadCheck(read(2), { pending: read(3) }),
    { nodes: 5, cases: [forgetsEarlierConfirmations] },
    { nodes: 5, cases: [leaseEndsInTime] },
    { nodes: 3, cases: [answersEachReadInTurn] },
  ],
);
