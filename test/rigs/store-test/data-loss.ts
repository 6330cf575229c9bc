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

export async function wipe(context: FaultContext, timing: FaultTiming): Promise<void> {
  const release = await context.dataLossPermits.acquire(timing.isOver);
  if (release === null) return;
  await loseData(context, context.rng.pick(context.intact), null, timing);
  release();
}

export async function rollBack(context: FaultContext, timing: FaultTiming): Promise<void> {
  const copy = await takeStaleCopy(context, 'older', timing.isOver);
  const releaseLoss = copy && (await context.dataLossPermits.acquire(timing.isOver));
  if (!copy || !releaseLoss) return;
  const releaseCopy = await context.staleCopyPermits.acquire(timing.isOver);
  const isPossible =
    isCurrentIncarnation(context, copy) && !context.membersWithoutData.has(copy.name);
  if (releaseCopy !== null && isPossible) await loseData(context, copy.name, copy, timing);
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
    this.#savedPath = members.dataDirOf(`${name}-aside`);
    this.#disallowRejection = members.allowRejection(name);
    renameSync(members.dataDirOf(name), this.#savedPath);
    if (copy !== null) renameSync(copy.path, members.dataDirOf(name));
  }

  /** Restarts the member with its original directory. From now on, the cluster must accept it. */
  async restoreOriginal(): Promise<void> {
    const { members } = this.#context;
    await members.kill(this.#name);
    rmSync(members.dataDirOf(this.#name), { recursive: true, force: true });
    renameSync(this.#savedPath, members.dataDirOf(this.#name));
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
 * Removes a member's data, and resolves when the member is a voter again.
 *
 * @param copy the replacement directory; all other members must be able to detect that it is stale
 */
export async function loseData(
  context: FaultContext,
  name: string,
  copy: MemberCopy | null,
  timing: FaultTiming,
): Promise<void> {
  context.membersWithoutData.add(name);
  const isWorstCase = context.rng.pick([true, true, false]);
  const release = await context.memberLocks.acquire(
    isWorstCase ? context.members.names : [name],
    timing.isOver,
  );
  if (release !== null) await injectDataLoss(context, { name, copy, isWorstCase, release }, timing);
  context.membersWithoutData.delete(name);
}

interface DataLossPlan {
  readonly name: string;
  readonly copy: MemberCopy | null;
  /** Whether the member restarts while all other members with the latest write are down. See worst-case-restart.ts. */
  readonly isWorstCase: boolean;
  /** Releases the locks that keep other faults away from the affected members. */
  readonly release: () => void;
}

async function injectDataLoss(
  context: FaultContext,
  plan: DataLossPlan,
  { pause }: FaultTiming,
): Promise<void> {
  const { members, expectedWrites } = context;
  const { name, copy, isWorstCase, release } = plan;
  const remedy = context.ambiguousMembers.has(name) ? 'putBack' : context.rng.pick(remedies);
  if (remedy !== 'putBack') context.ambiguousMembers.add(name);
  const restart = isWorstCase ? new WorstCaseRestart(context, name) : null;
  const what = copy ? `a copy of its data taken while it was ${copy.origin}` : 'an empty directory';
  const text = `${name} starts on ${what}${restart?.text ?? ''}; ${remedyTexts[remedy]}`;
  const recordEnd = context.recordFault(copy ? 'rollback' : 'wipe', text, [name]);

  await (restart?.begin() ?? members.kill(name));
  const loss = new DataLoss(context, name, copy);
  if (remedy === 'rejoinAtOnce') members.setRejoining(name, true);
  members.restart(name);

  if (!isWorstCase) release();
  await pause();
  if (remedy !== 'rejoinAtOnce' && (await expectedWrites.write(name))) {
    context.fail(`${name} has acknowledged a write after starting on ${what}`);
  }
  restart?.end();
  if (isWorstCase) release();

  if (remedy === 'putBack') await context.withMember(name, () => loss.restoreOriginal());
  if (remedy === 'rejoin') await context.withMember(name, () => loss.rejoin());
  await loss.end();
  if (remedy !== 'putBack') context.ambiguousMembers.delete(name);
  recordEnd();
}
