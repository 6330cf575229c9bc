/**
 * Batches a busy node's work at the end of a turn of the event loop. The work runs in phases, all within the same turn.
 * With one immediate per phase, the loop would run between the phases, and a peer would get several writes instead of
 * one.
 */

// Avoid the global `setImmediate`, because fake timers in a user's tests would block all writes.
import { setImmediate } from 'node:timers';

type Action = () => void;

class Phase {
  #actions: Action[] = [];

  get isEmpty(): boolean {
    return this.#actions.length === 0;
  }

  /** Calls `action` when this phase runs next: at the end of this turn, or of the next one. */
  readonly add = (action: Action): void => {
    this.#actions.push(action);
    schedule();
  };

  /** Calls the waiting actions now. */
  run(): void {
    if (this.isEmpty) return;
    const actions = this.#actions;
    this.#actions = [];
    for (const action of actions) action();
  }
}

/** Phase 1: requests that arrived together are grouped into one operation. */
export const grouping: Phase = new Phase();

/** Phase 2: the replica carries out its effects. */
export const working: Phase = new Phase();

/** Writes to sockets and files. This phase runs before `working`, which may take long, and again after it. */
export const writing: Phase = new Phase();

let isDue = false;

/** Batches a write with the other writes of this turn. If no phase has work, `otherwise` schedules it. */
export function withOtherWrites(write: Action, otherwise: (write: Action) => void): void {
  if (isDue) writing.add(write);
  else otherwise(write);
}

function schedule(): void {
  if (isDue) return;
  isDue = true;
  setImmediate(begin);
}

/** This promise's `then` queues a microtask without the `AsyncResource` that `queueMicrotask` creates. */
const resolved = Promise.resolve();

function begin(): void {
  try {
    grouping.run();
    writing.run();
    working.run();
  } finally {
    // Let the promises settled by these phases run first, because they send responses.
    void resolved.then(end);
  }
}

function end(): void {
  isDue = false;
  if (!grouping.isEmpty || !working.isEmpty) schedule();
  writing.run();
}
