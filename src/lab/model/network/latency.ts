/** How long messages between servers take. */

import type { Rng } from '../rng.ts';

export const latencyDistributions = ['constant', 'uniform', 'exponential'] as const;

export interface Latency {
  readonly meanMs: number;
  readonly distribution: (typeof latencyDistributions)[number];
}

/** One message's delay, in milliseconds. */
export function randomLatencyMs({ meanMs, distribution }: Latency, rng: Rng): number {
  switch (distribution) {
    case 'constant':
      return meanMs;
    case 'uniform':
      return rng.around(meanMs);
    case 'exponential':
      return meanMs * nextExponential(rng);
  }
}

/**
 * An exponentially distributed number of mean 1, computed only by comparisons (von Neumann,
 * "Various techniques used in connection with random digits", 1951). The last digit of a
 * logarithm differs between JavaScript engines, and the same seed must give the same run on all
 * of them.
 */
function nextExponential(rng: Rng): number {
  for (let whole = 0; ; whole++) {
    const first = rng.fraction();
    let last = first;
    let isOdd = true;
    for (;;) {
      const next = rng.fraction();
      if (next >= last) break;
      last = next;
      isOdd = !isOdd;
    }
    if (isOdd) return whole + first;
  }
}
