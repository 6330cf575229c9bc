/** Changes of users and roles, as commands: a byte for the kind of change, and the client's request. */

import {
  grantPermissionRequest,
  nameRequest,
  type PermissionMessage,
  passwordRequest,
  revokePermissionRequest,
  roleRequest,
  userAddRequest,
  userGrantRoleRequest,
  userRevokeRoleRequest,
} from '../../api/auth.ts';
import { emptyMessage } from '../../api/maintenance.ts';
import type { AccessControl, Permission } from '../../mvcc/access.ts';
import type { MessageType } from '../../rpc/protobuf/message-type.ts';

interface Change {
  /** The numeric code of this kind of auth change. It is stored in the Raft log, so it must not change. */
  readonly kind: number;
  /** @throws Error when the request is malformed */
  readonly check: (request: Uint8Array) => void;
  /** @throws RefusedRequest */
  readonly apply: (access: AccessControl, request: Uint8Array) => void;
}

function change<Request extends object>(
  kind: number,
  type: MessageType<Request>,
  apply: (access: AccessControl, request: Request) => void,
): Change {
  return {
    kind,
    check: (request) => void type.decode(request),
    apply: (access, request) => apply(access, type.decode(request)),
  };
}

export const toPermission = ({ permType, key, range_end }: PermissionMessage): Permission => ({
  permType,
  key,
  rangeEnd: range_end,
});

export const toMessage = ({ permType, key, rangeEnd }: Permission): PermissionMessage => ({
  permType,
  key,
  range_end: rangeEnd,
});

/** The supported auth changes, keyed by RPC name. Passwords are already hashed. */
export const accessChanges: { readonly [method: string]: Change } = {
  AuthEnable: change(1, emptyMessage, (access) => access.enable()),
  AuthDisable: change(2, emptyMessage, (access) => access.disable()),
  UserAdd: change(3, userAddRequest, (access, { name, hashedPassword }) =>
    access.addUser(name, hashedPassword),
  ),
  UserDelete: change(4, nameRequest, (access, { name }) => access.deleteUser(name)),
  UserChangePassword: change(5, passwordRequest, (access, { name, hashedPassword }) =>
    access.changePassword(name, hashedPassword),
  ),
  UserGrantRole: change(6, userGrantRoleRequest, (access, { user, role }) =>
    access.grantRole(user, role),
  ),
  UserRevokeRole: change(7, userRevokeRoleRequest, (access, { name, role }) =>
    access.revokeRole(name, role),
  ),
  RoleAdd: change(8, nameRequest, (access, { name }) => access.addRole(name)),
  RoleDelete: change(9, roleRequest, (access, { role }) => access.deleteRole(role)),
  RoleGrantPermission: change(10, grantPermissionRequest, (access, { name, perm }) =>
    access.grantPermission(name, perm && toPermission(perm)),
  ),
  RoleRevokePermission: change(11, revokePermissionRequest, (access, { role, ...keys }) =>
    access.revokePermission(role, keys),
  ),
};

/** @throws Error when there is no such change */
export function accessChangeOf(command: Uint8Array): Change {
  const found = Object.values(accessChanges).find(({ kind }) => kind === command[0]);
  if (found === undefined) throw new Error(`unknown auth change kind ${command[0]}`);
  return found;
}

/** The payload of the `access` command for a change. `method` is a key of `accessChanges`. */
export const accessCommandOf = (method: string, request: Uint8Array): Uint8Array =>
  Buffer.concat([Uint8Array.of(accessChanges[method]?.kind ?? 0), request]);
