/**
 * Tests that a leader's read lease does not outlast the period in which its followers refuse to vote for another node.
 */

import * as rules from '../rules/index.ts';
import { elect, voteRequest } from './elections.ts';
import { cut, expectResult, holdResults, releaseResults, settle } from './followers.ts';
import { commit, makeLeader, replicateLog } from './leaders.ts';
import type { Scene } from './scene.ts';
import { read, write } from './store.ts';
import { maxDelayMs, maxLeaseMs, tickMs } from './timing.ts';

/** Measures how long after a heartbeat the node refuses votes, up to the longest lease. */
async function measureStickinessMs(scene: Scene, isRestarted: boolean): Promise<number> {
  const n3 = scene.peer(3);
  const heardMs = scene.nowMs;
  await replicateLog(scene, scene.peer(2), scene.log.known);
  if (isRestarted) await scene.restart();
  n3.log = scene.log.known;
  const request = voteRequest('RequestVote', n3, scene.term + 1);
  const hasVoted = (): boolean =>
    n3.last.get('RequestVoteResult')?.message.body['voteGranted'] === true;
  while (scene.nowMs - heardMs < maxLeaseMs) {
    await scene.send(n3, request);
    if (hasVoted()) break;
    await scene.advance(tickMs);
  }
  return scene.nowMs - heardMs;
}

/**
 * Measures how soon after a heartbeat n1 grants a vote as a follower. Then makes n1 the leader, lets its followers
 * elect a replacement equally soon, and checks that n1 serves no stale read.
 *
 * @param isRestarted whether n1 is restarted between the heartbeat and the vote request
 */
export async function leaseEndsInTime(scene: Scene, isRestarted = false): Promise<void> {
  scene.situation('n1 hears from a leader, and then n3 asks for its vote.');
  const waitMs = await measureStickinessMs(scene, isRestarted);
  const when = waitMs === 0 ? 'right' : `${waitMs} ms`;
  const restarted = isRestarted ? ' and was restarted' : '';
  scene.situation(
    `As a follower, n1 has granted a vote ${when} after it heard from its leader${restarted}. Now n1 leads a cluster of 5, and n4 and n5 vote for n3 after the same delay.`,
  );
  const n3 = scene.peer(3);
  const voters = scene.peers.slice(2);
  await elect(scene);
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  await settle(scene);
  cut(scene, [n3]);
  await scene.advance(maxLeaseMs);
  scene.trace.rewind(0);
  scene.note("Key 1 has the value 1 in n1's map. n3 is cut off, and its timer expires.");
  await holdResults(scene, voters);
  if (waitMs > 0) await scene.advance(waitMs + tickMs);
  await releaseResults(scene, voters);
  makeLeader(scene, n3, n3.log).add(write(1, 2));
  n3.link = 'down';
  commit(scene, n3);
  scene.note('n3 commits write(1, 2), and its client gets write_ok.');
  scene.checker.suspect(rules.protectTheLease, rules.confirmLeadership);
  await scene.call(read(1));
  await scene.advance(maxDelayMs);
}
