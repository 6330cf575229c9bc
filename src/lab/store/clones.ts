/** The fault `clone`: a copy of a member runs beside it, at another address. */

import { isOfPresent, type MemberCopy, takeOldCopy } from './copying.ts';
import type { Span, Stage } from './stage.ts';

/**
 * Other faults may cut off the real member, or stop it. A current copy could then take its place, as a
 * member that has moved does. So this copy is outdated.
 */
export async function clone(stage: Stage, span: Span): Promise<void> {
  const copy = await takeOldCopy(stage, 'clone', span.isOver);
  const release = copy && (await stage.oldCopies.wait(span.isOver));
  if (!copy || !release) return;
  if (isOfPresent(stage, copy)) await runClone(stage, copy, span);
  release();
}

/** Runs a copy for a while. It is restarted when it exits, and must acknowledge nothing. */
export async function runClone(stage: Stage, copy: MemberCopy, { pause }: Span): Promise<void> {
  const { members, ledger } = stage;
  const { name, origin, path } = copy;
  const text = `a copy of ${name} from when it was ${origin} runs at another address`;
  const noteEnd = stage.note('clone', text, []);
  const { label, endpoint } = await members.addClone(name, path);
  await pause();
  if (await ledger.write(label, endpoint)) {
    stage.faults.push(`a clone of ${name} has acknowledged a write`);
  }
  await members.kill(label);
  noteEnd();
}
