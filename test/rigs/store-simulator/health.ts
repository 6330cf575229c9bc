/** Tracks the corruption injected into one member's files, and checks the member's reaction. */

import type { FileCorruption } from './corrupt-file.ts';
import { dayMs, type World } from './world.ts';

/** The daily limit of automatic repairs, as documented in docs/store/corruption.md. */
const maxRepairsPerDay = 3;

export class Health {
  /**
   * True once the member has joined. Corruption or data loss resets it until the member is a voter or learner again.
   */
  isHealthy = false;
  /** Whether the member has ever joined the cluster with its current data directory. */
  hasJoined = false;
  /**
   * When the member first reported its current corruption, or null if it has reported none since it was last intact.
   */
  reportedMs: number | null = null;
  readonly #name: string;
  readonly #world: World;
  /** Injected corruptions that may still be present, because neither a repair nor a clean scrub has followed them. */
  #corruptions: (FileCorruption & { readonly atMs: number })[] = [];
  /** How many scrubs have found all files intact since the last injected fault. */
  #scrubs = 0;
  /** The wall-clock times of the member's repairs. */
  #repairTimes: number[] = [];
  #hasDiverged = false;
  /** Whether a quarantine has begun, and has not finished. */
  isQuarantining = false;

  constructor(name: string, world: World) {
    this.#name = name;
    this.#world = world;
  }

  get isCorrupted(): boolean {
    return this.#corruptions.length > 0 || this.#hasDiverged;
  }

  get wasRepaired(): boolean {
    return this.#repairTimes.length > 0;
  }

  get hasReachedRepairLimit(): boolean {
    const recent = this.#repairTimes.filter((ms) => this.#world.timeOfDayMs - ms < dayMs - 1000);
    return recent.length >= maxRepairsPerDay;
  }

  /**
   * Returns a corruption injected at or before `sinceMs` that the member is certain to detect if it verifies its files.
   */
  certainCorruption(sinceMs: number): FileCorruption | undefined {
    return this.#corruptions.find(({ atMs, isCertain }) => atMs <= sinceMs && isCertain());
  }

  recordCorruption(corruption: FileCorruption): void {
    this.#world.log(corruption.text);
    this.#corruptions.push({ ...corruption, atMs: this.#world.clock.now() });
    this.#scrubs = 0;
    this.isHealthy = false;
  }

  /** Records that a key was changed on this member only. File checksums cannot detect such a divergence. */
  recordDivergence(): void {
    this.#world.log(`a key of ${this.#name} is corrupted`);
    this.#hasDiverged = true;
    this.#world.hasDivergence = true;
    this.isHealthy = false;
  }

  recordWipe(): void {
    this.#corruptions = [];
    this.#repairTimes = [];
    this.isQuarantining = false;
    this.hasJoined = false;
    this.isHealthy = false;
  }

  markHealthy(): void {
    this.#world.log(`${this.#name} is healthy`);
    this.isHealthy = true;
    this.hasJoined = true;
    this.reportedMs = null;
  }

  /**
   * Records a scrub (a checksum scan of all files) that found no corruption. The first scrub after a corruption is
   * ignored, because it may have started earlier.
   *
   * @param isBehind whether the member may be receiving a snapshot
   */
  recordScrub(isBehind: boolean): void {
    if (isBehind && this.#corruptions.some(({ isReceived }) => isReceived)) return;
    if (++this.#scrubs < 2) return;
    const missed = this.certainCorruption(this.#world.clock.now());
    if (missed) this.#world.fail('a scrub detects all corruption', missed.text);
    this.#corruptions = [];
  }

  /** @param isRewritten whether the member has already rewritten the file */
  recordCorruptionReport(text: string, isRewritten = false): void {
    if (!this.isCorrupted)
      this.#world.fail('no intact member reports corruption', `${this.#name}: ${text}`);
    // An earlier clean scrub has missed this corruption, for example in a table that was not open yet.
    if (!isRewritten) this.#scrubs = 0;
    this.isHealthy = false;
    this.reportedMs ??= this.#world.clock.now();
  }

  /**
   * Runs `quarantine`, which moves the member's corrupted files aside, and records the repair. The member counts as
   * corrupted until that completes, because a crash would leave its directory incomplete.
   */
  async trackRepair<Result>(quarantine: () => Promise<Result>): Promise<Result> {
    const world = this.#world;
    if (this.hasReachedRepairLimit)
      world.fail('a member repairs itself at most three times a day', this.#name);
    this.recordCorruption({
      text: `${this.#name} begins to quarantine its files`,
      isCertain: () => false,
    });
    const [earlier, timeOfDayMs] = [this.#corruptions.length, world.timeOfDayMs];
    this.isQuarantining = true;
    const result = await quarantine();
    this.isQuarantining = false;
    this.#corruptions = this.#corruptions.filter(
      ({ isInPlace }, position) => position >= earlier || isInPlace?.(),
    );
    this.#hasDiverged = false;
    this.#repairTimes.push(timeOfDayMs);
    return result;
  }
}
