/** The errors that an out-of-service member returns so that its clients fail over to other members. */

import type { UnaryCall } from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import { apiError } from '../../api/errors.ts';

/** Why a member is out of service. */
export type Outage = 'partitioned' | 'diskFull' | 'stalled' | 'corrupt';

/**
 * The error for an interrupted call, which may still take effect. The message is not one of etcd's, because etcd's Go
 * client resumes a stream after UNAVAILABLE only if it does not recognize the message.
 */
export const interrupted: GrpcError = new GrpcError(
  codes.unavailable,
  'this member is out of service; use another member',
);

/**
 * The error that makes etcd's Go client retry a write on its next member. The client recognizes it by the message.
 */
export const retriedByGo: GrpcError = new GrpcError(
  codes.unavailable,
  'there is no connection available',
);

export const isFromGoClient = (call: UnaryCall): boolean =>
  call.metadata('client-api-version') !== undefined;

/** The error for a call that was rejected before it had any effect, so that clients can safely retry even a write. */
export function rejectionOf(call: UnaryCall, outage: Outage): GrpcError {
  if (isFromGoClient(call)) return retriedByGo;
  return apiError(outage === 'partitioned' ? 'noLeader' : 'unhealthy');
}
