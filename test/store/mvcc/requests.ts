/** Requests with defaults for what a test does not mention. */

import type {
  Compare,
  Operation,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../../src/store/mvcc/requests.ts';

export const putOf = (key: string, value = '', more: Partial<PutRequest> = {}): PutRequest => ({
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
