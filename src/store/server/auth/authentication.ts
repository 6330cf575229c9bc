/** Admits each call: identifies its user, and delays the call until the member has a state to serve. */

import type { MessageReceiver, Method, StreamCall, UnaryCall } from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import { doctorMethod } from '../../api/doctor.ts';
import { apiError } from '../../api/errors.ts';
import { drainMethod, snapshotMethod } from '../../api/maintenance.ts';
import { accessChanges } from '../machine/access-changes.ts';
import { queryAfterRestore } from '../member/after-restore.ts';
import type { Member } from '../member/member.ts';
import { isFromGoClient, rejectionOf } from '../member/outage.ts';
import { attempt, grpcErrorOf, type Methods } from '../net/unary.ts';
import type { SignedTokens } from './signed-tokens.ts';
import { Tokens, tokenOf } from './tokens.ts';

/** The methods that clients may call without a user. */
const withoutUser: ReadonlySet<string> = new Set([
  '/etcdserverpb.Auth/Authenticate',
  '/grpc.health.v1.Health/Check',
  '/grpc.health.v1.Health/Watch',
]);

/** The methods that only root may call. Other users do not even learn whether a request is valid. */
const onlyRoot: ReadonlySet<string> = new Set([
  drainMethod,
  ...['Defragment', 'Hash', 'HashKV', 'Snapshot', 'MoveLeader', 'Downgrade'].map(
    (name) => `/etcdserverpb.Maintenance/${name}`,
  ),
  ...['Add', 'Remove', 'Update', 'Promote'].map((name) => `/etcdserverpb.Cluster/Member${name}`),
  ...Object.keys(accessChanges).map((name) => `/etcdserverpb.Auth/${name}`),
]);

/** The methods that a member still serves when its keys are corrupt. */
const forOperators: ReadonlySet<string> = new Set([
  doctorMethod,
  ...['Maintenance/Status', 'Maintenance/Alarm', 'Cluster/MemberList'].map(
    (name) => `/etcdserverpb.${name}`,
  ),
]);

/** On this stream, each watch is refused individually. */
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
  if (withoutUser.has(path)) return method;
  const { member } = options;
  const { machine } = member;
  /** Rejects the call if this member has a CORRUPT alarm. */
  const checkKeys = (): void => {
    if (!forOperators.has(path) && machine.roster.corrupt.has(member.node))
      throw apiError('corrupt');
  };
  /** Diagnostic calls and backups must also work without a leader. */
  const isOperatorCall = forOperators.has(path) || path === snapshotMethod;
  /** Whether log entries that are still to be applied after a restart might enable authentication. */
  const mayEnableAuth = (): boolean =>
    !member.hasCaughtUp && !machine.access.isEnabled && !forOperators.has(path);
  const mustWait = (): boolean =>
    (machine.isRestorePending || !member.takesPart || mayEnableAuth()) &&
    !(isOperatorCall && member.replica.leader === null);
  const check = (call: UnaryCall): void => {
    if (method.kind === 'stream') checkLocalToken(call);
    if (path === watchPath) return;
    const rights = member.rightsOf(call);
    if (onlyRoot.has(path)) rights?.requireRoot();
  };
  /** Whether authentication is disabled. A stream may continue after it is enabled. */
  const isAuthDisabled = (call: UnaryCall): boolean => {
    if (!machine.access.isEnabled && call.certificateName !== undefined) identify(call, options);
    return !machine.access.isEnabled;
  };
  /** Identifies the user. False if the member must catch up first, for example on a recent grant of the root role. */
  const isKnown = (call: UnaryCall): boolean =>
    identify(call, options) &&
    (!onlyRoot.has(path) || !call.identity || machine.access.isRoot(call.identity.user));
  if (method.kind === 'stream') {
    const begin = (call: StreamCall): MessageReceiver => {
      try {
        check(call);
      } catch (error) {
        throw grpcErrorOf(error);
      }
      return method.handle(call);
    };
    return {
      kind: 'stream',
      handle(call) {
        checkKeys();
        if (!mustWait()) {
          if (isAuthDisabled(call)) return method.handle(call);
          if (isKnown(call)) return begin(call);
        }
        return bufferUntilReady(call, options, () => begin(call));
      },
    };
  }
  return {
    kind: 'unary',
    handle(request, call) {
      checkKeys();
      const waits = mustWait();
      if (!waits && isAuthDisabled(call)) return method.handle(request, call);
      const begin = (bytes: Buffer): void => {
        check(call);
        method.handle(bytes, call);
      };
      if (!waits && isKnown(call)) return attempt(call, () => begin(request));
      const copy = Buffer.from(request);
      catchUp(call, options, () => begin(copy));
    },
  };
}

