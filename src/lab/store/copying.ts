/** Takes copies of a member's directory for the faults `rollback` and `clone`. */

import { cp, rm } from 'node:fs/promises';
import { basename } from 'node:path';
import { type Copy, examineCopy, isOutdated } from './copies.ts';
import { sleep, until } from './sleep.ts';
import type { Stage } from './fault-context.ts';
import type { IsOver } from './fault-locks.ts';

/** When to try again after a copy has failed, in milliseconds. */
const retryMs = 1000;

export interface MemberCopy extends Copy {
  readonly name: string;
  /** How often the member had been replaced. */
  readonly life: number;
  /** What the member did meanwhile. A paused member leaves what a snapshot of its volume has. */
  readonly origin: 'stopped' | 'running';
}

/** Locks name a process of this machine, and have a socket, which cannot be copied. */
const filter = (path: string): boolean => !/^lock(-\d+)?$/.test(basename(path));

/** Copies a member that no other fault has. Null if that has failed. */
export async function takeCopy(
  stage: Stage,
  name: string,
  purpose: string,
): Promise<MemberCopy | null> {
  const { members } = stage;
  const path = members.dataOf(`${name}-${purpose}`);
  const life = members.lifeOf(name);
  const origin = members.isRunning(name) ? stage.one(['stopped', 'running'] as const) : 'stopped';
  await rm(path, { recursive: true, force: true });
  if (origin === 'stopped') await members.kill(name);
  else members.signal(name, 'SIGSTOP');
  // The last system calls of a paused process may still remove a file.
  const isCopied = await cp(members.dataOf(name), path, { recursive: true, filter }).then(
    () => true,
    () => false,
  );
  if (origin === 'stopped') members.restart(name);
  else members.signal(name, 'SIGCONT');
  const copy = isCopied ? await examineCopy(path) : null;
  return copy && { name, life, origin, ...copy };
}

/** Whether the copy is of its member's present life. */
export const isOfPresent = ({ members }: Stage, { name, life }: MemberCopy): boolean =>
  members.lifeOf(name) === life;

/** Whether all other members have saved that the copy is outdated. */
export function isKnownOld(stage: Stage, copy: MemberCopy): Promise<boolean> {
  const witnesses = stage.othersThan(copy.name).map((name) => stage.members.dataOf(name));
  return isOutdated(copy, witnesses);
}

/** Copies some member, and waits until the copy is known to be outdated. Null: it has given up. */
export async function takeOldCopy(
  stage: Stage,
  purpose: string,
  isOver: IsOver,
): Promise<MemberCopy | null> {
  while (!isOver()) {
    const name = stage.one(stage.intact);
    const release = await stage.turns.wait([name], isOver);
    if (release === null) break;
    const copy = stage.forgetful.has(name) ? null : await takeCopy(stage, name, purpose);
    release();
    if (copy === null) {
      await sleep(stage.clock, retryMs);
      continue;
    }
    const isUseless = (): boolean => isOver() || !isOfPresent(stage, copy);
    if (await until(stage.clock, () => isKnownOld(stage, copy), isUseless)) return copy;
  }
  return null;
}
