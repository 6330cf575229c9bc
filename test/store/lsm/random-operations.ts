/** Generates random keys, values, changes and ranges for engine tests. */

import type { Rng } from '../../../src/lab/model/rng.ts';
import type { StringChange, StringRange } from './reference-engine.ts';

/** Draws from a small key space, so that keys are overwritten and deleted. Keys have long prefixes and odd bytes. */
export function randomKey(rng: Rng): string {
  const number = rng.below(400);
  const group = ['/registry/pods/default/', '', '\xff', 'a\0'][number % 4];
  return `${group}${String(number).padStart(rng.below(2) * 6, '0')}`;
}

export function randomValue(rng: Rng): string {
  const length = rng.below(20) === 0 ? 5000 : rng.below(200);
  return String.fromCharCode(rng.below(256)).repeat(length);
}

export function randomChanges(rng: Rng): StringChange[] {
  return Array.from({ length: rng.below(12) }, () => [
    randomKey(rng),
    rng.below(4) === 0 ? undefined : randomValue(rng),
  ]);
}

export function randomRange(rng: Rng): StringRange {
  const to = rng.below(4) === 0 ? null : randomKey(rng);
  return { from: rng.below(4) === 0 ? '' : randomKey(rng), to };
}
