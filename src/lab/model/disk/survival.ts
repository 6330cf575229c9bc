/** Decides which unsynced data survives a crash. */

import type { Rng } from '../rng.ts';

export interface Survival {
  /** Returns how many of the unsynced directory changes survive a crash, counted from the oldest. */
  names(changes: number): number;
  /**
   * Returns how many of a file's unsynced bytes survive a crash, counted from the first byte written. Null means that
   * each sector survives or is lost independently.
   */
  bytes(written: number): number | null;
  /** Returns how many of the unsynced writes to one sector survive a crash, counted from the oldest. */
  sector(writes: number): number;
}

export const nothingSurvives: Survival = { names: () => 0, bytes: () => 0, sector: () => 0 };

/** The probabilities that decide how much unsynced data survives a crash. */
export interface SurvivalChances {
  /** The probability that all unsynced data is lost. */
  readonly lostWrites: number;
  /** The probability that the unsynced data that survives is a random set of sectors instead of a prefix. */
  readonly looseSectors: number;
}

export function randomSurvival(rng: Rng, chances: SurvivalChances): Survival {
  const upTo = (count: number): number => rng.below(count + 1);
  const { lostWrites, looseSectors } = chances;
  if (rng.chance(lostWrites)) return nothingSurvives;
  return {
    names: upTo,
    bytes: (written) => (rng.chance(looseSectors) ? null : upTo(written)),
    sector: upTo,
  };
}
