/** The `wipe` and `rollback` faults: a member restarts with an empty data directory, or with a stale copy. */

import { renameSync, rmSync } from 'node:fs';
import { isOfPresent, type MemberCopy, takeOldCopy } from './copying.ts';
import type { FaultContext, Span } from './fault-context.ts';
import { WorstOrder } from './worst-order.ts';

/** How the operator recovers. With `rejoinAtOnce`, the member already has --rejoin when it loses its data. */
const remedies = ['putBack', 'putBack', 'rejoin', 'rejoinAtOnce'] as const;
type Remedy = (typeof remedies)[number];

const remedyTexts: { readonly [remedy in Remedy]: string } = {
  putBack: 'its directory is restored later',
  rejoin: 'it is restarted with --rejoin later',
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

/** Simulates data loss: moves a member's data directory away, and optionally replaces it with a copy. */
export class Loss {
  readonly #context: FaultContext;
  readonly #name: string;
  readonly #aside: string;
  readonly #endExcuse: () => void;

  /** The member must be stopped. */
  constructor(context: FaultContext, name: string, copy: MemberCopy | null) {
    const { members } = context;
    this.#context = context;
    this.#name = name;
    this.#aside = members.dataOf(`${name}-aside`);
    this.#endExcuse = members.excuseRefusals(name);
    renameSync(members.dataOf(name), this.#aside);
    if (copy !== null) renameSync(copy.path, members.dataOf(name));
  }

  /** Restarts the member with its original directory. From now on, the cluster must accept it. */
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
 * Removes a member's data, and resolves when the member votes again.
 *
 * @param copy the replacement directory; all other members must be able to detect that it is stale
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
  /** Whether the member restarts before all others that have the last write: see worst-case-restart.ts. */
  readonly isFirst: boolean;
  /** Releases the member locks. */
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
