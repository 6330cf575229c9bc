/** The space that a change needs for the version that it replaces. Only a compaction gives it back. */

import type { KeyRange } from './ordered-map.ts';
import { Scan } from './scan.ts';
import type { Steps } from './steps.ts';
import { delimited, type Version, type VersionsView } from './versions.ts';

/** A deleted key leaves three maps by a tombstone. It also gets two entries in `old`, and one in `changes`. */
export const keyCopies = 6;

/** What an entry takes besides its key. */
const entryBytes = 45;

/** A value that is kept apart stays where it is. */
export const copyBytesOf = ({ key, value }: Pick<Version, 'key' | 'value'>): number =>
  keyCopies * (delimited(key).length + entryBytes) + (typeof value === 'string' ? value.length : 0);

/** The sum for a range. It stops reading when that exceeds `mostBytes`. */
export function* copyBytesIn(
  { live, thresholds }: VersionsView,
  range: KeyRange,
  mostBytes: number = Number.POSITIVE_INFINITY,
): Steps<number> {
  let bytes = 0;
  for (const scan = new Scan(live, thresholds, range); !scan.isAtEnd && bytes <= mostBytes; ) {
    for (const [, version] of yield* scan.next()) bytes += copyBytesOf(version);
  }
  return bytes;
}
