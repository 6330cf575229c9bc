/**
 * The parts of transaction processing that only read: evaluating comparisons to choose a branch, validating that
 * branch's operations, and running read-only transactions.
 */

import { tombstoneOf } from './history.ts';
import type { Leases } from './leases.ts';
import { type KeyRange, restOf, type View, valueAt } from './ordered-map.ts';
import { type RangeState, readRange } from './ranges.ts';
import type { OperationResult, TxnResult } from './requests.ts';
import {
  type Compare,
  compareTargets,
  comparisons,
  type PutRequest,
  RefusedRequest,
  rangeOf,
  type TxnRequest,
} from './requests.ts';
import { awaited, type Steps } from './steps.ts';
import { pairOf, streamPairs } from './values.ts';
import type { Version, VersionsView } from './versions.ts';

/** The branch that a transaction takes, and those of its nested transactions. */
export interface Path {
  readonly succeeded: boolean;
  /** The branches taken by nested transactions, indexed by each one's position in its parent's operation list. */
  readonly within: readonly (Path | undefined)[];
}

/** The state on which a request is checked. */
export interface ValidationState {
  readonly live: Pick<View<Version>, 'get'>;
  readonly leases: Leases;
  readonly revision: number;
  readonly compactRevision: number;
}

/** The parts of a keyspace view that are needed to read the latest version of a key. */
type LatestView = Pick<VersionsView, 'live' | 'values' | 'thresholds'>;

const missing = tombstoneOf('', 0);

/** Evaluates all comparisons, including those of nested transactions. */
export function* choosePath(newest: LatestView, request: TxnRequest): Steps<Path> {
  let succeeded = true;
  for (const comparison of request.compare) {
    succeeded = yield* holds(newest, comparison);
    if (!succeeded) break;
  }
  const within: (Path | undefined)[] = [];
  for (const { requestTxn } of succeeded ? request.success : request.failure) {
    within.push(requestTxn && (yield* choosePath(newest, requestTxn)));
  }
  return { succeeded, within };
}

function* holds(newest: LatestView, comparison: Compare): Steps<boolean> {
  const { live, values } = newest;
  const { stepEntries, stepBytes } = newest.thresholds;
  const comparesValues = comparison.target === compareTargets.value;
  if (comparison.rangeEnd === '') {
    const kv = yield* valueAt(live, comparison.key);
    if (kv === undefined) return holdsForMissingKey(comparison);
    return compares(comparison, comparesValues ? yield* pairOf(values, kv) : kv);
  }
  let isEmpty = true;
  for (let rest: KeyRange | null = rangeOf(comparison); rest !== null;) {
    const found = yield* awaited(live.read(rest, stepEntries, false, stepBytes));
    const versions = found.map(([, kv]) => kv);
    let isTrue = true;
    const check = (kvs: readonly Version[]): void => {
      isTrue &&= kvs.every((kv) => compares(comparison, kv));
    };
    if (comparesValues) yield* streamPairs(newest, versions, check);
    else check(versions);
    if (!isTrue) return false;
    if (found.length > 0) isEmpty = false;
    rest = restOf(rest, found, stepEntries);
  }
  return !isEmpty || holdsForMissingKey(comparison);
}

const holdsForMissingKey = (comparison: Compare): boolean =>
  comparison.target !== compareTargets.value && compares(comparison, missing);

/**
 * Validates the operations in a transaction's chosen branches. Returns the keys that those operations put.
 *
 * @throws RefusedRequest if one of the operations cannot be applied
 */
export function* checkPath(
  state: ValidationState,
  request: TxnRequest,
  { succeeded, within }: Path,
  puts: Map<string, false> = new Map(),
): Steps<Map<string, boolean>> {
  for (const [at, operation] of (succeeded ? request.success : request.failure).entries()) {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
    const path = within[at];
    // Reject an empty operation, which another member may have proposed without validation.
    if (!(requestRange ?? requestPut ?? requestDeleteRange ?? requestTxn))
      throw new RefusedRequest('keyNotFound');
    if (requestRange !== undefined) {
      const { revision } = requestRange;
      if (revision > state.revision) throw new RefusedRequest('futureRevision');
      if (revision > 0 && revision < state.compactRevision) throw new RefusedRequest('compacted');
    }
    if (requestPut !== undefined) {
      if (requestPut.ignoreValue || requestPut.ignoreLease)
        yield* checkExists(state.live, requestPut);
      checkLease(state.leases, requestPut);
      puts.set(requestPut.key, false);
    }
    if (requestTxn !== undefined && path !== undefined)
      yield* checkPath(state, requestTxn, path, puts);
  }
  return puts;
}

/** @throws RefusedRequest if the put's key does not exist */
export function* checkExists(live: ValidationState['live'], { key }: PutRequest): Steps<void> {
  if ((yield* valueAt(live, key)) === undefined) throw new RefusedRequest('keyNotFound');
}

/** @throws RefusedRequest if the put refers to a lease that does not exist */
export function checkLease(leases: Leases, { lease }: PutRequest): void {
  if (lease !== 0n && leases.get(lease) === undefined) throw new RefusedRequest('leaseNotFound');
}

/**
 * Evaluates a comparison on one key. As in etcd, an unknown target compares as equal, and an unknown operator is true.
 */
function compares(comparison: Compare, kv: Version): boolean {
  const [actual, expected] = comparedValues(comparison, kv);
  switch (comparison.result) {
    case comparisons.equal:
      return actual === expected;
    case comparisons.notEqual:
      return actual !== expected;
    case comparisons.greater:
      return actual > expected;
    case comparisons.less:
      return actual < expected;
    default:
      return true;
  }
}

function comparedValues(
  { target, version, createRevision, modRevision, value, lease }: Compare,
  kv: Version,
): readonly [string | number | bigint, string | number | bigint] {
  switch (target) {
    case compareTargets.version:
      return [kv.version, version ?? 0];
    case compareTargets.create:
      return [kv.createRevision, createRevision ?? 0];
    case compareTargets.mod:
      return [kv.modRevision, modRevision ?? 0];
    case compareTargets.value:
      return [kv.value, value ?? ''];
    case compareTargets.lease:
      return [kv.lease, lease ?? 0n];
    default:
      return [0, 0];
  }
}

/**
 * Runs a read-only transaction. `state` must not change while the transaction runs.
 *
 * @throws RefusedRequest
 */
export function* readTransaction(state: RangeState, request: TxnRequest): Steps<TxnResult> {
  return yield* readPath(state, request, yield* choosePath(state, request));
}

function* readPath(
  state: RangeState,
  { success, failure }: TxnRequest,
  { succeeded, within }: Path,
): Steps<TxnResult> {
  const responses: OperationResult[] = [];
  for (const [at, { requestRange, requestTxn }] of (succeeded ? success : failure).entries()) {
    const path = within[at];
    if (requestRange) {
      responses.push({ kind: 'range', result: yield* readRange(state, requestRange) });
    } else if (requestTxn && path) {
      responses.push({ kind: 'txn', result: yield* readPath(state, requestTxn, path) });
    } else throw new Error('a read-only transaction contains an operation that is not a read');
  }
  return { succeeded, responses, revision: state.revision };
}
