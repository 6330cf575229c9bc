import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { Registry } from '../../../../src/observe/metrics/index.ts';
import { RecentMetrics } from '../../../../src/store/server/http/recent-metrics.ts';
import { registerStoreMetrics } from '../../../../src/store/server/maintenance/metrics.ts';

test('a member keeps five minutes of metric samples, and returns only those that the reader lacks', async () => {
  const [registry, clock] = [new Registry(), new VirtualClock()];
  const { calls } = registerStoreMetrics(registry, '1', clock);
  registry.collectGauge({ name: 'costly', help: 'The page does not show it.' }, () => ++readings);
  let readings = 0;
  const call = (method: string, code: number): void =>
    calls.onStarted?.(`/etcdserverpb.KV/${method}`, { kind: 'unary', handle() {} })(code, 1);
  const recent = new RecentMetrics(registry, clock);
  recent.start();
  await clock.advance(400_000);
  const { incarnation, nowMs, moments } = recent.samplesAfter(null, 0);
  assert.equal(moments.length, 300);

  for (const method of ['Range', 'Range', 'Put']) call(method, 0);
  call('Txn', 14);
  await clock.advance(1000);

  const [only, ...others] = recent.samplesAfter(incarnation, nowMs).moments;
  assert.deepEqual(others, []);
  assert.deepEqual([only?.values.reads, only?.values.writes, only?.values.failures], [2, 1, 1]);
  assert.equal(only?.histograms.writeSeconds?.at(-1), 2);
  assert.equal(recent.samplesAfter('an earlier incarnation', nowMs).moments.length, 300);
  assert.equal(readings, 0);
});
