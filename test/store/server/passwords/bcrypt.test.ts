/** bcrypt hashes, as etcd stores them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isBcrypt, isBcryptPassword } from '../../../../src/store/server/passwords/bcrypt.ts';
import { hashPassword, isPassword } from '../../../../src/store/server/passwords/passwords.ts';

const hashes = [
  ['', '$2a$06$DCq7YPn5Rq63x1Lad4cll.TV4S6ytwfsfvkgY8jIucDrjc8deX1s.'],
  ['a', '$2a$06$m0CrhHm10qJ3lXRY.5zDGO3rS2KdeeWLuGmsfGlMfOxih58VYVfxe'],
  ['abc', '$2a$06$If6bvum7DFjUnE9p2uDeDu0YHzrHM6tf.iqN8.yx.jNN1ILEf7h0i'],
  ['U*U', '$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW'],
] as const;

test('a password matches only its own bcrypt hash', async () => {
  for (const [password, hash] of hashes) {
    assert.ok(isBcrypt(hash));
    assert.equal(await isBcryptPassword(password, hash), true, password);
    assert.equal(await isBcryptPassword(`${password}x`, hash), false, password);
  }
});

test('hashes in other formats, or with an excessive cost, are not accepted as bcrypt', () => {
  const [[, hash]] = hashes;
  for (const other of ['', 'scrypt:14:a:b', hash.slice(1), hash.replace('$06$', '$31$')]) {
    assert.equal(isBcrypt(other), false, other);
  }
});

test('new hashes use bcrypt with a cost of at least 10, unless bcrypt would truncate the password', async () => {
  const hash = await hashPassword('secret');
  assert.match(hash, /^\$2a\$10\$/);
  assert.ok(await isPassword('secret', hash));
  assert.match(await hashPassword('secret', 4), /^\$2a\$10\$/);
  assert.match(await hashPassword('secret', 11), /^\$2a\$11\$/);
  const long = await hashPassword('x'.repeat(73));
  assert.match(long, /^scrypt:/);
  assert.ok(await isPassword('x'.repeat(73), long));
  assert.equal(await isPassword('x'.repeat(72), long), false);
});

test('no password matches the hash of an unknown user', async () => {
  assert.equal(await isPassword('', ''), false);
});
