/** What the client throws. */

import { CallNotBegun } from '../../rpc/grpc/client.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import { apiError, isApiError } from '../api/errors.ts';

/** A request that has no answer, or a refusal. */
export class StoreError extends Error {
  override readonly name: string = 'StoreError';
  /**
   * The code of gRPC: 3 for a wrong request, 4 when there was no answer in time, 7 when the user has no
   * permission, 14 when no server can be reached, and others.
   */
  readonly code: number;
  /**
   * Whether a change may have taken effect, or may still do so. When this is false, it surely has not
   * and will not.
   */
  readonly mayHaveHappened: boolean;

  constructor(code: number, message: string, mayHaveHappened: boolean) {
    super(message);
    this.code = code;
    this.mayHaveHappened = mayHaveHappened;
  }
}

/** The store requires authentication, and the client has no user. */
export class UserMissing extends StoreError {
  constructor(mayHaveHappened: boolean) {
    const { code, message } = apiError('userEmpty');
    super(code, `${message}: name a user in the option auth of connect`, mayHaveHappened);
  }
}

/** With these codes, a server has refused a request, and would do so again. */
const refusals: readonly number[] = [
  codes.invalidArgument,
  codes.notFound,
  codes.alreadyExists,
  codes.permissionDenied,
  codes.unauthenticated,
  codes.resourceExhausted,
  codes.failedPrecondition,
  codes.outOfRange,
  codes.unimplemented,
];

/** The server has not begun with a request, and another one, or the same one later, may take it. */
export const isNotBegun = (error: Error): boolean =>
  error instanceof CallNotBegun ||
  isApiError(error, 'noLeader', 'tooManyRequests', 'unhealthy', 'proposalDropped');

/** Whether a request fails as often as it is sent. */
export const isLasting = (error: GrpcError | StoreError): boolean =>
  refusals.includes(error.code) && !isNotBegun(error);

/** Whether an error is transient. Cancellation counts, because a server cancels its open calls when it stops. */
export const isPassing = ({ code }: GrpcError): boolean =>
  code === codes.unavailable || code === codes.deadlineExceeded || code === codes.cancelled;

/**
 * Whether the next request should go to another server. etcd's client sends each one to another. Under overload, new
 * connections would only add to the load.
 */
export const isFaultOfServer = (error: GrpcError): boolean =>
  !isLasting(error) && !isApiError(error, 'tooManyRequests');

/** Whether the store has compacted the revision that was asked for, or is another store by now. */
export const isCompacted = (error: unknown): boolean =>
  error instanceof StoreError && error.code === codes.outOfRange;

/** Whether no server or no majority has answered. */
export const isUnanswered = (error: unknown): boolean =>
  error instanceof StoreError &&
  (error.code === codes.deadlineExceeded || error.code === codes.unavailable);

/**
 * The limits that are checked before a change. Others are not: etcd applies a write that exceeds its quota before it
 * reports "database space exceeded", and an answer is found too large when the change is made.
 */
const earlyLimits = /^grpc: received message |^too many leases|^the answer needs more than/;

/** Whether a server has refused a request before it changed anything. */
export const isRefusal = (error: GrpcError): boolean =>
  isNotBegun(error) ||
  isApiError(error, 'atLearner') ||
  (error.code === codes.resourceExhausted
    ? earlyLimits.test(error.message)
    : refusals.includes(error.code));

/** The error for a caller. */
export function storeErrorOf(error: unknown, mayHaveHappened: boolean): StoreError {
  if (error instanceof StoreError && !mayHaveHappened) return error;
  if (!(error instanceof StoreError || error instanceof GrpcError)) {
    return new StoreError(codes.unknown, String(error), mayHaveHappened);
  }
  if (isApiError(error, 'userEmpty')) return new UserMissing(mayHaveHappened);
  return new StoreError(error.code, error.message, mayHaveHappened);
}
