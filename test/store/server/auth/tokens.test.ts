/** How long a member accepts a simple token. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { AccessControl } from '../../../../src/store/mvcc/access.ts';
import { maxTokens, newSecret, Tokens } from '../../../../src/store/server/auth/tokens.ts';

test('a simple token expires when it has been unused for its TTL', async () => {
  const clock = new VirtualClock();
  const tokens = new Tokens(clock, 1000);
  const used = tokens.addLocal({ user: 'anna', since: 1 }, 1, newSecret(randomBytes));
  const unused = tokens.addLocal({ user: 'ben', since: 1 }, 1, newSecret(randomBytes));
  await clock.advance(999);
  assert.equal(tokens.find(used)?.user, 'anna');
  await clock.advance(999);
  assert.equal(tokens.find(unused), undefined);
  assert.equal(tokens.find(used)?.user, 'anna');
  await clock.advance(1000);
  assert.equal(tokens.find(used), undefined);
});

test('expired and invalidated tokens are freed even without further logins', async () => {
  const clock = new VirtualClock();
  const tokens = new Tokens(clock, 1000);
  const access = new AccessControl();
  for (const user of ['anna', 'ben', 'carl']) {
    access.addUser(user, 'password');
    tokens.addLocal(
      { user, since: access.user(user).since },
      access.revision,
      newSecret(randomBytes),
    );
  }
  const countValid = (): number => {
    tokens.deleteInvalid(access);
    return tokens.size;
  };
  assert.equal(countValid(), 3);
  access.changePassword('ben', 'another');
  assert.equal(countValid(), 2);
  access.deleteUser('carl');
  assert.equal(countValid(), 1);
  await clock.advance(1000);
  assert.equal(countValid(), 0);
});

test('the least recently used tokens are evicted at the token limit', () => {
  const tokens = new Tokens(new VirtualClock(), 1000);
  const [used = '', unused = ''] = ['anna', 'ben'].map((user) =>
    tokens.addLocal({ user, since: 1 }, 1, newSecret(randomBytes)),
  );
  tokens.find(used);
  for (let at = 1; at < maxTokens; at++) tokens.add({ user: 'carl', since: 1, digest: `${at}` }, 1);
  assert.deepEqual(
    [tokens.size, tokens.find(used)?.user, tokens.find(unused)],
    [maxTokens, 'anna', undefined],
  );
});
