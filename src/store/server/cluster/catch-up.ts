/** Detects when a member that has just started is ready to serve clients. */

import type { Clock } from '../../../replica/index.ts';
import type { Member } from '../member/member.ts';
import { wait } from '../pauses.ts';

/** The minimum time that a starting member waits for a leader before it serves clients anyway, in milliseconds. */
const minLeaderWaitMs = 3000;

/** The interval between checks for a leader, and between retries of the catch-up read. In milliseconds. */
const pollMs = 100;

/** Resolves when the member has applied all previously acknowledged writes, or has stopped. There is no timeout. */
export async function catchUp(member: Member, clock: Clock): Promise<void> {
  const query = (): void => {
    member.hasCaughtUp = true;
  };
  for (;;) {
    const outcome = await member.replica.submit({ kind: 'query', query }, Number.POSITIVE_INFINITY);
    if (outcome.kind === 'done' || outcome.reason === 'stopped') return;
    await wait(clock, pollMs);
  }
}

/**
 * Resolves when a starting member should begin to accept clients: when it has applied its log, has stopped, finds no
 * leader, or lacks the disk space to catch up. If it accepted clients earlier, their reads would block, although other
 * members could serve them at once.
 */
export function waitUntilReady(member: Member, clock: Clock): Promise<void> {
  const { replica } = member;
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      resolve();
    };
    let leaderSeenAtMs = clock.now();
    const cancel = clock.every(pollMs, () => {
      if (member.outage === 'diskFull') return end();
      if (replica.leader !== null) leaderSeenAtMs = clock.now();
      if (
        clock.now() - leaderSeenAtMs >=
        Math.max(minLeaderWaitMs, 2 * replica.responseTimeoutMs())
      )
        end();
    });
    void catchUp(member, clock).then(end);
  });
}
