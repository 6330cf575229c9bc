/**
 * A member's list of its cluster's backups in the directory: which are intact, how old they are, and which to delete.
 */

import { join } from 'node:path';
import { systemCodeOf } from '../../../common/system-remedy.ts';
import type { Clock } from '../../../replica/index.ts';
import type { NamedBackup } from '../backup/names.ts';
import { type BackupDirectory, nullIfGone } from './backup-directory.ts';

/** An unchanged backup is verified again after this time, in milliseconds. */
const reverifyAfterMs = 24 * 3_600_000;

/** The tolerated clock skew, in milliseconds. A backup whose timestamp is further in the future has an unknown age. */
const maxClockSkewMs = 1000;

interface Entry extends NamedBackup {
  /** When the backup was taken, on the member's monotonic clock. Minus infinity if unknown. */
  readonly takenMs: number;
  /**
   * Null until this member verifies the backup. Until then it counts as good, because the member that wrote it verified
   * it. `isGood` is null after an I/O error.
   */
  check: { readonly stamp: string; readonly atMs: number; readonly isGood: boolean | null } | null;
}

export interface CatalogOptions {
  readonly directory: BackupDirectory;
  readonly clock: Pick<Clock, 'now'>;
  readonly timeOfDayMs: () => number;
  /** Called between steps, and may wait or throw. */
  readonly pause: () => Promise<void> | null;
}

const isDamaged = ({ check }: Entry): boolean => check?.isGood === false;

export class Catalog {
  readonly #options: CatalogOptions;
  /** Sorted from newest to oldest. */
  #entries: Entry[] = [];
  /** When the directory was last seen without a draft. A backup that appears afterwards was started after this time. */
  #lastWithoutDraftMs: number | null = null;

  constructor(options: CatalogOptions) {
    this.#options = options;
  }

  /** The newest backup, even if it is damaged. */
  get newest(): NamedBackup | undefined {
    return this.#entries[0];
  }

  /** The age of the newest good backup, in milliseconds. Infinite if there is none, or its age is unknown. */
  get ageMs(): number {
    const takenMs = this.#entries.find(({ check }) => check === null || check.isGood)?.takenMs;
    return this.#options.clock.now() - (takenMs ?? Number.NEGATIVE_INFINITY);
  }

  /** The paths of the backups that have failed their check. */
  get damaged(): string[] {
    const { path } = this.#options.directory;
    return this.#entries.filter(isDamaged).map(({ name }) => join(path, name));
  }

  /**
   * Records a listing of the directory.
   *
   * @param backups the newest first
   * @param isQuiet whether the directory has no draft of another member
   */
  update(backups: readonly NamedBackup[], isQuiet: boolean): void {
    const known = new Map(this.#entries.map((entry) => [entry.name, entry]));
    this.#entries = backups.map(
      (backup) =>
        known.get(backup.name) ?? { ...backup, takenMs: this.#takenMs(backup), check: null },
    );
    if (isQuiet) this.#lastWithoutDraftMs = this.#options.clock.now();
  }

  /** Converts the file name's timestamp to the monotonic clock once, so that later clock jumps have no effect. */
  #takenMs({ timeMs, number }: NamedBackup): number {
    const { clock, timeOfDayMs } = this.#options;
    const nowMs = clock.now();
    const ageMs = timeOfDayMs() - timeMs;
    const namedMs = nowMs - Math.max(0, ageMs);
    // This member has seen the backup appear, so it is recent, whatever its author's clock says.
    if (this.#lastWithoutDraftMs !== null && number > (this.newest?.number ?? 0))
      return Math.max(namedMs, this.#lastWithoutDraftMs);
    return ageMs < -maxClockSkewMs ? Number.NEGATIVE_INFINITY : namedMs;
  }

  /** Notes a backup that this member has just taken and verified. */
  async add(backup: NamedBackup, takenMs: number): Promise<void> {
    const { directory, clock } = this.#options;
    const stamp = (await directory.stamp(backup.name)) ?? '';
    this.#entries.unshift({
      ...backup,
      takenMs,
      check: { stamp, atMs: clock.now(), isGood: true },
    });
  }

  /** Verifies backups from newest to oldest, stopping at the first good one. */
  async checkNewest(): Promise<void> {
    for (const entry of this.#entries) if (await this.#isGood(entry)) return;
  }

  /** Deletes the backups older than the newest `keep` good ones. Resolves to the deleted names. */
  async prune(keep: number): Promise<string[]> {
    const { directory } = this.#options;
    if (this.#entries.length <= keep) return [];
    const kept: Entry[] = [];
    const old: Entry[] = [];
    for (const entry of this.#entries) {
      // After a member's directory was rolled back, an earlier backup may be the last copy of some writes.
      if (entry.revision > (kept[0] ?? entry).revision) continue;
      if (kept.length === keep) old.push(entry);
      else if (await this.#isGood(entry)) kept.push(entry);
    }
    // Another member may have renamed its new backup without having fsynced the directory yet.
    if (old.length > 0) await directory.syncDirectory();
    for (const { name } of old) await directory.remove(name);
    this.#entries = this.#entries.filter((entry) => !old.includes(entry));
    return old.map(({ name }) => name);
  }

  async #isGood(entry: Entry): Promise<boolean> {
    const { directory, clock, pause } = this.#options;
    const { name, check } = entry;
    const stamp = await directory.stamp(name);
    if (stamp === null) return false;
    if (
      check?.stamp === stamp &&
      check.isGood !== null &&
      clock.now() - check.atMs < reverifyAfterMs
    )
      return check.isGood;
    const isGood = await directory
      .isIntact(name, pause)
      .catch((error) => (systemCodeOf(error) === 'EIO' ? null : nullIfGone(error)));
    entry.check = { stamp, atMs: clock.now(), isGood };
    return isGood === true;
  }
}
