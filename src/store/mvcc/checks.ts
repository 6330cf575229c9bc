/** Request validation that does not depend on the keyspace's contents. */

import {
  type Operation,
  type PutRequest,
  type RangeRequest,
  RefusedRequest,
  sortOrders,
  sortTargets,
  type TxnRequest,
} from './requests.ts';

/** @throws RefusedRequest if the key is empty */
export function checkKey({ key }: { readonly key: string }): void {
  if (key === '') throw new RefusedRequest('keyNotProvided');
}

/** @throws RefusedRequest if the key is empty or a sort option is unknown */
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

/** @throws RefusedRequest if the key is empty, or a value or lease is given together with the flag to ignore it */
export function checkPut(request: PutRequest): void {
  checkKey(request);
  if (request.ignoreValue && request.value.length > 0) throw new RefusedRequest('valueProvided');
  if (request.ignoreLease && request.lease !== 0n) throw new RefusedRequest('leaseProvided');
}

/**
 * Validates a transaction, including its nested transactions.
 *
 * @param maxOperations the maximum length of the comparison list and of each branch. For a nested transaction, the
 * limit is reduced by the length of its parent's longest list
 * @throws RefusedRequest if the transaction is invalid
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
 * Rejects a transaction branch that writes the same key twice. As in etcd, the check ignores deletions of open-ended
 * ranges, and deletions in a later nested transaction.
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
    // Both branches of a nested transaction may put the same key, because only one of them runs.
    for (const key of failure.puts) add(key, success.puts);
    deletes.push(...success.deletes, ...failure.deletes);
  }
  for (const { requestPut } of operations) if (requestPut !== undefined) add(requestPut.key, none);
  return { puts, deletes };
}
