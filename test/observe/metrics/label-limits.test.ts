import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { samplesOf } from './samples.ts';

const help = 'Something worth knowing.';
const refusedMetric = 'metrics_label_combinations_refused_total';

test('a metric at its cardinality limit rejects and counts new label values, and keeps old ones', () => {
  const registry = new Registry({ combinationsMax: 2 });
  const received = registry.counter({ name: 'received_total', help, labels: ['type'] });
  received.labels('read').inc();
  received.labels('write').inc();
  assert.deepEqual(samplesOf(registry, refusedMetric), []);

  received.labels('made up').inc(5);
  received.labels('made up too').inc(5);
  received.labels('read').inc();

  assert.deepEqual(samplesOf(registry, 'received_total'), ['read: 2', 'write: 1']);
  assert.deepEqual(samplesOf(registry, refusedMetric), ['received_total: 2']);
});

test('the cardinality limit defaults to 1,000 label combinations per metric family', () => {
  const registry = new Registry();
  const first = registry.gauge({ name: 'first', help, labels: ['a', 'b'] });
  const second = registry.gauge({ name: 'second', help, labels: ['a'] });
  for (let i = 0; i < 1_001; i++) first.labels('same', String(i)).set(i);
  second.labels('x').set(1);
  assert.equal(samplesOf(registry, 'first').length, 1_000);
  assert.equal(samplesOf(registry, 'second').length, 1);
  assert.deepEqual(samplesOf(registry, refusedMetric), ['first: 1']);
});

test('the cardinality limit also applies to samples collected at scrape time', () => {
  const registry = new Registry({ combinationsMax: 2 });
  registry.collectGauge({ name: 'kv_sizes', help, labels: ['key'] }, () =>
    ['a', 'b', 'c'].map((key) => ({ labels: [key], value: 1 })),
  );
  assert.deepEqual(samplesOf(registry, 'kv_sizes'), ['a: 1', 'b: 1']);
  assert.deepEqual(samplesOf(registry, refusedMetric), ['kv_sizes: 2'], 'counted once per scrape');
});

test('long label values are truncated, and share a series if their prefixes match', () => {
  const registry = new Registry();
  const received = registry.counter({ name: 'received_total', help, labels: ['type'] });
  received.labels(`${'x'.repeat(200)}${'y'.repeat(1e6)}`).inc();
  received.labels(`${'x'.repeat(200)}z`).inc();
  assert.deepEqual(samplesOf(registry, 'received_total'), [`${'x'.repeat(200)}: 2`]);
});

test('label values with the same UTF-8 encoding share a series', () => {
  const registry = new Registry();
  const received = registry.counter({ name: 'received_total', help, labels: ['type'] });
  received.labels('\ud800').inc();
  received.labels('\udfff').inc();
  received.labels('\ufffd').inc();
  assert.deepEqual(samplesOf(registry, 'received_total'), ['\ufffd: 3']);
});
