/** Transactions in one request: conditions, and what to do if they hold or not. */

import {
  type Compare,
  compare,
  deleteRangeRequest,
  putRequest,
  type RequestOp,
  type ResponseOp,
  rangeRequest,
  requestOp,
  txnRequest,
  txnResponse,
} from '../api/kv.ts';
import { type Codec, toByteString } from './codecs.ts';
import { type Entry, toEntry, toStored } from './entries.ts';
import { type Keys, keysOf } from './keys.ts';
import type { Lease } from './lease.ts';

/** A number, or its bounds. */
export type NumberTest = number | { readonly above: number } | { readonly below: number };

/**
 * A condition on a key. All that it names must hold. An `Entry` is a condition, too: that the key was not
 * changed since.
 */
export interface Condition<Value> {
  readonly key: string;
  readonly exists?: boolean;
  readonly value?: Value;
  /** The number of puts since the key was created; 0 if there is none. */
  readonly version?: NumberTest;
  /** The revision that has created the key; 0 if there is none. */
  readonly createRevision?: NumberTest;
  /** The revision of the last put; 0 if there is none. */
  readonly modRevision?: NumberTest;
  /** The lease with which the key ends. */
  readonly lease?: Lease;
}

/** A read or a write of a transaction. */
export type Operation<Value> =
  | { readonly get: string }
  | { readonly range: Keys }
  | { readonly put: string; readonly value: Value; readonly lease?: Lease }
  | { readonly delete: Keys };

/** What an operation returns: an entry, entries, nothing for a put, or how many keys were deleted. */
export type OperationResult<Value, Done> = Done extends { readonly get: string }
  ? Entry<Value> | undefined
  : Done extends { readonly range: Keys }
    ? readonly Entry<Value>[]
    : Done extends { readonly delete: Keys }
      ? number
      : undefined;

/** A transaction in one request. */
export interface Commit<
  Value,
  Do extends readonly Operation<Value>[],
  Else extends readonly Operation<Value>[],
> {
  /** The conditions. Without any, `do` is done. */
  readonly if?: readonly Condition<Value>[];
  /** What to do if all conditions hold. */
  readonly do?: Do;
  /** What to do if one does not hold. */
  readonly else?: Else;
}

/** What a transaction has done, with a result for each operation. */
export type CommitResult<Value, Do, Else> =
  | {
      /** All conditions were true, and `do` was done. */
      readonly succeeded: true;
      readonly revision: number;
      readonly results: { readonly [at in keyof Do]: OperationResult<Value, Do[at]> };
    }
  | {
      /** A condition was not true, and `else` was done. */
      readonly succeeded: false;
      readonly revision: number;
      readonly results: { readonly [at in keyof Else]: OperationResult<Value, Else[at]> };
    };

type AnyCommit<Value> = Commit<Value, readonly Operation<Value>[], readonly Operation<Value>[]>;

/** Whether a transaction only reads. */
export const isRead = <Value>({ do: done = [], else: other = [] }: AnyCommit<Value>): boolean =>
  [...done, ...other].every((operation) => 'get' in operation || 'range' in operation);

/** @throws TypeError when a condition compares nothing */
export function encodeCommit<Value>(codec: Codec<Value>, commit: AnyCommit<Value>): Buffer {
  const { if: conditions = [], do: done = [], else: other = [] } = commit;
  return txnRequest.encode({
    compare: conditions.flatMap((condition) => comparisonsOf(codec, condition)),
    success: done.map((operation) => toRequest(codec, operation)),
    failure: other.map((operation) => toRequest(codec, operation)),
  });
}

export function decodeCommit<Value, Do, Else>(
  codec: Codec<Value>,
  { do: done = [], else: other = [] }: AnyCommit<Value>,
  answer: Uint8Array,
): CommitResult<Value, Do, Else> {
  const { succeeded, header, responses } = txnResponse.decode(answer);
  const operations = succeeded ? done : other;
  const results = responses.map((response, at) => toResult(codec, operations[at], response));
  return { succeeded, revision: header?.revision ?? 0, results } as CommitResult<Value, Do, Else>;
}

const targets = { version: 0, createRevision: 1, modRevision: 2, value: 3, lease: 4 } as const;
const results = { equal: 0, greater: 1, less: 2 } as const;

function comparisonsOf<Value>(codec: Codec<Value>, condition: Condition<Value>): Compare[] {
  const key = toByteString(condition.key);
  const { exists, value, lease, modRevision } = condition;
  const all: Compare[] = [];
  const compareNumber = (
    name: 'version' | 'createRevision' | 'modRevision',
    test: NumberTest | undefined,
  ): void => {
    if (test === undefined) return;
    const [result, number] =
      typeof test === 'number'
        ? [results.equal, test]
        : 'above' in test
          ? [results.greater, test.above]
          : [results.less, test.below];
    all.push(compare.create({ key, target: targets[name], result, [name]: number }));
  };
  if (exists !== undefined) compareNumber('version', exists ? { above: 0 } : 0);
  compareNumber('modRevision', modRevision);
  // That revision has made all of these, as in an entry.
  if (typeof modRevision !== 'number') {
    compareNumber('version', condition.version);
    compareNumber('createRevision', condition.createRevision);
    if (value !== undefined) {
      const stored = toStored(codec, value);
      all.push(compare.create({ key, target: targets.value, value: stored }));
    }
  }
  if (lease !== undefined) {
    all.push(compare.create({ key, target: targets.lease, lease: lease.id }));
  }
  if (all.length === 0) throw new TypeError(`if: the condition on ${condition.key} says nothing`);
  return all;
}

function toRequest<Value>(codec: Codec<Value>, operation: Operation<Value>): RequestOp {
  if ('get' in operation || 'range' in operation) {
    const keys = 'get' in operation ? operation.get : operation.range;
    return requestOp.create({ requestRange: rangeRequest.create(keysOf(keys)) });
  }
  if ('delete' in operation) {
    const request = deleteRangeRequest.create(keysOf(operation.delete));
    return requestOp.create({ requestDeleteRange: request });
  }
  const { put, value, lease } = operation;
  const request = { key: toByteString(put), value: toStored(codec, value), lease: lease?.id ?? 0n };
  return requestOp.create({ requestPut: putRequest.create(request) });
}

function toResult<Value>(
  codec: Codec<Value>,
  operation: Operation<Value> | undefined,
  { responseRange, responseDeleteRange }: ResponseOp,
): Entry<Value> | undefined | readonly Entry<Value>[] | number {
  const entries = responseRange?.kvs.map((kv) => toEntry(codec, kv));
  return operation && 'get' in operation ? entries?.[0] : (entries ?? responseDeleteRange?.deleted);
}
