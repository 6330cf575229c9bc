/** The errors with which a member that is out of service sends its clients to other members. */

import type { UnaryCall } from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import { apiError } from '../../api/errors.ts';

/** Why a member is out of service. */
export type Outage = 'partitioned' | 'diskFull' | 'stalled' | 'corrupt';

/**
 * The error for an interrupted call, which may still take effect. etcd's Go client resumes streams after UNAVAILABLE,
 * unless it recognises the message.
 */
export const interrupted: GrpcError = new GrpcError(
  codes.unavailable,
  'this member is out of service; use another member',
);

/**
 * etcd's Go client balances calls round-robin across members, and retries a write only after a message like this one.
 */
export const retriedByGo: GrpcError = new GrpcError(
  codes.unavailable,
  'there is no connection available',
);

export const isFromGoClient = (call: UnaryCall): boolean =>
  call.metadata('client-api-version') !== undefined;

/** The error for a call that has had no effect. Clients retry even a write after it. */
export function rejectionOf(call: UnaryCall, outage: Outage): GrpcError {
  if (isFromGoClient(call)) return retriedByGo;
  return apiError(outage === 'partitioned' ? 'noLeader' : 'unhealthy');
}
