/** The flags that choose the seeds of simulations. */

import { randomInt } from 'node:crypto';
import { UsageError } from '../../cli/exit-status.ts';
import { integerFlag } from '../../cli/flags.ts';
import { maxSeed } from '../simulate/raft/simulate.ts';

export function parseSeeds(
  seed: string | undefined,
  seeds: string | undefined,
): { readonly from: number; readonly to: number } {
  if (seed !== undefined && seeds !== undefined) {
    throw new UsageError('--seed and --seeds are mutually exclusive');
  }
  if (seeds === undefined) {
    const only = seed === undefined ? randomInt(2 ** 31) : integerFlag('seed', seed, 0, maxSeed);
    return { from: only, to: only };
  }
  // A single number N means 1..N.
  const range = /^[0-9]+$/.test(seeds) ? `1..${seeds}` : seeds;
  const [first, last, ...more] = range.split('..');
  if (first === undefined || last === undefined || more.length > 0) {
    throw new UsageError(`--seeds must be a range such as 1..1000, or a number: ${seeds}`);
  }
  const from = integerFlag('seeds', first, 0, maxSeed);
  return { from, to: integerFlag('seeds', last, from, maxSeed) };
}
