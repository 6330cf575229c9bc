/** Error replies to clients. */

import type { Outcome, RefusedReason } from '../replica/index.ts';
import { errorCodes } from './errors.ts';
import type { Reply } from './node-options.ts';

/**
 * Builds the reply for an operation that has no result. A rejected operation gets error 11 (temporarily unavailable),
 * which guarantees that it was not and never will be applied. An unknown outcome gets error 0 (timeout).
 */
export function failureReply(outcome: Exclude<Outcome<never>, { kind: 'done' }>): Reply {
  return outcome.kind === 'refused'
    ? errorReply(errorCodes.temporarilyUnavailable, refusalMessages[outcome.reason])
    : errorReply(errorCodes.timeout, 'request timed out; it may have been applied');
}

const refusalMessages: { readonly [R in RefusedReason]: string } = {
  notLeader: 'not the leader',
  noLeader: 'no leader was found in time',
  overloaded: 'overloaded',
  timedOut: 'request timed out; nothing was changed',
  stopped: 'this node has stopped',
  aborted: 'aborted',
};

/** Builds an error reply. For frequent errors this is cheaper than throwing, which captures a stack trace. */
export function errorReply(code: number, text: string): Reply {
  return { type: 'error', code, text };
}
