/** The `corrupt` fault: flips a bit in a member's file, truncates it, or deletes it. The member must self-heal. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { DamagedFiles, damagedFolder } from '../../../startup/damaged-files.ts';
import type { FaultContext, Span } from './fault-context.ts';
import { doHarm, drawFile, filesIn, type Harm, harms } from './file-harm.ts';
import { scrubPassesOf } from './gateway.ts';
import { tellsDamage } from './member-logs.ts';
import { until } from './sleep.ts';

/** The polling interval while waiting for the repair. */
const lookMs = 250;

export interface Corruption {
  readonly name: string;
  readonly harm: Harm;
  readonly isStopped: boolean;
  /** Chooses among the member's files. */
  readonly choose: (files: readonly string[]) => string | undefined;
}

/** @param favourite returns the preferred target member */
export async function corrupt(
  context: FaultContext,
  favourite: () => Promise<string>,
  { isOver }: Span,
): Promise<void> {
  const { members, undecided } = context;
  const releaseLoss = await context.losses.wait(isOver);
  if (releaseLoss === null) return;
  const wanted = await favourite();
  const possible = context.intact.filter((name) => !undecided.has(name));
  const name = possible.includes(wanted) ? wanted : context.one(possible);
  context.forgetful.add(name);
  undecided.add(name);
  const release = await context.memberLocks.wait([name], isOver);
  if (release !== null) {
    const corruption = {
      name,
      harm: context.one(harms),
      // A stopped member gets --rejoin at its next start.
      isStopped: !members.mayHeal(name) || context.one([true, false, false]),
      choose: (files: readonly string[]) => drawFile(files, context.random),
    };
    await damageAndWait(context, corruption, release);
  }
  undecided.delete(name);
  context.forgetful.delete(name);
  releaseLoss();
}

/**
 * Corrupts a file, and resolves when the member is again a ready voter with intact files.
 *
 * @param onDamaged called once the file is corrupted; other faults may then target the member
 */
export async function damageAndWait(
  context: FaultContext,
  corruption: Corruption,
  onDamaged: () => void = () => {},
): Promise<void> {
  const { members, clock } = context;
  const { name, harm, isStopped, choose } = corruption;
  const directory = members.dataOf(name);
  // If the member has reached its self-healing limit, delete its quarantined files, as an operator is advised to.
  if (!(await new DamagedFiles(directory).mayHeal())) {
    rmSync(join(directory, damagedFolder), { recursive: true });
  }
  if (isStopped) await members.kill(name);
  const start = members.logs.endOf(name);
  // A member that has just started may have no file yet.
  const file = choose(filesIn(directory)) ?? 'lock';
  const endDamage = members.expectDamage(name, file);
  const harmed = doHarm(directory, file, harm, context.random);
  if (isStopped) members.restart(name);
  onDamaged();
  if (harmed === null) return endDamage();
  const text = `${harmed.text}, while ${name} ${isStopped ? 'is stopped' : 'is running'}`;
  const noteEnd = context.note('corrupt', text, [name]);
  const isScrubbed = followScrub(members.endpointOf(name), isStopped);
  const wait = (holds: () => Promise<boolean>): Promise<boolean> =>
    until(clock, holds, context.isStopped, lookMs);
  // Readiness is not enough, because the member may not have detected the corruption yet.
  await wait(async () => harmed.isGone() || (!harmed.mustBeFound && (await isScrubbed())));
  if (!(await wait(() => context.takesWrites(name)))) return;
  endDamage();
  noteEnd(`${name} ${wayBack(members.logs.linesOf(name, start))}`);
}

/** Returns a function that checks whether a whole scrub pass since this call has found no corruption. */
function followScrub(endpoint: string, isStarting: boolean): () => Promise<boolean> {
  let needed = isStarting ? 1 : null;
  let last = 0;
  return async () => {
    const passes = await scrubPassesOf(endpoint).catch(() => null);
    if (passes === null) return false;
    // Wait for two passes, because one may already have been running. After a restart, one is enough.
    needed = passes < last ? 1 : (needed ?? passes + 2);
    last = passes;
    return passes >= needed;
  };
}

/** Describes how a member recovered, as the end of a sentence. */
function wayBack(lines: readonly string[]): string {
  const has = (text: string): boolean => lines.some((line) => line.includes(text));
  if (has('quarantined its damaged files') || has('has set its damaged files aside')) return 'has quarantined its files and rejoined';
  if (has('replace its previous')) return 'has rejoined';
  if (lines.some(tellsDamage)) return 'has rewritten the file';
  return 'has replaced the file, or does not need it';
}
