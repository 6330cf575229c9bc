/**
 * Finishes a restore at the first start of its cluster. Any member proposes the command, with its own time of day. Only
 * the first such command in the log has an effect.
 */

import { timeOfDayMs } from '../../../common/time-of-day.ts';
import { commandKinds } from '../machine/commands.ts';
import { restoreEnd, revisionAt } from '../machine/restored-revision.ts';
import type { Answering, Member } from './member.ts';

/** Like `Member.query`, but finishes a pending restore before it calls `read`. */
export function queryAfterRestore(member: Member, read: () => void, call: Answering): void {
  // After a restart, the command may be in the log already.
  member.query(() => {
    if (!member.machine.isRestorePending) return read();
    const request = restoreEnd.encode({ revision: revisionAt(timeOfDayMs()) });
    // It is the command of this member, and not of the client's user.
    const own: Answering = { timeoutMs: call.timeoutMs, fail: (error) => call.fail(error) };
    member.command(commandKinds.finishRestore, request, own, () => member.query(read, call));
  }, call);
}
