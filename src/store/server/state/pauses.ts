/** Long work is done in steps, so that heartbeats and other clients need not wait. */

import { type Clock, realClock } from '../../../replica/index.ts';
import type { StreamCall } from '../../../rpc/grpc/server.ts';

/** How work shares the event loop, in milliseconds. */
export interface Pace {
  /** How long a step may take. */
  readonly workMs: number;
  /** How long others then have the loop for themselves, at least. 0: for one turn. */
  readonly restMs: number;
}

/** How much may wait for a slow client, in bytes, and how often to look whether it has taken that. */
const maxWaitingBytes = 1024 * 1024;
const slowReaderMs = 5;

const answering: Pace = { workMs: 5, restMs: 0 };

/**
 * Returns a function to call between two steps. It gives other work its turn when that is due, and
 * otherwise returns null.
 */
export function pauses(pace: () => Pace = () => answering): () => Promise<void> | null {
  let startMs = performance.now();
  return () => {
    const { workMs, restMs } = pace();
    if (performance.now() - startMs < workMs) return null;
    return new Promise((resolve) => {
      const goOn = (): void => {
        startMs = performance.now();
        resolve();
      };
      if (restMs === 0) setImmediate(goOn);
      else realClock.after(restMs, goOn);
    });
  };
}

export const wait = (clock: Pick<Clock, 'after'>, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.after(ms, resolve));

/** Resolves when the client has taken most of what was sent, or is gone. */
export async function untilRead(call: StreamCall, clock: Clock): Promise<void> {
  while (call.waitingBytes > maxWaitingBytes && !call.isOver) await wait(clock, slowReaderMs);
}
