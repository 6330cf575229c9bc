import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger } from '../../../src/raft/index.ts';
import { AccessControl, permissionTypes } from '../../../src/store/mvcc/access.ts';
import { Authorizer } from '../../../src/store/mvcc/authorizer.ts';
import { Leases } from '../../../src/store/mvcc/leases.ts';
import { type Keys, rangeOf } from '../../../src/store/mvcc/requests.ts';

/** A store with root, and a user who has one role. */
function withUser(): AccessControl {
  const access = new AccessControl();
  access.addUser('root', 'hash');
  access.grantRole('root', 'root');
  access.addUser('ann', 'hash');
  access.addRole('worker');
  access.grantRole('ann', 'worker');
  access.enable();
  return access;
}

const refusal = (name: string) => ({ name: 'RefusedRequest', refusal: name });

test('a user may read a key range that is covered by the union of several permissions', () => {
  const random = createRandom(1);
  const letters = ['a', 'b', 'c', 'd', 'e', 'f'];
  const letter = (): string => letters[nextInteger(random, 0, letters.length)] ?? 'a';
  const range = (): Keys => {
    const key = letter();
    const rangeEnd = ['', '\0', letter()][nextInteger(random, 0, 3)] ?? '';
    return {
      key,
      rangeEnd: rangeEnd.length > 0 && rangeEnd !== '\0' && rangeEnd <= key ? '' : rangeEnd,
    };
  };
  const covers = (keys: Keys, key: string): boolean => {
    const { from, to } = rangeOf(keys);
    return from <= key && (to === null || key < to);
  };
  // The keys to check: each letter, the key immediately after each letter, and one key that sorts after all others.
  const keys = [...letters.flatMap((name) => [name, `${name}\0`, `${name}z`]), 'z'];
  for (let round = 0; round < 500; round++) {
    const access = withUser();
    const granted = Array.from({ length: nextInteger(random, 0, 5) }, range);
    for (const permission of granted) {
      access.grantPermission('worker', { ...permission, permType: permissionTypes.read });
    }
    const requested = range();
    const expected = keys
      .filter((key) => covers(requested, key))
      .every((key) => granted.some((permission) => covers(permission, key)));
    assert.equal(
      access.mayRead('ann', requested),
      expected,
      JSON.stringify({ granted, asked: requested }),
    );
    assert.equal(access.mayWrite('ann', requested), false);
  }
});

test('root can neither be deleted nor lose its role while authentication is enabled', () => {
  const access = new AccessControl();
  assert.throws(() => access.enable(), refusal('rootNotFound'));
  access.addUser('root', '');
  assert.throws(() => access.enable(), refusal('rootRoleNotFound'));
  access.grantRole('root', 'root');
  access.enable();
  assert.throws(() => access.deleteUser('root'), refusal('invalidAuthManagement'));
  assert.throws(() => access.revokeRole('root', 'root'), refusal('invalidAuthManagement'));
  assert.throws(() => access.deleteRole('root'), refusal('invalidAuthManagement'));
  access.disable();
  access.deleteUser('root');
});

test('removing a permission, role or user revokes exactly the access that it granted', () => {
  const keys = { key: 'a', rangeEnd: 'c' };
  const revocations: readonly ((access: AccessControl) => void)[] = [
    (access) => access.revokePermission('worker', keys),
    (access) => access.grantPermission('worker', { ...keys, permType: permissionTypes.read }),
    (access) => access.revokeRole('ann', 'worker'),
    (access) => access.deleteRole('worker'),
    (access) => access.deleteUser('ann'),
  ];
  for (const revoke of revocations) {
    const access = withUser();
    access.addRole('helper');
    access.grantRole('ann', 'helper');
    access.addUser('bob', 'hash');
    access.grantRole('bob', 'helper');
    for (const [role, rangeEnd] of [
      ['worker', 'c'],
      ['worker', ''],
      ['helper', 'b'],
    ] as const)
      access.grantPermission(role, { key: 'a', rangeEnd, permType: permissionTypes.readWrite });
    assert.equal(access.mayWrite('ann', keys), true);
    const { revision } = access;
    revoke(access);
    assert.ok(access.revision > revision);
    assert.equal(access.mayWrite('ann', keys), false);
    assert.equal(access.mayWrite('bob', { key: 'a', rangeEnd: 'b' }), true);
  }
});

