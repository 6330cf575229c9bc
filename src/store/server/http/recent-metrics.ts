/** Keeps the last few minutes of some metrics, so that the web page can draw its plots as soon as it opens. */

import { randomUUID } from 'node:crypto';
import type { CollectedFamily, Registry } from '../../../observe/metrics/index.ts';
import type {
  Counts,
  HistogramName,
  MetricsSample,
  Recent,
  ValueName,
} from '../../../observe/pages/store-recent.ts';
import type { Clock } from '../../../replica/index.ts';

const sampleIntervalMs = 1000;
const maxSamples = 300;

/** A metric family, and a label filter for the samples to sum. */
type MetricSource = readonly [family: string, isMeant?: (labels: readonly string[]) => boolean];

type CallLabels = readonly string[];

const hasOneOf =
  (...names: string[]) =>
  (call: CallLabels): boolean =>
    call.some((label) => names.includes(label));
const isRead = hasOneOf('Range', 'RangeStream');
const isWrite = hasOneOf('Put', 'Txn', 'DeleteRange', 'LeaseGrant', 'LeaseRevoke');
const isOk = hasOneOf('OK');

const handled = 'grpc_server_handled_total';
const handling = 'grpc_server_handling_seconds';

const values: { readonly [name in ValueName]: MetricSource } = {
  reads: [handled, (call) => isRead(call) && isOk(call)],
  writes: [handled, (call) => isWrite(call) && isOk(call)],
  failures: [handled, (call) => (isRead(call) || isWrite(call)) && !isOk(call)],
  processorSeconds: ['process_cpu_seconds_total'],
  residentBytes: ['process_resident_memory_bytes'],
  keys: ['raftwright_keys'],
  revision: ['etcd_debugging_mvcc_current_revision'],
  stateBytes: ['etcd_mvcc_db_total_size_in_use_in_bytes'],
  quotaBytes: ['etcd_server_quota_backend_bytes'],
  watches: ['raftwright_watches'],
  leases: ['raftwright_leases'],
};

const histograms: { readonly [name in HistogramName]: MetricSource } = {
  readSeconds: [handling, isRead],
  writeSeconds: [handling, isWrite],
  syncSeconds: ['raft_wal_fsync_duration_seconds'],
};

const families: ReadonlySet<string> = new Set(
  [...Object.values(values), ...Object.values(histograms)].map(([family]) => family),
);

export class RecentMetrics {
  readonly #registry: Registry;
  readonly #clock: Pick<Clock, 'now' | 'every'>;
  readonly #incarnation = randomUUID();
  readonly #bounds: { [name: string]: readonly number[] } = {};
  readonly #samples: MetricsSample[] = [];

  constructor(registry: Registry, clock: Pick<Clock, 'now' | 'every'>) {
    this.#registry = registry;
    this.#clock = clock;
  }

  /** Records a sample each second, until the clock's timers end. */
  start(): void {
    this.#clock.every(sampleIntervalMs, () => this.#sample());
  }

  /** Returns the samples after `atMs`, or all of them if the reader last saw another incarnation of this member. */
  samplesAfter(incarnation: string | null, atMs: number): Recent {
    const moments = this.#samples.filter(
      (sample) => incarnation !== this.#incarnation || sample.atMs > atMs,
    );
    return {
      incarnation: this.#incarnation,
      nowMs: this.#clock.now(),
      bounds: this.#bounds,
      moments,
    };
  }

  #sample(): void {
    const collected = new Map(this.#registry.collect(families).map((one) => [one.name, one]));
    const sums: { [name: string]: number } = {};
    for (const [name, [family, matches]] of Object.entries(values)) {
      const sum = sumOf(collected.get(family), matches);
      if (sum !== null) sums[name] = sum;
    }
    const counts: { [name: string]: Counts } = {};
    for (const [name, [family, matches = () => true]] of Object.entries(histograms)) {
      const found = collected.get(family);
      if (found?.type !== 'histogram') continue;
      const matching = found.samples.filter(({ labels }) => matches(labels));
      this.#bounds[name] = found.upperBounds;
      counts[name] = Array.from({ length: found.upperBounds.length + 1 }, (_, at) =>
        matching.reduce(
          (sum, { cumulativeCounts, count }) => sum + (cumulativeCounts[at] ?? count),
          0,
        ),
      );
    }
    this.#samples.push({ atMs: this.#clock.now(), values: sums, histograms: counts });
    if (this.#samples.length > maxSamples) this.#samples.shift();
  }
}

/** Sums a metric's matching samples. Without samples, a gauge yields null and a counter yields 0. */
function sumOf(
  family: CollectedFamily | undefined,
  matches: MetricSource[1] = () => true,
): number | null {
  if (family === undefined || family.type === 'histogram') return null;
  if (family.type === 'gauge' && family.samples.length === 0) return null;
  return family.samples.reduce(
    (sum, { labels, value }) => (matches(labels) ? sum + value : sum),
    0,
  );
}
