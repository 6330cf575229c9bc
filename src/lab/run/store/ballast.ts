/** The large values by which the fault `space` fills disks. */

import { createHash } from 'node:crypto';

/** These keys sort before all others, so no range of another client has them. */
export const ballastPrefix = 'ballast/';

/** What the test keeps of a value. It could not keep all ballast in its memory. */
export function kept<Value extends string | null>(key: string, value: Value): Value | string {
  if (value === null || !key.startsWith(ballastPrefix)) return value;
  return `the value with the SHA-1 ${createHash('sha1').update(value).digest('hex')}`;
}
