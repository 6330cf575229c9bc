/** Users and roles in etcd's format. */

import { type PermissionMessage, permissionMessage } from '../../api/auth.ts';
import type { BoltReader, Entry } from '../../bolt/index.ts';
import { type AccessState, root } from '../../mvcc/access.ts';
import { bool, bytes, message, repeated, text } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';
import { toMessage, toPermission } from '../machine/access-changes.ts';
import { unknownPassword } from '../passwords/passwords.ts';
import { decodeInt64, encodeInt64 } from './schema.ts';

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
   * Marks a backup of raftwright, and records whether authentication was enabled. Backups of versions up to 0.7.0
   * depend on it, because they have `authEnabled` false if any password was hashed with scrypt. etcd never reads,
   * changes or deletes this key, so it can become stale. To detect that, since 0.4.0 the flag byte is followed by the
   * keyspace revision and the auth revision.
   */
  isEnabledInStore: 'authEnabledInRaftwright',
} as const;

const toByteString = (name: string): string => Buffer.from(name).toString('latin1');

/** The entries of the buckets `auth`, `authRoles` and `authUsers`, not sorted. */
export function userEntries(
  { isEnabled, revision, users, roles }: AccessState,
  keysRevision: number,
): { readonly [bucket: string]: readonly Entry[] } {
  const marker = (isEnabled ? '\x01' : '\0') + encodeInt64(keysRevision) + encodeInt64(revision);
  return {
    auth: [
      { key: keys.isEnabled, value: Buffer.of(isEnabled ? 1 : 0) },
      { key: keys.isEnabledInStore, value: Buffer.from(marker, 'latin1') },
      { key: keys.revision, value: Buffer.from(encodeInt64(revision), 'latin1') },
    ],
    authRoles: roles.map(({ name, permissions }) => {
      const keyPermission = permissions.map(toMessage);
      return { key: toByteString(name), value: storedRole.encode({ name, keyPermission }) };
    }),
    authUsers: users.map((user) => {
      const options = { noPassword: user.password === '' };
      return { key: toByteString(user.name), value: storedUser.encode({ options, ...user }) };
    }),
  };
}

/**
 * The users and roles in a database file. If raftwright wrote the file, etcd and raftwright interpret it differently.
 */
export interface StoredUsers {
  readonly inEtcd: AccessState;
  /**
   * The auth state as raftwright interprets it. Equal to `inEtcd` unless the file originates from a raftwright backup.
   */
  readonly inStore: AccessState;
  /**
   * Whether etcd seems to have changed nothing since the store wrote the backup.
   * @param keysRevision the revision of the last change to a key
   */
  isUnchangedSinceBackup(keysRevision: number): boolean;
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
    return text.length < at + 8 ? undefined : Number(decodeInt64(text, at));
  };
  const isOn = (key: string): boolean => auth.get(key)?.[0] === 1;
  const revision = numberAt(keys.revision, 0) ?? 1;
  const accessOf = (isEtcdView: boolean): AccessState => ({
    isEnabled: isOn(keys.isEnabled) || (!isEtcdView && isOn(keys.isEnabledInStore)),
    revision,
    users: users.map(({ name, password, roles: granted, options }) => {
      // In etcd, a user with an empty password can be given a password later, unless `noPassword` is set. In this
      // store, an empty hash means that the user can never have a password, so substitute a hash that matches no
      // password.
      const isEmptied = isEtcdView && password === '' && !options?.noPassword;
      return { name, password: isEmptied ? unknownPassword : password, since: 1, roles: granted };
    }),
    roles: roles.map(({ name, keyPermission }) => {
      // Drop etcd permissions with an empty start key: they grant nothing in etcd, but would grant a range here.
      const granted = keyPermission.filter(({ key }) => key !== '' || !isEtcdView);
      return { name, permissions: granted.map(toPermission) };
    }),
  });
  const hasRoot = users.some((user) => user.name === root && user.roles.includes(root));
  return {
    inEtcd: accessOf(true),
    inStore: accessOf(!auth.has(keys.isEnabledInStore)),
    isUnchangedSinceBackup: (keysRevision) =>
      (hasRoot || !isOn(keys.isEnabledInStore)) &&
      keysRevision <= (numberAt(keys.isEnabledInStore, 1) ?? keysRevision) &&
      revision === (numberAt(keys.isEnabledInStore, 9) ?? revision),
  };
}
