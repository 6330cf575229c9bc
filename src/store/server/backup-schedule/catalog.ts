/**
 * Tracks this cluster's backups in the backup directory: which are intact, how old they are, and which to delete.
 */

import { join } from 'node:path';
import { systemCodeOf } from '../../../common/system-remedy.ts';
import type { Clock } from '../../../replica/index.ts';
import type { NamedBackup } from '../backup/names.ts';
import { type BackupDirectory, nullIfMissing } from './backup-directory.ts';

/** An unchanged backup is verified again after this time, in milliseconds. */
const reverifyAfterMs = 24 * 3_600_000;

/** The tolerated clock skew, in milliseconds. A backup whose timestamp is further in the future has an unknown age. */
const maxClockSkewMs = 1000;

interface Entry extends NamedBackup {
  /** When the backup was taken, on the member's monotonic clock. Minus infinity if unknown. */
  readonly takenAtMs: number;
  /**
   * The result of this member's last checksum verification, or null if there was none. An unverified backup is assumed
   * to be valid, because the member that wrote it has verified it. `isValid` is null after an I/O error.
   */
  check: {
    readonly fingerprint: string;
    readonly atMs: number;
    readonly isValid: boolean | null;
  } | null;
}

export interface CatalogOptions {
  readonly directory: BackupDirectory;
  readonly clock: Pick<Clock, 'now'>;
  readonly timeOfDayMs: () => number;
  /**
   * Called periodically while a backup is verified. It may return a promise to throttle the work, or throw to abort.
   */
  readonly pause: () => Promise<void> | null;
}

const isCorrupt = ({ check }: Entry): boolean => check?.isValid === false;

export class Catalog {
  readonly #options: CatalogOptions;
  /** The backups in the directory, newest first. */
  #entries: Entry[] = [];
  /**
   * The last time that the directory contained no draft (unfinished backup). Any backup that appears later must have
   * been started after this time.
   */
  #lastWithoutDraftMs: number | null = null;

  constructor(options: CatalogOptions) {
    this.#options = options;
  }

  /** The newest backup, even if it is corrupt. */
  get newest(): NamedBackup | undefined {
    return this.#entries[0];
  }

  /** The age of the newest valid backup, in milliseconds. Infinite if there is none, or its age is unknown. */
  get ageMs(): number {
    const takenAtMs = this.#entries.find(({ check }) => check === null || check.isValid)?.takenAtMs;
    return this.#options.clock.now() - (takenAtMs ?? Number.NEGATIVE_INFINITY);
  }

  /** The paths of the backups that failed checksum verification. */
  get damaged(): string[] {
    const { path } = this.#options.directory;
    return this.#entries.filter(isCorrupt).map(({ name }) => join(path, name));
  }

  /**
   * Updates the catalog from a directory listing.
   *
   * @param backups the backups in the directory, newest first
   * @param hasNoDrafts whether no other member has an unfinished backup in the directory
   */
  update(backups: readonly NamedBackup[], hasNoDrafts: boolean): void {
    const known = new Map(this.#entries.map((entry) => [entry.name, entry]));
    this.#entries = backups.map(
      (backup) =>
        known.get(backup.name) ?? { ...backup, takenAtMs: this.#takenAtMsOf(backup), check: null },
    );
    if (hasNoDrafts) this.#lastWithoutDraftMs = this.#options.clock.now();
  }

  /** Converts the file name's timestamp to the monotonic clock once, so that later clock jumps have no effect. */
  #takenAtMsOf({ timeMs, number }: NamedBackup): number {
    const { clock, timeOfDayMs } = this.#options;
    const nowMs = clock.now();
    const ageMs = timeOfDayMs() - timeMs;
    const fromNameMs = nowMs - Math.max(0, ageMs);
    // A new backup must have been started after the last directory listing that showed no draft (unfinished backup).
    // Its timestamp may be earlier if the writing member's clock is wrong.
    if (this.#lastWithoutDraftMs !== null && number > (this.newest?.number ?? 0))
      return Math.max(fromNameMs, this.#lastWithoutDraftMs);
    return ageMs < -maxClockSkewMs ? Number.NEGATIVE_INFINITY : fromNameMs;
  }

  /** Records a backup that this member has just taken and verified. */
  async add(backup: NamedBackup, takenAtMs: number): Promise<void> {
    const { directory, clock } = this.#options;
    const fingerprint = (await directory.fingerprint(backup.name)) ?? '';
    this.#entries.unshift({
      ...backup,
      takenAtMs,
      check: { fingerprint, atMs: clock.now(), isValid: true },
    });
  }

  /** Verifies backups from newest to oldest, stopping at the first valid one. */
  async checkNewest(): Promise<void> {
    for (const entry of this.#entries) if (await this.#isValid(entry)) return;
  }

  /** Deletes the backups older than the newest `keep` valid ones. Resolves to the deleted names. */
  async prune(keep: number): Promise<string[]> {
    const { directory } = this.#options;
    if (this.#entries.length <= keep) return [];
    const kept: Entry[] = [];
    const old: Entry[] = [];
    for (const entry of this.#entries) {
      // Keep an older backup that has a higher revision than the newest one. That happens after a member's data
      // directory was rolled back, and the older backup may be the only copy of the lost writes.
      if (entry.revision > (kept[0] ?? entry).revision) continue;
      if (kept.length === keep) old.push(entry);
      else if (await this.#isValid(entry)) kept.push(entry);
    }
    // Make the newer backups durable before deleting old ones: another member may not have fsynced its rename yet.
    if (old.length > 0) await directory.syncDirectory();
    for (const { name } of old) await directory.remove(name);
    this.#entries = this.#entries.filter((entry) => !old.includes(entry));
    return old.map(({ name }) => name);
  }

  async #isValid(entry: Entry): Promise<boolean> {
    const { directory, clock, pause } = this.#options;
    const { name, check } = entry;
    const fingerprint = await directory.fingerprint(name);
    if (fingerprint === null) return false;
    if (
      check?.fingerprint === fingerprint &&
      check.isValid !== null &&
      clock.now() - check.atMs < reverifyAfterMs
    )
      return check.isValid;
    const isValid = await directory
      .isIntact(name, pause)
      .catch((error) => (systemCodeOf(error) === 'EIO' ? null : nullIfMissing(error)));
    entry.check = { fingerprint, atMs: clock.now(), isValid };
    return isValid === true;
  }
}
