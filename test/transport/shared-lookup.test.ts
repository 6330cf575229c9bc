/** Attempts to connect while a name server is slow. */

import assert from 'node:assert/strict';
import type { LookupFunction } from 'node:net';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { sharedLookup } from '../../src/transport/tcp/shared-lookup.ts';

function slowServer() {
  const time = { ms: 0 };
  const asked: Parameters<LookupFunction>[2][] = [];
  const answers: unknown[] = [];
  const lookup = sharedLookup(
    (_host, _options, callback) => void asked.push(callback),
    () => time.ms,
  );
  const attempt = (host = 'a'): void =>
    lookup(host, {}, (error, address) => void answers.push(error?.message ?? address));
  return { time, asked, answers, attempt };
}

test('attempts share the lookup of their name, and a failure is not remembered', () => {
  const { time, asked, answers, attempt } = slowServer();
  for (const host of ['a', 'a', 'b']) attempt(host);
  assert.equal(asked.length, 2);
  time.ms = 5000;
  asked[0]?.(new Error('not found'), '');
  assert.deepEqual(answers, ['not found', 'not found']);
  attempt();
  assert.equal(asked.length, 3);
});

test('an address that came too late serves the next attempt, but a name can still move', async () => {
  const { time, asked, answers, attempt } = slowServer();
  attempt();
  time.ms = 5000;
  asked[0]?.(null, '10.0.0.1', 4);
  time.ms = 9999;
  attempt();
  await setImmediate();
  assert.deepEqual([answers, asked.length], [['10.0.0.1', '10.0.0.1'], 1]);
  time.ms = 10_000;
  attempt();
  assert.equal(asked.length, 2);
});
