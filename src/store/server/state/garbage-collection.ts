/** Deletes the versions that compactions have made useless, little by little. */

import { stepByStep } from '../../mvcc/steps.ts';
import type { StoreMachine } from '../machine/store-machine.ts';

const running = new WeakMap<StoreMachine, Promise<void>>();

/** Those with another compaction since their last step has begun. */
const again = new WeakSet<StoreMachine>();

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Resolves when nothing useless is left. */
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
    // If the disk fails, the next command ends the member. The next compaction goes on here.
  }
  running.delete(machine);
}
