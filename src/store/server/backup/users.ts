/** Users and roles in etcd's format. */

import { bool, bytes, message, repeated, text } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';
import { type PermissionMessage, permissionMessage } from '../../api/auth.ts';
import type { BoltReader, Entry } from '../../bolt/index.ts';
import type { AccessState } from '../../mvcc/access.ts';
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
   * etcd ignores this key. It cannot check passwords that were set in this store, and would refuse every login, so its
   * own key then says that authentication is disabled.
   */
  isEnabledHere: 'authEnabledInRaftwright',
} as const;

const byteText = (name: string): string => Buffer.from(name).toString('latin1');

/** The entries of the buckets `auth`, `authRoles` and `authUsers`, not sorted. */
export function userEntries({ isEnabled, revision, users, roles }: AccessState): {
  readonly [bucket: string]: readonly Entry[];
} {
  const canLogIn = users.every(({ password }) => password === '' || isBcrypt(password));
  return {
    auth: [
      { key: keys.isEnabled, value: Buffer.of(isEnabled && canLogIn ? 1 : 0) },
      { key: keys.isEnabledHere, value: Buffer.of(isEnabled ? 1 : 0) },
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
 * Takes users and roles as they are stored. Adding them one by one would lose rights, or fail: etcd can
 * hold two permissions for one range, and its earlier versions have accepted empty ranges.
 */
export function readUsers(reader: Pick<BoltReader, 'entries'>): AccessState {
  const auth = new Map(reader.entries('auth'));
  const isOn = (key: string): boolean => auth.get(key)?.[0] === 1;
  const isOfEtcd = !auth.has(keys.isEnabledHere);
  const revision = auth.get(keys.revision)?.toString('latin1');
  return {
    isEnabled: isOn(keys.isEnabled) || isOn(keys.isEnabledHere),
    revision: revision?.length === 8 ? Number(parse64(revision, 0)) : 1,
    users: [...reader.entries('authUsers')].map(([, value]) => {
      const { name, password, roles, options } = storedUser.decode(value);
      // A user of etcd whose password was emptied can get another one.
      const isEmptied = isOfEtcd && password === '' && !options?.noPassword;
      return { name, password: isEmptied ? unknownPassword : password, since: 1, roles };
    }),
    roles: [...reader.entries('authRoles')].map(([, value]) => {
      const { name, keyPermission } = storedRole.decode(value);
      // In etcd, a range from the empty key has no keys. Here it would begin before all keys.
      const granted = keyPermission.filter(({ key }) => key !== '' || !isOfEtcd);
      return { name, permissions: granted.map(toPermission) };
    }),
  };
}
