/** The `corrupt` fault: flips a bit in a member's file, truncates it, or deletes it. The member must repair itself. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { CorruptFiles, corruptFolder } from '../../../src/cluster/startup/corrupt-files.ts';
import { type CorruptionKind, corruptionKinds, pickFile } from '../file-corruption.ts';
import { corruptFile, filesIn } from './corrupt-file.ts';
import type { FaultContext, FaultTiming } from './fault-context.ts';
import { scrubPassesOf } from './gateway.ts';
import { reportsCorruption } from './member-logs.ts';
import { until } from './sleep.ts';

/** The polling interval while waiting for a member to repair its corrupted file. */
const pollIntervalMs = 250;

export interface Corruption {
  readonly name: string;
  readonly corruptionKind: CorruptionKind;
  readonly isStopped: boolean;
  /** Chooses which of the member's files to corrupt. */
  readonly choose: (files: readonly string[]) => string | undefined;
}

/**
 * Corrupts a file on one member, preferably the one that `preferredMember` returns, and waits for the member to
 * recover.
 */
export async function corrupt(
  context: FaultContext,
  preferredMember: () => Promise<string>,
  { isOver }: FaultTiming,
): Promise<void> {
  const { members, ambiguousMembers } = context;
  const releaseLoss = await context.dataLossPermits.acquire(isOver);
  if (releaseLoss === null) return;
  const preferred = await preferredMember();
  const possible = context.intact.filter((name) => !ambiguousMembers.has(name));
  const name = possible.includes(preferred) ? preferred : context.rng.pick(possible);
  context.membersWithoutData.add(name);
  ambiguousMembers.add(name);
  const release = await context.memberLocks.acquire([name], isOver);
  if (release !== null) {
    const corruption = {
      name,
      corruptionKind: context.rng.pick(corruptionKinds),
      // Self-repair needs --rejoin. If the member is running without it, stop it, so that it restarts with the flag.
      isStopped: !members.canSelfRepair(name) || context.rng.pick([true, false, false]),
      choose: (files: readonly string[]) => pickFile(files, context.rng),
    };
    await corruptAndWait(context, corruption, release);
  }
  ambiguousMembers.delete(name);
  context.membersWithoutData.delete(name);
  releaseLoss();
}

/**
 * Corrupts a file, and resolves when the member is again a ready voter with intact files.
 *
 * @param onCorrupted called once the file is corrupted; other faults may then target the member
 */
export async function corruptAndWait(
  context: FaultContext,
  corruption: Corruption,
  onCorrupted: () => void = () => {},
): Promise<void> {
  const { members, clock } = context;
  const { name, corruptionKind, isStopped, choose } = corruption;
  const directory = members.dataDirOf(name);
  // If the member has reached its self-repair limit, delete its quarantined files, as an operator is advised to.
  if (!(await new CorruptFiles(directory).mayRepair())) {
    rmSync(join(directory, corruptFolder), { recursive: true });
  }
  if (isStopped) await members.kill(name);
  const start = members.logs.endOf(name);
  // A member that has just started may have no file yet.
  const file = choose(filesIn(directory)) ?? 'lock';
  const endCorruption = members.expectCorruption(name, file);
  const corrupted = corruptFile(directory, file, corruptionKind, context.rng);
  if (isStopped) members.restart(name);
  onCorrupted();
  if (corrupted === null) return endCorruption();
  const text = `${corrupted.text}, while ${name} ${isStopped ? 'is stopped' : 'is running'}`;
  const recordEnd = context.recordFault('corrupt', text, [name]);
  const isScrubbed = trackScrub(members.endpointOf(name), isStopped);
  const wait = (holds: () => Promise<boolean>): Promise<boolean> =>
    until(clock, holds, context.isStopped, pollIntervalMs);
  // Readiness is not enough, because the member may not have detected the corruption yet.
  await wait(async () => corrupted.isGone() || (!corrupted.mustBeFound && (await isScrubbed())));
  if (!(await wait(() => context.acceptsWrites(name)))) return;
  endCorruption();
  recordEnd(`${name} ${describeRecovery(members.logs.linesOf(name, start))}`);
}

/**
 * Returns a function that reports whether the member's scrubber (its background file check) has completed a full, clean
 * pass since this call.
 */
function trackScrub(endpoint: string, isStarting: boolean): () => Promise<boolean> {
  let needed = isStarting ? 1 : null;
  let last = 0;
  return async () => {
    const passes = await scrubPassesOf(endpoint).catch(() => null);
    if (passes === null) return false;
    // Wait for two scrub passes, because the first may have started before the corruption. After a restart, one is
    // enough.
    needed = passes < last ? 1 : (needed ?? passes + 2);
    last = passes;
    return passes >= needed;
  };
}

/** Describes how a member recovered, as the end of a sentence. */
function describeRecovery(lines: readonly string[]): string {
  const has = (text: string): boolean => lines.some((line) => line.includes(text));
  if (has('quarantined its damaged files')) return 'has quarantined its files and rejoined';
  if (has('replace its previous')) return 'has rejoined';
  if (lines.some(reportsCorruption)) return 'has rewritten the file';
  return 'has replaced the file, or does not need it';
}
