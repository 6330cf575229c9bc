/** Graceful shutdown: the member transfers leadership, finishes its open calls, and takes a snapshot. */

import type { Clock } from '../../../replica/index.ts';
import type { Member } from '../member/member.ts';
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

/** Transfers leadership to another voter, if this member leads. */
export async function transferLeadership(
  { node, replica }: Member,
  services: Services,
): Promise<void> {
  services.preferredLeader.withdraw();
  const { voters } = replica.status().membership;
  if (replica.leader === node && voters.some((voter) => voter !== node)) {
    await replica.transferLeadership();
  }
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
