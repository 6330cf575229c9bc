/**
 * The store's users, their roles, and the keys that each role may read and write. The user root with the role root may
 * do everything.
 */

import { everything, type KeyRange } from './ordered-map.ts';
import { type Keys, type Refusal, RefusedRequest, rangeOf } from './requests.ts';

/** The kinds of permissions. The numbers are those of etcd's API. */
export const permissionTypes = { read: 0, write: 1, readWrite: 2 } as const;

export interface Permission extends Keys {
  readonly permType: number;
}

export interface User {
  readonly name: string;
  /** The hash of the password; '' if the user has none. */
  readonly password: string;
  /** The auth revision at which the password was set. Tokens issued for an earlier password are invalid. */
  readonly since: number;
  /** The names of the user's roles, in alphabetical order. */
  readonly roles: readonly string[];
}

/** The user who sends a request, and how that user was authenticated. */
export interface Identity {
  readonly user: string;
  /** The auth revision at which the password used for this login was set. Null for other authentication methods. */
  readonly since: number | null;
  /** The auth revision at login. This field is not written to the Raft log. */
  readonly revision?: number;
}

export interface Role {
  readonly name: string;
  /** A role restored from an etcd backup may have several permissions for one range. All of them apply. */
  readonly permissions: readonly Permission[];
}

export interface AccessState {
  readonly isEnabled: boolean;
  readonly revision: number;
  /** Logins before this auth revision are invalid. May be missing in a stored snapshot. */
  readonly loginsFrom?: number;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

/** The name of both the superuser and its role. */
export const root = 'root';

const compareStrings = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

function ensure(condition: boolean, refusal: Refusal): asserts condition {
  if (!condition) throw new RefusedRequest(refusal);
}

/** Users, roles and permissions. Methods throw `RefusedRequest` to reject a change. */
export class AccessControl {
  #isEnabled = false;
  /** The auth revision. As in etcd, it increases with each change to users or roles. */
  #revision = 1;
  /** Logins before this revision are invalid, because authentication was disabled or a backup was restored. */
  #loginsFrom = 0;
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, Role>();

  constructor(state?: AccessState) {
    if (state === undefined) return;
    this.#isEnabled = state.isEnabled;
    this.#revision = state.revision;
    this.#loginsFrom = state.loginsFrom ?? 0;
    for (const user of state.users) this.#users.set(user.name, user);
    for (const role of state.roles) this.#roles.set(role.name, role);
  }

