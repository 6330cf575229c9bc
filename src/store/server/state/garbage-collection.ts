/** Deletes compacted versions in the background, a few at a time. */

import type { EventLoop } from '../../../replica/event-loop.ts';
import type { Clock } from '../../../replica/index.ts';
import { type Pause, stepByStep } from '../../mvcc/steps.ts';
import type { StoreMachine } from '../machine/store-machine.ts';

/** The delay before a failed garbage collection pass is retried, in milliseconds. */
const retryMs = 10_000;

interface GarbageCollectionOptions {
  readonly machine: Pick<StoreMachine, 'keyspace'>;
  /** Schedules the retries of failed garbage collection passes. The retry timer also throws the failed pass's error. */
  readonly clock: Pick<Clock, 'every'>;
  readonly loop: EventLoop;
  /** Called before each step. Returns a promise while the disk is full or lags behind. */
  readonly pause?: Pause;
  /** Frees the disk space of collected versions. */
  readonly reclaim?: () => Promise<void>;
}

export class GarbageCollection {
  readonly #options: GarbageCollectionOptions;
  #pass: Promise<void> | null = null;
  /** Whether another pass is needed, because the current pass may miss some garbage. */
  #isDue = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(options: GarbageCollectionOptions) {
    this.#options = options;
    options.clock.every(retryMs, () => {
      // Poll for deferred deletions that are due. Writes into the deleted range can make one due without a compaction.
      if (options.machine.keyspace.deferred.isDue) this.start();
      const failure = this.#failure;
      if (failure === null) return;
      this.#failure = null;
      this.start();
      throw failure.error;
    });
  }

  get isRunning(): boolean {
    return this.#pass !== null;
  }

  /** Deletes compacted key versions in the background, and then reclaims their disk space. */
  start(): void {
    this.collect().then(this.#options.reclaim).catch(this.#recordFailure);
  }

  /** Resolves when all compacted versions are deleted, or the attempt has failed. */
  collect(): Promise<void> {
    this.#isDue = true;
    this.#pass ??= this.#collectAll();
    return this.#pass;
  }

  async #collectAll(): Promise<void> {
    const { machine, loop, pause } = this.#options;
    try {
      while (this.#isDue) {
        this.#isDue = false;
        do await (pause?.() ?? new Promise<void>((resolve) => loop.nextTurn(resolve)));
        while (await stepByStep(machine.keyspace.collect(), () => null));
      }
    } catch (error) {
      this.#recordFailure(error);
    }
    this.#pass = null;
  }

  /**
   * Saves an error, which the retry timer reports later. Timers stop at shutdown, so the errors caused by closing the
   * tables in the middle of a pass are never reported.
   */
  readonly #recordFailure = (error: unknown): void => {
    this.#failure = { error };
  };
}
