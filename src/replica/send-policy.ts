import type { NodeId } from '../raft/index.ts';
import { slowestBytesPerMs } from './relaying/failure-detector.ts';
import type { Request } from './requests.ts';

/** Decides what a dispatcher leaves to its product: when a command may be sent, and how long a request may take. */
export interface SendPolicy<Command, Query, Result> {
  /** Whether a command may be submitted to a leader now. If not, the dispatcher asks again at the next tick. */
  maySend(request: Request<Command, Query, Result>): boolean;
  /**
   * Whether to forward a command again to a node that has not answered it.
   *
   * @param isOverdue whether the cause is a timeout, and not a sign that messages were lost
   */
  mayResend(request: Request<Command, Query, Result>, to: NodeId, isOverdue: boolean): boolean;
  /** How much longer than a small message this command may take to reach the leader, in milliseconds. */
  transferMs(request: Request<Command, Query, Result>): number;
  /** Whether a command is too large to be sent again at once to a leader that has just rejected it. */
  isLarge(request: Request<Command, Query, Result>): boolean;
  /** Called when no client is waiting for the request any more. */
  release(request: Request<Command, Query, Result>): void;
  /** Whether a request may run until its `latestMs` while a leader is working on it. */
  readonly waitsForLeader: boolean;
  /** Until this time, all requests may exceed their deadline, up to their `latestMs`. */
  slowUntilMs(): number;
}

/** Sends each command at once, and again after each timeout. */
export const plainSendPolicy: SendPolicy<unknown, unknown, never> = {
  maySend: () => true,
  mayResend: () => true,
  transferMs: ({ bytes }) => Math.floor(bytes / slowestBytesPerMs),
  isLarge: () => false,
  release: () => {},
  waitsForLeader: true,
  slowUntilMs: () => 0,
};
