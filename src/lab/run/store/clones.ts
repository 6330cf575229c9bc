/** The fault `clone`: a copy of a member runs beside it, at another address. */

import { isCurrentIncarnation, type MemberCopy, takeStaleCopy } from './copying.ts';
import type { FaultContext, FaultTiming } from './fault-context.ts';
import { WorstCaseRestart } from './worst-case-restart.ts';

/**
 * Runs a clone from a stale copy. Other faults may partition or stop the real member, and an up-to-date copy could then
 * legitimately replace it, like a member that has moved.
 */
export async function clone(context: FaultContext, span: FaultTiming): Promise<void> {
  const copy = await takeStaleCopy(context, 'clone', span.isOver);
  const release = copy && (await context.staleCopyPermits.wait(span.isOver));
  if (!copy || !release) return;
  const isFirst = context.pick([true, false]);
  const releaseMembers = await context.memberLocks.wait(
    isFirst ? context.members.names : [],
    span.isOver,
  );
  if (releaseMembers !== null && isCurrentIncarnation(context, copy)) {
    await runClone(context, copy, span, isFirst ? new WorstCaseRestart(context, copy.name) : null);
  }
  releaseMembers?.();
  release();
}

/**
 * Runs a copy for a while. It is restarted when it exits, and must acknowledge nothing.
 *
 * @param order if given, the real member is down while the clone runs
 */
export async function runClone(
  context: FaultContext,
  copy: MemberCopy,
  { pause }: FaultTiming,
  order: WorstCaseRestart | null = null,
): Promise<void> {
  const { members, expectedWrites: ledger } = context;
  const { name, origin, path } = copy;
  const where = order === null ? 'beside it' : `in its place${order.text}`;
  const text = `a copy of ${name} from when it was ${origin} runs ${where}`;
  const noteEnd = context.recordFault('clone', text, []);
  await order?.begin();
  const { label, endpoint } = await members.addClone(name, path);
  await pause();
  if (await ledger.write(label, endpoint)) {
    context.fail(`a clone of ${name} has acknowledged a write`);
  }
  await members.kill(label);
  if (order !== null) members.restart(name);
  order?.end();
  noteEnd();
}
