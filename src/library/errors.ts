/** The errors with which commands, queries and administrative requests fail. */

import type { RaftStatus, Refusal } from '../raft/index.ts';
import { check, flag, object } from '../raft/parsing/fields.ts';
import type { RefusedReason, UnknownReason } from '../replica/index.ts';

/** Why the leader refused a membership change or a transfer of leadership. */
export type ControlReason = Refusal['kind'];

/** Why an operation was not executed, or why its outcome is unknown. */
export type OperationReason = RefusedReason | UnknownReason | ControlReason;

/**
 * An operation failed, or its outcome is unknown. Check `mayHaveHappened` before you retry it:
 *
 * - false: it had no effect and never will. You can safely retry it.
 * - true: it may have taken effect, or still may. A command that you retry may take effect twice.
 *   Query the machine first, or use commands that can be repeated safely.
 */
export class OperationError extends Error {
  override readonly name: string = 'OperationError';
  readonly mayHaveHappened: boolean;
  readonly reason: OperationReason;

  constructor(reason: OperationReason, mayHaveHappened: boolean, what: string) {
    super(`${what}. ${mayHaveHappened ? unknownEffectMessage : noEffectMessage(reason)}`);
    this.reason = reason;
    this.mayHaveHappened = mayHaveHappened;
  }
}

/** The serializable contents of an OperationError, for sending to another node. */
export interface Failure {
  readonly reason: OperationReason;
  readonly mayHaveHappened: boolean;
  /** What went wrong, without a final full stop. The `OperationError` message begins with this text. */
  readonly what: string;
}

export function failed(reason: OperationReason, mayHaveHappened: boolean, what: string): Failure {
  return { reason, mayHaveHappened, what };
}

/**
 * Prefixes a failure's message with the name of the node on which it occurred.
 *
 * @param haltReason the failure that has stopped the node, or null
 */
export function withNodePrefix(id: string, haltReason: string | null, failure: Failure): Failure {
  const isHalted = failure.reason === 'stopped' && haltReason !== null;
  const because = isHalted ? ` (${haltReason.split('\n')[0]})` : '';
  return { ...failure, what: `node ${id}: ${failure.what}${because}` };
}

export function errorOf({ reason, mayHaveHappened, what }: Failure): OperationError {
  return new OperationError(reason, mayHaveHappened, what);
}

/** @throws Error when the value is not a Failure */
export function parseFailure(value: unknown): Failure {
  const fields = object(value, 'a failure');
  const { reason, what } = fields;
  check(
    typeof reason === 'string' && typeof what === 'string',
    'a failure must have the string fields "reason" and "what"',
  );
  return failed(
    reason as OperationReason,
    flag(fields['mayHaveHappened'], 'mayHaveHappened'),
    what,
  );
}

export const recoveryPage = 'docs/library/recovery.md';

export const quorumLossAdvice: string = `If a majority of the voters is permanently lost, see ${recoveryPage}`;

/**
 * Builds the message for a rejected operation, with advice based on this node's view of the cluster.
 *
 * @param rejections see `Connection.rejections`
 */
export function explainRejection(
  reason: RefusedReason,
  { id, membership, leader }: RaftStatus,
  rejections: readonly string[],
): string {
  const { voters, learners }: Record<'voters' | 'learners', readonly string[]> = membership;
  if (reason !== 'noLeader' && reason !== 'timedOut') return rejectionMessages[reason];
  if (leader === null && rejections.length > 0)
    return `no leader was found in time: ${rejections.join('; ')}`;
  if (![...voters, ...learners].includes(id)) {
    return (
      `timed out waiting for a leader: as far as this node knows, it is not a member of ` +
      `[${voters.join(', ')}]; call changeMembership on a member to add it`
    );
  }
  if (leader !== null || voters.length === 1) return rejectionMessages[reason];
  return `${rejectionMessages[reason]}, or this node was removed while it was offline. ${quorumLossAdvice}`;
}

export const rejectionMessages: { readonly [R in RefusedReason]: string } = {
  notLeader: 'this node is not the leader',
  noLeader: 'no leader was found in time: fewer than a majority of the nodes can reach each other',
  overloaded: 'too many operations are pending',
  timedOut: 'timed out waiting for a leader to respond',
  stopped: 'this node has stopped',
  aborted: 'the operation was aborted',
};

export const unknownOutcomeMessages: { readonly [R in UnknownReason]: string } = {
  timedOut: 'the command was sent to a leader, which did not respond in time',
  stopped: 'this node stopped while the command was in flight',
  compacted: 'the log entries that would show the outcome of the command have been compacted',
  forgotten: 'the cluster no longer stores the outcome of the command',
  aborted: 'the command was aborted while it was in flight',
};

const unknownEffectMessage = 'The operation may have taken effect, or may still take effect.';

function noEffectMessage(reason: OperationReason): string {
  return reason === 'learnerTooSlow'
    ? 'The voters are the same as before.'
    : 'The operation has had no effect, and will have none.';
}

/** An error without a stack trace, because only the message is useful. */
export function plainError(message: string): Error {
  const error = new Error(message);
  error.stack = message;
  return error;
}
