/** How long the recent syncs of the log took. The metrics count since the start, and so hide a disk that has become slow. */

import type { Clock } from '../../../replica/index.ts';
import type { DiskObserver } from '../../../storage/index.ts';
import type { Report } from '../../api/doctor.ts';

/** How many syncs are kept. */
const kept = 128;

/** An older sync says nothing about the disk. In milliseconds. */
const recentMs = 5 * 60_000;

export class SyncTimes {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #tookMs = new Float64Array(kept);
  readonly #endedMs = new Float64Array(kept).fill(Number.NEGATIVE_INFINITY);
  #next = 0;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** An observer that notes each sync here, and passes it on. */
  beside(other: DiskObserver): Required<DiskObserver> {
    return {
      onPersisted: (bytes, writeMs, syncMs) => {
        this.#tookMs[this.#next] = writeMs + syncMs;
        this.#endedMs[this.#next] = this.#clock.now();
        this.#next = (this.#next + 1) % kept;
        other.onPersisted?.(bytes, writeMs, syncMs);
      },
    };
  }

  summary(): Pick<Report, 'syncCount' | 'usualSyncMicros' | 'slowSyncMicros'> {
    const sinceMs = this.#clock.now() - recentMs;
    const recent = this.#tookMs.filter((_, at) => (this.#endedMs[at] ?? 0) > sinceMs).sort();
    // The rank is rounded down, so that a single slow sync does not decide.
    const quantile = (share: number): number =>
      Math.ceil(1000 * (recent[Math.floor((recent.length - 1) * share)] ?? 0));
    return {
      syncCount: recent.length,
      usualSyncMicros: quantile(0.5),
      slowSyncMicros: quantile(0.99),
    };
  }
}
