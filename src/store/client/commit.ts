/** Single-request transactions (etcd's `Txn`): conditions, and the operations to run on success and on failure. */

import {
  type Compare,
  compare,
  deleteRangeRequest,
  putRequest,
  type RequestOp,
  type ResponseOp,
  rangeRequest,
  requestOp,
  txnResponse,
} from '../api/kv.ts';
import {
  booleanOf,
  type Fields,
  fieldsOf,
  has,
  integerOf,
  keyOf,
  usageError,
  wrongTypeError,
} from './arguments.ts';
import { fromByteString } from './byte-strings.ts';
import type { Codec } from './codecs.ts';
import { type Entry, toEntry, toStored, withContext } from './entries.ts';
import { type Keys, keysOf } from './keys.ts';
import { type Lease, type Lifetime, leaseIdOf, lifetimeOf } from './lease.ts';
import { signatures } from './signatures.ts';
import type { PlannedOperation, TxnPlan } from './ttl-leases.ts';

/** An exact number, or an exclusive lower or upper bound. */
export type NumberTest = number | { readonly above: number } | { readonly below: number };

/**
 * A condition on a key (etcd's `Compare`). All given fields must match. An `Entry` also works as a condition: it holds
 * if the key has not changed since the entry was read.
 */
export interface Condition<Value> {
  readonly key: string;
  readonly exists?: boolean;
  readonly value?: Value;
  /** The number of puts since the key was created; 0 if the key does not exist. */
  readonly version?: NumberTest;
  /** The revision that created the key; 0 if the key does not exist. */
  readonly createRevision?: NumberTest;
  /** The revision of the last put; 0 if the key does not exist. */
  readonly modRevision?: NumberTest;
  /** The lease that the key is attached to. */
  readonly lease?: Lease;
}

/** A read or a write of a transaction. */
export type Operation<Value> =
  | { readonly get: string }
  | { readonly range: Keys }
  | {
      readonly put: string;
      readonly value: Value;
      readonly lease?: Lease;
      readonly ttlSeconds?: number;
    }
  | { readonly delete: Keys };

/**
 * The result of one operation: an entry for `get`, entries for `range`, a count for `delete`, and nothing for `put`.
 */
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
  /** The conditions. If there are none, `do` is executed. */
  readonly if?: readonly Condition<Value>[];
  /** The operations to execute if all conditions hold. */
  readonly do?: Do;
  /** The operations to execute if any condition fails. */
  readonly else?: Else;
}

/** The outcome of a transaction, with a result for each executed operation. */
export type CommitResult<Value, Do, Else> =
  | {
      /** All conditions were true, and `do` was executed. */
      readonly succeeded: true;
      readonly revision: number;
      readonly results: { readonly [at in keyof Do]: OperationResult<Value, Do[at]> };
    }
  | {
      /** A condition was not true, and `else` was executed. */
      readonly succeeded: false;
      readonly revision: number;
      readonly results: { readonly [at in keyof Else]: OperationResult<Value, Else[at]> };
    };

type AnyCommit<Value> = Commit<Value, readonly Operation<Value>[], readonly Operation<Value>[]>;

/** Whether a transaction only reads. */
export const isReadOnly = <Value>(commit: AnyCommit<Value>): boolean =>
  [...(commit.do ?? []), ...(commit.else ?? [])].every(
    (operation) => has(operation, 'get') || has(operation, 'range'),
  );

/** Converts the argument of `commit` to a Txn request. @throws TypeError if a condition or operation is malformed */
export function planOf<Value>(codec: Codec<Value>, commit: AnyCommit<Value>): TxnPlan {
  const fields = fieldsOf(signatures.commit, 'the argument', commit);
  const listOf = (name: string): readonly unknown[] => {
    const list = fields[name] ?? [];
    if (Array.isArray(list)) return list;
    throw wrongTypeError(signatures.commit, name, 'an array', list);
  };
  return {
    compare: listOf('if').flatMap((condition) => comparisonsOf(codec, condition)),
    success: listOf('do').map((operation) => toRequest(codec, operation)),
    failure: listOf('else').map((operation) => toRequest(codec, operation)),
  };
}

export function decodeCommit<Value, Do, Else>(
  codec: Codec<Value>,
  commit: AnyCommit<Value>,
  encodedResponse: Uint8Array,
): CommitResult<Value, Do, Else> {
  const { succeeded, header, responses } = txnResponse.decode(encodedResponse);
  const branch = succeeded ? 'do' : 'else';
  try {
    const results = responses.map((response, at) =>
      toResult(codec, commit[branch]?.[at], response),
    );
    return { succeeded, revision: header?.revision ?? 0, results } as CommitResult<Value, Do, Else>;
  } catch (error) {
    throw withContext(error, `the operations in ${branch} were executed`);
  }
}

