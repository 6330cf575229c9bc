/**
 * Fits more than 128 comparisons into one transaction of etcd's API.
 *
 * etcd's limit of 128 operations applies to each path through nested transactions, so the comparisons can be split
 * among sibling transactions. A nested transaction cannot make its parent take the failure branch. Instead, if its
 * comparisons fail, it aborts the whole request by reading a future revision. The server validates all reads in the
 * selected branches before it writes, and rejects the request with `outOfRange`, as for a compacted revision.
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

/**
 * Builds a Txn request that performs `writes` only if all comparisons hold. If a comparison fails, the server either
 * responds with `succeeded: false` or rejects the request with `outOfRange`.
 */
export function guardedTxn(compare: Compare[], writes: RequestOp[]): Partial<TxnRequest> {
  const fanOut = fanOutFor(compare.length, maxOperations - writes.length - 1);
  if (compare.length <= maxOperations || fanOut === null) return { compare, success: writes };
  let guards = chunk(compare, fanOut).map((group) => {
    const futureRead = {
      key: group[0]?.key ?? '',
      revision: Number.MAX_SAFE_INTEGER,
      countOnly: true,
    };
    const abort = requestOp.create({ requestRange: rangeRequest.create(futureRead) });
    return nested({ compare: group, failure: [abort] });
  });
  while (guards.length > 1) guards = chunk(guards, fanOut).map((success) => nested({ success }));
  return { success: [...guards, ...writes] };
}

/**
 * Returns the fan-out of the shallowest tree of nested transactions that holds `count` comparisons, such that fan-out
 * times depth is at most `budget` operations. Returns null if there is no such tree.
 */
function fanOutFor(count: number, budget: number): number | null {
  for (let levels = 2; 2 * levels <= budget; levels++) {
    const fanOut = Math.floor(budget / levels);
    if (fanOut ** levels >= count) return fanOut;
  }
  return null;
}

const nested = (request: Partial<TxnRequest>): RequestOp =>
  requestOp.create({ requestTxn: txnRequest.create(request) });

const chunk = <Item>(items: readonly Item[], size: number): Item[][] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  );
