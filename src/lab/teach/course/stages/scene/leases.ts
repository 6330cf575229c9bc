/**
 * Tests that a leader's read lease does not outlast the period in which its followers refuse to vote for another node.
 */

import * as rules from '../rules/index.ts';
import { elect, voteRequest } from './elections.ts';
import { cut, expectResult, holdResults, releaseResults, settle } from './followers.ts';
import { commit, makeLeader, replicateLog } from './leaders.ts';
import type { Fixture } from './scene.ts';
import { read, write } from './store.ts';
import { maxDelayMs, maxLeaseMs, tickMs } from './timing.ts';

/** Measures how long after a heartbeat the node refuses votes, up to the longest lease. */
async function measureStickinessMs(fixture: Fixture, isRestarted: boolean): Promise<number> {
  const n3 = fixture.peer(3);
  const heardMs = fixture.nowMs;
  await replicateLog(fixture, fixture.peer(2), fixture.log.known);
  if (isRestarted) await fixture.restart();
  n3.log = fixture.log.known;
  const request = voteRequest('RequestVote', n3, fixture.term + 1);
  const hasVoted = (): boolean =>
    n3.lastByType.get('RequestVoteResult')?.message.body['voteGranted'] === true;
  while (fixture.nowMs - heardMs < maxLeaseMs) {
    await fixture.send(n3, request);
    if (hasVoted()) break;
    await fixture.advance(tickMs);
  }
  return fixture.nowMs - heardMs;
}

/**
 * Measures how soon after a heartbeat n1 grants a vote as a follower. Then makes n1 the leader, lets its followers
 * elect a replacement equally soon, and checks that n1 serves no stale read.
 *
 * @param isRestarted whether n1 is restarted between the heartbeat and the vote request
 */
export async function leaseEndsInTime(fixture: Fixture, isRestarted = false): Promise<void> {
  fixture.beginCase('n1 hears from a leader, and then n3 asks for its vote.');
  const waitMs = await measureStickinessMs(fixture, isRestarted);
  const when = waitMs === 0 ? 'right' : `${waitMs} ms`;
  const restarted = isRestarted ? ' and was restarted' : '';
  fixture.beginCase(
    `As a follower, n1 has granted a vote ${when} after it heard from its leader${restarted}. Now n1 leads a cluster of 5, and n4 and n5 vote for n3 after the same delay.`,
  );
  const n3 = fixture.peer(3);
  const voters = fixture.peers.slice(2);
  await elect(fixture);
  await expectResult(fixture, write(1, 1), rules.advanceCommit);
  await settle(fixture);
  cut(fixture, [n3]);
  await fixture.advance(maxLeaseMs);
  fixture.trace.rewind(0);
  fixture.annotate("Key 1 has the value 1 in n1's map. n3 is cut off, and its timer expires.");
  await holdResults(fixture, voters);
  if (waitMs > 0) await fixture.advance(waitMs + tickMs);
  await releaseResults(fixture, voters);
  makeLeader(fixture, n3, n3.log).add(write(1, 2));
  n3.link = 'down';
  commit(fixture, n3);
  fixture.annotate('n3 commits write(1, 2), and its client gets write_ok.');
  fixture.checker.blame(rules.protectTheLease, rules.confirmLeadership);
  await fixture.call(read(1));
  await fixture.advance(maxDelayMs);
}
