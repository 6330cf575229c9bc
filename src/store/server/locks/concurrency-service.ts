/** etcd's lock and election services. */

import { ownCopy } from '../../../common/own-copy.ts';
import {
  campaignRequest,
  campaignResponse,
  type LeaderKey,
  leaderRequest,
  leaderResponse,
  lockRequest,
  lockResponse,
  proclaimRequest,
  unlockRequest,
} from '../../api/concurrency.ts';
import type { KeyValue } from '../../api/kv.ts';
import type { MessageReceiver, Method, StreamCall, UnaryCall } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import type { Admission } from '../kv/admission.ts';
import type { Member } from '../member/member.ts';
import { interrupted } from '../member/outage.ts';
import { grpcErrorOf, type Methods, unary } from '../net/unary.ts';
import { type Candidacy, type Locks, unknownError } from './locks.ts';

export function concurrencyServices(
  member: Member,
  baseLocks: Locks,
  admission: Admission,
): Methods {
  const run = (handle: Handler, request: Buffer, call: UnaryCall): void => {
    handle(ownCopy(request), baseLocks.as(call), signalOf(member, call)).then(
      (parts) => call.reply(...parts),
      (error) => call.fail(clientErrorOf(error)),
    );
  };
  const plainMethod = (handle: Handler): Method => unary((bytes, call) => run(handle, bytes, call));
  const putMethod = (handle: Handler): Method =>
    unary((bytes, call) =>
      admission.admit(bytes, call, { hasPut: true }, (admitted) => run(handle, admitted, call)),
    );
  return {
    '/v3lockpb.Lock/Lock': putMethod(async (bytes, locks, signal) => {
      const { name, lease } = lockRequest.decode(bytes);
      const { key, wonAt } = await locks.acquire(name, lease, '', signal);
      return [member.header(wonAt), lockResponse.encode({ key })];
    }),
    '/v3lockpb.Lock/Unlock': plainMethod(async (bytes, locks) => {
      const revision = await locks.delete(unlockRequest.decode(bytes).key);
      return [member.header(revision)];
    }),
    '/v3electionpb.Election/Campaign': putMethod(async (bytes, locks, signal) => {
      const { name, lease, value } = campaignRequest.decode(bytes);
      const acquisition = await locks.acquire(name, lease, value, signal);
      const leader = {
        name,
        key: acquisition.key,
        rev: acquisition.revision,
        lease: acquisition.lease,
      };
      // As in etcd, the header has the revision at which the candidate's key was written, not the one at which it won.
      return [member.header(acquisition.enteredAt), campaignResponse.encode({ leader })];
    }),
    '/v3electionpb.Election/Proclaim': putMethod(async (bytes, locks) => {
      const { leader, value } = proclaimRequest.decode(bytes);
      const revision = await locks.proclaim(candidacyOf(leader), value);
      return [member.header(revision)];
    }),
    '/v3electionpb.Election/Resign': plainMethod(async (bytes, locks) => {
      const revision = await locks.resign(candidacyOf(proclaimRequest.decode(bytes).leader));
      return [member.header(revision)];
    }),
    '/v3electionpb.Election/Leader': plainMethod(async (bytes, locks) => {
      const { kv, revision } = await locks.first(leaderRequest.decode(bytes).name);
      if (kv === undefined) throw unknownError('election: no leader');
      return [member.header(revision), leaderResponse.encode({ kv })];
    }),
    '/v3electionpb.Election/Observe': {
      kind: 'stream',
      handle: (call) => observe(member, baseLocks.as(call), call),
    },
  };
}

function candidacyOf(leader: LeaderKey | undefined): Candidacy {
  if (leader === undefined) {
    throw new GrpcError(codes.invalidArgument, '"leader" field must be provided');
  }
  return { key: leader.key, lease: leader.lease, revision: leader.rev };
}

/** A method that may wait a long time. `signal` is aborted when the client cancels or its deadline passes. */
type Handler = (
  request: Buffer,
  locks: Locks,
  signal: AbortSignal,
) => Promise<readonly Uint8Array[]>;

function signalOf(member: Member, call: UnaryCall): AbortSignal {
  const controller = new AbortController();
  const deadlineError = new GrpcError(codes.deadlineExceeded, 'context deadline exceeded');
  call.onCancel = () => controller.abort(member.outage === null ? deadlineError : interrupted);
  call.limitTime?.();
  return controller.signal;
}

/**
 * Maps errors as etcd does. Its lock service calls its own client library, whose errors end up with the code UNKNOWN.
 */
function clientErrorOf(error: unknown): GrpcError {
  const { code, message } = grpcErrorOf(error);
  const becomesUnknown = code === codes.notFound || code === codes.invalidArgument;
  return becomesUnknown ? unknownError(message) : new GrpcError(code, message);
}

/** Streams the current leader of an election, and each change of leader. */
function observe(member: Member, locks: Locks, call: StreamCall): MessageReceiver {
  const controller = new AbortController();
  call.onCancel = () => controller.abort(new Error('the client has stopped waiting'));
  const follow = async (name: string): Promise<void> => {
    let lastSent: KeyValue | undefined;
    while (!call.isOver) {
      const { kv, revision } = await locks.first(name);
      const isNew = kv?.modRevision !== lastSent?.modRevision || kv?.key !== lastSent?.key;
      if (kv !== undefined && isNew)
        call.send(member.header(revision), leaderResponse.encode({ kv }));
      lastSent = kv;
      await locks.changed(name, revision + 1, controller.signal);
    }
  };
  let hasRequest = false;
  return {
    onMessage(bytes) {
      if (hasRequest) throw new GrpcError(codes.internal, 'more than one request message');
      hasRequest = true;
      const { name } = leaderRequest.decode(bytes);
      follow(name).catch((error) => call.fail(grpcErrorOf(error)));
    },
    onEnd() {},
  };
}
