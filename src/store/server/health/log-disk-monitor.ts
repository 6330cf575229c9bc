/** Measures the WAL disk: its fsync latency, and how it compares with the disks of the majority. */

import type { DiskObserver } from '../../../persistence/index.ts';
import type { RaftStatus } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Report } from '../../api/doctor.ts';

/** The number of recent samples to keep. */
const maxSamples = 128;

/** Syncs older than this are ignored. In milliseconds. */
const sampleWindowMs = 5 * 60_000;

export const pollMs = 250;

/**
 * The disk counts as slow after `syncs` consecutive fsyncs that each take at least `ms`. A single slow fsync is not
 * enough, because CPU load can also cause one.
 */
const slowThresholds = { syncs: 10, ms: 50 };

/** A log write counts as stalled after this many milliseconds. */
const stallMs = 1500;

/**
 * How much slower than the majority a disk must be to count as behind. Even an equally fast disk can take twice as long
 * for an entry that just missed an fsync.
 */
const slowdownFactor = 4;

/** The disk counts as slow for this long after the last symptom, so that repeated stalls form one condition. */
const recoveryMs = 10_000;

/** An entry that is not yet durable locally. Times are counted in polls, so process pauses are excluded. */
interface PendingEntry {
  readonly index: number;
  localMs: number;
  /** How long the entry waited until it was committed. */
  majorityMs: number;
}

export class LogDiskMonitor {
  /** Whether this disk is stalling while a majority of the voters write the same entries several times faster. */
  isBehindMajority = false;
  #behindAtMs = Number.NEGATIVE_INFINITY;
  #stalledAtMs = Number.NEGATIVE_INFINITY;
  #waiting: PendingEntry[] = [];
  #slowSyncs = 0;
  #lastSymptom: { readonly cause: string; readonly atMs: number } | null = null;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #durationsMs = new Float64Array(maxSamples);
  readonly #endedMs = new Float64Array(maxSamples).fill(Number.NEGATIVE_INFINITY);
  #next = 0;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** Returns an observer that records each fsync and forwards it to `other`. */
  wrapObserver(other: DiskObserver): Required<DiskObserver> {
    return {
      onPersisted: (bytes, writeMs, syncMs) => {
        this.#durationsMs[this.#next] = writeMs + syncMs;
        this.#endedMs[this.#next] = this.#clock.now();
        this.#next = (this.#next + 1) % maxSamples;
        this.#slowSyncs = writeMs + syncMs < slowThresholds.ms ? 0 : this.#slowSyncs + 1;
        if (this.#slowSyncs >= slowThresholds.syncs) {
          const lastMs = Math.round(writeMs + syncMs);
          this.#recordSymptom(
            `${this.#slowSyncs} consecutive log fsyncs were slow, and the last took ${lastMs} ms`,
          );
        }
        other.onPersisted?.(bytes, writeMs, syncMs);
      },
    };
  }

  /** Samples the progress of the log. Must be called every `pollMs`. */
  poll(
    { lastIndex, durableIndex, commitIndex, leaderCommit }: RaftStatus,
    electionMs: number,
  ): void {
    const waiting = this.#waiting.filter(({ index }) => index > durableIndex && index <= lastIndex);
    const isNew = lastIndex > (waiting.at(-1)?.index ?? durableIndex);
    if (isNew && waiting.length < maxSamples)
      waiting.push({ index: lastIndex, localMs: 0, majorityMs: 0 });
    this.#waiting = waiting;
    const localMs = waiting[0]?.localMs ?? 0;
    for (const entry of waiting) {
      entry.localMs += pollMs;
      if (entry.index > Math.max(commitIndex, leaderCommit)) entry.majorityMs += pollMs;
    }
    const limits = waiting.map(({ majorityMs }) => slowdownFactor * majorityMs);
    this.isBehindMajority = localMs >= Math.max(stallMs, electionMs, ...limits);
    if (this.isBehindMajority) this.#behindAtMs = this.#clock.now();
    if (localMs < stallMs) return;
    this.#stalledAtMs = this.#clock.now();
    this.#recordSymptom(`a write to the log has stalled for ${localMs / 1000} s`);
  }

  #recordSymptom(cause: string): void {
    this.#lastSymptom = { cause, atMs: this.#clock.now() };
  }

  /** Whether this disk has stalled recently, while the disks of a majority of the voters were about as slow. */
  get isStallShared(): boolean {
    const sinceMs = this.#clock.now() - recoveryMs;
    return this.#stalledAtMs > sinceMs && this.#behindAtMs <= sinceMs;
  }

  /** Why the disk counts as slow, or null. */
  get slownessCause(): string | null {
    return this.#lastSymptom && this.#clock.now() - this.#lastSymptom.atMs < recoveryMs
      ? this.#lastSymptom.cause
      : null;
  }

  /** Summarizes recent fsync latencies. The cumulative metrics would hide a disk that has only recently become slow. */
  summary(): Pick<Report, 'syncCount' | 'usualSyncMicros' | 'slowSyncMicros'> {
    const sinceMs = this.#clock.now() - sampleWindowMs;
    const recent = this.#durationsMs.filter((_, at) => (this.#endedMs[at] ?? 0) > sinceMs).sort();
    // Round the rank down, so that a single outlier does not determine the quantile.
    const quantile = (fraction: number): number =>
      Math.ceil(1000 * (recent[Math.floor((recent.length - 1) * fraction)] ?? 0));
    return {
      syncCount: recent.length,
      usualSyncMicros: quantile(0.5),
      slowSyncMicros: quantile(0.99),
    };
  }
}
