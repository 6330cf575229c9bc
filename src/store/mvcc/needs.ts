/** Computes the keys and ranges that commands will read, so that they can be loaded from disk first. */

import { isOneKey, type KeyRange, type Needs, oneKey } from './ordered-map.ts';
import { hasFilter, readsValues } from './ranges.ts';
import {
  type Compare,
  compareTargets,
  type DeleteRequest,
  type Keys,
  type PutRequest,
  type RangeRequest,
  rangeOf,
} from './requests.ts';
import type { VersionNeeds } from './versions.ts';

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
  readonly requestPut?: TouchedByPut | undefined;
  readonly requestDeleteRange?: DeleteRequest | undefined;
  readonly requestTxn?: TouchedByTxn | undefined;
}

export type TouchedByPut = Pick<PutRequest, 'key' | 'prevKv' | 'ignoreValue'>;
export type TouchedByCompare = Pick<Compare, 'key' | 'rangeEnd' | 'target'>;

export interface TouchedByTxn {
  readonly compare: readonly TouchedByCompare[];
  readonly success: readonly Touched[];
  readonly failure: readonly Touched[];
}

interface Found extends Needs {
  readonly keys: Set<string>;
  readonly ranges: KeyRange[];
}

/** The keys that these operations name one by one. */
export function singleKeysOf(operations: readonly Touched[]): KeyRange[] {
  const { keys, ranges } = needsOf(operations, []).live;
  return [...Array.from(keys, oneKey), ...ranges.filter(isOneKey)];
}

/**
 * @param operations none of them reads an earlier revision
 * @param keys more keys whose newest versions are read
 * @param long operations that will be applied in steps, and read their ranges step by step
 */
export function needsOf(
  operations: readonly Touched[],
  keys: Iterable<string>,
  long: readonly Touched[] = [],
): VersionNeeds {
  const live: Found = { keys: new Set(keys), ranges: [] };
  const valued: Found = { keys: new Set(), ranges: [] };
  const addKey = (key: string, hasValue: boolean): void => {
    live.keys.add(key);
    if (hasValue) valued.keys.add(key);
  };
  const addRange = (request: Keys, hasValues: boolean): void => {
    live.ranges.push(rangeOf(request));
    if (hasValues) valued.ranges.push(rangeOf(request));
  };
  const add = (request: Keys, hasValues: boolean): void => {
    // A deletion looks a single key up, also if it is given as a range.
    if (isOneKey(rangeOf(request))) addKey(request.key, hasValues);
    if (request.rangeEnd !== '') addRange(request, hasValues);
  };
  const visit = (operation: Touched, isLong: boolean): void => {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
    if (requestPut !== undefined)
      addKey(requestPut.key, requestPut.prevKv || requestPut.ignoreValue);
    if (requestDeleteRange !== undefined && !isLong)
      add(requestDeleteRange, requestDeleteRange.prevKv);
    if (requestRange !== undefined) {
      if (isOneNewest(requestRange)) addKey(requestRange.key, true);
      else if (!isLong) addRange(requestRange, readsValues(requestRange));
    }
    if (requestTxn === undefined) return;
    for (const comparison of isLong ? [] : requestTxn.compare) {
      add(comparison, comparison.target === compareTargets.value);
    }
    for (const within of [...requestTxn.success, ...requestTxn.failure]) {
      visit(within, isLong);
    }
  };
  for (const operation of operations) visit(operation, false);
  for (const operation of long) visit(operation, true);
  return { live, valued };
}
