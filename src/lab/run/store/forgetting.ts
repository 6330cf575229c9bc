/** The faults `wipe` and `rollback`: a member starts without its data, or on an older copy of them. */

import { renameSync, rmSync } from 'node:fs';
import { isOfPresent, type MemberCopy, takeOldCopy } from './copying.ts';
import type { FaultContext, Span } from './fault-context.ts';
import { WorstOrder } from './worst-order.ts';

/** What the operator does. `rejoinAtOnce` is a member that has --rejoin in its flags anyway. */
const remedies = ['putBack', 'putBack', 'rejoin', 'rejoinAtOnce'] as const;
type Remedy = (typeof remedies)[number];

const remedyTexts: { readonly [remedy in Remedy]: string } = {
  putBack: 'its directory is put back',
  rejoin: 'later it gets --rejoin',
  rejoinAtOnce: 'it has --rejoin',
};

export async function wipe(context: FaultContext, span: Span): Promise<void> {
  const release = await context.losses.wait(span.isOver);
  if (release === null) return;
  await forget(context, context.one(context.intact), null, span);
  release();
}

export async function rollBack(context: FaultContext, span: Span): Promise<void> {
  const copy = await takeOldCopy(context, 'older', span.isOver);
  const releaseLoss = copy && (await context.losses.wait(span.isOver));
  if (!copy || !releaseLoss) return;
  const releaseCopy = await context.oldCopies.wait(span.isOver);
  const isPossible = isOfPresent(context, copy) && !context.forgetful.has(copy.name);
  if (releaseCopy !== null && isPossible) await forget(context, copy.name, copy, span);
  releaseCopy?.();
  releaseLoss();
}

/** A member's own directory is set aside, and it has none, or a copy. */
export class Loss {
  readonly #context: FaultContext;
  readonly #name: string;
  readonly #aside: string;
  readonly #endExcuse: () => void;

  /** The member must not run. */
  constructor(context: FaultContext, name: string, copy: MemberCopy | null) {
    const { members } = context;
    this.#context = context;
    this.#name = name;
    this.#aside = members.dataOf(`${name}-aside`);
    this.#endExcuse = members.excuseRefusals(name);
    renameSync(members.dataOf(name), this.#aside);
    if (copy !== null) renameSync(copy.path, members.dataOf(name));
  }

  /** Restarts the member on its own directory. From now on, it must not be refused. */
  async putBack(): Promise<void> {
    const { members } = this.#context;
    await members.kill(this.#name);
    rmSync(members.dataOf(this.#name), { recursive: true, force: true });
    renameSync(this.#aside, members.dataOf(this.#name));
    this.#endExcuse();
    members.restart(this.#name);
  }

  /** Restarts the member with --rejoin. */
  async rejoin(): Promise<void> {
    const { members } = this.#context;
    await members.kill(this.#name);
    members.setRejoining(this.#name, true);
    members.restart(this.#name);
  }

  /** Resolves when the member votes again. */
  async end(): Promise<void> {
    await this.#context.untilHealthy([this.#name]);
    this.#context.members.setRejoining(this.#name, false);
    this.#endExcuse();
    rmSync(this.#aside, { recursive: true, force: true });
  }
}

/**
 * Takes a member's data, and resolves when it votes again.
 *
 * @param copy what it gets instead; all other members must know that this is outdated
 */
export async function forget(
  context: FaultContext,
  name: string,
  copy: MemberCopy | null,
  span: Span,
): Promise<void> {
  context.forgetful.add(name);
  const isFirst = context.one([true, true, false]);
  const release = await context.memberLocks.wait(
    isFirst ? context.members.names : [name],
    span.isOver,
  );
  if (release !== null) await strike(context, { name, copy, isFirst, release }, span);
  context.forgetful.delete(name);
}

interface Plan {
  readonly name: string;
  readonly copy: MemberCopy | null;
  /** Whether the member starts before all others that have the last write: see worst-order.ts. */
  readonly isFirst: boolean;
  /** Leaves the members to other faults. */
  readonly release: () => void;
}

async function strike(context: FaultContext, plan: Plan, { pause }: Span): Promise<void> {
  const { members, ledger } = context;
  const { name, copy, isFirst, release } = plan;
  const remedy = context.undecided.has(name) ? 'putBack' : context.one(remedies);
  if (remedy !== 'putBack') context.undecided.add(name);
  const order = isFirst ? new WorstOrder(context, name) : null;
  const what = copy ? `a copy from when it was ${copy.origin}` : 'an empty directory';
  const text = `${name} starts on ${what}${order?.text ?? ''}; ${remedyTexts[remedy]}`;
  const noteEnd = context.note(copy ? 'rollback' : 'wipe', text, [name]);

  await (order?.begin() ?? members.kill(name));
  const loss = new Loss(context, name, copy);
  if (remedy === 'rejoinAtOnce') members.setRejoining(name, true);
  members.restart(name);

  if (!isFirst) release();
  await pause();
  if (remedy !== 'rejoinAtOnce' && (await ledger.write(name))) {
    context.fail(`${name} has acknowledged a write on ${what}`);
  }
  order?.end();
  if (isFirst) release();

  if (remedy === 'putBack') await context.withMember(name, () => loss.putBack());
  if (remedy === 'rejoin') await context.withMember(name, () => loss.rejoin());
  await loss.end();
  if (remedy !== 'putBack') context.undecided.delete(name);
  noteEnd();
}
