/** The event loop, as used by long tasks that yield to other work. A simulation passes its own. */

import { grouping } from '../common/end-of-turn.ts';
import { inNextTurn } from '../common/timers.ts';
import { type Clock, realClock } from './clock.ts';

/** Scheduling primitives. Use `now` only to measure durations. */
export interface EventLoop extends Pick<Clock, 'now' | 'after'> {
  /** Calls `action` after the pending events are handled. */
  nextTurn(action: () => void): void;
  /** Calls `action` after all requests of this event loop turn have been read, and before the replica drains. */
  afterRequests(action: () => void): void;
}

export const realLoop: EventLoop = {
  now: realClock.now,
  after: realClock.after,
  nextTurn: inNextTurn,
  afterRequests: grouping.add,
};
