/** Computes the keys and ranges that commands will read, so that they can be loaded from disk first. */

import type { KeyRange, Needs } from './ordered-map.ts';
import { hasFilter } from './ranges.ts';
import { type Keys, type RangeRequest, rangeOf } from './requests.ts';
import { oldRange, type VersionNeeds } from './versions.ts';

/** Whether a request reads only the newest version of a single key, without other options. */
export const isOneNewest = (request: RangeRequest): boolean =>
  request.rangeEnd === '' &&
  request.revision <= 0 &&
  !hasFilter(request) &&
  !request.countOnly &&
  !request.keysOnly;

/** The fields of an operation that determine which keys it touches. */
export interface Touched {
  readonly requestRange?: RangeRequest | undefined;
  readonly requestPut?: { readonly key: string } | undefined;
  readonly requestDeleteRange?: Keys | undefined;
  readonly requestTxn?: TouchedByTxn | undefined;
}

export interface TouchedByTxn {
  readonly compare: readonly Keys[];
  readonly success: readonly Touched[];
  readonly failure: readonly Touched[];
}

interface Found extends Needs {
  readonly keys: Set<string>;
  readonly ranges: KeyRange[];
}

/**
 * @param keys more keys whose newest versions are read
 * @param long operations that will be applied in steps, and read their ranges step by step
 */
export function needsOf(
  operations: readonly Touched[],
  keys: Iterable<string>,
  long: readonly Touched[] = [],
): VersionNeeds {
  const live: Found = { keys: new Set(keys), ranges: [] };
  const old: Found = { keys: new Set(), ranges: [] };
  const add = (request: Keys): void => {
    if (request.rangeEnd === '') live.keys.add(request.key);
    else live.ranges.push(rangeOf(request));
  };
  const visit = (operation: Touched, isLong: boolean): void => {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
    if (requestPut !== undefined) live.keys.add(requestPut.key);
    if (requestDeleteRange !== undefined && !isLong) add(requestDeleteRange);
    if (requestRange !== undefined) {
      if (isOneNewest(requestRange)) live.keys.add(requestRange.key);
      else if (!isLong) live.ranges.push(rangeOf(requestRange));
      if (requestRange.revision > 0 && !isLong) old.ranges.push(oldRange(rangeOf(requestRange)));
    }
    if (requestTxn === undefined) return;
    for (const comparison of requestTxn.compare) {
      if (comparison.rangeEnd === '' || !isLong) add(comparison);
    }
    for (const within of [...requestTxn.success, ...requestTxn.failure]) {
      visit(within, isLong);
    }
  };
  for (const operation of operations) visit(operation, false);
  for (const operation of long) visit(operation, true);
  return { live, old };
}
