/**
 * Limits the time that all connections together take in one turn of the event loop. Reading or writing a socket is
 * quick, but thousands of them in a row would delay Raft's heartbeats beyond the election timeout.
 */

// Imported explicitly, because fake timers in an application's tests replace the global and would stall all I/O.
import { setImmediate } from 'node:timers';
import { writing } from '../../common/end-of-turn.ts';

/** The read budget per turn. It exceeds other time slices, because load shedding must read a request to reject it. */
const readingMs = 20;

const writingMs = 10;

class ReadBudget {
  #usedMs = 0;
  #isRenewalDue = false;
  readonly #paused: (() => void)[] = [];

  get isUsedUp(): boolean {
    return this.#usedMs >= readingMs;
  }

  spend(ms: number): void {
    this.#usedMs += ms;
    // Renew only an exhausted budget: renewing in every turn would cost more than an occasional needless pause.
    if (!this.isUsedUp || this.#isRenewalDue) return;
    this.#isRenewalDue = true;
    setImmediate(() => {
      this.#usedMs = 0;
      this.#isRenewalDue = false;
      for (const resume of this.#paused.splice(0)) resume();
    });
  }

  /** Calls `resume` when the used-up budget is renewed. Callbacks run in FIFO order. */
  whenRenewed(resume: () => void): void {
    this.#paused.push(resume);
  }
}

export const readBudget: ReadBudget = new ReadBudget();

const flushes: (() => void)[] = [];

/** Calls `flush` at the end of this turn, or in a later one if earlier flushes use up its time. */
export function flushSoon(flush: () => void): void {
  if (flushes.push(flush) === 1) writing.add(flushSome);
}

function flushSome(): void {
  const untilMs = performance.now() + writingMs;
  let done = 0;
  try {
    do flushes[done++]?.();
    while (done < flushes.length && performance.now() < untilMs);
  } finally {
    flushes.splice(0, done);
    if (flushes.length > 0) writing.add(flushSome);
  }
}
