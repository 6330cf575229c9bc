/** The `clone` fault: starts a second process at another address, from a copy of a member's data directory. */

import { isCurrentIncarnation, type MemberCopy, takeStaleCopy } from './copying.ts';
import type { FaultContext, FaultTiming } from './fault-context.ts';
import { WorstCaseRestart } from './worst-case-restart.ts';

/**
 * Runs a second instance of a member from a stale copy of its data directory. The copy must be stale, because an
 * up-to-date clone could legitimately take over while another fault has partitioned or stopped the real member. To the
 * cluster, that would look as if the member had moved.
 */
export async function clone(context: FaultContext, timing: FaultTiming): Promise<void> {
  const copy = await takeStaleCopy(context, 'clone', timing.isOver);
  const release = copy && (await context.staleCopyPermits.acquire(timing.isOver));
  if (!copy || !release) return;
  const isWorstCase = context.rng.pick([true, false]);
  const releaseMembers = await context.memberLocks.acquire(
    isWorstCase ? context.members.names : [],
    timing.isOver,
  );
  if (releaseMembers !== null && isCurrentIncarnation(context, copy)) {
    await runClone(
      context,
      copy,
      timing,
      isWorstCase ? new WorstCaseRestart(context, copy.name) : null,
    );
  }
  releaseMembers?.();
  release();
}

/**
 * Runs a process on a copy of a member's data directory, and checks that it acknowledges no write. The process is
 * restarted whenever it exits.
 *
 * @param restart if given, the real member is down while the clone runs
 */
export async function runClone(
  context: FaultContext,
  copy: MemberCopy,
  { pause }: FaultTiming,
  restart: WorstCaseRestart | null = null,
): Promise<void> {
  const { members, expectedWrites } = context;
  const { name, origin, path } = copy;
  const where = restart === null ? 'beside it' : `in its place${restart.text}`;
  const text = `a copy of ${name}, taken while it was ${origin}, runs ${where}`;
  const recordEnd = context.recordFault('clone', text, []);
  await restart?.begin();
  const { label, endpoint } = await members.addClone(name, path);
  await pause();
  if (await expectedWrites.write(label, endpoint)) {
    context.fail(`a clone of ${name} has acknowledged a write`);
  }
  await members.kill(label);
  if (restart !== null) members.restart(name);
  restart?.end();
  recordEnd();
}
