/** A reference model of the API's ranges and transactions, over a plain list of key-value pairs. */

import {
  type Compare,
  deleteRangeResponse,
  keyValue,
  type PutRequest,
  putResponse,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseOp,
  rangeResponse,
  responseHeader,
  responseOp,
  type TxnRequest,
  type TxnResponse,
  txnResponse,
} from '../../../../src/store/api/kv.ts';
import type { Pair, Timeline, Write } from './timeline.ts';

export type RangeResult = Pick<RangeResponse, 'more' | 'count'> & { readonly kvs: readonly Pair[] };

/** Accessors for the fields that a request can sort or compare by, in the order of etcd's `SortTarget` enum. */
const sortValues: readonly ((pair: Pair) => string | number)[] = [
  ({ key }) => key,
  ({ version }) => version,
  ({ createRevision }) => createRevision,
  ({ modRevision }) => modRevision,
  ({ value }) => value,
];

export const sortTargetCount: number = sortValues.length;

export const filterByRange = <Some extends { readonly key: string }>(
  state: readonly Some[],
  { key, rangeEnd }: { readonly key: string; readonly rangeEnd: string },
): Some[] => {
  const isWithin = (one: Some): boolean =>
    one.key >= key && (rangeEnd === '\0' || one.key < (rangeEnd || `${key}\0`));
  return state.filter(isWithin);
};

/** Returns the expected result of a Range request. `state` must be sorted by key. */
export function readRange(state: readonly Pair[], request: RangeRequest): RangeResult {
  const { limit, sortOrder, sortTarget, keysOnly, countOnly } = request;
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const isWithin = (revision: number, min: number, max: number): boolean =>
    revision >= min && (max === 0 || revision <= max);
  const found = filterByRange(state, request);
  const hasFilter = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(
    Boolean,
  );
  // Without an explicit sort order or a revision filter, etcd fetches only `limit + 1` keys before it sorts them.
  const isTruncated = limit > 0 && sortOrder === 0 && !hasFilter;
  const matching = (isTruncated ? found.slice(0, limit + 1) : found).filter(
    ({ modRevision, createRevision }) =>
      !countOnly &&
      isWithin(modRevision, minModRevision, maxModRevision) &&
      isWithin(createRevision, minCreateRevision, maxCreateRevision),
  );
  const sortValue = sortValues[sortTarget] as (pair: Pair) => string | number;
  const sign = sortOrder === 2 ? -1 : 1;
  // The sort is stable, so ties remain in key order.
  matching.sort((a, b) => {
    const [first, second] = [sortValue(a), sortValue(b)];
    if (first === second) return 0;
    return first < second ? -sign : sign;
  });
  const kvs = limit <= 0 ? matching : matching.slice(0, limit);
  return {
    kvs: keysOnly ? kvs.map((pair) => ({ ...pair, value: '' })) : kvs,
    more: kvs.length < matching.length,
    count: found.length,
  };
}

const missingPair: Pair = { key: '', value: '', createRevision: 0, modRevision: 0, version: 0 };

/** Evaluates a comparison. For a missing key, value comparisons fail, and all numeric fields are 0. */
function evaluateComparison(state: readonly Pair[], comparison: Compare): boolean {
  const { target, result, version, createRevision, modRevision, value, lease = 0n } = comparison;
  const operand = [version, createRevision, modRevision, value, lease][target] ?? 0;
  const found = filterByRange(state, comparison);
  if (found.length === 0 && value !== undefined) return false;
  return (found.length === 0 ? [missingPair] : found).every((pair) => {
    const actual = sortValues[target + 1]?.(pair) ?? pair.lease ?? 0n;
    return [actual === operand, actual > operand, actual < operand, actual !== operand][result];
  });
}

export interface Outcome {
  readonly response: TxnResponse;
  readonly writes: readonly Write[];
  /** The operations of the chosen branches, with nested transactions flattened. */
  readonly executedOperations: readonly RequestOp[];
}

/** Returns a transaction's expected response and writes. `revision` is the revision that it creates if it writes. */
export function transact(request: TxnRequest, timeline: Timeline, revision: number): Outcome {
  const before = timeline.stateAt(revision - 1);
  const pairs = new Map(before.map((pair) => [pair.key, pair]));
  const writes: Write[] = [];
  const executedOperations: RequestOp[] = [];
  /**
   * Creates a response header. It has the previous revision until the transaction's first write, and the new revision
   * from then on.
   */
  const header = () => responseHeader.create({ revision: revision - (writes.length > 0 ? 0 : 1) });
  /** Returns the current key-value pairs in key order, including the transaction's earlier writes. */
  const state = (): Pair[] => [...pairs.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
  const put = (request: PutRequest): void => {
    const { key, ignoreValue, ignoreLease } = request;
    const earlier = pairs.get(key);
    const value = ignoreValue ? (earlier?.value ?? '') : request.value;
    const lease = ignoreLease ? (earlier?.lease ?? 0n) : request.lease;
    const write = { key, value, ...(lease && { lease }) };
    const createRevision = earlier?.createRevision ?? revision;
    pairs.set(key, {
      ...write,
      modRevision: revision,
      createRevision,
      version: (earlier?.version ?? 0) + 1,
    });
    writes.push(write);
  };
  const execute = ({ compare, success, failure }: TxnRequest): TxnResponse => {
    // All comparisons are made before the first operation.
    const succeeded = compare.every((comparison) => evaluateComparison(before, comparison));
    const responses = (succeeded ? success : failure).map((operation): ResponseOp => {
      const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
      if (requestTxn === undefined) executedOperations.push(operation);
      if (requestRange !== undefined) {
        const { revision: earlier } = requestRange;
        const found = readRange(earlier > 0 ? timeline.stateAt(earlier) : state(), requestRange);
        const kvs = found.kvs.map((pair) => keyValue.create(pair));
        return responseOp.create({
          responseRange: rangeResponse.create({ ...found, kvs, header: header() }),
        });
      }
      if (requestPut !== undefined) {
        const { key, prevKv } = requestPut;
        const earlier = prevKv ? pairs.get(key) : undefined;
        put(requestPut);
        const previous = earlier && { prevKv: keyValue.create(earlier) };
        return responseOp.create({
          responsePut: putResponse.create({ ...previous, header: header() }),
        });
      }
      if (requestDeleteRange !== undefined) {
        const deletedPairs = filterByRange(state(), requestDeleteRange);
        for (const { key } of deletedPairs) {
          pairs.delete(key);
          writes.push({ key, value: null });
        }
        const prevKvs = requestDeleteRange.prevKv
          ? deletedPairs.map((pair) => keyValue.create(pair))
          : [];
        const deletion = deleteRangeResponse.create({
          deleted: deletedPairs.length,
          prevKvs,
          header: header(),
        });
        return responseOp.create({ responseDeleteRange: deletion });
      }
      const nested = execute(requestTxn as TxnRequest);
      return responseOp.create({ responseTxn: { ...nested, header: responseHeader.create({}) } });
    });
    return txnResponse.create({ succeeded, responses });
  };
  return { response: execute(request), writes, executedOperations };
}
