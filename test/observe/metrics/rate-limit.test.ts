import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rateLimited } from '../../../src/observe/metrics/rate-limit.ts';
import { text } from '../../../src/observe/metrics/routes.ts';

const request = { query: new URLSearchParams(), origin: '' };

test('a rate-limited route rejects a flood of requests for large replies until its tokens refill', async () => {
  let nowMs = 0;
  const route = rateLimited(
    () => text(200, 'x'.repeat(4 * 1024 * 1024)),
    () => nowMs,
  );
  const statuses: number[] = [];
  for (let count = 0; count < 5; count++) statuses.push((await route(request)).status);
  assert.deepEqual(statuses, [200, 200, 200, 200, 429]);
  nowMs = 1000;
  assert.equal((await route(request)).status, 200);
});

test('a rate-limited route limits the number of concurrent requests', async () => {
  const route = rateLimited(() => new Promise(() => {}));
  for (let count = 0; count < 8; count++) void route(request);
  assert.equal((await route(request)).status, 429);
});