/**
 * Sets the identity of a call, if it has a valid token, or a certificate instead. False if this member may be behind:
 * it may not know the token yet, or that calls no longer need one.
 */
function identify(
  call: UnaryCall,
  { member, tokens, signedTokens }: AuthenticationOptions,
): boolean {
  const token = tokenOf(call);
  if (token === undefined) {
    const { certificateName: user } = call;
    if (user !== undefined) call.identity = { user, since: null };
    // The member may have acknowledged an AuthDisable that it has not applied yet.
    return user !== undefined || member.hasAcknowledged;
  }
  if (signedTokens !== null) {
    const { access } = member.machine;
    const claims = signedTokens.read(token);
    if (claims === null) return true;
    const { username: user, revision } = claims;
    const since = access.find(user)?.since;
    // A higher `since` means that the user's password has changed since the login.
    if (since !== undefined && since <= revision) call.identity = { user, since, revision };
    return revision <= access.revision;
  }
  call.identity = tokens.find(token);
  return (
    call.identity !== undefined || Tokens.indexOf(token) <= member.replica.status().appliedIndex
  );
}

/**
 * etcd's Go client logs in before each stream, and may get a local token from a member that is out of service. It
 * abandons a rejected watch or renewal, but logs in again if the whole stream fails.
 *
 * @throws GrpcError when that client presents a token that only another member knows
 */
function checkLocalToken(call: UnaryCall): void {
  if (call.identity !== undefined || !isFromGoClient(call)) return;
  if (!Tokens.isLocal(tokenOf(call) ?? '')) return;
  throw new GrpcError(codes.unavailable, 'this token is only valid at the member that issued it');
}

/** Continues when this member has applied all earlier acknowledged writes. */
function catchUp(call: UnaryCall, options: AuthenticationOptions, next: () => void): void {
  const { outage } = options.member;
  // A member with corrupt keys still applies the log.
  if (outage && outage !== 'corrupt') return call.fail(rejectionOf(call, outage));
  const proceed = (): void => {
    // The method would never learn that its client has disconnected meanwhile.
    if (call.isOver) return;
    identify(call, options);
    next();
  };
  queryAfterRestore(options.member, proceed, call);
}

/** The maximum number of messages that are buffered until a stream's user is identified. */
const maxWaiting = 1000;

/** Keeps the messages of a stream until it can begin. */
function bufferUntilReady(
  call: StreamCall,
  options: AuthenticationOptions,
  begin: () => MessageReceiver,
): MessageReceiver {
  let receiver: MessageReceiver | null = null;
  const waiting: ((receiver: MessageReceiver) => void)[] = [];
  const take = (action: (receiver: MessageReceiver) => void): void => {
    if (receiver !== null) action(receiver);
    else if (waiting.length < maxWaiting) waiting.push(action);
    else call.abort(apiError('tooManyRequests'));
  };
  catchUp(call, options, () => {
    try {
      receiver = begin();
      for (const action of waiting.splice(0)) action(receiver);
    } catch (error) {
      // Unlike `fail`, this lets the method release its resources.
      call.abort(grpcErrorOf(error));
    }
  });
  return {
    onMessage(bytes) {
      const message = receiver === null ? Buffer.from(bytes) : bytes;
      take((ready) => ready.onMessage(message));
    },
    onEnd: () => take((ready) => ready.onEnd()),
  };
}
