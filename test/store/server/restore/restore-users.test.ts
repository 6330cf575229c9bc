/** A restore preserves the effective permissions of etcd's users, even if etcd stored them in an unusual form. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AccessControl,
  type AccessState,
  permissionTypes,
} from '../../../../src/store/mvcc/access.ts';
import {
  readUsers,
  type StoredUsers,
  userEntries,
} from '../../../../src/store/server/backup/users.ts';
import { isPassword } from '../../../../src/store/server/passwords/passwords.ts';

const { read, write, readWrite } = permissionTypes;

type Buckets = ReturnType<typeof userEntries>;

function readStoredUsers(buckets: Buckets): StoredUsers {
  const entries = function* (bucket: string): Generator<readonly [string, Buffer]> {
    for (const { key, value } of buckets[bucket] ?? []) yield [key, Buffer.from(value)];
  };
  return readUsers({ entries });
}

const restoreAccess = (buckets: Buckets): AccessControl =>
  new AccessControl(readStoredUsers(buckets).inStore);

/** Removes the marker key that only this store writes, so that the backup looks like one of etcd's. */
const asEtcdBackup = (buckets: Buckets): Buckets => ({
  ...buckets,
  auth: [{ key: 'authEnabled', value: Buffer.of(1) }],
});

const annWith = (...granted: readonly (readonly [number, string, string])[]): AccessState => ({
  isEnabled: true,
  revision: 9,
  users: [{ name: 'ann', password: '', since: 1, roles: ['deleted', 'role'] }],
  roles: [
    {
      name: 'role',
      permissions: granted.map(([permType, key, rangeEnd]) => ({ permType, key, rangeEnd })),
    },
  ],
});

const key = (name: string) => ({ key: name, rangeEnd: '' });

test('two restored permissions of a role for the same range both apply, until the range is revoked', () => {
  const state = annWith([read, 'a', ''], [read, 'a', 'c'], [write, 'a', 'c']);
  const access = restoreAccess(asEtcdBackup(userEntries(state, 1)));
  const rights = () => [access.mayRead('ann', key('b')), access.mayWrite('ann', key('b'))];
  assert.deepEqual(rights(), [true, true]);
  access.revokePermission('role', { key: 'a', rangeEnd: 'c' });
  assert.deepEqual(rights(), [false, false]);
});

test('permission ranges that are empty in etcd grant nothing, and do not fail the restore', () => {
  const state = annWith([readWrite, '', '\0'], [readWrite, 'c', 'a'], [read, 'd', '']);
  const access = restoreAccess(asEtcdBackup(userEntries(state, 1)));
  assert.deepEqual(
    ['a', 'b', 'c', 'd'].filter((name) => access.mayRead('ann', key(name))),
    ['d'],
  );
  assert.ok(
    restoreAccess(userEntries(state, 1)).mayRead('ann', key('a')),
    'in a backup of this store, the same range covers all keys',
  );
});

test('a restored user can be given a password, unless it was created as a no-password user', async () => {
  const buckets = asEtcdBackup(userEntries(annWith(), 1));
  assert.equal(restoreAccess(buckets).user('ann').password, '');
  // etcd stores only the name when a password is changed to an empty one.
  const authUsers = [{ key: 'bob', value: Buffer.from('\x0a\x03bob') }];
  const { password } = restoreAccess({ ...buckets, authUsers }).user('bob');
  assert.notEqual(password, '');
  assert.equal(await isPassword('', password), false);
});

test('a backup keeps authentication on in etcd, even if etcd cannot verify a password hash', () => {
  const users = [{ name: 'root', password: 'scrypt:', since: 1, roles: ['root'] }];
  const { inEtcd, inStore } = readStoredUsers(userEntries({ ...annWith(), users }, 20));
  assert.deepEqual([inEtcd.isEnabled, inStore.isEnabled], [true, true]);
});

test('readStoredUsers reads whether auth was enabled in a backup, and detects if etcd has since changed keys or users', () => {
  const users = [{ name: 'root', password: 'scrypt:', since: 1, roles: ['root'] }];
  const written = userEntries({ ...annWith(), users }, 20);
  // Versions up to 0.7.0 turned etcd's flag off for a user like this one.
  const etcdFlag = { key: 'authEnabled', value: Buffer.of(0) };
  const buckets: Buckets = { ...written, auth: [...(written['auth'] ?? []), etcdFlag] };
  const withAuth = (key: string, value: Buffer): Buckets => ({
    ...buckets,
    auth: [...(buckets['auth'] ?? []), { key, value }],
  });
  const { inEtcd, inStore, isUnchangedSinceBackup } = readStoredUsers(buckets);
  assert.deepEqual([inEtcd.isEnabled, inStore.isEnabled], [false, true]);
  assert.deepEqual([isUnchangedSinceBackup(20), isUnchangedSinceBackup(21)], [true, false]);
  assert.ok(
    !readStoredUsers(withAuth('authRevision', Buffer.alloc(8, 1))).isUnchangedSinceBackup(20),
  );
  // In backups from versions up to 0.3.0, the auth-enabled marker contains no revisions.
  const earlier = withAuth('authEnabledInRaftwright', Buffer.of(1));
  assert.ok(
    readStoredUsers(earlier).inStore.isEnabled &&
      readStoredUsers(earlier).isUnchangedSinceBackup(21),
  );
  assert.ok(!readStoredUsers({ ...earlier, authUsers: [] }).isUnchangedSinceBackup(20));
});
