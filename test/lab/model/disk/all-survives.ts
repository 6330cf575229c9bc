import type { Survival } from '../../../../src/lab/model/disk/survival.ts';

const same = (count: number): number => count;

/** A crash that loses nothing. */
export const allSurvives: Survival = { names: same, bytes: same, sector: same };
