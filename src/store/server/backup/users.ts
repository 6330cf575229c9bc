/** Users and roles in etcd's format. */

import { bool, bytes, message, repeated, text } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';
import { type PermissionMessage, permissionMessage } from '../../api/auth.ts';
import type { BoltReader, Entry } from '../../bolt/index.ts';
import { type AccessState, root } from '../../mvcc/access.ts';
import { toMessage, toPermission } from '../machine/access-changes.ts';
import { isBcrypt } from '../passwords/bcrypt.ts';
import { number64, parse64 } from './schema.ts';

interface UserOptions {
  readonly noPassword: boolean;
}

const userOptions: MessageType<UserOptions> = new MessageType({ noPassword: bool(1) });

interface StoredUser {
  readonly name: string;
  readonly password: string;
  readonly roles: readonly string[];
  readonly options: UserOptions | undefined;
}

const storedUser: MessageType<StoredUser> = new MessageType({
  name: text(1),
  password: bytes(2),
  roles: repeated(text(3)),
  options: message(4, () => userOptions),
});

interface StoredRole {
  readonly name: string;
  readonly keyPermission: readonly PermissionMessage[];
}

const storedRole: MessageType<StoredRole> = new MessageType({
  name: text(1),
  keyPermission: repeated(message(2, () => permissionMessage)),
});

const keys = {
  isEnabled: 'authEnabled',
  revision: 'authRevision',
  /**
   * Records whether authentication is enabled in this store. etcd cannot verify passwords that were set here and would
   * reject every login, so if there are any, `authEnabled` is written as false. etcd never reads, changes or deletes
   * this key, so it can become stale. To detect that, since 0.4.0 the flag byte is followed by the keyspace revision
   * and the auth revision.
   */
  isEnabledHere: 'authEnabledInRaftwright',
} as const;

const byteText = (name: string): string => Buffer.from(name).toString('latin1');

/** The entries of the buckets `auth`, `authRoles` and `authUsers`, not sorted. */
export function userEntries(
  { isEnabled, revision, users, roles }: AccessState,
  keysRevision: number,
): { readonly [bucket: string]: readonly Entry[] } {
  const mark = (isEnabled ? '\x01' : '\0') + number64(keysRevision) + number64(revision);
  const canLogIn = users.every(({ password }) => password === '' || isBcrypt(password));
  return {
    auth: [
      { key: keys.isEnabled, value: Buffer.of(isEnabled && canLogIn ? 1 : 0) },
      { key: keys.isEnabledHere, value: Buffer.from(mark, 'latin1') },
      { key: keys.revision, value: Buffer.from(number64(revision), 'latin1') },
    ],
    authRoles: roles.map(({ name, permissions }) => {
      const keyPermission = permissions.map(toMessage);
      return { key: byteText(name), value: storedRole.encode({ name, keyPermission }) };
    }),
    authUsers: users.map((user) => {
      const options = { noPassword: user.password === '' };
      return { key: byteText(user.name), value: storedUser.encode({ options, ...user }) };
    }),
  };
}

/** A bcrypt hash that no known password matches. */
export const unknownPassword: string = `$2a$10$${'.'.repeat(53)}`;

/**
 * The users and roles in a database file. If this store wrote the file, etcd and the store interpret it differently.
 */
export interface StoredUsers {
  readonly inEtcd: AccessState;
  /** Equal to `inEtcd` if the file has never been a backup of the store. */
  readonly inStore: AccessState;
  /**
   * Whether etcd seems to have changed nothing since the store wrote the backup.
   * @param keysRevision the revision of the last change to a key
   */
  isAsBackedUp(keysRevision: number): boolean;
}

/**
 * Loads users and roles verbatim. Replaying them through the auth API would lose permissions or fail: etcd can hold two
 * permissions for one range, and its older versions accepted empty ranges.
 */
export function readUsers(reader: Pick<BoltReader, 'entries'>): StoredUsers {
  const auth = new Map(reader.entries('auth'));
  const users = Array.from(reader.entries('authUsers'), ([, value]) => storedUser.decode(value));
  const roles = Array.from(reader.entries('authRoles'), ([, value]) => storedRole.decode(value));
  const numberAt = (key: string, at: number): number | undefined => {
    const text = auth.get(key)?.toString('latin1') ?? '';
    return text.length < at + 8 ? undefined : Number(parse64(text, at));
  };
  const isOn = (key: string): boolean => auth.get(key)?.[0] === 1;
  const revision = numberAt(keys.revision, 0) ?? 1;
  const accessOf = (isOfEtcd: boolean): AccessState => ({
    isEnabled: isOn(keys.isEnabled) || (!isOfEtcd && isOn(keys.isEnabledHere)),
    revision,
    users: users.map(({ name, password, roles: granted, options }) => {
      // In etcd, a user with an empty password can be given a new one, so it must not become a no-password user.
      const isEmptied = isOfEtcd && password === '' && !options?.noPassword;
      return { name, password: isEmptied ? unknownPassword : password, since: 1, roles: granted };
    }),
    roles: roles.map(({ name, keyPermission }) => {
      // In etcd, a range from the empty key has no keys. Here it would begin before all keys.
      const granted = keyPermission.filter(({ key }) => key !== '' || !isOfEtcd);
      return { name, permissions: granted.map(toPermission) };
    }),
  });
  const hasRoot = users.some((user) => user.name === root && user.roles.includes(root));
  return {
    inEtcd: accessOf(true),
    inStore: accessOf(!auth.has(keys.isEnabledHere)),
    isAsBackedUp: (keysRevision) =>
      (hasRoot || !isOn(keys.isEnabledHere)) &&
      keysRevision <= (numberAt(keys.isEnabledHere, 1) ?? keysRevision) &&
      revision === (numberAt(keys.isEnabledHere, 9) ?? revision),
  };
}
