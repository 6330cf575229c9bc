/** Authenticates each RPC, and delays it until the member has caught up far enough to serve it. */

import { ownCopy } from '../../../common/own-copy.ts';
import { doctorMethod } from '../../api/doctor.ts';
import { apiError } from '../../api/errors.ts';
import { drainMethod, snapshotMethod } from '../../api/maintenance.ts';
import type { MessageReceiver, Method, StreamCall, UnaryCall } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import { accessChanges } from '../machine/access-changes.ts';
import { queryAfterRestore } from '../member/after-restore.ts';
import type { Member } from '../member/member.ts';
import { isFromGoClient, rejectionOf, shouldReject } from '../member/outage.ts';
import { attempt, grpcErrorOf, type Methods } from '../net/unary.ts';
import type { SignedTokens } from './signed-tokens.ts';
import { Tokens, tokenOf } from './tokens.ts';

/** The methods that clients may call without a user. */
const anonymousMethods: ReadonlySet<string> = new Set([
  '/etcdserverpb.Auth/Authenticate',
  '/grpc.health.v1.Health/Check',
  '/grpc.health.v1.Health/Watch',
]);

/** The methods that only root may call. Other users are rejected before their request is even validated. */
const rootOnlyMethods: ReadonlySet<string> = new Set([
  drainMethod,
  ...['Defragment', 'Hash', 'HashKV', 'Snapshot', 'MoveLeader', 'Downgrade'].map(
    (name) => `/etcdserverpb.Maintenance/${name}`,
  ),
  ...['Add', 'Remove', 'Update', 'Promote'].map((name) => `/etcdserverpb.Cluster/Member${name}`),
  ...Object.keys(accessChanges).map((name) => `/etcdserverpb.Auth/${name}`),
]);

/** The methods that a member still serves when its keys are corrupt. */
const operatorMethods: ReadonlySet<string> = new Set([
  doctorMethod,
  ...['Maintenance/Status', 'Maintenance/Alarm', 'Cluster/MemberList'].map(
    (name) => `/etcdserverpb.${name}`,
  ),
]);

/** The Watch stream is not authorized as a whole. Permissions are checked for each watch that is created on it. */
const watchPath = '/etcdserverpb.Watch/Watch';

export interface AuthenticationOptions {
  readonly member: Member;
  readonly tokens: Tokens;
  /** Null unless JWT tokens are configured. */
  readonly signedTokens: SignedTokens | null;
}

/** Wraps each method with authentication. */
export function withAuthentication(
  methods: Methods,
  options: AuthenticationOptions,
): ReadonlyMap<string, Method> {
  return new Map(
    Object.entries(methods).map(([path, method]) => [path, authenticated(path, method, options)]),
  );
}

function authenticated(path: string, method: Method, options: AuthenticationOptions): Method {
  if (anonymousMethods.has(path)) return method;
  const { member } = options;
  const { machine } = member;
  /** Rejects the call if this member has a CORRUPT alarm. */
  const checkNotCorrupt = (): void => {
    if (!operatorMethods.has(path) && machine.roster.corrupt.has(member.node))
      throw apiError('corrupt');
  };
  /** Diagnostic calls and backups must also work without a leader. */
  const isOperatorCall = operatorMethods.has(path) || path === snapshotMethod;
  /** Whether log entries that are still to be applied after a restart might enable authentication. */
  const mayEnableAuth = (): boolean =>
    !member.hasCaughtUp && !machine.access.isEnabled && !operatorMethods.has(path);
  const mustWait = (): boolean =>
    (machine.isRestorePending || !member.isParticipating || mayEnableAuth()) &&
    !(isOperatorCall && member.replica.leader === null);
  const authorize = (call: UnaryCall): void => {
    if (method.kind === 'stream') checkLocalToken(call);
    if (path === watchPath) return;
    const rights = member.rightsOf(call);
    if (rootOnlyMethods.has(path)) rights?.requireRoot();
  };
  /**
   * Whether authentication is disabled. If so, the user in a client certificate is identified anyway,
   * because authentication may be enabled later, while the call is still running.
   */
  const isAuthDisabled = (call: UnaryCall): boolean => {
    if (!machine.access.isEnabled && call.certificateName !== undefined) identify(call, options);
    return !machine.access.isEnabled && !member.isAuthPending;
  };
  /**
   * Identifies the call's user. Returns false if the member must catch up on the log before it can decide, for example
   * because the user may have just been granted the root role.
   */
  const tryIdentify = (call: UnaryCall): boolean =>
    identify(call, options) &&
    (!rootOnlyMethods.has(path) || !call.identity || machine.access.isRoot(call.identity.user));
  if (method.kind === 'stream') {
    const authorizeStream = (call: StreamCall): void => {
      try {
        authorize(call);
      } catch (error) {
        throw grpcErrorOf(error);
      }
    };
    /** Starts the handler. Each message is authorized again, as in etcd, because a stream may outlive its token. */
    const start = (call: StreamCall): MessageReceiver => {
      const receiver = method.handle(call);
      return {
        onMessage(bytes) {
          if (machine.access.isEnabled) {
            identify(call, options);
            authorizeStream(call);
          }
          receiver.onMessage(bytes);
        },
        onEnd: () => receiver.onEnd(),
      };
    };
    const begin = (call: StreamCall): MessageReceiver => {
      authorizeStream(call);
      return start(call);
    };
    return {
      kind: 'stream',
      handle(call) {
        checkNotCorrupt();
        if (!mustWait()) {
          if (isAuthDisabled(call)) return start(call);
          if (tryIdentify(call)) return begin(call);
        }
        return bufferUntilReady(call, options, () => begin(call));
      },
    };
  }
  return {
    kind: 'unary',
    handle(request, call) {
      checkNotCorrupt();
      const waits = mustWait();
      if (!waits && isAuthDisabled(call)) return method.handle(request, call);
      const begin = (bytes: Buffer): void => {
        authorize(call);
        method.handle(bytes, call);
      };
      if (!waits && tryIdentify(call)) return attempt(call, () => begin(request));
      const copy = ownCopy(request);
      catchUp(call, options, () => begin(copy));
    },
  };
}

