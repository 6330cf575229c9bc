/** etcd's authentication service: users, their passwords and roles. */

import { ownCopy } from '../../../common/own-copy.ts';
import {
  authStatusResponse,
  grantPermissionRequest,
  nameRequest,
  passwordRequest,
  roleGetResponse,
  roleRequest,
  rolesResponse,
  userAddRequest,
  userListResponse,
} from '../../api/auth.ts';
import { apiError } from '../../api/errors.ts';
import { type Permission, permissionTypes, root } from '../../mvcc/access.ts';
import type { Method, UnaryCall } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import { accessChanges, accessCommandOf, toMessage } from '../machine/access-changes.ts';
import { commandKinds } from '../machine/commands.ts';
import { attempt, grpcErrorOf, type Methods, unary } from '../net/unary.ts';
import { isBcrypt } from '../passwords/bcrypt.ts';
import { type LoginOptions, logIn } from './login.ts';
import type { PasswordQueue } from './password-queue.ts';
import { newSecret } from './tokens.ts';

const service = '/etcdserverpb.Auth/';

export function authService(options: LoginOptions): Methods {
  const { member, host, passwords } = options;
  const { machine } = member;
  const proposeChange = (name: string, request: Uint8Array, call: UnaryCall): void =>
    member.proposeAndReply(commandKinds.access, accessCommandOf(name, request), call);
  const validatedChangeMethod = (name: string): Method =>
    unary((bytes, call) => {
      // Validate the request before proposing it, because a malformed log entry would crash every member.
      accessChanges[name]?.check(bytes);
      if (name === 'RoleGrantPermission') checkPermission(bytes);
      proposeChange(name, bytes, call);
    });
  const changes = Object.keys(accessChanges)
    .filter((name) => name !== 'UserAdd' && name !== 'UserChangePassword')
    .map((name) => [service + name, validatedChangeMethod(name)] as const);
  /** Builds a method that responds after a linearizable read. Any member can serve such a method. */
  const readMethod = (buildResponse: (bytes: Buffer, call: UnaryCall) => Uint8Array): Method =>
    unary((bytes, call) => {
      const request = ownCopy(bytes);
      member.query(
        ({ keys }) => call.reply(member.header(keys.revision), buildResponse(request, call)),
        call,
      );
    });
  return {
    ...Object.fromEntries(changes),
    [`${service}UserAdd`]: unary((bytes, call) => {
      const { name, password, options, hashedPassword } = userAddRequest.decode(bytes);
      if (name === '') throw apiError('userEmpty');
      const add = (hash: string): void =>
        proposeChange('UserAdd', userAddRequest.encode({ name, hashedPassword: hash }), call);
      if (options?.noPassword) add('');
      else withHash(passwords, { password, hashedPassword }, call, add);
    }),
    [`${service}UserChangePassword`]: unary((bytes, call) => {
      const { name, password, hashedPassword } = passwordRequest.decode(bytes);
      const set = (hash: string): void => {
        // If the user was created without a password, ignore the new password.
        const hasNoPassword = machine.access.find(name)?.password === '';
        const request = passwordRequest.encode({ name, hashedPassword: hasNoPassword ? '' : hash });
        proposeChange('UserChangePassword', request, call);
      };
      // An empty password is often a mistake. Store a random secret instead, so that no login succeeds.
      const newPassword = password || newSecret(host.randomBytes).secret;
      withHash(passwords, { password: newPassword, hashedPassword }, call, (hash) =>
        member.query(() => set(hash), call),
      );
    }),
    [`${service}Authenticate`]: unary((bytes, call) => logIn(options, bytes, call)),
    [`${service}AuthStatus`]: readMethod((_, call) => {
      member.rightsOf(call)?.requireRoot();
      const { isEnabled: enabled, revision } = machine.access;
      return authStatusResponse.encode({ enabled, authRevision: BigInt(revision) });
    }),
    [`${service}UserList`]: readMethod((_, call) => {
      member.rightsOf(call)?.requireRoot();
      return userListResponse.encode({ users: machine.access.users.map(({ name }) => name) });
    }),
    [`${service}RoleList`]: readMethod((_, call) => {
      member.rightsOf(call)?.requireRoot();
      return rolesResponse.encode({ roles: machine.access.roles.map(({ name }) => name) });
    }),
    [`${service}UserGet`]: readMethod((bytes, call) => {
      const { name } = nameRequest.decode(bytes);
      if (name !== call.identity?.user) member.rightsOf(call)?.requireRoot();
      return rolesResponse.encode({ roles: machine.access.user(name).roles });
    }),
    [`${service}RoleGet`]: readMethod((bytes, call) => {
      const { role } = roleRequest.decode(bytes);
      const { access } = machine;
      const hasRole = access.find(call.identity?.user ?? '')?.roles.includes(role) === true;
      if (!hasRole) member.rightsOf(call)?.requireRoot();
      const { permissions } = access.role(role);
      return roleGetResponse.encode({
        perm: (role === root ? [fullPermission] : permissions).map(toMessage),
      });
    }),
  };
}

const fullPermission: Permission = { permType: permissionTypes.readWrite, key: '', rangeEnd: '\0' };

/**
 * Rejects a permission with an empty key, which could cover all keys. The check runs before the request is proposed,
 * because the state machine must still accept such permissions from existing logs.
 *
 * @throws GrpcError
 */
function checkPermission(request: Buffer): void {
  const { perm } = grantPermissionRequest.decode(request);
  if (perm?.key === '') throw apiError('invalidAuthManagement');
}

interface NewPassword {
  readonly password: string;
  readonly hashedPassword: string;
}

/**
 * Calls `use` with the password's hash. If the client has sent a base64-encoded bcrypt hash instead, uses that hash.
 */
function withHash(
  passwords: PasswordQueue,
  { password, hashedPassword }: NewPassword,
  call: UnaryCall,
  use: (hash: string) => void,
): void {
  if (hashedPassword !== '') {
    const hash = Buffer.from(hashedPassword, 'base64').toString('latin1');
    if (isBcrypt(hash)) return use(hash);
    throw new GrpcError(codes.invalidArgument, 'hashedPassword is not a bcrypt hash in base64');
  }
  passwords.hash(passwords.callerOf(call), password).then(
    (hash) => attempt(call, () => use(hash)),
    (error) => call.fail(grpcErrorOf(error)),
  );
}
