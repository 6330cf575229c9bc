/** The faults `wipe` and `rollback`: a member starts without its data, or on an older copy of them. */

import { renameSync, rmSync } from 'node:fs';
import { isOfPresent, type MemberCopy, takeOldCopy } from './copying.ts';
import type { Span, Stage } from './fault-context.ts';
import { WorstOrder } from './worst-order.ts';

/** What the operator does. `rejoinAtOnce` is a member that has --rejoin in its flags anyway. */
const remedies = ['putBack', 'putBack', 'rejoin', 'rejoinAtOnce'] as const;
type Remedy = (typeof remedies)[number];

const remedyTexts: { readonly [remedy in Remedy]: string } = {
  putBack: 'its directory is put back',
  rejoin: 'later it gets --rejoin',
  rejoinAtOnce: 'it has --rejoin',
};

export async function wipe(stage: Stage, span: Span): Promise<void> {
  const release = await stage.losses.wait(span.isOver);
  if (release === null) return;
  await forget(stage, stage.one(stage.intact), null, span);
  release();
}

export async function rollBack(stage: Stage, span: Span): Promise<void> {
  const copy = await takeOldCopy(stage, 'older', span.isOver);
  const releaseLoss = copy && (await stage.losses.wait(span.isOver));
  if (!copy || !releaseLoss) return;
  const releaseCopy = await stage.oldCopies.wait(span.isOver);
  const isPossible = isOfPresent(stage, copy) && !stage.forgetful.has(copy.name);
  if (releaseCopy !== null && isPossible) await forget(stage, copy.name, copy, span);
  releaseCopy?.();
  releaseLoss();
}

/** A member's own directory is set aside, and it has none, or a copy. */
export class Loss {
  readonly #stage: Stage;
  readonly #name: string;
  readonly #aside: string;
  readonly #endExcuse: () => void;

  /** The member must not run. */
  constructor(stage: Stage, name: string, copy: MemberCopy | null) {
    const { members } = stage;
    this.#stage = stage;
    this.#name = name;
    this.#aside = members.dataOf(`${name}-aside`);
    this.#endExcuse = members.excuseRefusals(name);
    renameSync(members.dataOf(name), this.#aside);
    if (copy !== null) renameSync(copy.path, members.dataOf(name));
  }

  /** Restarts the member on its own directory. From now on, it must not be refused. */
  async putBack(): Promise<void> {
    const { members } = this.#stage;
    await members.kill(this.#name);
    rmSync(members.dataOf(this.#name), { recursive: true, force: true });
    renameSync(this.#aside, members.dataOf(this.#name));
    this.#endExcuse();
    members.restart(this.#name);
  }

  /** Restarts the member with --rejoin. */
  async rejoin(): Promise<void> {
    const { members } = this.#stage;
    await members.kill(this.#name);
    members.setRejoining(this.#name, true);
    members.restart(this.#name);
  }

  /** Resolves when the member votes again. */
  async end(): Promise<void> {
    await this.#stage.untilHealthy([this.#name]);
    this.#stage.members.setRejoining(this.#name, false);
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
  stage: Stage,
  name: string,
  copy: MemberCopy | null,
  span: Span,
): Promise<void> {
  stage.forgetful.add(name);
  const isFirst = stage.one([true, true, false]);
  const release = await stage.turns.wait(isFirst ? stage.members.names : [name], span.isOver);
  if (release !== null) await strike(stage, { name, copy, isFirst, release }, span);
  stage.forgetful.delete(name);
}

interface Plan {
  readonly name: string;
  readonly copy: MemberCopy | null;
  /** Whether the member starts before all others that have the last write: see worst-order.ts. */
  readonly isFirst: boolean;
  /** Leaves the members to other faults. */
  readonly release: () => void;
}

async function strike(stage: Stage, plan: Plan, { pause }: Span): Promise<void> {
  const { members, ledger } = stage;
  const { name, copy, isFirst, release } = plan;
  const remedy = stage.undecided.has(name) ? 'putBack' : stage.one(remedies);
  if (remedy !== 'putBack') stage.undecided.add(name);
  const order = isFirst ? new WorstOrder(stage, name) : null;
  const what = copy ? `a copy from when it was ${copy.origin}` : 'an empty directory';
  const text = `${name} starts on ${what}${order?.text ?? ''}; ${remedyTexts[remedy]}`;
  const noteEnd = stage.note(copy ? 'rollback' : 'wipe', text, [name]);

  await (order?.begin() ?? members.kill(name));
  const loss = new Loss(stage, name, copy);
  if (remedy === 'rejoinAtOnce') members.setRejoining(name, true);
  members.restart(name);

  if (!isFirst) release();
  await pause();
  if (remedy !== 'rejoinAtOnce' && (await ledger.write(name))) {
    stage.fail(`${name} has acknowledged a write on ${what}`);
  }
  order?.end();
  if (isFirst) release();

  if (remedy === 'putBack') await stage.withMember(name, () => loss.putBack());
  if (remedy === 'rejoin') await stage.withMember(name, () => loss.rejoin());
  await loss.end();
  if (remedy !== 'putBack') stage.undecided.delete(name);
  noteEnd();
}
