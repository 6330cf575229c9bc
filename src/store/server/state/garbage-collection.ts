/** Deletes compacted versions in the background, a few at a time. */

import { stepByStep } from '../../mvcc/steps.ts';
import type { StoreMachine } from '../machine/store-machine.ts';

const running = new WeakMap<StoreMachine, Promise<void>>();

/** The machines that had another compaction since their current pass began. */
const again = new WeakSet<StoreMachine>();

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Resolves when all compacted versions are deleted. */
export function collectGarbage(machine: StoreMachine): Promise<void> {
  again.add(machine);
  const known = running.get(machine);
  if (known !== undefined) return known;
  const work = collectAll(machine);
  running.set(machine, work);
  return work;
}

async function collectAll(machine: StoreMachine): Promise<void> {
  try {
    while (again.delete(machine)) {
      do await nextTurn();
      while (await stepByStep(machine.keyspace.collectInSteps(), () => null));
    }
  } catch {
    // If the disk has failed, the next command stops the member. Otherwise the next compaction resumes this work.
  }
  running.delete(machine);
}
