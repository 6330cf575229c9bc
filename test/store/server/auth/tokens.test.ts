/** How long a member accepts a simple token. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/testbed/virtual-clock.ts';
import { Tokens } from '../../../../src/store/server/auth/tokens.ts';

test('a token ends when it has not been used for its time to live', async () => {
  const clock = new VirtualClock();
  const tokens = new Tokens(clock, 1000);
  const used = tokens.addLocal({ user: 'anna', since: 1 }, 1);
  const unused = tokens.addLocal({ user: 'ben', since: 1 }, 1);
  await clock.advance(999);
  assert.equal(tokens.find(used)?.user, 'anna');
  await clock.advance(999);
  assert.equal(tokens.find(unused), undefined);
  assert.equal(tokens.find(used)?.user, 'anna');
  await clock.advance(1000);
  assert.equal(tokens.find(used), undefined);
});
