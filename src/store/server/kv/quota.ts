/** Compares the database size with the quota. If the quota is exceeded, admission.ts rejects puts. */

import type { Member } from '../member/member.ts';
import type { SpaceReports } from '../space/reports.ts';
import type { SpaceCompaction } from './space-compaction.ts';

export class Quota {
  /** The maximum database size. */
  readonly bytes: number;
  /** The last change of the NOSPACE alarm: a refused put has raised it, or a client has disarmed it. */
  alarm: 'raised' | 'disarmed' | null = null;
  /** Null unless the member compacts the history automatically when space runs low. */
  readonly spaceCompaction: SpaceCompaction | null;
  readonly #member: Pick<Member, 'machine' | 'hasCaughtUp'>;
  readonly #disks: Pick<SpaceReports, 'isShort'>;

  constructor(
    member: Pick<Member, 'machine' | 'hasCaughtUp'>,
    bytes: number,
    disks: Pick<SpaceReports, 'isShort'>,
    spaceCompaction: SpaceCompaction | null = null,
  ) {
    this.#member = member;
    this.bytes = bytes;
    this.#disks = disks;
    this.spaceCompaction = spaceCompaction;
  }

  /** Records that a client has disarmed the alarm. Ignored during log replay. */
  recordDisarmed(): void {
    if (this.#member.hasCaughtUp) this.alarm = 'disarmed';
  }

  get isExceeded(): boolean {
    const { databaseBytes, isDeletionPostponed } = this.#member.machine.size;
    // Allow puts while a deferred range deletion is pending: its space is freed only by a compaction at a later
    // revision.
    return databaseBytes > this.bytes && !isDeletionPostponed;
  }

  /** Whether the quota is exceeded, and stays so until an operator acts. */
  get isUsedUp(): boolean {
    return this.isExceeded && !this.spaceCompaction?.mayHelp;
  }

  /** Whether the disks of a quorum are full, and stay so until an operator acts. */
  get areDisksFull(): boolean {
    return this.#disks.isShort && !this.spaceCompaction?.mayHelp;
  }

  /** Whether puts are refused. */
  get isFull(): boolean {
    return this.isUsedUp || this.areDisksFull;
  }

  /**
   * Whether the database size is final. After a compaction, the size is overestimated until garbage collection has
   * measured how much was freed. Calls wait for the final size, so that all members give the same response.
   */
  get isSettled(): boolean {
    return this.#member.machine.size.isSizeExact && this.isExceeded === this.isUsedUp;
  }
}
