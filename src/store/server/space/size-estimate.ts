/**
 * Estimates the disk space to reserve for a write. The estimate need not be exact, because a member that runs out of
 * space waits.
 */

import { copyBytesIn, copyBytesOf } from '../../mvcc/copy-bytes.ts';
import { isOneKey, oneKey, valueAt } from '../../mvcc/ordered-map.ts';
import { type Operation, rangeOf } from '../../mvcc/requests.ts';
import type { Steps } from '../../mvcc/steps.ts';
import { lengthOf, type VersionsView } from '../../mvcc/versions.ts';

/** Write amplification: a request is written to the Raft log, and its keys to three maps in the storage engine. */
export const requestCopies = 4;

export interface Write {
  /** Whether the write may add a key or a lease. */
  readonly hasPut: boolean;
  readonly operation?: Partial<Operation>;
  /** The keys of the lease that the write revokes. */
  readonly revokedKeys?: Iterable<string> | undefined;
}

export interface SizeEstimate {
  bytes: number;
  /** The extra space needed for the write's range deletions if a member does not defer those deletions. */
  rangeBytes: number;
}

/** Flattens a transaction into the operations of both branches, including nested ones. */
export function operationsIn(operation: Partial<Operation> = {}): Partial<Operation>[] {
  if (operation.requestTxn === undefined) return [operation];
  const { success, failure } = operation.requestTxn;
  return [...success, ...failure].flatMap((within) => operationsIn(within));
}

/** Estimates a write's size. @param maxBytes range scans stop once their estimate exceeds this */
export function* estimateSize(
  state: VersionsView,
  { operation, revokedKeys = [] }: Write,
  requestBytes: number,
  maxBytes: number,
): Steps<SizeEstimate> {
  const estimate = { bytes: requestCopies * requestBytes, rangeBytes: 0 };
  for (const key of revokedKeys) {
    estimate.bytes += yield* copyBytesIn(state, oneKey(key));
    yield;
  }
  for (const { requestPut: put, requestDeleteRange: deletion } of operationsIn(operation)) {
    if (put !== undefined) {
      const before = yield* valueAt(state.live, put.key);
      // A key that appears absent may be covered by a deferred range deletion, and its old value must then still be
      // copied.
      const inlineBytes = before === undefined ? state.thresholds.apartBytes : 0;
      estimate.bytes += copyBytesOf(before ?? { key: put.key, value: '' }) + inlineBytes;
      if (put.ignoreValue) estimate.bytes += lengthOf(before?.value ?? 0);
    } else if (deletion !== undefined) {
      const range = rangeOf(deletion);
      if (isOneKey(range)) estimate.bytes += yield* copyBytesIn(state, range);
      else estimate.rangeBytes += yield* copyBytesIn(state, range, maxBytes - estimate.rangeBytes);
    }
  }
  return estimate;
}
