/** Estimates the disk space needed to keep a replaced or deleted version in the history until it is compacted. */

import type { KeyRange } from './ordered-map.ts';
import { Scan } from './scan.ts';
import type { Steps } from './steps.ts';
import { delimited, type Version, type VersionsView } from './versions.ts';

/**
 * The number of times that deleting a key writes that key to disk: as storage engine tombstones in three maps, in two
 * entries of the `old` map, and in one entry of the `changes` map.
 */
export const keyCopies = 6;

/** The estimated size of a storage engine entry, excluding its key. */
const entryBytes = 45;

/** Estimates the bytes written to move a version into the history. Large values, stored separately, are not copied. */
export const copyBytesOf = ({ key, value }: Pick<Version, 'key' | 'value'>): number =>
  keyCopies * (delimited(key).length + entryBytes) + (typeof value === 'string' ? value.length : 0);

/** The sum of `copyBytesOf` over a range. Stops reading when the sum exceeds `maxBytes`. */
export function* copyBytesIn(
  { live, thresholds }: VersionsView,
  range: KeyRange,
  maxBytes: number = Number.POSITIVE_INFINITY,
): Steps<number> {
  let bytes = 0;
  for (const scan = new Scan(live, thresholds, range); !scan.isAtEnd && bytes <= maxBytes;) {
    for (const [, version] of yield* scan.next()) bytes += copyBytesOf(version);
  }
  return bytes;
}
