/** Deletes compacted versions in the background, a few at a time. */

import type { EventLoop } from '../../../replica/event-loop.ts';
import type { Clock } from '../../../replica/index.ts';
import { stepByStep } from '../../mvcc/steps.ts';
import type { StoreMachine } from '../machine/store-machine.ts';

const running = new WeakMap<StoreMachine, Promise<void>>();

/** The machines that had another compaction since their current pass began. */
const again = new WeakSet<StoreMachine>();

/** The error with which a machine's last pass has ended. */
const failures = new WeakMap<StoreMachine, unknown>();

/** How soon a pass that has failed is tried again, in milliseconds. */
const retryMs = 10_000;

/**
 * Collects after each compaction. The error of a pass is thrown in an action of the clock, which then tries again.
 *
 * @param reclaim called after each pass, to give the space on disk back
 */
export function keepCollecting(
  machine: StoreMachine,
  clock: Pick<Clock, 'every'>,
  loop: EventLoop,
  reclaim?: () => Promise<void>,
): void {
  machine.onGarbage = () => {
    collectGarbage(machine, loop)
      .then(reclaim)
      .catch((error: unknown) => failures.set(machine, error));
  };
  // Garbage collection may not have finished before the restart.
  machine.onGarbage();
  clock.every(retryMs, () => {
    // Writes into the range of a deferred deletion can make it due.
    if (machine.keyspace.deferred.isDue) machine.onGarbage();
    const failure = failures.get(machine);
    if (!failures.delete(machine)) return;
    machine.onGarbage();
    throw failure;
  });
}

export const isCollecting = (machine: StoreMachine): boolean => running.has(machine);

/** Resolves when all compacted versions are deleted, or the attempt has failed. */
export function collectGarbage(machine: StoreMachine, loop: EventLoop): Promise<void> {
  again.add(machine);
  const known = running.get(machine);
  if (known !== undefined) return known;
  const work = collectAll(machine, loop);
  running.set(machine, work);
  return work;
}

async function collectAll(machine: StoreMachine, loop: EventLoop): Promise<void> {
  const nextTurn = (): Promise<void> => new Promise((resolve) => loop.nextTurn(resolve));
  try {
    while (again.delete(machine)) {
      do await (machine.pause() ?? nextTurn());
      while (await stepByStep(machine.keyspace.collect(), () => null));
    }
  } catch (error) {
    // The error is reported later, because a member that stops closes its tables during a pass.
    failures.set(machine, error);
  }
  running.delete(machine);
}
