/**
 * A clock that is advanced explicitly. Timers run without waiting. Timers that are due
 * at the same moment run in the order in which they were set.
 */

import { inNextTurn } from '../../../common/timers.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';

interface Timer {
  dueMs: number;
  order: number;
  readonly action: () => void;
  /** The timer's position in the heap; -1 when it has run or is cancelled. */
  at: number;
}

interface Deferred {
  readonly action: () => void;
  next: Deferred | null;
}

export class VirtualClock implements Clock {
  #nowMs = 0;
  #order = 0;
  /** A binary min-heap, ordered by due time. The parent of index `i` is at `(i - 1) >> 1`. */
  readonly #timers: Timer[] = [];
  #firstDeferred: Deferred | null = null;
  #lastDeferred: Deferred | null = null;

  now(): number {
    return this.#nowMs;
  }

  after(ms: number, action: () => void): Cancel {
    const timer = { dueMs: this.#nowMs + Math.max(0, ms), order: this.#order++, action, at: -1 };
    this.#push(timer);
    return () => this.#remove(timer);
  }

  every(ms: number, action: () => void): Cancel {
    const repeat = (): void => {
      timer.dueMs += ms;
      timer.order = this.#order++;
      this.#push(timer);
      action();
    };
    const timer = { dueMs: this.#nowMs + ms, order: this.#order++, action: repeat, at: -1 };
    this.#push(timer);
    return () => this.#remove(timer);
  }

  /** Runs the action after the current one and before any timer. */
  defer(action: () => void): void {
    const deferred = { action, next: null };
    if (this.#lastDeferred === null) this.#firstDeferred = deferred;
    else this.#lastDeferred.next = deferred;
    this.#lastDeferred = deferred;
  }

  /** Runs the next action that is due by `untilMs`. Returns false when there is none. */
  runNext(untilMs: number): boolean {
    this.#runDeferred();
    const next = this.#timers[0];
    if (next !== undefined && next.dueMs <= untilMs) {
      this.#remove(next);
      this.#nowMs = next.dueMs;
      next.action();
      this.#runDeferred();
      return true;
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs);
    return false;
  }

  /** Advances the time and runs everything that is due meanwhile, promises included. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    await settled();
    while (this.runNext(endMs)) await settled();
  }

  #runDeferred(): void {
    while (this.#firstDeferred !== null) {
      const { action, next } = this.#firstDeferred;
      this.#firstDeferred = next;
      if (next === null) this.#lastDeferred = null;
      action();
    }
  }

  #push(timer: Timer): void {
    this.#place(timer, this.#timers.push(timer) - 1);
  }

  #remove(timer: Timer): void {
    if (timer.at === -1) return;
    const last = this.#timers.pop() as Timer;
    if (last !== timer) this.#place(last, timer.at);
    timer.at = -1;
  }

  /** Inserts the timer at the vacant heap position `free`, then sifts it up or down to restore the heap order. */
  #place(timer: Timer, free: number): void {
    const timers = this.#timers;
    let at = free;
    for (; at > 0 && isBefore(timer, timers[(at - 1) >> 1] as Timer); at = (at - 1) >> 1) {
      this.#set(at, timers[(at - 1) >> 1] as Timer);
    }
    for (let left = 2 * at + 1; left < timers.length; left = 2 * at + 1) {
      const first = timers[left] as Timer;
      const second = timers[left + 1];
      const child = second !== undefined && isBefore(second, first) ? second : first;
      if (isBefore(timer, child)) break;
      this.#set(at, child);
      at = child === first ? left : left + 1;
    }
    this.#set(at, timer);
  }

  #set(at: number, timer: Timer): void {
    this.#timers[at] = timer;
    timer.at = at;
  }
}

function isBefore(a: Timer, b: Timer): boolean {
  return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.order < b.order);
}

/** Resolves after all pending promise callbacks (microtasks) have run. */
export function settled(): Promise<void> {
  return new Promise((resolve) => inNextTurn(resolve));
}
