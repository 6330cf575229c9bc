/**
 * `--auto-compaction-mode space`: the history stays until the quota or a disk is nearly full. Then its oldest part is
 * compacted, step by step, until there is enough free space or no history is left.
 *
 * Any member may propose such a compaction, because the leader may use a different `--auto-compaction-mode`. Members
 * that propose one at the same time choose about the same revision.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Log } from '../log/logger.ts';
import type { Member } from '../member/member.ts';
import type { SpaceReports } from '../space/reports.ts';
import type { GarbageCollection } from '../state/garbage-collection.ts';

export interface SpaceCompactionOptions {
  readonly member: Pick<Member, 'machine' | 'hasCaughtUp' | 'thresholds'>;
  readonly garbageCollection: Pick<GarbageCollection, 'collect'>;
  readonly quotaBytes: number;
  readonly disks: Pick<SpaceReports, 'ofQuorum'>;
  readonly clock: Pick<Clock, 'every'>;
  /** Proposes a compaction, and resolves to whether it was applied. */
  readonly compact: (revision: number) => Promise<boolean>;
  readonly log: Log;
}

const pollMs = 1000;

/** The fraction of the quota at which compaction begins. The rest is headroom for writes that arrive meanwhile. */
export const compactionStartFraction = 0.95;

/** The fraction of the history that one compaction drops: proactively, and when a write is waiting for space. */
const stepFractions = { early: 1 / 4, urgent: 1 / 2 } as const;

export class SpaceCompaction {
  readonly #options: SpaceCompactionOptions;
  #step: Promise<void> | null = null;
  /** The database size when the last compaction began. */
  #steppedAtBytes = 0;

  constructor(options: SpaceCompactionOptions) {
    this.#options = options;
    options.clock.every(pollMs, () => {
      if (this.#isNearlyFull) void this.#startStep(stepFractions.early);
    });
  }

  /** Whether a compaction is in progress, or there is history left to compact. */
  get mayHelp(): boolean {
    return this.#step !== null || this.#historyRevisions > 0;
  }

  /** Runs one compaction to make room for a write. Returns null if there is no history left to compact. */
  reclaimSpace(): Promise<void> | null {
    return this.#startStep(stepFractions.urgent);
  }

  get #historyRevisions(): number {
    const { hasCaughtUp, machine } = this.#options.member;
    const { revision, compactRevision } = machine.keys;
    // Do not compact before catching up, because the local state is out of date.
    return hasCaughtUp ? revision - Math.max(1, compactRevision) : 0;
  }

  get #isNearlyFull(): boolean {
    const { member, quotaBytes, disks } = this.#options;
    const { databaseBytes } = member.machine.size;
    if (databaseBytes > compactionStartFraction * quotaBytes) return true;
    const availableBytes = disks.ofQuorum(({ putBytes, reserveBytes, isFreeing }) => {
      // The space that the last compaction has freed takes a while to show on the disk.
      const isLastStepEnough = isFreeing && databaseBytes < this.#steppedAtBytes;
      return isLastStepEnough ? 0 : putBytes - reserveBytes / 2;
    });
    return availableBytes < 0;
  }

  #startStep(fraction: number): Promise<void> | null {
    if (!this.mayHelp) return null;
    this.#step ??= this.#compact(fraction).finally(() => {
      this.#step = null;
    });
    return this.#step;
  }

  async #compact(fraction: number): Promise<void> {
    const { member, garbageCollection, compact, log } = this.#options;
    const { isSizeExact, isDeletionPostponed, databaseBytes } = member.machine.size;
    const newest = member.machine.keys.revision;
    // Do not compact again until the space freed by the previous compaction is known, because that may be enough.
    if (isSizeExact || isDeletionPostponed) {
      member.thresholds.onMode?.('low space triggers a compaction');
      this.#steppedAtBytes = databaseBytes;
      const revision = newest - Math.floor((1 - fraction) * this.#historyRevisions);
      if (await compact(revision))
        log('info', 'compacted the oldest history to free space', { revision });
    }
    await garbageCollection.collect();
  }
}
