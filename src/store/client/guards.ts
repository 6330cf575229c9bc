/**
 * Fits more than 128 comparisons into one transaction of etcd's API.
 *
 * The limit applies to each path through nested transactions, so siblings do not add up. A nested transaction cannot
 * select its parent's branch, so it aborts the request instead: if its comparisons fail, it reads a future revision.
 * The server validates all reads of the selected branches before it writes, and rejects the whole request with
 * `outOfRange`, the same code as for a compacted revision.
 */

import {
  type Compare,
  type RequestOp,
  rangeRequest,
  requestOp,
  type TxnRequest,
  txnRequest,
} from '../api/kv.ts';

/** The default of `--max-txn-ops`. */
const maxOperations = 128;

/** A request that writes only if all comparisons hold. Otherwise, it does not succeed, or is refused. */
export function guarded(compare: Compare[], writes: RequestOp[]): Partial<TxnRequest> {
  const width = widthFor(compare.length, maxOperations - writes.length - 1);
  if (compare.length <= maxOperations || width === null) return { compare, success: writes };
  let guards = inGroups(compare, width).map((group) => {
    const futureRead = {
      key: group[0]?.key ?? '',
      revision: Number.MAX_SAFE_INTEGER,
      countOnly: true,
    };
    const abort = requestOp.create({ requestRange: rangeRequest.create(futureRead) });
    return nested({ compare: group, failure: [abort] });
  });
  while (guards.length > 1) guards = inGroups(guards, width).map((success) => nested({ success }));
  return { success: [...guards, ...writes] };
}

/** The width of the flattest tree with `count` leaves whose levels add up to at most `budget`. Null if none fits. */
function widthFor(count: number, budget: number): number | null {
  for (let levels = 2; 2 * levels <= budget; levels++) {
    const width = Math.floor(budget / levels);
    if (width ** levels >= count) return width;
  }
  return null;
}

const nested = (request: Partial<TxnRequest>): RequestOp =>
  requestOp.create({ requestTxn: txnRequest.create(request) });

const inGroups = <Item>(items: readonly Item[], size: number): Item[][] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  );
