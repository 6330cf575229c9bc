/** The requests to a keyspace, and their results. Keys and values are byte strings: see ordered-map.ts. */

import { type KeyRange, oneKey } from './ordered-map.ts';

export interface KeyValue {
  readonly key: string;
  readonly value: string;
  /** The revision of the put that created the key. */
  readonly createRevision: number;
  /** The revision of the last put. */
  readonly modRevision: number;
  /** The number of puts since the key was created. */
  readonly version: number;
  /** The key's lease; 0 for none. */
  readonly lease: bigint;
}

/** A key range. An empty `rangeEnd` means `key` alone, and a zero byte means all keys from `key` on. */
export interface Keys {
  readonly key: string;
  readonly rangeEnd: string;
}

/** How a range is sorted. The numbers are those of etcd's API. */
export const sortOrders = { none: 0, ascend: 1, descend: 2 } as const;
export const sortTargets = { key: 0, version: 1, create: 2, mod: 3, value: 4 } as const;

export interface RangeRequest extends Keys {
  /** The maximum number of keys to return; 0 for no limit. */
  readonly limit: number;
  /** The revision to read; 0 for the newest. */
  readonly revision: number;
  readonly sortOrder: number;
  readonly sortTarget: number;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

export interface RangeResult {
  readonly kvs: readonly KeyValue[];
  /** Whether the limit has truncated the result. */
  readonly more: boolean;
  /** The number of keys in the range, whatever the limit and the filters. */
  readonly count: number;
  /** The newest revision. */
  readonly revision: number;
}

/** Either a byte string (one character per byte) or, to avoid a copy, a Uint8Array, which must not be modified. */
export type Bytes = string | Uint8Array;

export interface PutRequest {
  readonly key: string;
  readonly value: Bytes;
  readonly lease: bigint;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export interface PutResult {
  readonly prevKv: KeyValue | undefined;
  readonly revision: number;
}

export interface DeleteRequest extends Keys {
  readonly prevKv: boolean;
}

export interface DeleteResult {
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
  readonly revision: number;
}

export const comparisons = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const;
export const compareTargets = { version: 0, create: 1, mod: 2, value: 3, lease: 4 } as const;

export interface Compare extends Keys {
  readonly result: number;
  readonly target: number;
  readonly version: number | undefined;
  readonly createRevision: number | undefined;
  readonly modRevision: number | undefined;
  readonly value: string | undefined;
  readonly lease: bigint | undefined;
}

/** A transaction operation. Only one field is set. */
export interface Operation {
  readonly requestRange: RangeRequest | undefined;
  readonly requestPut: PutRequest | undefined;
  readonly requestDeleteRange: DeleteRequest | undefined;
  readonly requestTxn: TxnRequest | undefined;
}

export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** The result of a transaction operation. */
export type OperationResult =
  | { readonly kind: 'range'; readonly result: RangeResult }
  | { readonly kind: 'put'; readonly result: PutResult }
  | { readonly kind: 'delete'; readonly result: DeleteResult }
  | { readonly kind: 'txn'; readonly result: TxnResult };

export interface TxnResult {
  readonly succeeded: boolean;
  readonly responses: readonly OperationResult[];
  readonly revision: number;
}

/**
 * The reasons for rejecting a request. A rejected request changes nothing. Command results encode the reason as an
 * index into this list, so only add new reasons at the end.
 */
export const refusals = [
  'keyNotProvided',
  'keyNotFound',
  'valueProvided',
  'leaseProvided',
  'leaseNotFound',
  'tooManyOperations',
  'duplicateKey',
  'invalidSortOption',
  'compacted',
  'futureRevision',
  'leaseExists',
  'permissionDenied',
  'userEmpty',
  'userExists',
  'userNotFound',
  'roleEmpty',
  'roleExists',
  'roleNotFound',
  'roleNotGranted',
  'permissionNotGiven',
  'permissionNotGranted',
  'invalidAuthManagement',
  'rootNotFound',
  'rootRoleNotFound',
  'memberNotFound',
  'peerURLsExist',
  'invalidToken',
  'notEnoughStarted',
] as const;

export type Refusal = (typeof refusals)[number];

export class RefusedRequest extends Error {
  override readonly name: string = 'RefusedRequest';
  readonly refusal: Refusal;

  constructor(refusal: Refusal) {
    super(refusal);
    this.refusal = refusal;
  }
}

/** Converts a request's `key` and `rangeEnd` to a range. */
export function rangeOf({ key, rangeEnd }: Keys): KeyRange {
  if (rangeEnd === '') return oneKey(key);
  return { from: key, to: rangeEnd === '\0' ? null : rangeEnd };
}
