/** Graceful shutdown: the member transfers leadership, finishes its open calls, and takes a snapshot. */

import type { Clock } from '../../../replica/index.ts';
import type { Member } from '../member/member.ts';
import { quorumWaitMs } from '../member/timeouts.ts';
import { wait } from '../pauses.ts';
import type { Services } from '../services.ts';
import type { Lifetime } from './lifetime.ts';
import type { Setup } from './setup.ts';

interface Parts extends Pick<Setup, 'frontend'> {
  readonly member: Member;
  readonly services: Services;
  readonly lifetime: Lifetime;
}

/** How often to check whether the snapshot is durable. */
const pollMs = 5;

/** Transfers leadership, finishes open calls, takes a snapshot, and stops. `waitMs` caps the wait for each step. */
export async function stopGracefully(
  { member, services, frontend, lifetime }: Parts,
  waitMs?: number,
): Promise<void> {
  const transferred = transferLeadership(member, services);
  await (waitMs === undefined
    ? transferred
    : Promise.race([transferred, wait(lifetime.timers, waitMs)]));
  await frontend.close(waitMs);
  const timeoutMs = Math.min(member.thresholds.lastSnapshotMs, waitMs ?? Number.POSITIVE_INFINITY);
  await Promise.race([takeSnapshot(member, lifetime.timers, timeoutMs), lifetime.ended]);
  member.replica.stop();
  await lifetime.ended;
}

/**
 * If this member leads, transfers leadership to another voter, and waits until the successor serves. Until then, the
 * other members reject the streams that require a leader, and etcd's Go client closes such a watch for good.
 */
export async function transferLeadership(member: Member, services: Services): Promise<void> {
  const { node, replica } = member;
  services.preferredLeader.withdraw();
  const { voters } = replica.status().membership;
  if (replica.leader !== node || voters.every((voter) => voter === node)) return;
  if ((await replica.transferLeadership()).kind !== 'done') return;
  // A transfer is done when the election begins. A read waits for the winner, and gives more distant members a round
  // trip to learn of it too.
  await replica.submit({ kind: 'query', query() {} }, 2 * quorumWaitMs(member));
}

/**
 * Takes a snapshot, so that the next start has no log entries to replay. Gives up after `timeoutMs`, which is safe
 * because the entries remain in the log.
 */
async function takeSnapshot({ replica }: Member, clock: Clock, timeoutMs: number): Promise<void> {
  const { appliedIndex } = replica.status();
  const untilMs = clock.now() + timeoutMs;
  replica.snapshotSoon(true);
  while (replica.status().snapshotIndex < appliedIndex && clock.now() < untilMs)
    await wait(clock, pollMs);
}
