/** The reference model of users, roles and permissions. */

import type { PermissionMessage } from '../../../src/store/api/auth.ts';
import type { ApiErrorName } from '../../../src/store/api/errors.ts';

export interface Users {
  readonly isEnabled: boolean;
  /** The auth revision that `AuthStatus` reports, which increases with each change to users or roles. */
  readonly revision: number;
  /** Each user's roles, and the auth revision at which the user's password was last set. */
  readonly users: ReadonlyMap<
    string,
    { readonly roles: readonly string[]; readonly since: number }
  >;
  readonly roles: ReadonlyMap<string, readonly PermissionMessage[]>;
}

export const noUsers: Users = { isEnabled: false, revision: 1, users: new Map(), roles: new Map() };

/** A call of the Auth service. Each method uses some of the fields. */
export interface UsersChange {
  readonly method: string;
  readonly user: string;
  readonly role: string;
  readonly permission: PermissionMessage;
}

/** Applies an Auth request to the model. Returns the new users and roles, or the name of the expected error. */
export function changeUsers(before: Users, change: UsersChange): Users | ApiErrorName {
  const { method, user: name, role, permission } = change;
  const [users, roles] = [new Map(before.users), new Map(before.roles)];
  const revision = before.revision + 1;
  const after = { ...before, revision, users, roles };
  const user = users.get(name);
  const others = roles
    .get(role)
    ?.filter(({ key, range_end }) => key !== permission.key || range_end !== permission.range_end);
  const isRootNeeded = (...names: string[]): boolean =>
    before.isEnabled && names.every((each) => each === 'root');
  switch (method) {
    case 'AuthEnable':
      if (before.isEnabled) return before;
      if (!users.has('root')) return 'rootNotFound';
      return isRoot(before, 'root') ? { ...before, isEnabled: true } : 'rootRoleNotFound';
    case 'AuthDisable':
      return before.isEnabled ? { ...after, isEnabled: false } : before;
    case 'UserAdd':
      if (user !== undefined) return 'userExists';
      users.set(name, { roles: [], since: revision });
      return after;
    case 'UserDelete':
      if (isRootNeeded(name)) return 'invalidAuthManagement';
      return users.delete(name) ? after : 'userNotFound';
    case 'UserChangePassword':
      if (user === undefined) return 'userNotFound';
      users.set(name, { ...user, since: revision });
      return after;
    case 'UserGrantRole':
      if (user === undefined) return 'userNotFound';
      if (role !== 'root' && !roles.has(role)) return 'roleNotFound';
      users.set(name, { ...user, roles: [...user.roles, role] });
      return user.roles.includes(role) ? before : after;
    case 'UserRevokeRole':
      if (isRootNeeded(name, role)) return 'invalidAuthManagement';
      if (user === undefined) return 'userNotFound';
      users.set(name, { ...user, roles: user.roles.filter((each) => each !== role) });
      return user.roles.includes(role) ? after : 'roleNotGranted';
    case 'RoleAdd':
      if (roles.has(role)) return 'roleExists';
      roles.set(role, []);
      return after;
    case 'RoleDelete':
      if (isRootNeeded(role)) return 'invalidAuthManagement';
      for (const [each, known] of users)
        users.set(each, { ...known, roles: known.roles.filter((own) => own !== role) });
      return roles.delete(role) ? after : 'roleNotFound';
    case 'RoleGrantPermission':
      if (others === undefined) return 'roleNotFound';
      roles.set(role, [...others, permission]);
      return after;
    case 'RoleRevokePermission':
      if (others === undefined) return 'roleNotFound';
      roles.set(role, others);
      return others.length === before.roles.get(role)?.length ? 'permissionNotGranted' : after;
    default:
      throw new Error(`unknown Auth method "${method}"`);
  }
}

export const isRoot = ({ users }: Users, name: string): boolean =>
  users.get(name)?.roles.includes('root') === true;

/** Keys that a request reads or writes. */
export interface KeyAccess {
  readonly key: string;
  readonly rangeEnd: string;
  readonly isWrite: boolean;
}

/** Sorts after every key. */
const afterAllKeys = '\u0100';

const endOf = (key: string, rangeEnd: string): string =>
  rangeEnd === '\0' ? afterAllKeys : rangeEnd || `${key}\0`;

/**
 * Whether the user may access a key range. It is enough to check the range's first key and each point at which a
 * permission ends, because a gap in the permissions can start only there.
 */
export function isAllowed(
  state: Users,
  name: string,
  { key, rangeEnd, isWrite }: KeyAccess,
): boolean {
  if (isRoot(state, name)) return true;
  const granted = (state.users.get(name)?.roles ?? [])
    .flatMap((role) => state.roles.get(role) ?? [])
    .filter(({ permType }) => permType !== (isWrite ? 0 : 1))
    .map((each) => ({ from: each.key, to: endOf(each.key, each.range_end) }));
  const ends = granted.map(({ to }) => to).filter((to) => to > key && to < endOf(key, rangeEnd));
  return [key, ...ends].every((point) =>
    granted.some(({ from, to }) => from <= point && point < to),
  );
}
