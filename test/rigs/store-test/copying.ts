/** Takes copies of a member's directory for the faults `rollback` and `clone`. */

import { cp, rm } from 'node:fs/promises';
import { basename } from 'node:path';
import type { FaultContext } from './fault-context.ts';
import type { IsOver } from './fault-locks.ts';
import { sleep, until } from './sleep.ts';
import { type Copy, examineCopy, isOutdated } from './stale-copy-detection.ts';

/** The delay before a failed copy is retried, in milliseconds. */
const retryMs = 1000;

export interface MemberCopy extends Copy {
  readonly name: string;
  /** The member's incarnation when the copy was taken: the number of times it had been replaced. */
  readonly incarnation: number;
  /** The member's state during the copy. A running member is paused, which is equivalent to a volume snapshot. */
  readonly origin: 'stopped' | 'running';
}

/** Excludes lock files, which identify a local process, and their sockets, which cannot be copied. */
const filter = (path: string): boolean => !/^lock(-\d+)?$/.test(basename(path));

/** Copies a member's data directory. No other fault may be using the member. Returns null on failure. */
export async function takeCopy(
  context: FaultContext,
  name: string,
  purpose: string,
): Promise<MemberCopy | null> {
  const { members } = context;
  const path = members.dataDirOf(`${name}-${purpose}`);
  const incarnation = members.incarnationOf(name);
  const origin = members.isRunning(name)
    ? context.rng.pick(['stopped', 'running'] as const)
    : 'stopped';
  await rm(path, { recursive: true, force: true });
  if (origin === 'stopped') await members.kill(name);
  else members.signal(name, 'SIGSTOP');
  // Copying can fail, because a system call still in progress in the paused process may remove a file.
  const isCopied = await cp(members.dataDirOf(name), path, { recursive: true, filter }).then(
    () => true,
    () => false,
  );
  if (origin === 'stopped') members.restart(name);
  else members.signal(name, 'SIGCONT');
  const copy = isCopied ? await examineCopy(path) : null;
  return copy && { name, incarnation, origin, ...copy };
}

/** Whether this copy of a data directory is from the member's current incarnation. False after a replacement. */
export const isCurrentIncarnation = (
  { members }: FaultContext,
  { name, incarnation }: MemberCopy,
): boolean => members.incarnationOf(name) === incarnation;

/**
 * Whether all other members can tell that the copy is stale. Each must have recorded on disk that the copied member's
 * log has advanced beyond the copy.
 */
export function isDetectablyStale(context: FaultContext, copy: MemberCopy): Promise<boolean> {
  const peerDirectories = context
    .othersThan(copy.name)
    .map((name) => context.members.dataDirOf(name));
  return isOutdated(copy, peerDirectories);
}

/**
 * Copies a random member's data directory, and waits until the other members can detect that the copy is stale. Returns
 * null if cancelled.
 */
export async function takeStaleCopy(
  context: FaultContext,
  purpose: string,
  isOver: IsOver,
): Promise<MemberCopy | null> {
  while (!isOver()) {
    const name = context.rng.pick(context.intact);
    const release = await context.memberLocks.acquire([name], isOver);
    if (release === null) break;
    const copy = context.membersWithoutData.has(name)
      ? null
      : await takeCopy(context, name, purpose);
    release();
    if (copy === null) {
      await sleep(context.clock, retryMs);
      continue;
    }
    const isUseless = (): boolean => isOver() || !isCurrentIncarnation(context, copy);
    if (await until(context.clock, () => isDetectablyStale(context, copy), isUseless)) return copy;
  }
  return null;
}
