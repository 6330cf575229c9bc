/** What a crash leaves of data that was written and not synced. */

import { nextFraction, nextInteger, type Random } from '../../../raft/index.ts';

export interface Survival {
  /** How many of the changes of names survive, from the first on. */
  names(changes: number): number;
  /**
   * How many of the bytes written to a file survive, from the first on; null when each sector
   * survives or is lost independently.
   */
  bytes(written: number): number | null;
  /** How many of the writes to a sector have reached it, from the first on. */
  sector(writes: number): number;
}

export const nothingSurvives: Survival = { names: () => 0, bytes: () => 0, sector: () => 0 };

const same = (count: number): number => count;

export const allSurvives: Survival = { names: same, bytes: same, sector: same };

/** The chances for data that was written and not synced. */
export interface SurvivalChances {
  /** The chance that all is lost. */
  readonly lostWrites: number;
  /** If not all is lost: the chance that random sectors survive, instead of the first ones. */
  readonly looseSectors: number;
}

export function drawSurvival(random: Random, chances: SurvivalChances): Survival {
  const upTo = (count: number): number => nextInteger(random, 0, count + 1);
  const { lostWrites, looseSectors } = chances;
  if (nextFraction(random) < lostWrites) return nothingSurvives;
  return {
    names: upTo,
    bytes: (written) => (nextFraction(random) < looseSectors ? null : upTo(written)),
    sector: upTo,
  };
}
