/**
 * Tests the locks and semaphores that coordinate concurrent faults, so that a majority keeps its data and no fault
 * starves.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realClock } from '../../../src/replica/index.ts';
import { MemberLocks, Permits } from './fault-locks.ts';

const never = (): boolean => false;

test('MemberLocks does not list members as free while a fault waits for them', async () => {
  const memberLocks = new MemberLocks(['n1', 'n2', 'n3'], realClock);
  const releaseFirst = memberLocks.acquireFree(['n1']);
  const waiting = memberLocks.acquire(['n1', 'n2'], never);
  releaseFirst();
  assert.deepEqual(memberLocks.free, ['n3']);
  (await waiting)?.();
  assert.deepEqual(memberLocks.free, ['n1', 'n2', 'n3']);
});

test('the Permits semaphore serves waiters in FIFO order, and a cancelled waiter does not block the others', async () => {
  const permits = new Permits(1, realClock);
  const releaseFirst = await permits.acquire(never);
  let polls = 0;
  const cancelled = permits.acquire(() => polls++ > 0);
  const order: string[] = [];
  const others = ['second', 'third'].map(async (name) => {
    const release = await permits.acquire(never);
    order.push(name);
    release?.();
  });
  assert.equal(await cancelled, null);
  assert.equal(order.length, 0);
  releaseFirst?.();
  await Promise.all(others);
  assert.deepEqual(order, ['second', 'third']);
});
