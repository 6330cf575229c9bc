/** Request builders with defaults for omitted fields. */

import type { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import { everything, type KeyRange } from '../../../src/store/mvcc/ordered-map.ts';
import { readRange } from '../../../src/store/mvcc/ranges.ts';
import type {
  Compare,
  Operation,
  PutRequest,
  RangeRequest,
  RangeResult,
  TxnRequest,
} from '../../../src/store/mvcc/requests.ts';
import { runSync } from '../../../src/store/mvcc/steps.ts';
import type { Views } from '../../../src/store/mvcc/versions.ts';

export type TextPut = PutRequest & { readonly value: string };

export const putOf = (key: string, value = '', more: Partial<TextPut> = {}): TextPut => ({
  key,
  value,
  lease: 0n,
  prevKv: false,
  ignoreValue: false,
  ignoreLease: false,
  ...more,
});

export const rangeOf = (
  key: string,
  rangeEnd = '',
  more: Partial<RangeRequest> = {},
): RangeRequest => ({
  key,
  rangeEnd,
  limit: 0,
  revision: 0,
  sortOrder: 0,
  sortTarget: 0,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
  ...more,
});

export const operationOf = (more: Partial<Operation>): Operation => ({
  requestRange: undefined,
  requestPut: undefined,
  requestDeleteRange: undefined,
  requestTxn: undefined,
  ...more,
});

export const compareOf = (key: string, more: Partial<Compare>): Compare => ({
  key,
  rangeEnd: '',
  result: 0,
  target: 0,
  version: undefined,
  createRevision: undefined,
  modRevision: undefined,
  value: undefined,
  lease: undefined,
  ...more,
});

export const txnOf = (more: Partial<TxnRequest>): TxnRequest => ({
  compare: [],
  success: [],
  failure: [],
  ...more,
});

/** Executes a range request synchronously. The keyspace must be in memory. */
export const rangeIn = (keyspace: Keyspace, request: RangeRequest): RangeResult =>
  runSync(readRange(keyspace.view(), request));

/** Returns the number of entries that are physically stored in one of a keyspace's maps. */
export const countIn = (
  { versions }: Keyspace,
  map: keyof Views,
  range: KeyRange = everything,
): number => versions.view()[map].count(range) as number;
