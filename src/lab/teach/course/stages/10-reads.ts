/** Stage 10: reads. The grader checks the returned values, whichever read mechanism the node uses. */

import type { Message } from '../../../check/wire/violation.ts';
import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import { elect, nodeCampaigns } from './scene/elections.ts';
import {
  cut,
  expectResult,
  expectResults,
  heal,
  holdResults,
  releaseResults,
  settle,
} from './scene/followers.ts';
import { expectRelayed } from './scene/forwarding.ts';
import { append, commit, makeLeader, probe, replicateLog } from './scene/leaders.ts';
import { leaseEndsInTime } from './scene/leases.ts';
import type { Body } from './scene/messages.ts';
import type { Scene } from './scene/scene.ts';
import { type Check, stageOf } from './scene/stage-of.ts';
import { cas, keysOf, read, show, write } from './scene/store.ts';
import { maxDelayMs, maxLeaseMs } from './scene/timing.ts';

async function answersReads(scene: Scene): Promise<void> {
  scene.situation('n1 has just been elected, and n3 is down. The first request is a read.');
  await elect(scene);
  cut(scene, [scene.peer(3)]);
  await expectResult(scene, read(1), rules.answerReads);
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  await expectResult(scene, read(1), rules.answerReads, 'c2');
  await expectResult(scene, read(1), rules.serveForwarded, 'n2');
  scene.note('Two clients read, and only the last response from n2 arrives.');
  const n2 = scene.peer(2);
  n2.isSlow = true;
  const calls = [await scene.call(read(1), 'c2', 1), await scene.call(read(1), 'c3', 1)];
  n2.isSlow = false;
  await scene.deliver(...n2.held.splice(0).slice(-1));
  await expectResults(scene, calls, rules.answerReads);
}

async function hidesUncommitted(scene: Scene): Promise<void> {
  scene.situation('n1 is the leader. A write is not yet committed when a read arrives.');
  scene.peer(2).link = 'only heartbeats';
  scene.note('Only heartbeats reach n2.');
  await scene.call(write(1, 2));
  await scene.call(read(1), 'c2');
  await scene.advance(2 * maxDelayMs);
}

async function answersEachReadInTurn(scene: Scene): Promise<void> {
  const n2 = scene.peer(2);
  await elect(scene);
  // A correct leader may ignore every response except the one to its latest request. The first iteration sends no
  // second read; it detects such a leader and skips the test.
  for (const isFollowed of [false, true]) {
    scene.situation(
      'n1 is the leader. n2 confirms its leadership for one read, but a second read arrives before the responses from n2 do.',
    );
    heal(scene);
    await settle(scene);
    cut(scene, [scene.peer(3)]);
    n2.isSlow = true;
    const call = await scene.call(read(1));
    await scene.advance(maxDelayMs);
    await holdResults(scene, [n2]);
    if (isFollowed) await scene.call(read(2), 'c2');
    await scene.advance(maxDelayMs);
    await releaseResults(scene, [n2]);
    const releasedMs = scene.nowMs;
    if (await scene.until(() => call.answer !== null, 2 * maxDelayMs)) continue;
    if (!isFollowed || (n2.last.get('AppendEntries')?.atMs ?? 0) <= releasedMs) return;
    scene.checker.fail(
      rules.answerReads,
      "the result of read(1), for which n2 has confirmed n1's leadership",
      'none was sent',
    );
  }
}

async function followerForwards(scene: Scene): Promise<void> {
  scene.situation('n1 follows n2, which has committed writes that n1 has not received yet.');
  const n2 = makeLeader(scene, scene.peer(2), scene.initialLog);
  n2.add(write(1, 1));
  commit(scene, n2);
  await append(scene, n2, scene.at(0));
  scene.checker.suspect(rules.noFollowerReads, rules.confirmLeadership);
  for (const key of [1, 2]) {
    n2.add(write(key, 2));
    commit(scene, n2);
    scene.note(`n2 and n3 commit ${show(write(key, 2))}, and its client gets write_ok.`);
    await expectRelayed(scene, n2, read(key));
  }
}

async function candidateIsSilent(scene: Scene): Promise<void> {
  scene.situation('n1 campaigns, and lacks writes that n2 has committed. A client reads.');
  scene.checker.suspect(rules.noFollowerReads, rules.confirmLeadership);
  await nodeCampaigns(scene);
  for (const key of [1, 2]) await scene.call(read(key), `c${key}`);
  await scene.advance(maxDelayMs);
}

