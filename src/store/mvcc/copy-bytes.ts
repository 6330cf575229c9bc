/** Estimates the disk space needed to keep a replaced or deleted version in the history until it is compacted. */

import type { KeyRange } from './ordered-map.ts';
import { Scan } from './scan.ts';
import type { Steps } from './steps.ts';
import { delimited, type Version, type VersionsView } from './versions.ts';

/** How often a deletion writes the key: a tombstone in three maps, two entries in `old`, and one in `changes`. */
export const keyCopies = 6;

/** The size of an entry without its key. */
const entryBytes = 45;

/** The size of a version's copies. A value that is stored separately is not copied. */
export const copyBytesOf = ({ key, value }: Pick<Version, 'key' | 'value'>): number =>
  keyCopies * (delimited(key).length + entryBytes) + (typeof value === 'string' ? value.length : 0);

/** The sum of `copyBytesOf` over a range. Stops reading when the sum exceeds `maxBytes`. */
export function* copyBytesIn(
  { live, thresholds }: VersionsView,
  range: KeyRange,
  maxBytes: number = Number.POSITIVE_INFINITY,
): Steps<number> {
  let bytes = 0;
  for (const scan = new Scan(live, thresholds, range); !scan.isAtEnd && bytes <= maxBytes; ) {
    for (const [, version] of yield* scan.next()) bytes += copyBytesOf(version);
  }
  return bytes;
}
