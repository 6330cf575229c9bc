/** Tracks the corruption injected into one member's files, and checks the member's reaction. */

import type { Harm } from './harm.ts';
import { dayMs, type World } from './world.ts';

/** The daily limit of automatic repairs, as documented in docs/store/damage.md. */
const healingsPerDay = 3;

export class Health {
  /** False until the member has joined, and after corruption or data loss until it is a voter or learner again. */
  isWhole = false;
  /** Whether the member has been healthy at some time since it got its directory. */
  hasJoined = false;
  /** When the member first reported corruption since it was last intact. */
  reportedMs: number | null = null;
  readonly #name: string;
  readonly #world: World;
  /** Injected faults whose files have been neither quarantined nor verified by a scrub. */
  #harms: (Harm & { readonly atMs: number })[] = [];
  /** How many scrubs have found all files intact since the last injected fault. */
  #scrubs = 0;
  /** The wall-clock times of the member's repairs. */
  #healings: number[] = [];
  #hasOtherKeys = false;

  constructor(name: string, world: World) {
    this.#name = name;
    this.#world = world;
  }

  get isHarmed(): boolean {
    return this.#harms.length > 0 || this.#hasOtherKeys;
  }

  get hasHealed(): boolean {
    return this.#healings.length > 0;
  }

  get hasHealedTooOften(): boolean {
    const recent = this.#healings.filter((ms) => this.#world.timeOfDayMs - ms < dayMs - 1000);
    return recent.length >= healingsPerDay;
  }

  /** Returns an injected fault that any file check since `sinceMs` must have detected. */
  certainHarm(sinceMs: number): Harm | undefined {
    return this.#harms.find(({ atMs, isCertain }) => atMs <= sinceMs && isCertain());
  }

  noteHarm(harm: Harm): void {
    this.#world.tell(harm.text);
    this.#harms.push({ ...harm, atMs: this.#world.clock.now() });
    this.#scrubs = 0;
    this.isWhole = false;
  }

  /** Records that a key was changed at this member only. A scrub cannot detect that. */
  noteOtherKeys(): void {
    this.#world.tell(`a key of ${this.#name} is corrupted`);
    this.#hasOtherKeys = true;
    this.isWhole = false;
  }

  noteWipe(): void {
    this.#harms = [];
    this.#healings = [];
    this.hasJoined = false;
    this.isWhole = false;
  }

  noteWhole(): void {
    this.#world.tell(`${this.#name} is healthy`);
    this.isWhole = true;
    this.hasJoined = true;
    this.reportedMs = null;
  }

  /** Records a clean scrub. The first does not count, because it may have begun before the corruption. */
  noteScrub(): void {
    if (++this.#scrubs < 2) return;
    const missed = this.certainHarm(this.#world.clock.now());
    if (missed) this.#world.break('a scrub detects all corruption', missed.text);
    this.#harms = [];
  }

  noteReport(text: string): void {
    if (!this.isHarmed)
      this.#world.break('no intact member reports corruption', `${this.#name}: ${text}`);
    this.isWhole = false;
    this.reportedMs ??= this.#world.clock.now();
  }

  /**
   * Runs and tracks the quarantine of corrupted files. If the process dies first, the directory is left incomplete.
   */
  async follow<Result>(settingAside: () => Promise<Result>): Promise<Result> {
    const world = this.#world;
    if (this.hasHealedTooOften)
      world.break('a member repairs itself at most three times a day', this.#name);
    this.noteHarm({ text: `${this.#name} begins to quarantine its files`, isCertain: () => false });
    const [earlier, timeOfDayMs] = [this.#harms.length, world.timeOfDayMs];
    const result = await settingAside();
    this.#harms.splice(0, earlier);
    this.#hasOtherKeys = false;
    this.#healings.push(timeOfDayMs);
    return result;
  }
}
