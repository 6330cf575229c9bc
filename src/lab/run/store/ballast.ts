/** Ballast: the large values with which the `space` fault fills disks. */

import { createHash } from 'node:crypto';

/** Ballast keys sort before all others, so they are outside the ranges of other clients. */
export const ballastPrefix = 'ballast/';

/** Shortens a ballast value for the test's records, because all ballast would not fit in memory. */
export function digestIfBallast<Value extends string | null>(
  key: string,
  value: Value,
): Value | string {
  if (value === null || !key.startsWith(ballastPrefix)) return value;
  return `the value with the SHA-1 ${createHash('sha1').update(value).digest('hex')}`;
}
