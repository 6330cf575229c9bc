/**
 * Finishes a restore at the first start of its cluster. Any member proposes the command, with its own time of day. Only
 * the first such command in the log has an effect.
 */

import { timeOfDayMs } from '../../../common/time-of-day.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Problem, Problems } from '../log/problems.ts';
import { commandKinds } from '../machine/commands.ts';
import { finishRestoreRequest, revisionAt } from '../machine/restored-revision.ts';
import { whyClockIsBehind } from './clock-behind.ts';
import type { Member, RequestContext } from './member.ts';

/** How long a member whose clock is behind waits for another member to finish the restore, in milliseconds. */
const deferredMs = 3000;

const pollMs = 100;

/** Like `Member.query`, but finishes a pending restore before it calls `read`. */
export function queryAfterRestore(member: Member, read: () => void, call: RequestContext): void {
  // Do a linearizable read first, because the command that finishes the restore may be in the log but not yet applied.
  member.query(() => {
    if (!member.machine.isRestorePending) return read();
    if (member.defersRestore)
      return void member.loop.after(pollMs, () => queryAfterRestore(member, read, call));
    const request = finishRestoreRequest.encode({ revision: revisionAt(timeOfDayMs()) });
    // Drop the client's identity, because this is an internal command.
    const internalCall: RequestContext = {
      timeoutMs: call.timeoutMs,
      fail: (error) => call.fail(error),
    };
    member.command(commandKinds.finishRestore, request, internalCall, () =>
      member.query(read, call),
    );
  }, call);
}

/**
 * If this member's clock is behind, lets another member choose the restored cluster's first revision. Warns if none
 * does.
 */
export function watchRestoreClock(
  member: Member,
  clock: Clock,
  problems: Pick<Problems, 'set'>,
): void {
  const { machine, replica } = member;
  const { revision } = machine.keys;
  const behind = (): string | null => whyClockIsBehind(timeOfDayMs(), revision);
  if (!machine.isRaisePending || behind() === null) return;
  member.defersRestore = true;
  let remainingMs = replica.status().membership.voters.length > 1 ? deferredMs : 0;
  const cancel = clock.every(pollMs, () => {
    if (member.hasCaughtUp) remainingMs -= pollMs;
    const cause = behind();
    const isSettled = cause === null || (member.defersRestore && !machine.isRaisePending);
    if (!isSettled && remainingMs >= 0) return;
    member.defersRestore = false;
    if (isSettled) cancel();
    problems.set('restore-clock', isSettled ? null : clockBehindProblem(cause));
  });
}

const clockBehindProblem = (cause: string): Problem => ({
  what: "the clock is behind, so the restored cluster's revision may have gone backwards",
  cause,
  remedy:
    'set the clock. Then restart all clients, or take a backup and restore it, which raises the revision',
});
