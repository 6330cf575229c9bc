/**
 * Batches a busy node's work at the end of an event loop iteration (a turn). The work runs in phases, all within the
 * same turn. If each phase had its own `setImmediate`, the event loop would run between the phases, and messages to a
 * peer would take several socket writes instead of one.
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
export const groupingPhase: Phase = new Phase();

/** Phase 2: the replica executes its effects. */
export const effectsPhase: Phase = new Phase();

/** Writes to sockets and files. This phase runs twice: before `effectsPhase`, which may be slow, and after it. */
export const writePhase: Phase = new Phase();

let isDue = false;

/**
 * Defers `write` to the write phase at the end of this event loop iteration. If no phases are scheduled, passes `write`
 * to the scheduler `fallback`.
 */
export function deferToWritePhase(write: Action, fallback: (write: Action) => void): void {
  if (isDue) writePhase.add(write);
  else fallback(write);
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
    groupingPhase.run();
    writePhase.run();
    effectsPhase.run();
  } finally {
    // Delay the final write phase by a microtask, so that promises settled above can queue their responses first.
    void resolved.then(end);
  }
}

function end(): void {
  isDue = false;
  if (!groupingPhase.isEmpty || !effectsPhase.isEmpty) schedule();
  writePhase.run();
}
