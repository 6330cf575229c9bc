/** A reference model of etcd's KV API, which keeps a full copy of every revision. */

import {
  type HeaderResponse,
  type RangeResponse,
  type ResponseOp,
  responseHeader,
  responseOp,
} from '../../../src/store/api/kv.ts';
import {
  type Compare,
  type Keys,
  type KeyValue,
  type Operation,
  type PutRequest,
  type RangeRequest,
  type Refusal,
  RefusedRequest,
} from '../../../src/store/mvcc/requests.ts';
import {
  type ModelChange,
  ModelKeyspace,
  type ModelState,
  pairsIn,
} from '../mvcc/model-keyspace.ts';
import type { TextPut } from '../mvcc/requests.ts';

/** Indexed by the API's enum values. */
export const compareFields = [
  'version',
  'createRevision',
  'modRevision',
  'value',
  'lease',
] as const;
const sortFields = ['key', 'version', 'createRevision', 'modRevision', 'value'] as const;

function refuseIf(condition: boolean, refusal: Refusal): void {
  if (condition) throw new RefusedRequest(refusal);
}

const within = (state: ModelState, { key, rangeEnd }: Keys): readonly KeyValue[] =>
  pairsIn(state, key, rangeEnd === '' ? `${key}\0` : rangeEnd === '\0' ? null : rangeEnd);

const missing = { version: 0, createRevision: 0, modRevision: 0, value: '', lease: 0n };

function holds(state: ModelState, comparison: Compare): boolean {
  const field = compareFields[comparison.target] ?? 'version';
  const found = within(state, comparison);
  // For a missing key, numeric fields compare as 0, and value comparisons always fail.
  if (found.length === 0 && field === 'value') return false;
  return (found.length === 0 ? [missing] : found).every((kv) => {
    const [actual, operand] = [kv[field], comparison[field] ?? 0];
    const results = [actual === operand, actual > operand, actual < operand, actual !== operand];
    return results[comparison.result];
  });
}

export class ModelService {
  readonly keyspace: ModelKeyspace = new ModelKeyspace();
  readonly leases: Set<bigint> = new Set();
  compactRevision = 0;

  #header(changes: readonly ModelChange[] = []) {
    const revision = this.keyspace.revision + (changes.length > 0 ? 1 : 0);
    return responseHeader.create({ revision });
  }

  /** Executes a request on the model. @throws RefusedRequest, leaving the state unchanged */
  execute(request: Operation): ResponseOp {
    // A put outside a transaction checks its lease first.
    if (request.requestPut !== undefined) this.#checkLease(request.requestPut);
    const changes: ModelChange[] = [];
    const { responseTxn, ...others } = this.#execute(request, changes);
    this.keyspace.commit(changes);
    return { ...others, responseTxn: responseTxn && { ...responseTxn, header: this.#header() } };
  }

  compact(revision: number): HeaderResponse {
    refuseIf(revision <= this.compactRevision, 'compacted');
    refuseIf(revision > this.keyspace.revision, 'futureRevision');
    this.compactRevision = revision;
    return { header: this.#header() };
  }

  revoke(id: bigint): void {
    this.leases.delete(id);
    const leased = [...this.keyspace.after([]).values()].filter(({ lease }) => lease === id);
    this.keyspace.commit(leased.map(({ key }) => ({ key })));
  }

  #checkLease({ lease }: PutRequest): void {
    refuseIf(lease !== 0n && !this.leases.has(lease), 'leaseNotFound');
  }

  /** @param changes the changes made so far by the enclosing transaction, to which this operation adds its own */
  #execute(operation: Operation, changes: ModelChange[]): ResponseOp {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
    const [before, state] = [this.keyspace.after([]), this.keyspace.after(changes)];
    if (requestPut !== undefined) {
      const { key, ignoreValue, ignoreLease } = requestPut;
      refuseIf((ignoreValue || ignoreLease) && !before.has(key), 'keyNotFound');
      this.#checkLease(requestPut);
      changes.push(requestPut as TextPut);
      const prevKv = requestPut.prevKv ? state.get(key) : undefined;
      return responseOp.create({ responsePut: { header: this.#header(changes), prevKv } });
    }
    if (requestDeleteRange !== undefined) {
      const found = within(state, requestDeleteRange);
      for (const { key } of found) changes.push({ key });
      const execute = { deleted: found.length, prevKvs: requestDeleteRange.prevKv ? found : [] };
      const header = this.#header(changes);
      return responseOp.create({ responseDeleteRange: { header, ...execute } });
    }
    if (requestTxn !== undefined) {
      const { compare, success, failure } = requestTxn;
      const succeeded = compare.every((comparison) => holds(before, comparison));
      const responses = (succeeded ? success : failure).map((each) => this.#execute(each, changes));
      const header = responseHeader.create();
      return responseOp.create({ responseTxn: { header, succeeded, responses } });
    }
    const execute = this.#range(requestRange as RangeRequest, state);
    return responseOp.create({ responseRange: { header: this.#header(changes), ...execute } });
  }

  #range(request: RangeRequest, newest: ModelState): Omit<RangeResponse, 'header'> {
    const { revision, sortOrder, countOnly } = request;
    refuseIf(revision > this.keyspace.revision, 'futureRevision');
    refuseIf(revision > 0 && revision < this.compactRevision, 'compacted');
    const all = within((revision > 0 && this.keyspace.states[revision]) || newest, request);
    const count = all.length;
    if (countOnly) return { kvs: [], more: false, count };
    const field = sortFields[request.sortTarget] ?? 'key';
    const sign = sortOrder === 2 ? -1 : 1;
    const sorted = all
      .filter(({ modRevision }) => modRevision >= request.minModRevision)
      .filter(({ modRevision }) => modRevision <= (request.maxModRevision || modRevision))
      .filter(({ createRevision }) => createRevision >= request.minCreateRevision)
      .filter(({ createRevision: at }) => at <= (request.maxCreateRevision || at))
      .sort((a, b) => (a[field] === b[field] ? 0 : a[field] < b[field] ? -sign : sign));
    const kvs = sorted
      .slice(0, request.limit || count)
      .map((kv) => (request.keysOnly ? { ...kv, value: '' } : kv));
    return { kvs, more: sorted.length > kvs.length, count };
  }
}
