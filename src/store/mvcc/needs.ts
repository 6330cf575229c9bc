/** What commands will read, for versions that are not all in memory. */

import type { KeyRange, Needs } from './ordered-map.ts';
import { hasFilter } from './ranges.ts';
import { type Keys, type RangeRequest, rangeOf } from './requests.ts';
import { oldRange, type VersionNeeds } from './versions.ts';

/** Whether this is the newest version of a single key, with nothing else to look at. */
export const isOneNewest = (request: RangeRequest): boolean =>
  request.rangeEnd === '' &&
  request.revision <= 0 &&
  !hasFilter(request) &&
  !request.countOnly &&
  !request.keysOnly;

/** The part of an operation that tells which keys it touches. */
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
 * @param keys whose newest versions are read in addition
 * @param long operations that will be carried out in steps, and read their ranges in each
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
