/** One round of load on a store: many clients repeat an operation, and note how long it takes. */

import { setTimeout } from 'node:timers/promises';
import { StoreError } from '../src/store/client/index.ts';

export interface Round {
  /** Of the operations that succeeded. */
  readonly waitsMs: readonly number[];
  /** The errors of the operations that the store refused or did not answer. */
  readonly failures: readonly string[];
  readonly elapsedMs: number;
}

/** One operation of one client. */
export type Operation = () => Promise<unknown>;

/**
 * Lets each client repeat its operation for some time. An error other than a `StoreError`, such as a
 * wrong answer, ends the benchmark.
 *
 * @param perSecond a fixed rate of all clients together. A wait then counts from when the operation
 *   was due, so a stall also counts for the operations that it delays. Default: as fast as possible
 */
export async function runRound(
  clients: readonly Operation[],
  lengthMs: number,
  perSecond?: number,
): Promise<Round> {
  const waitsMs: number[] = [];
  const failures: string[] = [];
  const startMs = performance.now();
  const repeat = async (operation: Operation, client: number): Promise<void> => {
    for (let turn = client; ; turn += clients.length) {
      const dueMs =
        perSecond === undefined ? performance.now() : startMs + (1000 * turn) / perSecond;
      if (dueMs >= startMs + lengthMs) return;
      if (dueMs > performance.now()) await setTimeout(dueMs - performance.now());
      // A timer can fire early.
      const sinceMs = Math.min(dueMs, performance.now());
      try {
        await operation();
        waitsMs.push(performance.now() - sinceMs);
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        failures.push(error.message);
      }
    }
  };
  await Promise.all(clients.map(repeat));
  return { waitsMs, failures, elapsedMs: performance.now() - startMs };
}