async function newLeaderWaits(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  for (const value of [3, 4, 5]) {
    scene.situation(
      'n2 committed a write that n1 had acknowledged, and crashed before n1 learned of the commit. n1 wins the next election.',
    );
    // Put no-ops before the write, so that a node that applies one entry at a time takes longer to reach the write.
    const entries = [null, null, write(1, value)].map((command) => ({
      term: scene.term + 1,
      command,
    }));
    await replicateLog(scene, n2, [...scene.log.known, ...entries]);
    commit(scene, n2);
    cut(scene, [n2], `n2 commits ${show(write(1, value))}, answers its client, and crashes.`);
    // For values 3 and 4, n3's log lags, so n3 rejects the first AppendEntries. This is tested both before and after
    // n1's first commit. For value 5, n3's log matches, but n3 receives only heartbeats.
    if (value === 5) n3.log = [...n2.log];
    n3.link = 'only votes';
    await elect(scene, [n3]);
    scene.checker.suspect(rules.newLeaderReads, rules.confirmLeadership);
    await scene.call(read(1));
    n3.link = value === 5 ? 'only heartbeats' : 'up';
    for (const waitMs of [20, 30, 2 * maxDelayMs]) {
      await scene.advance(waitMs);
      await scene.call(read(1), 'c2');
    }
    if (value < 5) await expectResult(scene, write(2, value), rules.advanceCommit);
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
async function deposedLeaderIsSilent(
  scene: Scene,
  command: Body,
  { client = 'c2', pending, late = [] }: StaleReadOptions = {},
): Promise<void> {
  scene.situation(
    'n1 leads a cluster of 5, and a partition separates n1 and n2 from the rest. The other three elect n3, which commits writes.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const others = scene.peers.slice(1);
  const { term } = await elect(scene);
  await expectResult(scene, read(1), rules.answerReads);
  await expectResult(scene, write(1, 0), rules.advanceCommit);
  await expectResult(scene, cas(1, 0, 1), rules.advanceCommit);
  await expectResult(scene, read(1), rules.answerReads);
  await settle(scene);
  n2.copies = 2;
  for (const peer of others) peer.isSlow = true;
  if (pending !== undefined) await scene.call(pending);
  await holdResults(scene, others);
  await scene.advance(maxLeaseMs);
  scene.trace.rewind(0);
  scene.note("Key 1 has the value 1 in n1's map. For 150 ms, n1 has reached only n2.");
  if (pending !== undefined) scene.note(`An earlier ${show(pending)} from c1 is still pending.`);
  makeLeader(scene, n3, n3.log).add(write(1, 2));
  n3.link = 'down';
  n3.add(write(2, 2));
  commit(scene, n3);
  scene.note('n3 commits write(1, 2) and write(2, 2), and their clients get write_ok.');
  scene.checker.suspect(rules.confirmLeadership, rules.answerAfterCommit);
  await scene.call(command, client);
  await scene.advance(maxDelayMs);
  await scene.deliver(...late.map((it) => (it.src === 'n5' ? asRefusal(it, term) : it)));
  await releaseResults(scene, others);
  await scene.call(read(1), 'c3');
  if (pending === undefined) await scene.advance(maxDelayMs);
  else await scene.passLongWait();
  // Let n1 learn the new term, either from n3's response, which must not count as confirming n1's leadership, or from
  // n3's heartbeat.
  if (command.type === 'read' && pending === undefined) heal(scene, [n3]);
  else await probe(scene, n3, 0);
  await scene.advance(2 * maxDelayMs);
}

async function forgetsEarlierConfirmations(scene: Scene): Promise<void> {
  scene.situation('n1 leads a cluster of 5, serves reads, and is deposed while a read is pending.');
  await elect(scene);
  for (let count = 0; count < 10; count++) await expectResult(scene, read(3), rules.answerReads);
  for (const peer of scene.peers) peer.isSlow = true;
  await scene.call(read(4));
  await holdResults(scene, scene.peers);
  const late = scene.peers.flatMap(({ held }) => held.splice(0));
  await replicateLog(scene, scene.peer(2), scene.peer(2).log);
  heal(scene);
  scene.circumstances = [...scene.circumstances, 'The node has served reads in an earlier term.'];
  await deposedLeaderIsSilent(scene, read(1), { late });
}

/** Elects the node, and checks reads of every key that was written by its initial log. */
export async function readsInitialKeys(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader, and a client reads the keys that the first log entries wrote.',
  );
  await elect(scene);
  for (const key of keysOf(scene.initialLog))
    await expectResult(scene, read(key), rules.answerReads);
}

const staleReadCheck = (command: Body, options?: StaleReadOptions): Check => ({
  nodes: 5,
  cases: [(scene) => deposedLeaderIsSilent(scene, command, options)],
});

export const readChecks: readonly Check[] = [
  { nodes: 3, cases: [answersReads, hidesUncommitted] },
  { nodes: 3, cases: [followerForwards, candidateIsSilent] },
  { nodes: 3, cases: [newLeaderWaits] },
  staleReadCheck(read(2)),
];

export const reads: Stage = stageOf(
  { number: 10, title: 'Reads', page: '10-reads.md', isExtra: false },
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
