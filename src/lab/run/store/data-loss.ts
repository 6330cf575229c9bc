/** The `wipe` and `rollback` faults: a member restarts with an empty data directory, or with a stale copy. */

import { renameSync, rmSync } from 'node:fs';
import { isCurrentIncarnation, type MemberCopy, takeStaleCopy } from './copying.ts';
import type { FaultContext, FaultTiming } from './fault-context.ts';
import { WorstCaseRestart } from './worst-case-restart.ts';

/**
 * The ways to recover a member that lost its data: restore its directory, restart it with --rejoin later, or start it
 * with --rejoin right away.
 */
const remedies = ['putBack', 'putBack', 'rejoin', 'rejoinAtOnce'] as const;
type Remedy = (typeof remedies)[number];

const remedyTexts: { readonly [remedy in Remedy]: string } = {
  putBack: 'its directory is restored later',
  rejoin: 'it is restarted with --rejoin later',
  rejoinAtOnce: 'it is started with --rejoin immediately',
};

export async function wipe(context: FaultContext, span: FaultTiming): Promise<void> {
  const release = await context.dataLossPermits.wait(span.isOver);
  if (release === null) return;
  await loseData(context, context.pick(context.intact), null, span);
  release();
}

export async function rollBack(context: FaultContext, span: FaultTiming): Promise<void> {
  const copy = await takeStaleCopy(context, 'older', span.isOver);
  const releaseLoss = copy && (await context.dataLossPermits.wait(span.isOver));
  if (!copy || !releaseLoss) return;
  const releaseCopy = await context.staleCopyPermits.wait(span.isOver);
  const isPossible =
    isCurrentIncarnation(context, copy) && !context.membersWithoutData.has(copy.name);
  if (releaseCopy !== null && isPossible) await loseData(context, copy.name, copy, span);
  releaseCopy?.();
  releaseLoss();
}

/** Simulates data loss: moves a member's data directory away, and optionally replaces it with a copy. */
export class DataLoss {
  readonly #context: FaultContext;
  readonly #name: string;
  readonly #savedPath: string;
  readonly #disallowRejection: () => void;

  /** Moves the member's data directory away, and puts `copy` in its place if given. The member must be stopped. */
  constructor(context: FaultContext, name: string, copy: MemberCopy | null) {
    const { members } = context;
    this.#context = context;
    this.#name = name;
    this.#savedPath = members.dataOf(`${name}-aside`);
    this.#disallowRejection = members.allowRejection(name);
    renameSync(members.dataOf(name), this.#savedPath);
    if (copy !== null) renameSync(copy.path, members.dataOf(name));
  }

  /** Restarts the member with its original directory. From now on, the cluster must accept it. */
  async restoreOriginal(): Promise<void> {
    const { members } = this.#context;
    await members.kill(this.#name);
    rmSync(members.dataOf(this.#name), { recursive: true, force: true });
    renameSync(this.#savedPath, members.dataOf(this.#name));
    this.#disallowRejection();
    members.restart(this.#name);
  }

  /** Restarts the member with --rejoin. */
  async rejoin(): Promise<void> {
    const { members } = this.#context;
    await members.kill(this.#name);
    members.setRejoining(this.#name, true);
    members.restart(this.#name);
  }

  /** Waits until the member is a healthy voter again, and deletes its saved original directory. */
  async end(): Promise<void> {
    await this.#context.untilHealthy([this.#name]);
    this.#context.members.setRejoining(this.#name, false);
    this.#disallowRejection();
    rmSync(this.#savedPath, { recursive: true, force: true });
  }
}

/**
 * Removes a member's data, and resolves when the member votes again.
 *
 * @param copy the replacement directory; all other members must be able to detect that it is stale
 */
export async function loseData(
  context: FaultContext,
  name: string,
  copy: MemberCopy | null,
  span: FaultTiming,
): Promise<void> {
  context.membersWithoutData.add(name);
  const isFirst = context.pick([true, true, false]);
  const release = await context.memberLocks.wait(
    isFirst ? context.members.names : [name],
    span.isOver,
  );
  if (release !== null) await injectDataLoss(context, { name, copy, isFirst, release }, span);
  context.membersWithoutData.delete(name);
}

interface Plan {
  readonly name: string;
  readonly copy: MemberCopy | null;
  /** Whether the member restarts while all other members with the latest write are down. See worst-case-restart.ts. */
  readonly isFirst: boolean;
  /** Releases the locks that keep other faults away from the affected members. */
  readonly release: () => void;
}

async function injectDataLoss(
  context: FaultContext,
  plan: Plan,
  { pause }: FaultTiming,
): Promise<void> {
  const { members, expectedWrites } = context;
  const { name, copy, isFirst, release } = plan;
  const remedy = context.undecided.has(name) ? 'putBack' : context.pick(remedies);
  if (remedy !== 'putBack') context.undecided.add(name);
  const order = isFirst ? new WorstCaseRestart(context, name) : null;
  const what = copy ? `a copy of its data taken while it was ${copy.origin}` : 'an empty directory';
  const text = `${name} starts on ${what}${order?.text ?? ''}; ${remedyTexts[remedy]}`;
  const noteEnd = context.recordFault(copy ? 'rollback' : 'wipe', text, [name]);

  await (order?.begin() ?? members.kill(name));
  const loss = new DataLoss(context, name, copy);
  if (remedy === 'rejoinAtOnce') members.setRejoining(name, true);
  members.restart(name);

  if (!isFirst) release();
  await pause();
  if (remedy !== 'rejoinAtOnce' && (await expectedWrites.write(name))) {
    context.fail(`${name} has acknowledged a write after starting on ${what}`);
  }
  order?.end();
  if (isFirst) release();

  if (remedy === 'putBack') await context.withMember(name, () => loss.restoreOriginal());
  if (remedy === 'rejoin') await context.withMember(name, () => loss.rejoin());
  await loss.end();
  if (remedy !== 'putBack') context.undecided.delete(name);
  noteEnd();
}
