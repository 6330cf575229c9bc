/** Errors of background tasks, on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { systemCodeOf } from '../../../../src/common/system-remedy.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { realLoop } from '../../../../src/replica/event-loop.ts';
import { TimerScope } from '../../../../src/replica/timer-scope.ts';
import { type HttpOptions, serveHttp } from '../../../../src/store/server/http/http-routes.ts';
import { catchingClock } from '../../../../src/store/server/log/failed-tasks.ts';
import { Problems } from '../../../../src/store/server/log/problems.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import type { HttpExchange } from '../../../../src/store/server/net/http-exchange.ts';
import { GarbageCollection } from '../../../../src/store/server/state/garbage-collection.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';

const failure = (code: string): Error => Object.assign(new Error(`${code}: failed`), { code });

function start() {
  const virtual = new VirtualClock();
  const lines: string[] = [];
  const problems = new Problems(virtual, (_, msg, fields) =>
    lines.push(`${fields?.['cause'] ?? msg}`),
  );
  return { virtual, lines, problems, clock: new TimerScope(catchingClock(virtual, problems)) };
}

test('a background task that throws is logged once, and runs again', async () => {
  const { virtual, lines, problems, clock } = start();
  let runs = 0;
  clock.every(1000, () => {
    if (++runs <= 5) throw failure('EMFILE');
  });
  await virtual.advance(10_000);
  assert.equal(runs, 10);
  assert.match(problems.open[0]?.remedy ?? '', /limit of open files/);
  await virtual.advance(60_000);
  assert.deepEqual(lines, ['EMFILE: failed', 'a problem has ended']);
});

test('a background task whose promise rejects is logged', async () => {
  const { virtual, lines, clock } = start();
  clock.defer(() => Promise.reject(failure('EIO')));
  clock.after(1, () => Promise.reject(new TypeError('a bug')));
  await virtual.advance(10);
  await setImmediate();
  assert.deepEqual(lines, ['EIO: failed', 'a bug']);
});

test('a failed assertion is not classified as a system error', () => {
  assert.equal(systemCodeOf(new assert.AssertionError({ message: 'broken' })), null);
  assert.equal(systemCodeOf(new Error('wrapped', { cause: failure('EIO') })), 'EIO');
});

test('a failed garbage collection pass is logged, and retried without waiting for another compaction', async (context) => {
  const { virtual, lines, clock } = start();
  const machine = new StoreMachine(keyspaceInMemory);
  const { mock } = context.mock.method(machine.keyspace, 'collect');
  mock.mockImplementationOnce(() => {
    throw failure('EIO');
  });
  const garbage = new GarbageCollection({ machine, clock, loop: realLoop });
  garbage.start();
  await garbage.collect();
  await virtual.advance(10_000);
  while (mock.callCount() < 2) await setImmediate();
  assert.deepEqual(lines, ['EIO: failed']);
});

test('an HTTP route that fails still answers its client', async () => {
  const statuses: number[] = [];
  const exchange = {
    verb: 'GET',
    target: '/metrics',
    begin: (status: number) => statuses.push(status),
    write() {},
    end() {},
  };
  const options = { registry: { collect: () => assert.fail('broken') } };
  await assert.rejects(
    serveHttp(options as unknown as HttpOptions, exchange as unknown as HttpExchange),
    /broken/,
  );
  assert.deepEqual(statuses, [500]);
});
