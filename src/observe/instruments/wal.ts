/** Metrics of a node's write-ahead log. */

import type { Registry } from '../metrics/registry.ts';
import { latencyBuckets } from './latency-buckets.ts';

/** Receives events from the log store and its disk. */
export interface WalObserver {
  /** Called when the log store is created. `usage` returns the WAL's disk usage, or null until the WAL is loaded. */
  onOpen?(usage: () => WalUsage | null): void;
  /** Called when a WAL write is durable, with its size and the durations of the write and the fsync. */
  onPersisted?(bytes: number, writeMs: number, syncMs: number): void;
  /** Crash recovery has discarded a torn write. */
  onRepair?(repair: { readonly kind: 'tornTail' }): void;
}

/** The disk usage of a WAL. */
export interface WalUsage {
  readonly segments: number;
  readonly bytes: number;
}

export function registerWalMetrics(registry: Registry): WalObserver {
  const syncs = registry.histogram({
    name: 'raft_wal_fsync_duration_seconds',
    help: 'Latency of WAL fsyncs, in seconds. Writes are acknowledged only after the fsync, so a slow disk slows the cluster. Normally below 10 ms on an SSD.',
    unit: 'seconds',
    upperBounds: latencyBuckets,
  });
  const writes = registry.histogram({
    name: 'raft_wal_write_duration_seconds',
    help: 'Latency of WAL writes, excluding the fsync, in seconds.',
    unit: 'seconds',
    upperBounds: latencyBuckets,
  });
  const bytes = registry.counter({
    name: 'raft_wal_written_bytes_total',
    help: 'Bytes written to the log.',
    unit: 'bytes',
  });
  let usage: () => WalUsage | null = () => null;
  registry.collectGauge(
    {
      name: 'raft_wal_size_bytes',
      help: "Size of the log's files on disk, in bytes, including space that is reserved for later writes.",
      unit: 'bytes',
    },
    () => usage()?.bytes,
  );
  registry.collectGauge(
    {
      name: 'raft_wal_segments',
      help: 'Number of WAL segment files, including a preallocated one. Normally a few, because old segments are deleted after snapshots.',
    },
    () => usage()?.segments,
  );
  const repairs = registry.counter({
    name: 'raft_wal_repairs_total',
    help: 'Torn writes discarded from the end of the WAL during crash recovery. There is at most one per startup, and it was never acknowledged.',
    labels: ['kind'],
  });
  const tornTails = repairs.labels('torn_tail');
  return {
    onOpen(readUsage) {
      usage = readUsage;
    },
    onPersisted(written, writeMs, syncMs) {
      bytes.inc(written);
      writes.observe(writeMs / 1000);
      syncs.observe(syncMs / 1000);
    },
    onRepair() {
      tornTails.inc();
    },
  };
}
