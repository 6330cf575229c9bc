/** gRPC's health protocol. A member reports SERVING even without a leader, because a restart would not help. */

import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import { healthCheckRequest, healthCheckResponse } from '../../api/maintenance.ts';
import { type Methods, unary } from '../net/unary.ts';

const serving = 1;
const unknownService = 3;

/** The only known service is the empty name, which means the whole server. */
const isKnown = (request: Buffer): boolean => healthCheckRequest.decode(request).service === '';

export const healthService: Methods = {
  '/grpc.health.v1.Health/Check': unary((request, call) => {
    if (!isKnown(request)) throw new GrpcError(codes.notFound, 'unknown service');
    call.reply(healthCheckResponse.encode({ status: serving }));
  }),
  '/grpc.health.v1.Health/Watch': {
    kind: 'stream',
    handle: (call) => ({
      // The status never changes. The stream ends with the server.
      onMessage: (request) =>
        call.send(
          healthCheckResponse.encode({ status: isKnown(request) ? serving : unknownService }),
        ),
      onEnd: () => {},
    }),
  },
};
