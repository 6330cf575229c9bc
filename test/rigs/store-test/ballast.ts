/** Ballast: the large values with which the `space` fault fills disks. */

import { createHash } from 'node:crypto';

/**
 * The key prefix for the values that fill disks. It sorts before all other keys, so other clients' range reads do not
 * include it.
 */
export const ballastPrefix = 'ballast/';

/** Replaces a large disk-filling value by its hash, because the test could not keep all such values in memory. */
export function digestIfBallast<Value extends string | null>(
  key: string,
  value: Value,
): Value | string {
  if (value === null || !key.startsWith(ballastPrefix)) return value;
  return `the value with the SHA-1 ${createHash('sha1').update(value).digest('hex')}`;
}
