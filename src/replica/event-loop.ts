/** The event loop, as used by long tasks that yield to other work. A simulation passes its own. */

import { grouping } from '../common/end-of-turn.ts';
import { inNextTurn } from '../common/timers.ts';
import { type Clock, realClock } from './clock.ts';

/** `now` only measures how long work has taken. */
export interface EventLoop extends Pick<Clock, 'now' | 'after'> {
  /** Calls `action` after the pending events are handled. */
  nextTurn(action: () => void): void;
  /** Calls `action` when all requests of this turn are read, and before the replica works. */
  afterRequests(action: () => void): void;
}

export const realLoop: EventLoop = {
  now: realClock.now,
  after: realClock.after,
  nextTurn: inNextTurn,
  afterRequests: grouping.add,
};