export const compareTargets = {
  version: 0,
  createRevision: 1,
  modRevision: 2,
  value: 3,
  lease: 4,
} as const;
export const results = { equal: 0, greater: 1, less: 2 } as const;

const numericFields = ['version', 'createRevision', 'modRevision'] as const;

/**
 * Validates a transaction condition. If the condition is an `Entry` from an earlier read, extra fields are allowed. Its
 * version, create revision and value are not compared, because an unchanged `modRevision` implies that they match.
 */
function conditionOf(condition: unknown): Fields {
  const fields = (condition ?? {}) as Fields;
  if (!numericFields.every((name) => typeof fields[name] === 'number')) {
    return fieldsOf(signatures.condition, 'a condition', condition);
  }
  const { key, exists, modRevision, lease } = fields;
  return { key, exists, modRevision, lease };
}

function comparisonsOf<Value>(codec: Codec<Value>, condition: unknown): Compare[] {
  const signature = signatures.condition;
  const fields = conditionOf(condition);
  const { exists, value, lease } = fields;
  const key = keyOf(signature, fields['key']);
  const all: Compare[] = [];
  const compareNumber = (name: (typeof numericFields)[number], test: unknown): void => {
    const add = (result: number, number: unknown, min: number): void => {
      const operand = integerOf(signature, name, number, min);
      all.push(compare.create({ key, target: compareTargets[name], result, [name]: operand }));
    };
    if (test === undefined) return;
    if (typeof test !== 'object') return add(results.equal, test, 0);
    const { above, below } = fieldsOf(signatures.bounds, name, test);
    if (above === undefined && below === undefined)
      throw wrongTypeError(signature, name, signatures.bounds.usage, test);
    if (above !== undefined) add(results.greater, above, -1);
    if (below !== undefined) add(results.less, below, 0);
  };
  if (exists !== undefined) {
    compareNumber('version', booleanOf(signature, 'exists', exists) ? { above: 0 } : 0);
  }
  for (const name of numericFields) compareNumber(name, fields[name]);
  if (value !== undefined) {
    const stored = toStored(codec, key, value as Value);
    all.push(compare.create({ key, target: compareTargets.value, value: stored }));
  }
  if (lease !== undefined) {
    all.push(
      compare.create({ key, target: compareTargets.lease, lease: leaseIdOf(signature, lease) }),
    );
  }
  if (all.length > 0) return all;
  throw new TypeError(
    `if: the condition on ${fromByteString(key)} has nothing to compare: write ${signature.usage}`,
  );
}

const kinds = ['get', 'range', 'put', 'delete'] as const;

function toRequest<Value>(codec: Codec<Value>, operation: unknown): PlannedOperation {
  const signature = signatures.operation;
  const fields = fieldsOf(signature, 'an operation', operation);
  const [kind, second] = kinds.filter((name) => has(fields, name));
  if (kind === undefined)
    throw wrongTypeError(
      signature,
      'an operation',
      'a get, range, put or delete with a key',
      operation,
    );
  if (second !== undefined)
    throw usageError(signature, `${kind} and ${second} must be separate operations`);
  const { [kind]: keys, value } = fields;
  if (kind === 'put') {
    return putOperation(
      codec,
      keyOf(signature, keys),
      value as Value,
      lifetimeOf(signature, fields),
    );
  }
  if (['value', 'lease', 'ttlSeconds'].some((name) => has(fields, name))) {
    throw usageError(
      signature,
      `${kind} takes no value, lease or ttlSeconds. Conditions belong in "if"`,
    );
  }
  const span = kind === 'get' ? { key: keyOf(signature, keys) } : keysOf(signature, keys);
  return kind === 'delete'
    ? requestOp.create({ requestDeleteRange: deleteRangeRequest.create(span) })
    : requestOp.create({ requestRange: rangeRequest.create(span) });
}

/** Builds a put operation for a transaction. `key` is a byte string. */
export function putOperation<Value>(
  codec: Codec<Value>,
  key: string,
  value: Value,
  { lease, ttlSeconds }: Lifetime,
): PlannedOperation {
  const request = { key, value: toStored(codec, key, value), lease };
  return { ...requestOp.create({ requestPut: putRequest.create(request) }), ttlSeconds };
}

/** Builds a transaction operation that reads one key. `key` is a byte string. */
export const getOperation = (key: string): RequestOp =>
  requestOp.create({ requestRange: rangeRequest.create({ key }) });

function toResult<Value>(
  codec: Codec<Value>,
  operation: Operation<Value> | undefined,
  { responseRange, responseDeleteRange }: ResponseOp,
): Entry<Value> | undefined | readonly Entry<Value>[] | number {
  const entries = responseRange?.kvs.map((kv) => toEntry(codec, kv));
  return operation && has(operation, 'get')
    ? entries?.[0]
    : (entries ?? responseDeleteRange?.deleted);
}
