/** Helpers for gRPC methods that take one request, and for converting errors to gRPC statuses. */

import { messageOf } from '../../../common/message-of.ts';
import { readErrorOf } from '../../../persistence/disk/read-error.ts';
import { corruptionOf, corruptionText } from '../../../persistence/integrity/file-corruption.ts';
import { apiError } from '../../api/errors.ts';
import { RefusedRequest } from '../../mvcc/requests.ts';
import type { Method, StreamCall, UnaryCall } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import { ProtobufError } from '../../rpc/protobuf/reader.ts';

/** The methods of a service, by their paths. */
export type Methods = Readonly<Record<string, Method>>;

export function unary(handle: (request: Buffer, call: UnaryCall) => void): Method {
  return {
    kind: 'unary',
    handle: (request, call) => attempt(call, () => handle(request, call)),
  };
}

/** Defines a server-streaming RPC. */
export function streaming(handle: (request: Buffer, call: StreamCall) => void): Method {
  return {
    kind: 'stream',
    handle: (call) => ({
      onMessage: (request) => attempt(call, () => handle(request, call)),
      onEnd() {},
    }),
  };
}

/** Runs `action`, and fails the call if it throws. */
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
  const corruption = corruptionOf(error);
  const fileError = corruption === null ? readErrorOf(error)?.message : corruptionText(corruption);
  // Report storage errors as UNAVAILABLE, which makes clients try another member.
  if (fileError) return new GrpcError(codes.unavailable, `${fileError}; try another member`);
  const isMalformed = error instanceof ProtobufError;
  const what = isMalformed ? 'grpc: error unmarshalling request' : 'internal error';
  return new GrpcError(codes.internal, `${what}: ${messageOf(error)}`);
}
