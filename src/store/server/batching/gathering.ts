/**
 * Lets operations wait for others, while the machine is short of processors.
 *
 * Each round of replication wakes every member several times, whether it has one operation or a hundred.
 * While processors are free, that delays nobody, and operations go at once. Otherwise they wait for a
 * processor anyway, and fewer rounds leave more time for them.
 *
 * A round waits for a part of the most operations that a round has had. So a single client never waits,
 * and of many clients, some get their answers while the others are replicated.
 */

import type { Cancel, Clock } from '../../../replica/index.ts';

/** Below 1, so that waiting does not raise the number that later rounds wait for. */
const share = 3 / 4;

/** A round with so many operations waits for no more, because they would save little. */
const enough = 32;

/** The longest wait, in milliseconds. */
const patienceMs = 10;

/** More rounds are expected for so long after the last, in milliseconds. */
const busyMs = 50;

export class Gathering {
  readonly #clock: Pick<Clock, 'now' | 'after' | 'defer'>;
  readonly #isShort: () => boolean;
  #waiting: (() => void)[] = [];
  /** The operations of this round. */
  #operations = 0;
  #wanted = 0;
  /** Whether this round has begun. The rest of the turn still belongs to it. */
  #hasBegun = false;
  #endedMs = Number.NEGATIVE_INFINITY;
  #cancelTimer: Cancel | null = null;

  /**
   * @param clock its `defer` must wait for the end of the turn
   * @param isShort whether the machine is short of processors
   */
  constructor(clock: Pick<Clock, 'now' | 'after' | 'defer'>, isShort: () => boolean) {
    this.#clock = clock;
    this.#isShort = isShort;
  }

  /** Whether the next round is being gathered, or probably will be soon. */
  get isBusy(): boolean {
    return this.#wanted > 1 && this.#clock.now() - this.#endedMs < busyMs && this.#isShort();
  }

  /** Calls `go`, now or soon, for so many operations of clients. */
  add(operations: number, go: () => void): void {
    this.#operations += operations;
    if (this.#hasBegun) return go();
    this.#waiting.push(go);
    if (this.#operations >= this.#wanted || !this.#isShort()) return this.#begin();
    this.#cancelTimer ??= this.#clock.after(patienceMs, () => {
      // There are fewer clients now.
      this.#wanted = 0;
      this.#begin();
    });
  }

  #begin(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    this.#hasBegun = true;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const go of waiting) go();
    this.#clock.defer(this.#end);
  }

  readonly #end = (): void => {
    this.#wanted = Math.min(enough, Math.max(this.#wanted, Math.floor(share * this.#operations)));
    this.#operations = 0;
    this.#hasBegun = false;
    this.#endedMs = this.#clock.now();
  };
}
