/** Finds out when a member that has just started can answer its clients. */

import type { Clock } from '../../../replica/index.ts';
import type { Member } from '../member/member.ts';

/** How long clients wait for a member that finds no leader, in milliseconds. */
const leaderlessMs = 3000;

/** How often to ask whether it has caught up, in milliseconds. */
const lookMs = 100;

/**
 * Resolves when the member has applied its log, has stopped, or finds no leader. Until then its reads would wait, while
 * other members could answer them at once.
 */
export function caughtUp(member: Member, clock: Clock, hasEnded: () => boolean): Promise<void> {
  return new Promise((resolve) => {
    const ask = (): void => {
      const fail = (): void => {
        if (member.replica.leader === null || hasEnded()) resolve();
        else clock.after(lookMs, ask);
      };
      member.query(() => resolve(), { timeoutMs: leaderlessMs, fail });
    };
    ask();
  });
}
