/** The fault `clone`: a copy of a member runs beside it, at another address. */

import { isOfPresent, type MemberCopy, takeOldCopy } from './copying.ts';
import type { Span, Stage } from './fault-context.ts';
import { WorstOrder } from './worst-order.ts';

/**
 * Other faults may cut off the real member, or stop it. A current copy could then take its place, as a
 * member that has moved does. So this copy is outdated.
 */
export async function clone(stage: Stage, span: Span): Promise<void> {
  const copy = await takeOldCopy(stage, 'clone', span.isOver);
  const release = copy && (await stage.oldCopies.wait(span.isOver));
  if (!copy || !release) return;
  const isFirst = stage.one([true, false]);
  const releaseMembers = await stage.turns.wait(isFirst ? stage.members.names : [], span.isOver);
  if (releaseMembers !== null && isOfPresent(stage, copy)) {
    await runClone(stage, copy, span, isFirst ? new WorstOrder(stage, copy.name) : null);
  }
  releaseMembers?.();
  release();
}

/**
 * Runs a copy for a while. It is restarted when it exits, and must acknowledge nothing.
 *
 * @param order with this, the real member is down meanwhile
 */
export async function runClone(
  stage: Stage,
  copy: MemberCopy,
  { pause }: Span,
  order: WorstOrder | null = null,
): Promise<void> {
  const { members, ledger } = stage;
  const { name, origin, path } = copy;
  const where = order === null ? 'beside it' : `in its place${order.text}`;
  const text = `a copy of ${name} from when it was ${origin} runs ${where}`;
  const noteEnd = stage.note('clone', text, []);
  await order?.begin();
  const { label, endpoint } = await members.addClone(name, path);
  await pause();
  if (await ledger.write(label, endpoint)) {
    stage.fail(`a clone of ${name} has acknowledged a write`);
  }
  await members.kill(label);
  if (order !== null) members.restart(name);
  order?.end();
  noteEnd();
}
