/** `Auth/Authenticate`: checks a password, and responds with a new token. */

import { authenticateRequest, authenticateResponse } from '../../api/auth.ts';
import { apiError } from '../../api/errors.ts';
import { root } from '../../mvcc/access.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import type { MemoryAccount } from '../../rpc/memory-shares.ts';
import type { Host } from '../host.ts';
import { commandKinds } from '../machine/commands.ts';
import { tokenAnnouncement } from '../machine/token-announcement.ts';
import { queryAfterRestore } from '../member/after-restore.ts';
import type { Isolation } from '../member/isolation.ts';
import { hasCompleteLocalState, incompleteStateMessage } from '../member/local-state.ts';
import type { Member } from '../member/member.ts';
import { isFromGoClient, isFromOwnClient, rejectionOf, retriedByGo } from '../member/outage.ts';
import { grpcErrorOf } from '../net/unary.ts';
import type { PasswordQueue } from './password-queue.ts';
import type { SignedTokens } from './signed-tokens.ts';
import { newSecret, type Tokens } from './tokens.ts';

export interface LoginOptions {
  readonly member: Member;
  readonly host: Pick<Host, 'randomBytes'>;
  readonly passwords: PasswordQueue;
  readonly isolation: Isolation;
  readonly tokens: Tokens;
  /** Null unless JWT tokens are configured. */
  readonly signedTokens: SignedTokens | null;
}

interface Login {
  readonly user: string;
  /** Whether the client's password matches this hash. Rejects if the client has disconnected or timed out. */
  readonly matchesHash: (hash: string) => Promise<boolean>;
}

export function logIn(options: LoginOptions, bytes: Buffer, call: UnaryCall): void {
  const { name: user, password } = authenticateRequest.decode(bytes);
  const caller = options.passwords.callerOf(call);
  const login: Login = {
    user,
    matchesHash: (hash) => options.passwords.check(caller, user, password, hash),
  };
  const fail = (error: unknown): void => call.fail(grpcErrorOf(error));
  // On a partitioned member, a login that is not redirected waits for a leader, unless its client retries indefinitely.
  const rejection = (): GrpcError | null => {
    const { outage } = options.member;
    if (outage === null || (outage === 'partitioned' && !isFromOwnClient(call))) return null;
    return rejectionOf(call, outage);
  };
  const rejectInOutage = (): void => {
    const error = rejection();
    if (error === null) options.isolation.onIsolated(call, rejectInOutage);
    else call.fail(error);
  };
  const tryLocalLogin = (): void => {
    const onError = options.member.outage === null ? fail : rejectInOutage;
    logInLocally(options, login, call).then(rejectInOutage, onError);
  };
  const redirect = (): void => call.fail(retriedByGo);
  const lacksQuorum = options.member.outage !== null || options.isolation.isIsolated;
  if (lacksQuorum && shouldRedirect(call)) return redirect();
  if (rejection() !== null) return tryLocalLogin();
  // Try a normal login through the quorum. If the member is isolated, also try a local login. The first response wins.
  const tryQuorumLogin = (): void => void logInWithQuorum(options, login, call).catch(fail);
  queryAfterRestore(options.member, tryQuorumLogin, call);
  options.isolation.onIsolated(call, () =>
    !lacksQuorum && shouldRedirect(call) ? redirect() : tryLocalLogin(),
  );
}

/** How many times each connection has tried to log in while the member was isolated. */
const attempts = new WeakMap<MemoryAccount, number>();
const attemptsPerLocalLogin = 10;

/**
 * Whether an isolated member should make the client retry its login at another member. etcd's Go client uses one token
 * for all members, so a token that is valid only here would break its other calls. Every tenth attempt is still served
 * locally, so that a Go client with no other endpoint can log in.
 */
function shouldRedirect(call: UnaryCall): boolean {
  if (!isFromGoClient(call)) return false;
  const count = (attempts.get(call.account) ?? 0) + 1;
  attempts.set(call.account, count);
  return count % attemptsPerLocalLogin !== 0;
}

/** Logs in after a linearizable read. Unless it is a JWT, the token is replicated to all members. */
async function logInWithQuorum(
  { member, host, signedTokens }: LoginOptions,
  { user, matchesHash }: Login,
  call: UnaryCall,
): Promise<void> {
  if (call.isOver) return;
  const { access } = member.machine;
  if (!member.requiresUser()) throw apiError('authNotEnabled');
  // Capture the auth revision now, because users may be modified while the password is being checked.
  const { revision } = access;
  const header = member.header(member.machine.keys.revision);
  const userRecord = access.find(user);
  if (userRecord?.password === '') {
    const text = 'auth: authentication failed, password was given for no password user';
    throw new GrpcError(codes.unknown, text);
  }
  if (!(await matchesHash(userRecord?.password ?? ''))) throw apiError('authenticationFailed');
  if (signedTokens !== null) {
    const token = signedTokens.create({ username: user, revision });
    return call.reply(header, authenticateResponse.encode({ token }));
  }
  const { secret, digest } = newSecret(host.randomBytes);
  const payload = tokenAnnouncement.encode({ user, since: userRecord?.since ?? 0, digest });
  member.command(commandKinds.token, payload, call, (_, __, index) =>
    call.reply(header, authenticateResponse.encode({ token: `${secret}.${index}` })),
  );
}

/**
 * Authenticates root against this member's local state, so that root can take a backup without a quorum. The local
 * password may be outdated, so a mismatch does not fail the call. If the client logs in with an outdated password,
 * members that know the new password reject the token.
 */
async function logInLocally(
  { member, host, tokens, signedTokens }: LoginOptions,
  { user, matchesHash }: Login,
  call: UnaryCall,
): Promise<void> {
  const { access } = member.machine;
  if (user !== root && !access.isRoot(user)) return;
  // The `unavailable` code makes clients retry the login, which will succeed once a quorum is available again.
  if (!hasCompleteLocalState(member))
    throw new GrpcError(codes.unavailable, incompleteStateMessage);
  const { isEnabled, revision } = access;
  const header = member.header(member.machine.keys.revision);
  const userRecord = access.find(user);
  if (!isEnabled || userRecord === undefined || !(await matchesHash(userRecord.password))) return;
  const token =
    signedTokens?.create({ username: user, revision }) ??
    tokens.addLocal({ user, since: userRecord.since }, revision, newSecret(host.randomBytes));
  call.reply(header, authenticateResponse.encode({ token }));
}
