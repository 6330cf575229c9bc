/** Finds out when a member that has just started can answer its clients. */

import type { Clock } from '../../../replica/index.ts';
import type { Member } from '../member.ts';

/** How long clients wait for a member that finds no leader, in milliseconds. */
const leaderlessMs = 3000;

/** How often to ask whether it has caught up, in milliseconds. */
const lookMs = 100;

/**
 * Resolves when a member has applied its log, or ends, or there is no leader. Reads would wait for that,
 * while other members answer them at once.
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
