/** Compares the database size with the quota. admission.ts refuses the puts. */

import type { Member } from '../member/member.ts';
import type { SpaceReports } from '../space/reports.ts';
import type { SpaceCompaction } from './space-compaction.ts';

export class Quota {
  /** How large the database may become. */
  readonly bytes: number;
  /** What has last happened to the alarm NOSPACE: a refused put has raised it, or a client has disarmed it. */
  alarm: 'raised' | 'disarmed' | null = null;
  /** Null if the member does not compact for space. */
  readonly history: SpaceCompaction | null;
  readonly #member: Pick<Member, 'machine' | 'hasCaughtUp'>;
  readonly #disks: Pick<SpaceReports, 'isShort'>;

  constructor(
    member: Pick<Member, 'machine' | 'hasCaughtUp'>,
    bytes: number,
    disks: Pick<SpaceReports, 'isShort'>,
    history: SpaceCompaction | null = null,
  ) {
    this.#member = member;
    this.bytes = bytes;
    this.#disks = disks;
    this.history = history;
  }

  /** A client has disarmed the alarm. Commands from before the start say nothing about the present. */
  noteDisarmed(): void {
    if (this.#member.hasCaughtUp) this.alarm = 'disarmed';
  }

  get isExceeded(): boolean {
    const { databaseBytes, isDeletionPostponed } = this.#member.machine.size;
    // A postponed deletion waits for a compaction, which needs a new revision.
    return databaseBytes > this.bytes && !isDeletionPostponed;
  }

  /** Whether the quota is exceeded, and stays so until a person acts. */
  get isUsedUp(): boolean {
    return this.isExceeded && !this.history?.mayHelp;
  }

  /** Whether the disks of a quorum are full, and stay so until a person acts. */
  get areDisksFull(): boolean {
    return this.#disks.isShort && !this.history?.mayHelp;
  }

  /** Whether puts are refused. */
  get isFull(): boolean {
    return this.isUsedUp || this.areDisksFull;
  }

  /**
   * Whether a wait would change nothing about the size. It is too high until garbage collection has found out how much
   * the last compaction has freed. Calls wait for that, so that all members answer alike.
   */
  get isSettled(): boolean {
    return this.#member.machine.size.isSizeExact && this.isExceeded === this.isUsedUp;
  }
}
