/**
 * Random transactions that use the whole API: comparisons of any kind, reads of what was just written, deletions of
 * ranges, and nested transactions. Some write enough keys to fill several blocks and pages of a store.
 */

import type { Rng } from '../../../../src/lab/model/rng.ts';
import {
  type Compare,
  compare,
  deleteRangeRequest,
  putRequest,
  type RequestOp,
  requestOp,
  type TxnRequest,
  txnRequest,
} from '../../../../src/store/api/kv.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';
import { type RevisionBounds, randomRangeRequest } from './ranges.ts';

const keyCount = 256;
/** The size of the small key range to which most transactions are confined. */
const usedKeys = 12;
/** The maximum number of puts and the maximum value size in a large transaction. */
const largeTransactionLimits = { puts: 100, valueBytes: 300 };

/** Returns a key from the range reserved for random transactions. No other part of the workload writes these keys. */
export const reservedKey = (prefix: string, at: number): string =>
  `${prefix}many/${String(at).padStart(3, '0')}`;

export const randomReservedKey = (rng: Rng, prefix: string): string =>
  reservedKey(prefix, rng.below(keyCount));

/** Whether a transaction consists only of serializable reads, whose results may be stale. */
export const mayBeStale = ({ success, failure }: TxnRequest): boolean =>
  [...success, ...failure].every(({ requestRange }) => requestRange?.serializable === true);

/**
 * Generates a random transaction. If it writes, at least one of its values begins with `id`.
 *
 * @param id the request ID, which lets the checker attribute the writes to this transaction
 */
export function randomTransaction(
  rng: Rng,
  id: number,
  prefix: string,
  known: RevisionBounds,
): TxnRequest {
  const isLarge = rng.below(12) === 0;
  const from = isLarge || rng.below(4) > 0 ? 0 : rng.below(keyCount - usedKeys);
  const to = isLarge ? keyCount : from + usedKeys;
  // A transaction may write a key only once, so split the keys into a range for puts and one for deletions.
  const border = from + 4 + rng.below(to - from - 7);
  const isFirstPut = rng.below(2) === 0;
  const [putFrom, putTo] = isFirstPut ? [from, border] : [border, to];
  const [deleteFrom, deleteTo] = isFirstPut ? [border, to] : [from, border];
  const unusedKeys = Array.from({ length: putTo - putFrom }, (_, at) => putFrom + at);
  const key = (): string => reservedKey(prefix, from + rng.below(to - from));
  let values = 0;

  const put = (ignoreValue = false): RequestOp => {
    const [at = 0] = unusedKeys.splice(rng.below(unusedKeys.length), 1);
    const isSeparateValue = !isLarge && rng.below(8) === 0;
    const padding = '.'.repeat(
      isSeparateValue
        ? defaultThresholds.apartBytes
        : isLarge
          ? rng.below(largeTransactionLimits.valueBytes)
          : 0,
    );
    const value = ignoreValue ? '' : `${id}.${values++}${padding}`;
    const request = {
      key: reservedKey(prefix, at),
      value,
      ignoreValue,
      prevKv: rng.below(2) === 0,
    };
    return requestOp.create({ requestPut: putRequest.create(request) });
  };
  const deletion = (): RequestOp => {
    const first = deleteFrom + rng.below(deleteTo - deleteFrom);
    const end = first + rng.below(deleteTo - first + 1);
    const rangeEnd = end === first ? '' : reservedKey(prefix, end);
    const request = { key: reservedKey(prefix, first), rangeEnd, prevKv: rng.below(2) === 0 };
    return requestOp.create({ requestDeleteRange: deleteRangeRequest.create(request) });
  };
  const comparison = (): Compare => {
    const [target, revision] = [rng.below(4), known.newest - rng.below(30)];
    const operand = [
      { version: rng.below(4) },
      { createRevision: revision },
      { modRevision: revision },
      { value: `${id - rng.below(60)}.0` },
    ][target];
    const [first = '', last = ''] = [key(), key()].sort();
    const rangeEnd = rng.below(3) > 0 || first === last ? '' : last;
    return compare.create({ key: first, rangeEnd, target, result: rng.below(4), ...operand });
  };
  const operation = (isWriting: boolean, depth: number): RequestOp => {
    const kind = rng.below(8);
    // Leave two keys unused, because the success branch and the failure branch each need one for a mandatory put.
    if (isWriting && kind < 3 && unusedKeys.length > 2) return put(rng.below(10) === 0);
    if (isWriting && kind < 5) return deletion();
    if (kind < 7 || depth === 2) {
      const requestRange = randomRangeRequest(rng, [key(), key()], known);
      return requestOp.create({ requestRange: { ...requestRange, revision: 0 } });
    }
    return requestOp.create({ requestTxn: transaction(isWriting, depth + 1) });
  };
  const operations = (isWriting: boolean, depth: number): RequestOp[] =>
    Array.from({ length: rng.below(4) }, () => operation(isWriting, depth));
  const transaction = (isWriting: boolean, depth: number): TxnRequest =>
    txnRequest.create({
      compare: Array.from({ length: rng.below(3) }, comparison),
      success: operations(isWriting, depth),
      failure: operations(isWriting, depth),
    });
  /** Inserts a put at a random position. The checker uses its value to identify which request created a revision. */
  const withPut = (some: readonly RequestOp[]): readonly RequestOp[] => {
    const at = rng.below(some.length + 1);
    return [...some.slice(0, at), put(), ...some.slice(at)];
  };

  if (isLarge) {
    const puts = Array.from(
      { length: Math.min(largeTransactionLimits.puts, unusedKeys.length) },
      () => put(),
    );
    return txnRequest.create({ success: [...puts, deletion()] });
  }
  const isWriting = rng.below(4) > 0;
  const request = transaction(isWriting, 0);
  if (!isWriting) return request;
  return { ...request, success: withPut(request.success), failure: withPut(request.failure) };
}
