/**
 * Batches a busy node's work at the end of an event loop iteration (a turn). The work runs in phases, all within the
 * same turn. If each phase had its own `setImmediate`, the event loop would run between the phases, and messages to a
 * peer would take several socket writes instead of one.
 */

// Avoid the global `setImmediate`, because fake timers in a user's tests would block all writes.
import { setImmediate } from 'node:timers';
import { inMicrotask, inNextTick } from './timers.ts';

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

/** The socket writes that wait for the next tick, because no phases are scheduled. */
let sends: Action[] = [];

/** Defers a socket write, so that it includes all messages of this turn. */
export function deferSend(send: Action): void {
  if (isDue) writePhase.add(send);
  else if (sends.push(send) === 1) inNextTick(runSends);
}

function runSends(): void {
  const due = sends;
  sends = [];
  for (const send of due) send();
}

/**
 * Defers a log write, so that it shares its fsync with the other writes of this turn. Earlier socket writes go first,
 * because an fsync may block, and followers should write their logs while the leader writes its own. (Dissertation 10.2.1)
 */
export function deferLogWrite(write: Action): void {
  if (isDue) return writePhase.add(write);
  inMicrotask(() => {
    runSends();
    write();
  });
}

function schedule(): void {
  if (isDue) return;
  isDue = true;
  setImmediate(begin);
}

function begin(): void {
  try {
    groupingPhase.run();
    writePhase.run();
    effectsPhase.run();
  } finally {
    // Delay the final write phase by a microtask, so that promises settled above can queue their responses first.
    inMicrotask(end);
  }
}

function end(): void {
  isDue = false;
  if (!groupingPhase.isEmpty || !effectsPhase.isEmpty) schedule();
  writePhase.run();
}
