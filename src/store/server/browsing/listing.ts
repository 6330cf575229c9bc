/** Lists keys as a paginated directory tree, and lists the versions of a key. */

import { realLoop } from '../../../replica/event-loop.ts';
import type {
  Excerpt,
  HistoryResponse,
  ListRequest,
  ListResponse,
  ListRow,
} from '../../api/browsing.ts';
import { afterPrefix } from '../../api/prefix.ts';
import { type KeyRange, oneKey } from '../../mvcc/ordered-map.ts';
import type { RangeState } from '../../mvcc/ranges.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import { findPair } from '../../mvcc/values.ts';
import { lengthOf, oldRange } from '../../mvcc/versions.ts';
import { sharedPauses } from '../pauses.ts';
import { copyString, PairCursor } from './pair-cursor.ts';

/**
 * The limits for one page of a key listing: the number of rows, the bytes of key names, and the bytes of values read.
 */
const pageLimits = { rows: 100, nameBytes: 256 * 1024, valueBytes: 32 * 1024 * 1024 };

const maxVersions = 50;

/** The maximum length of a value's preview in a key listing, and in a key's history. */
const excerptBytes = { list: 80, history: 2000 };

/**
 * Lists one page of the keys and folders under a prefix.
 *
 * @param readable the key ranges that the user may read, sorted and disjoint
 */
export async function listKeys(
  { live, values }: RangeState,
  readable: readonly KeyRange[],
  { prefix, from }: ListRequest,
): Promise<Omit<ListResponse, 'header'>> {
  const pause = sharedPauses(realLoop);
  const rows: ListRow[] = [];
  let [nameBytes, valueBytes] = [0, 0];
  let rest = intersect(readable, { from: from > prefix ? from : prefix, to: afterPrefix(prefix) });
  for (let range = rest.shift(); range !== undefined; range = rest.shift()) {
    const cursor = new PairCursor(live, range, pause);
    for (let kv = await cursor.next(); kv !== undefined; kv = await cursor.next()) {
      const isFull = nameBytes >= pageLimits.nameBytes || valueBytes >= pageLimits.valueBytes;
      if (isFull || rows.length === pageLimits.rows) return { rows, next: kv.key };
      valueBytes += lengthOf(kv.value);
      // A key's leading slash is not treated as a folder separator.
      const folder = kv.key.slice(0, kv.key.indexOf('/', prefix.length || 1) + 1);
      nameBytes += (folder || kv.key).length;
      if (folder === '') {
        rows.push({
          name: kv.key,
          newest: excerptOf(await findPair(values, kv), excerptBytes.list),
          keys: 0,
        });
        continue;
      }
      const end = afterPrefix(folder) ?? '';
      let keys = 0;
      for (const part of intersect(readable, { from: folder, to: end }))
        keys += await live.count(part);
      rows.push({ name: copyString(folder), newest: undefined, keys });
      rest = intersect([range, ...rest], { from: end, to: null });
      break;
    }
  }
  return { rows, next: '' };
}

/** Intersects each of `ranges` with `outer`, and drops the empty results. */
function intersect(ranges: readonly KeyRange[], outer: KeyRange): KeyRange[] {
  return ranges
    .map(({ from, to }) => ({
      from: from > outer.from ? from : outer.from,
      to: to === null || (outer.to !== null && outer.to < to) ? outer.to : to,
    }))
    .filter(({ from, to }) => to === null || from < to);
}

export async function listVersions(
  { live, old, values, compactRevision }: RangeState,
  key: string,
): Promise<Omit<HistoryResponse, 'header'>> {
  const range = oneKey(key);
  const oldVersions = new PairCursor(old, oldRange(range), sharedPauses(realLoop), true);
  const versions: Excerpt[] = [];
  let kv = (await live.read(range, 1))[0]?.[1] ?? (await oldVersions.next());
  for (; kv !== undefined; kv = await oldVersions.next()) {
    // Stop at the compacted revision. Older versions must not be listed, although they stay in `old` until they are
    // garbage-collected.
    const isOldest = kv.modRevision <= compactRevision;
    if (isOldest && kv.version === 0) break;
    if (versions.length === maxVersions) return { versions, more: true };
    versions.push(excerptOf(await findPair(values, kv), excerptBytes.history));
    if (isOldest) break;
  }
  return { versions, more: false };
}

function excerptOf({ value, version, modRevision, lease }: KeyValue, bytes: number): Excerpt {
  const valueStart = copyString(value.slice(0, bytes));
  return { valueStart, valueBytes: value.length, version, modRevision, lease };
}
