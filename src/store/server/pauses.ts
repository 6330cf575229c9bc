/** Long work is done in steps, so that heartbeats and other clients need not wait. */

import type { EventLoop } from '../../replica/event-loop.ts';
import type { Clock } from '../../replica/index.ts';
import type { UnaryCall } from '../rpc/grpc/server.ts';

/** How long-running work alternates between working and yielding to the event loop. Times are in milliseconds. */
export interface Pace {
  /** How long a step may take. */
  readonly workMs: number;
  /** The minimum pause after a step. 0 means one turn of the event loop. */
  readonly restMs: number;
}

/** How often to check whether a slow client has read what is queued for it. */
const slowReaderMs = 5;

/** The delay before polling a slow reader again, given how long it has been idle. Both in milliseconds. */
export const nextCheckMs = (waitedMs: number): number => Math.min(100, slowReaderMs + waitedMs / 4);

const defaultPace: Pace = { workMs: 5, restMs: 0 };

/**
 * Returns a function to call between two steps. When the time slice is used up, that function returns a promise that
 * yields to the event loop. Otherwise it returns null.
 */
export function pauses(
  loop: EventLoop,
  pace: () => Pace = () => defaultPace,
): () => Promise<void> | null {
  let startMs = loop.now();
  return () => {
    const { workMs, restMs } = pace();
    if (loop.now() - startMs < workMs) return null;
    return new Promise((resolve) => {
      const resume = (): void => {
        startMs = loop.now();
        resolve();
      };
      if (restMs === 0) loop.nextTurn(resume);
      else loop.after(restMs, resume);
    });
  };
}

/** Schedules client-initiated jobs, whose number is unbounded. They share one time slice per event loop iteration. */
class SharedTimeSlice {
  readonly #loop: EventLoop;
  readonly #waiting: (() => void)[] = [];
  /** When the current iteration's time slice began. */
  #beganMs: number | null = null;

  constructor(loop: EventLoop) {
    this.#loop = loop;
  }

  readonly pause = (): Promise<void> | null => {
    const nowMs = this.#loop.now();
    if (this.#beganMs === null) {
      this.#beganMs = nowMs;
      this.#loop.nextTurn(() => {
        this.#beganMs = null;
      });
    }
    if (nowMs - this.#beganMs < defaultPace.workMs) return null;
    return new Promise((resolve) => {
      if (this.#waiting.push(resolve) === 1) this.#resumeOne();
    });
  };

  #resumeOne(): void {
    this.#loop.nextTurn(() => {
      this.#beganMs = null;
      this.#waiting.shift()?.();
      if (this.#waiting.length > 0) this.#resumeOne();
    });
  }
}

const slicesByLoop = new WeakMap<EventLoop, SharedTimeSlice>();

/** Like `pauses`, but all jobs share one time slice, so that Raft's delay does not grow with the number of jobs. */
export function sharedPauses(loop: EventLoop): () => Promise<void> | null {
  const slice = slicesByLoop.getOrInsertComputed(loop, () => new SharedTimeSlice(loop));
  return slice.pause;
}

export const wait = (clock: Pick<Clock, 'after'>, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.after(ms, resolve));

/** Whether a client is still connected, and has more than `unreadBytes` left to read. */
export const hasBacklog = ({ waitingBytes, isOver }: UnaryCall, unreadBytes: number): boolean =>
  waitingBytes > unreadBytes && !isOver;
