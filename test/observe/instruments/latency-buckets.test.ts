import assert from 'node:assert/strict';
import { test } from 'node:test';
import { registerNodeMetrics } from '../../../src/maelstrom/node-metrics.ts';
import { linKv } from '../../../src/maelstrom/workloads/lin-kv.ts';
import { registerWalMetrics } from '../../../src/observe/instruments/wal.ts';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { quantileOf } from '../../../src/observe/pages/quantile.ts';

const histograms = [
  'kv_request_duration_seconds',
  'raft_commit_duration_seconds',
  'raft_read_index_duration_seconds',
  'raft_peer_round_trip_time_seconds',
  'raft_tick_delay_seconds',
  'raft_wal_fsync_duration_seconds',
  'raft_wal_write_duration_seconds',
];

function boundsOf(name: string): readonly number[] {
  const registry = new Registry();
  registerNodeMetrics(registry, linKv, '', () => 0);
  registerWalMetrics(registry);
  const [family] = registry.collect(new Set([name]));
  assert.ok(family?.type === 'histogram', name);
  return family.upperBounds;
}

test('the median and p99 of a constant latency from 0.1 ms to 10 s are off by less than a half', () => {
  for (const name of histograms) {
    const bounds = [...boundsOf(name), Number.POSITIVE_INFINITY];
    for (let seconds = 0.0001; seconds <= 10; seconds *= 1.05) {
      const buckets = bounds.map((bound) => [bound, Number(seconds <= bound)] as const);
      for (const quantile of [0.5, 0.99]) {
        const estimate = quantileOf(buckets, quantile) ?? 0;
        assert.ok(
          Math.abs(estimate - seconds) < seconds / 2,
          `${name}: ${estimate} for ${seconds}`,
        );
      }
    }
  }
});
