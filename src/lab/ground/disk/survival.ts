/** Decides which unsynced data survives a crash. */

import { nextFraction, nextInteger, type Random } from '../../../raft/index.ts';

export interface Survival {
  /** The length of the surviving prefix of directory changes. */
  names(changes: number): number;
  /** The length of the surviving prefix of written bytes; null if each sector survives or is lost independently. */
  bytes(written: number): number | null;
  /** The length of the surviving prefix of writes to one sector. */
  sector(writes: number): number;
}

export const nothingSurvives: Survival = { names: () => 0, bytes: () => 0, sector: () => 0 };

const same = (count: number): number => count;

export const allSurvives: Survival = { names: same, bytes: same, sector: same };

/** The probabilities that decide how much unsynced data survives a crash. */
export interface SurvivalChances {
  /** The probability that all unsynced data is lost. */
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
