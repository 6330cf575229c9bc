/**
 * A replica works in turns. A turn begins with input, such as a chunk of lines, a tick or a finished write. At its end,
 * the replica executes the effects of all that input together. So a busy node, which finds more input each time, batches
 * its writes and messages without waiting for anything.
 */

import type { Clock } from './clock.ts';

export class Turn {
  readonly #clock: Pick<Clock, 'defer'>;
  readonly #onEnd: () => void;
  #isOpen = false;

  constructor(clock: Pick<Clock, 'defer'>, onEnd: () => void) {
    this.#clock = clock;
    this.#onEnd = onEnd;
  }

  /** Calls `handleInput`, and ends the turn before it returns, unless a turn is already open. */
  run(handleInput: () => void): void {
    if (this.#isOpen) return handleInput();
    this.#isOpen = true;
    try {
      handleInput();
    } finally {
      this.#end();
    }
  }

  /** Opens a turn for input whose source does not know whether more follows. The clock's `defer` ends it. */
  open(): void {
    if (this.#isOpen) return;
    this.#isOpen = true;
    this.#clock.defer(this.#end);
  }

  readonly #end = (): void => {
    try {
      this.#onEnd();
    } finally {
      this.#isOpen = false;
    }
  };
}