/**
 * Sets `call.identity` from a valid token or, if there is no token, from the client certificate. Returns false if the
 * member must catch up first, because unapplied log entries may register the token or disable authentication.
 */
function identify(
  call: UnaryCall,
  { member, tokens, signedTokens }: AuthenticationOptions,
): boolean {
  const token = tokenOf(call);
  if (token === undefined) {
    const { certificateName: user } = call;
    if (user !== undefined) call.identity = { user, since: null };
    // Before rejecting an anonymous call, catch up on acknowledged writes, which may include an AuthDisable.
    return user !== undefined || member.hasAppliedAcknowledged;
  }
  if (signedTokens !== null) {
    const { access } = member.machine;
    const claims = signedTokens.read(token);
    // A stream is identified again for each message, and its token may have expired since the last one.
    call.identity = undefined;
    if (claims === null) return true;
    const { username: user, revision } = claims;
    const since = access.find(user)?.since;
    // The token is invalid if the user's password was set (`since`) after the token was issued (`revision`).
    if (since !== undefined && since <= revision) call.identity = { user, since, revision };
    return revision <= access.revision;
  }
  call.identity = tokens.find(token);
  return (
    call.identity !== undefined || Tokens.indexOf(token) <= member.replica.status().appliedIndex
  );
}

/**
 * Fails a stream from etcd's Go client if its token is valid only at another member. The Go client logs in before each
 * stream, and may get such a token from a member that is out of service. The whole stream must fail, because only then
 * does the client log in again. If just a watch or a lease renewal were rejected, the client would give up.
 *
 * @throws GrpcError with the code `unavailable`
 */
function checkLocalToken(call: UnaryCall): void {
  if (call.identity !== undefined || !isFromGoClient(call)) return;
  if (!Tokens.isLocal(tokenOf(call) ?? '')) return;
  throw new GrpcError(codes.unavailable, 'this token is only valid at the member that issued it');
}

/** Waits until this member has applied all acknowledged writes, then identifies the user and calls `next`. */
function catchUp(call: UnaryCall, options: AuthenticationOptions, next: () => void): void {
  const { outage } = options.member;
  // Fail if the member is out of service. A member with corrupt keys is exempt, because it still applies the log.
  if (outage && outage !== 'corrupt' && shouldReject(call, outage))
    return call.fail(rejectionOf(call, outage));
  const proceed = (): void => {
    // Do not start the handler if the client has disconnected, because the handler would never be notified of that.
    if (call.isOver) return;
    identify(call, options);
    next();
  };
  queryAfterRestore(options.member, proceed, call);
}

/** The maximum number of messages that are buffered until a stream's user is identified. */
const maxBufferedMessages = 1000;

/** Buffers a stream's incoming messages until the member has caught up and the stream's handler has started. */
function bufferUntilReady(
  call: StreamCall,
  options: AuthenticationOptions,
  begin: () => MessageReceiver,
): MessageReceiver {
  let receiver: MessageReceiver | null = null;
  const waiting: ((receiver: MessageReceiver) => void)[] = [];
  const enqueue = (action: (receiver: MessageReceiver) => void): void => {
    if (receiver !== null) action(receiver);
    else if (waiting.length < maxBufferedMessages) waiting.push(action);
    else call.abort(apiError('tooManyRequests'));
  };
  catchUp(call, options, () => {
    try {
      receiver = begin();
      for (const action of waiting.splice(0)) action(receiver);
    } catch (error) {
      // Use `abort` rather than `fail`, so that the stream's handler can release its resources.
      call.abort(grpcErrorOf(error));
    }
  });
  return {
    onMessage(bytes) {
      const message = receiver === null ? ownCopy(bytes) : bytes;
      enqueue((ready) => ready.onMessage(message));
    },
    onEnd: () => enqueue((ready) => ready.onEnd()),
  };
}