  save(): AccessState {
    const { isEnabled, revision, users, roles } = this;
    return { isEnabled, revision, loginsFrom: this.#loginsFrom, users, roles };
  }

  get isEnabled(): boolean {
    return this.#isEnabled;
  }

  get revision(): number {
    return this.#revision;
  }

  /** Invalidates all existing tokens by moving to a new auth revision, which must be higher than any token's. */
  invalidateLogins(revision: number): void {
    this.#revision = revision;
    this.#loginsFrom = revision;
  }

  get users(): readonly User[] {
    return [...this.#users.values()].sort((a, b) => compareStrings(a.name, b.name));
  }

  get roles(): readonly Role[] {
    return [...this.#roles.values()].sort((a, b) => compareStrings(a.name, b.name));
  }

  find(name: string): User | undefined {
    return this.#users.get(name);
  }

  /** @throws RefusedRequest when there is no such user */
  user(name: string): User {
    const user = this.#users.get(name);
    ensure(user !== undefined, 'userNotFound');
    return user;
  }

  /** @throws RefusedRequest when there is no such role */
  role(name: string): Role {
    const role = this.#roles.get(name);
    ensure(role !== undefined, 'roleNotFound');
    return role;
  }

  enable(): void {
    if (this.#isEnabled) return;
    ensure(this.#users.has(root), 'rootNotFound');
    ensure(this.isRoot(root), 'rootRoleNotFound');
    this.#isEnabled = true;
  }

  disable(): void {
    if (!this.#isEnabled) return;
    this.#isEnabled = false;
    this.invalidateLogins(this.#revision + 1);
  }

  #setUser(user: User): void {
    this.#users.set(user.name, user);
    this.#revision++;
  }

  #setRole(role: Role): void {
    this.#roles.set(role.name, role);
    this.#revision++;
  }

  addUser(name: string, password: string): void {
    ensure(name !== '', 'userEmpty');
    ensure(!this.#users.has(name), 'userExists');
    this.#setUser({ name, password, since: this.#revision + 1, roles: [] });
  }

  /**
   * While authentication is enabled, rejects a change that would delete the root user or the root role, or revoke that
   * role from that user.
   */
  #ensureNotRoot(...names: readonly string[]): void {
    ensure(!this.#isEnabled || names.some((name) => name !== root), 'invalidAuthManagement');
  }

  deleteUser(name: string): void {
    this.#ensureNotRoot(name);
    this.user(name);
    this.#users.delete(name);
    this.#revision++;
  }

  changePassword(name: string, password: string): void {
    this.#setUser({ ...this.user(name), password, since: this.#revision + 1 });
  }

  grantRole(name: string, role: string): void {
    const user = this.user(name);
    if (role !== root) this.role(role);
    if (!user.roles.includes(role)) {
      this.#setUser({ ...user, roles: [...user.roles, role].sort(compareStrings) });
    }
  }

  revokeRole(name: string, role: string): void {
    this.#ensureNotRoot(name, role);
    const user = this.user(name);
    ensure(user.roles.includes(role), 'roleNotGranted');
    this.#setUser({ ...user, roles: user.roles.filter((other) => other !== role) });
  }

  addRole(name: string): void {
    ensure(name !== '', 'roleEmpty');
    ensure(!this.#roles.has(name), 'roleExists');
    this.#setRole({ name, permissions: [] });
  }

  deleteRole(name: string): void {
    this.#ensureNotRoot(name);
    this.role(name);
    this.#roles.delete(name);
    this.#revision++;
    for (const user of this.#users.values()) {
      const roles = user.roles.filter((role) => role !== name);
      this.#users.set(user.name, { ...user, roles });
    }
  }

  grantPermission(name: string, permission: Permission | undefined): void {
    ensure(permission !== undefined, 'permissionNotGiven');
    const { key, rangeEnd } = permission;
    const isRange = rangeEnd === '' || rangeEnd === '\0' || key < rangeEnd;
    ensure(isRange, 'invalidAuthManagement');
    const role = this.role(name);
    const permissions = [...withoutRange(role.permissions, permission), permission];
    permissions.sort(
      (a, b) => compareStrings(a.key, b.key) || compareStrings(a.rangeEnd, b.rangeEnd),
    );
    this.#setRole({ ...role, permissions });
  }

  revokePermission(name: string, keys: Keys): void {
    const role = this.role(name);
    const permissions = withoutRange(role.permissions, keys);
    ensure(permissions.length < role.permissions.length, 'permissionNotGranted');
    this.#setRole({ ...role, permissions });
  }

  /** @throws RefusedRequest if the login was invalidated, the password has changed, or the user was deleted */
  checkIdentity(identity: Identity): void {
    ensure(this.isLoggedIn(identity), 'invalidToken');
  }

  isLoggedIn({ user, since, revision = this.#revision }: Identity): boolean {
    return (
      revision >= this.#loginsFrom && (since === null || this.#users.get(user)?.since === since)
    );
  }

  isRoot(user: string): boolean {
    return this.#users.get(user)?.roles.includes(root) === true;
  }

  mayRead(user: string, keys: Keys): boolean {
    return this.#may(user, keys, permissionTypes.read);
  }

  mayWrite(user: string, keys: Keys): boolean {
    return this.#may(user, keys, permissionTypes.write);
  }

  /** Whether a user has the given type of permission on each of these keys. */
  mayAccessAll(user: string, keys: Iterable<string>, type: 'read' | 'write'): boolean {
    if (!this.#isEnabled || this.isRoot(user)) return true;
    const granted = this.#granted(user, permissionTypes[type]);
    for (const key of keys) if (!covers(granted, rangeOf({ key, rangeEnd: '' }))) return false;
    return true;
  }

  /** All keys that a user may read, as sorted ranges that do not overlap. */
  readable(user: string): readonly KeyRange[] {
    if (!this.#isEnabled || this.isRoot(user)) return [everything];
    const ranges: KeyRange[] = [];
    for (const { from, to } of this.#granted(user, permissionTypes.read)) {
      const last = ranges.at(-1);
      if (last?.to === null) break;
      if (last === undefined || from > last.to) ranges.push({ from, to });
      else if (to === null || to > last.to) ranges.splice(-1, 1, { from: last.from, to });
    }
    return ranges;
  }

  /** Returns the key ranges on which a user has the given type of permission, sorted by start key. */
  #granted(user: string, type: number): readonly KeyRange[] {
    return (this.#users.get(user)?.roles ?? [])
      .flatMap((role) => this.#roles.get(role)?.permissions ?? [])
      .filter(({ permType }) => permType === type || permType === permissionTypes.readWrite)
      .map(rangeOf)
      .sort((a, b) => compareStrings(a.from, b.from));
  }

  /** Whether the user's permissions together cover all of a range. */
  #may(user: string, keys: Keys, type: number): boolean {
    if (!this.#isEnabled || this.isRoot(user)) return true;
    return covers(this.#granted(user, type), rangeOf(keys));
  }
}

/** Whether a range lies within the union of `granted`, which must be sorted by start key. */
function covers(granted: readonly KeyRange[], { from, to }: KeyRange): boolean {
  let covered = from;
  for (const range of granted) {
    if (range.from > covered) return false;
    if (range.to === null) return true;
    if (range.to > covered) covered = range.to;
    if (to !== null && covered >= to) return true;
  }
  return false;
}

const withoutRange = (permissions: readonly Permission[], keys: Keys): readonly Permission[] =>
  permissions.filter(({ key, rangeEnd }) => key !== keys.key || rangeEnd !== keys.rangeEnd);
