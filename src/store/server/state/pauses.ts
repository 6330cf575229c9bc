/** Long work is done in steps, so that heartbeats and other clients need not wait. */

import { type Clock, realClock } from '../../../replica/index.ts';
import type { StreamCall } from '../../../rpc/grpc/server.ts';

/** How work shares the event loop, in milliseconds. */
export interface Pace {
  /** How long a step may take. */
  readonly workMs: number;
  /** The minimum pause after a step. 0 means one turn of the event loop. */
  readonly restMs: number;
}

/** How many bytes may be queued for a slow client, and how often to check whether it has read them. */
const maxWaitingBytes = 1024 * 1024;
const slowReaderMs = 5;

const answering: Pace = { workMs: 5, restMs: 0 };

/**
 * Returns a function to call between two steps. It yields to the event loop when the step's time is used up, and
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

/** Resolves when the client has read most of the queued bytes, or has disconnected. */
export async function untilRead(call: StreamCall, clock: Clock): Promise<void> {
  while (call.waitingBytes > maxWaitingBytes && !call.isOver) await wait(clock, slowReaderMs);
}
