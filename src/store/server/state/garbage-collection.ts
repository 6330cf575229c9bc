/** Deletes compacted versions in the background, a few at a time. */

import type { EventLoop } from '../../../replica/event-loop.ts';
import type { Clock } from '../../../replica/index.ts';
import { type Pause, stepByStep } from '../../mvcc/steps.ts';
import type { StoreMachine } from '../machine/store-machine.ts';

/** How soon a pass that has failed is tried again, in milliseconds. */
const retryMs = 10_000;

interface GarbageCollectionOptions {
  readonly machine: Pick<StoreMachine, 'keyspace'>;
  /** Runs the retries. The error of a failed pass is thrown from a timer of this clock. */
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
  /** Whether there may be garbage that the current pass will miss. */
  #isDue = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(options: GarbageCollectionOptions) {
    this.#options = options;
    options.clock.every(retryMs, () => {
      // Writes into the range of a deferred deletion can make it due.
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

  /** Collects in the background, and then reclaims the space. */
  start(): void {
    this.collect().then(this.#options.reclaim).catch(this.#noteFailure);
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
      this.#noteFailure(error);
    }
    this.#pass = null;
  }

  /** The error is reported later, because a member that stops closes its tables during a pass. */
  readonly #noteFailure = (error: unknown): void => {
    this.#failure = { error };
  };
}
