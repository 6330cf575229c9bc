/** Tracks the damage to one member's files, and checks the member's reaction. */

import type { Harm } from './harm.ts';
import { dayMs, type World } from './world.ts';

/** The limit that docs/store/damage.md promises. */
const healingsPerDay = 3;

export class Health {
  /** False until the member has joined, and from each damage or loss until it is back in its role. */
  isWhole = false;
  /** Whether the member has been whole at some time since it got its directory. */
  hasJoined = false;
  /** When the member first reported damage since it was last intact. */
  reportedMs: number | null = null;
  readonly #name: string;
  readonly #world: World;
  /** The damage in files that are not set aside, and that no scrub has passed. */
  #harms: (Harm & { readonly atMs: number })[] = [];
  /** How many scrubs have found all files intact since the last damage. */
  #scrubs = 0;
  /** The times of day of the member's healings. */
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

  /** Damage that any check of the files since `sinceMs` must have found. */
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
    this.#world.tell(`a key of ${this.#name} is damaged`);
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
    this.#world.tell(`${this.#name} is whole`);
    this.isWhole = true;
    this.hasJoined = true;
    this.reportedMs = null;
  }

  /** Records a clean scrub. The first does not count, because it may have begun before the damage. */
  noteScrub(): void {
    if (++this.#scrubs < 2) return;
    const missed = this.certainHarm(this.#world.clock.now());
    if (missed) this.#world.break('a scrub finds all damage', missed.text);
    this.#harms = [];
  }

  noteReport(text: string): void {
    if (!this.isHarmed)
      this.#world.break('no intact member is called damaged', `${this.#name}: ${text}`);
    this.isWhole = false;
    this.reportedMs ??= this.#world.clock.now();
  }

  /**
   * Runs and tracks the step that sets damaged files aside. If the process ends first, the directory is left
   * incomplete.
   */
  async follow<Result>(settingAside: () => Promise<Result>): Promise<Result> {
    const world = this.#world;
    if (this.hasHealedTooOften) world.break('a member heals three times a day', this.#name);
    this.noteHarm({ text: `${this.#name} begins to set its files aside`, isCertain: () => false });
    const [earlier, timeOfDayMs] = [this.#harms.length, world.timeOfDayMs];
    const result = await settingAside();
    this.#harms.splice(0, earlier);
    this.#hasOtherKeys = false;
    this.#healings.push(timeOfDayMs);
    return result;
  }
}