test('an invalid user or role change is rejected with its reason, and changes nothing', () => {
  const access = withUser();
  const permission = { key: 'a', rangeEnd: 'c', permType: permissionTypes.read };
  access.grantPermission('worker', permission);
  access.addRole('idle');
  const before = access.save();
  const invalidChanges: readonly (readonly [change: () => void, refusal: string])[] = [
    [() => access.addUser('', 'hash'), 'userEmpty'],
    [() => access.addUser('ann', 'hash'), 'userExists'],
    [() => access.deleteUser('bob'), 'userNotFound'],
    [() => access.changePassword('bob', 'hash'), 'userNotFound'],
    [() => access.grantRole('bob', 'worker'), 'userNotFound'],
    [() => access.grantRole('ann', 'none'), 'roleNotFound'],
    [() => access.revokeRole('ann', 'idle'), 'roleNotGranted'],
    [() => access.addRole(''), 'roleEmpty'],
    [() => access.addRole('worker'), 'roleExists'],
    [() => access.deleteRole('none'), 'roleNotFound'],
    [() => access.grantPermission('none', permission), 'roleNotFound'],
    [() => access.grantPermission('worker', undefined), 'permissionNotGiven'],
    [() => access.grantPermission('worker', { ...permission, key: 'c' }), 'invalidAuthManagement'],
    [() => access.revokePermission('worker', { ...permission, key: 'b' }), 'permissionNotGranted'],
  ];
  for (const [change, reason] of invalidChanges) assert.throws(change, refusal(reason));
  assert.deepEqual(access.save(), before);
});

test('saving and restoring AccessControl preserves users, roles and the auth revision', () => {
  const access = withUser();
  access.grantPermission('worker', { key: '\xff\0', rangeEnd: '\0', permType: 2 });
  const restored = new AccessControl(JSON.parse(JSON.stringify(access.save())));
  assert.deepEqual(restored.save(), access.save());
  assert.equal(restored.mayWrite('ann', { key: '\xff\0a', rangeEnd: '' }), true);
});

test('revoking a lease or attaching a key to it requires write permission on all its keys', () => {
  const access = withUser();
  access.grantPermission('worker', {
    key: 'own',
    rangeEnd: '',
    permType: permissionTypes.readWrite,
  });
  const leases = new Leases();
  leases.grant(1n, 60);
  const authorizer = new Authorizer(access, leases, { user: 'ann', since: null });
  const put = {
    key: 'own',
    value: '',
    lease: 1n,
    prevKv: true,
    ignoreValue: false,
    ignoreLease: false,
  };
  leases.move('own', 0n, 1n);
  authorizer.put(put);
  authorizer.writeLease(1n);
  leases.move('other', 0n, 1n);
  assert.throws(() => authorizer.put(put), refusal('permissionDenied'));
  assert.throws(() => authorizer.writeLease(1n), refusal('permissionDenied'));
  assert.throws(() => authorizer.readLease(1n), refusal('permissionDenied'));
});

test("checking the keys of a lease looks up the user's roles once, not once per key", (t) => {
  const access = withUser();
  const permission = { key: 'a', rangeEnd: 'b', permType: permissionTypes.write };
  access.grantPermission('worker', permission);
  const leases = new Leases();
  leases.grant(1n, 60);
  for (let at = 0; at < 100; at++) leases.move(`a${at}`, 0n, 1n);
  const authorizer = new Authorizer(access, leases, { user: 'ann', since: null });
  const isRoot = t.mock.method(access, 'isRoot');
  authorizer.writeLease(1n);
  assert.equal(isRoot.mock.callCount(), 1);
  assert.throws(() => authorizer.readLease(1n), refusal('permissionDenied'));
});
