/**
 * Reports a disk that is slow or stalls. A leader whose disk stalls hands over leadership, so that the cluster does not
 * depend on it.
 */

import type { Clock, Replica } from '../../../replica/index.ts';
import type { DiskObserver } from '../../../storage/index.ts';
import type { Log } from '../log/logger.ts';
import type { Problems } from '../log/problems.ts';

const lookMs = 250;

/** This many checks in a row without progress count as a stall. */
const looks = 6;

/** A sync that takes at least this long is slow. In milliseconds. */
const slowMs = 100;

/** The disk is slow after this many slow syncs in a row. Single ones also come from a busy process. */
const slowSyncs = 10;

/** The problem ends after this time without a sign of it, so that a disk that stalls again and again is one problem. */
const calmMs = 10_000;

export interface DiskWatchOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly problems: Problems;
}

export class DiskWatch {
  readonly #options: DiskWatchOptions;
  /** The slow syncs since the last quick one. */
  #slowCount = 0;
  #slowSumMs = 0;
  #lastSignMs = 0;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
  }

  /** An observer for the disk of the log, which passes each event on to `other`. */
  observing(other: DiskObserver): DiskObserver {
    return {
      onPersisted: (bytes, writeMs, syncMs) => {
        other.onPersisted?.(bytes, writeMs, syncMs);
        this.#noteSync(writeMs + syncMs);
      },
    };
  }

  begin(replica: Pick<Replica<never, never, never>, 'status' | 'transferLeadership'>): void {
    const { clock, log, problems } = this.#options;
    let seen = 0;
    let stalledLooks = 0;
    clock.every(lookMs, () => {
      const { durableIndex, lastIndex, role, membership } = replica.status();
      const isWaiting = lastIndex > durableIndex && durableIndex === seen;
      seen = durableIndex;
      stalledLooks = isWaiting ? stalledLooks + 1 : 0;
      if (clock.now() - this.#lastSignMs >= calmMs) problems.set('disk', null);
      if (stalledLooks < looks) return;
      this.#report(`a write to the log has stalled for ${(stalledLooks * lookMs) / 1000} s`);
      // Retry periodically, because no other voter may have been ready.
      if (role !== 'leader' || membership.voters.length < 2 || stalledLooks % looks !== 0) return;
      if (stalledLooks === looks) log('info', 'leadership is handed over, because the disk stalls');
      void replica.transferLeadership();
    });
  }

  #noteSync(ms: number): void {
    if (ms < slowMs) {
      this.#slowCount = 0;
      this.#slowSumMs = 0;
      return;
    }
    this.#slowSumMs += ms;
    if (++this.#slowCount < slowSyncs) return;
    const meanMs = Math.round(this.#slowSumMs / this.#slowCount);
    this.#report(`the last ${this.#slowCount} syncs of the log took ${meanMs} ms on average`);
  }

  #report(cause: string): void {
    const { clock, problems } = this.#options;
    this.#lastSignMs = clock.now();
    problems.set('disk', {
      what: 'the disk is slow',
      cause,
      remedy:
        'look for other users of the disk ("iostat -x 1") and for its errors ("dmesg"), or move the data directory to an SSD of its own',
    });
  }
}
