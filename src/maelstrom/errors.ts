/** The error codes of Maelstrom's protocol (its documentation, "Errors"). */
export const errorCodes = {
  timeout: 0,
  nodeNotFound: 1,
  notSupported: 10,
  temporarilyUnavailable: 11,
  malformedRequest: 12,
  crash: 13,
  abort: 14,
  keyDoesNotExist: 20,
  keyAlreadyExists: 21,
  preconditionFailed: 22,
  transactionConflict: 30,
} as const;

const { timeout, crash, ...definite } = errorCodes;
const definiteCodes: ReadonlySet<number> = new Set(Object.values(definite));

/**
 * Whether an error with this code guarantees that the operation did not happen and never will. All
 * other codes guarantee nothing.
 */
export function isDefiniteCode(code: number): boolean {
  return definiteCodes.has(code);
}

/**
 * A Maelstrom protocol error. A handler throws an RpcError to send an error reply, and `MaelstromNode.rpc` rejects with
 * one when it receives an error reply.
 */
export class RpcError extends Error {
  override readonly name: string = 'RpcError';
  /** See `errorCodes`. */
  readonly code: number;

  constructor(code: number, text: string) {
    super(text);
    this.code = code;
  }

  /** Whether the operation did not happen and never will. */
  get isDefinite(): boolean {
    return isDefiniteCode(this.code);
  }
}

export function malformed(text: string): RpcError {
  return new RpcError(errorCodes.malformedRequest, text);
}
