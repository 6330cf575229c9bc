/** Converts the outcome of an operation to the reply for the client. */

import type { Outcome, RefusedReason } from '../replica/index.ts';
import { errorCodes } from './errors.ts';
import type { Reply } from './node.ts';

/**
 * Builds the client reply for an operation's outcome. A rejected operation gets error 11 (temporarily unavailable),
 * which guarantees that it was not and never will be applied. An unknown outcome gets error 0 (timeout).
 */
export function outcomeReply<Result>(
  outcome: Outcome<Result>,
  toReply: (result: Result) => Reply,
): Reply {
  switch (outcome.kind) {
    case 'done':
      return toReply(outcome.result);
    case 'refused':
      return errorReply(errorCodes.temporarilyUnavailable, refusalMessages[outcome.reason]);
    case 'unknown':
      return errorReply(errorCodes.timeout, 'request timed out; it may have been applied');
  }
}

const refusalMessages: { readonly [R in RefusedReason]: string } = {
  notLeader: 'not the leader',
  noLeader: 'no leader was found in time',
  overloaded: 'overloaded',
  timedOut: 'request timed out; nothing was changed',
  stopped: 'this node has stopped',
};

/** Builds an error reply. For frequent errors this is cheaper than throwing, which captures a stack trace. */
export function errorReply(code: number, text: string): Reply {
  return { type: 'error', code, text };
}
