/** Unary methods, and the errors that they end with. */

import { messageOf } from '../../../common/message-of.ts';
import { damageOf, damageText } from '../../../persistence/file-damage.ts';
import { readFailureOf } from '../../../persistence/read-failure.ts';
import type { Method, UnaryCall } from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import { ProtobufFault } from '../../../rpc/protobuf/reader.ts';
import { apiError } from '../../api/errors.ts';
import { RefusedRequest } from '../../mvcc/requests.ts';

export function unary(handle: (request: Buffer, call: UnaryCall) => void): Method {
  return {
    kind: 'unary',
    handle: (request, call) => attempt(call, () => handle(request, call)),
  };
}

/** Ends a call with the error that `action` throws. */
export function attempt(call: Pick<UnaryCall, 'fail'>, action: () => void): void {
  try {
    action();
  } catch (error) {
    call.fail(grpcErrorOf(error));
  }
}

export function grpcErrorOf(error: unknown): GrpcError {
  if (error instanceof GrpcError) return error;
  if (error instanceof RefusedRequest) return apiError(error.refusal);
  const damage = damageOf(error);
  const ofFiles = damage === null ? readFailureOf(error)?.message : damageText(damage);
  // Clients try another member after this code.
  if (ofFiles) return new GrpcError(codes.unavailable, `${ofFiles}; ask another member`);
  const isMalformed = error instanceof ProtobufFault;
  const what = isMalformed ? 'grpc: error unmarshalling request' : 'internal error';
  return new GrpcError(codes.internal, `${what}: ${messageOf(error)}`);
}
