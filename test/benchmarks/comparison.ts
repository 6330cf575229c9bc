/** Runs two programs in turns, and compares the medians of their results. */

import { formatNumber, median } from './benchmark.ts';

export interface Metric {
  /** What is measured, with its unit. */
  readonly name: string;
  readonly digits: number;
  readonly better: 'higher' | 'lower';
}

/** The values of one metric, one for each round. */
export interface Samples {
  readonly own: readonly number[];
  readonly peer: readonly number[];
}

/** Runs each program once per round. They take turns to go first, so that a drift in the machine's speed favours neither. */
export async function alternate<Results>(
  rounds: number,
  run: (side: keyof Samples, round: number) => Promise<Results>,
): Promise<Record<keyof Samples, Results[]>> {
  const results: Record<keyof Samples, Results[]> = { own: [], peer: [] };
  for (let round = 1; round <= rounds; round++) {
    const sides = round % 2 === 1 ? (['own', 'peer'] as const) : (['peer', 'own'] as const);
    for (const side of sides) results[side].push(await run(side, round));
  }
  return results;
}

/** Formats both medians and their ratio, which is above 1 if raftwright is better. */
export function comparisonCells({ digits, better }: Metric, samples: Samples): string[] {
  const [own, peer] = [median(samples.own), median(samples.peer)];
  const ratio = better === 'higher' ? own / peer : peer / own;
  return [formatNumber(own, digits), formatNumber(peer, digits), formatNumber(ratio, 2)];
}
