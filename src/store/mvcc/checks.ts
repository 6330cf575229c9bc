/** The checks of requests that do not depend on the keyspace's contents. */

import {
  type Operation,
  type PutRequest,
  type RangeRequest,
  RefusedRequest,
  sortOrders,
  sortTargets,
  type TxnRequest,
} from './requests.ts';

/** @throws RefusedRequest */
export function checkKey({ key }: { readonly key: string }): void {
  if (key === '') throw new RefusedRequest('keyNotProvided');
}

/** @throws RefusedRequest */
export function checkRange(request: Pick<RangeRequest, 'key' | 'sortOrder' | 'sortTarget'>): void {
  checkKey(request);
  const { sortOrder, sortTarget } = request;
  const isKnown =
    sortOrder >= 0 &&
    sortOrder <= sortOrders.descend &&
    sortTarget >= 0 &&
    sortTarget <= sortTargets.value;
  if (!isKnown) throw new RefusedRequest('invalidSortOption');
}

/** @throws RefusedRequest */
export function checkPut(request: PutRequest): void {
  checkKey(request);
  if (request.ignoreValue && request.value.length > 0) throw new RefusedRequest('valueProvided');
  if (request.ignoreLease && request.lease !== 0n) throw new RefusedRequest('leaseProvided');
}

/**
 * @param maxOperations the limit for the comparisons and for each branch. A nested transaction gets the remainder
 * @throws RefusedRequest
 */
export function checkTxn(request: TxnRequest, maxOperations: number): void {
  checkOperations(request, maxOperations);
  checkOverlaps(request.success);
  checkOverlaps(request.failure);
}

function checkOperations({ compare, success, failure }: TxnRequest, maxOperations: number): void {
  const longest = Math.max(compare.length, success.length, failure.length);
  if (longest > maxOperations) throw new RefusedRequest('tooManyOperations');
  for (const comparison of compare) checkKey(comparison);
  for (const operation of [...success, ...failure]) {
    checkOperation(operation, maxOperations - longest);
  }
}

function checkOperation(operation: Operation, maxOperations: number): void {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
  if (requestRange !== undefined) checkRange(requestRange);
  else if (requestPut !== undefined) checkPut(requestPut);
  else if (requestDeleteRange !== undefined) checkKey(requestDeleteRange);
  else if (requestTxn !== undefined) checkOperations(requestTxn, maxOperations);
  else throw new RefusedRequest('keyNotFound');
}

/** The keys that operations put, and the ranges that they delete. */
interface Writes {
  readonly puts: Set<string>;
  readonly deletes: { readonly from: string; readonly to: string }[];
}

/**
 * A key may be written only once in a branch. As in etcd, a deleted range with an open end does not count, and neither
 * does a range that a later nested transaction deletes.
 */
function checkOverlaps(operations: readonly Operation[]): Writes {
  const deletes = operations.flatMap(({ requestDeleteRange: request }) =>
    request === undefined
      ? []
      : [
          {
            from: request.key,
            to: request.rangeEnd === '' ? `${request.key}\0` : request.rangeEnd,
          },
        ],
  );
  const puts = new Set<string>();
  const add = (key: string, others: ReadonlySet<string>): void => {
    const isDeleted = deletes.some(({ from, to }) => from <= key && key < to);
    if ((puts.has(key) && !others.has(key)) || isDeleted) throw new RefusedRequest('duplicateKey');
    puts.add(key);
  };
  const none: ReadonlySet<string> = new Set();
  for (const { requestTxn } of operations) {
    if (requestTxn === undefined) continue;
    const success = checkOverlaps(requestTxn.success);
    const failure = checkOverlaps(requestTxn.failure);
    for (const key of success.puts) add(key, none);
    // Only one of the two branches is taken.
    for (const key of failure.puts) add(key, success.puts);
    deletes.push(...success.deletes, ...failure.deletes);
  }
  for (const { requestPut } of operations) if (requestPut !== undefined) add(requestPut.key, none);
  return { puts, deletes };
}
