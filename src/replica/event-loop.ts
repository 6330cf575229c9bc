/** An event loop abstraction that lets long tasks yield to other work. Simulations supply a virtual one. */

import { groupingPhase } from '../common/end-of-turn.ts';
import { inNextTurn } from '../common/timers.ts';
import { type Clock, realClock } from './clock.ts';

/** Scheduling primitives. Use `now` only to measure durations. */
export interface EventLoop extends Pick<Clock, 'now' | 'after'> {
  /** Calls `action` after the pending events are handled. */
  nextTurn(action: () => void): void;
  /**
   * Calls `action` later in this event loop iteration: after all incoming requests have been read, but before the Raft
   * effects that they caused are executed.
   */
  afterRequests(action: () => void): void;
}

export const realLoop: EventLoop = {
  now: realClock.now,
  after: realClock.after,
  nextTurn: inNextTurn,
  afterRequests: groupingPhase.add,
};
