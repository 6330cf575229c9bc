/**
 * The reference model of the store: keys, leases, compaction and the database size. It shares no code with the real
 * keyspace. For ranges and transactions, it reuses the model of `raftwright test -w store`.
 */

import type { ApiErrorName } from '../../../src/store/api/errors.ts';
import type { PutRequest, RequestOp, TxnRequest, TxnResponse } from '../../../src/store/api/kv.ts';
import { transact } from '../store-test/checker/model.ts';
import {
  type Pair,
  type StoreEvent,
  Timeline,
  type Write,
} from '../store-test/checker/timeline.ts';
import { noUsers, type Users } from './users-model.ts';

/** Thrown by the model when the store must reject a request. `refusal` names the expected error. */
export class RejectedError extends Error {
  readonly refusal: ApiErrorName;

  constructor(refusal: ApiErrorName) {
    super(refusal);
    this.refusal = refusal;
  }
}

/** The model's state between two writes. Its key-value pairs are found in `Model.timeline`, at `revision`. */
export interface State {
  readonly revision: number;
  readonly compactRevision: number;
  /** The time to live of each lease, in seconds. */
  readonly leases: ReadonlyMap<bigint, number>;
  /** The newest term in which a leader has appended a lease expiry command to the log. */
  readonly leaseTerm: number;
  readonly users: Users;
  /** The total size of all key-value versions that have not been compacted. */
  readonly pairsBytes: number;
}

/** The database size that counts against the quota. See docs/store/limits.md#the-quota. */
export const sizeOf = ({ pairsBytes, leases }: State): number => pairsBytes + 24 * leases.size;

const bytesOf = ({ key, value }: Write): number =>
  value === null ? 0 : key.length + value.length + 40;

export class Model {
  readonly timeline: Timeline = new Timeline();
  /** All events since the start, including compacted ones. */
  readonly events: StoreEvent[] = [];
  state: State = {
    revision: 1,
    compactRevision: 0,
    leases: new Map(),
    leaseTerm: 0,
    users: noUsers,
    pairsBytes: 0,
  };

  /** Returns a transaction's response and writes in a given state, without applying them. @throws RejectedError */
  evaluate(request: TxnRequest, state: State): ReturnType<typeof transact> {
    const outcome = transact(request, this.timeline, state.revision + 1);
    for (const { requestRange, requestPut } of outcome.executedOperations) {
      const readRevision = requestRange?.revision ?? 0;
      if (readRevision > state.revision) throw new RejectedError('futureRevision');
      if (readRevision > 0 && readRevision < state.compactRevision)
        throw new RejectedError('compacted');
      if (requestPut === undefined) continue;
      const { key, ignoreValue, ignoreLease } = requestPut;
      const isMissing = this.timeline.pairAt(key, state.revision) === null;
      if (isMissing && (ignoreValue || ignoreLease)) throw new RejectedError('keyNotFound');
      this.checkLease(requestPut);
    }
    return outcome;
  }

  /** @throws RejectedError if the put refers to a lease that does not exist */
  checkLease({ lease }: PutRequest): void {
    if (lease !== 0n && !this.state.leases.has(lease)) throw new RejectedError('leaseNotFound');
  }

  /** Applies a transaction, and returns its response. @throws RejectedError if the store must reject it */
  transact(request: TxnRequest): TxnResponse {
    const { response, writes } = this.evaluate(request, this.state);
    this.#commit(writes);
    return response;
  }

  #commit(writes: readonly Write[]): void {
    if (writes.length === 0) return;
    const revision = this.state.revision + 1;
    let { pairsBytes } = this.state;
    for (const write of writes) {
      const pair = this.timeline.add({ ...write, revision });
      this.events.push({ ...write, revision, ...(pair && { pair }) });
      pairsBytes += bytesOf(write);
    }
    this.state = { ...this.state, revision, pairsBytes };
  }

  /** Compacts the history. @throws RejectedError if the revision is already compacted, or in the future */
  compact(revision: number): void {
    if (revision <= this.state.compactRevision) throw new RejectedError('compacted');
    if (revision > this.state.revision) throw new RejectedError('futureRevision');
    const later = this.events.filter((event) => event.revision > revision);
    const kept = [...this.timeline.stateAt(revision), ...later];
    const pairsBytes = kept.reduce((sum, write) => sum + bytesOf(write), 0);
    this.state = { ...this.state, compactRevision: revision, pairsBytes };
  }

  /** Grants a lease. @throws RejectedError if the lease ID is in use */
  grant(id: bigint, ttl: number): void {
    if (this.state.leases.has(id)) throw new RejectedError('leaseExists');
    this.state = { ...this.state, leases: new Map(this.state.leases).set(id, ttl) };
  }

  /** Revokes a lease, and deletes its keys. @throws RejectedError if the lease does not exist */
  revoke(id: bigint): void {
    const leases = new Map(this.state.leases);
    if (!leases.delete(id)) throw new RejectedError('leaseNotFound');
    this.#commit(this.keysOf(id, this.state).map((key) => ({ key, value: null })));
    this.state = { ...this.state, leases };
  }

  /** Expires leases, and returns their IDs. A command from a deposed leader expires none. */
  expire(term: number, ids: readonly bigint[]): readonly bigint[] {
    if (term < this.state.leaseTerm) return [];
    this.state = { ...this.state, leaseTerm: term };
    const expired = ids.filter((id) => this.state.leases.has(id));
    for (const id of expired) this.revoke(id);
    return expired;
  }

  /** The keys attached to a lease, sorted. */
  keysOf(id: bigint, { revision }: State): string[] {
    const isAttached = ({ lease }: Pair): boolean => lease === id;
    return this.timeline
      .stateAt(revision)
      .filter(isAttached)
      .map(({ key }) => key);
  }
}

/** Flattens the operations of all branches and nested transactions. */
export const operationsIn = ({ success, failure }: TxnRequest): RequestOp[] =>
  [...success, ...failure].flatMap((each) =>
    each.requestTxn ? operationsIn(each.requestTxn) : each,
  );

/** The validation errors of a request, which do not depend on the state. */
export function validationErrorsOf(request: TxnRequest): ApiErrorName[] {
  const errors = operationsIn(request).flatMap((operation): ApiErrorName[] => {
    const { requestRange, requestPut: put, requestDeleteRange } = operation;
    if ((requestRange ?? put ?? requestDeleteRange)?.key === '') return ['keyNotProvided'];
    if (put?.ignoreValue && put.value !== '') return ['valueProvided'];
    return put?.ignoreLease && put.lease !== 0n ? ['leaseProvided'] : [];
  });
  const hasDuplicateWrite = writesTwice(request.success) || writesTwice(request.failure);
  return hasDuplicateWrite ? [...errors, 'duplicateKey'] : errors;
}

/**
 * Whether a transaction branch puts a key that it also puts or deletes elsewhere. Like etcd, this ignores open-ended
 * deletions, and does not compare a nested transaction's puts with the deletions of a later nested transaction.
 */
function writesTwice(branch: readonly RequestOp[]): boolean {
  return branch.some((operation, at) => {
    const { requestTxn } = operation;
    if (requestTxn && (writesTwice(requestTxn.success) || writesTwice(requestTxn.failure)))
      return true;
    const inner = (each: RequestOp): RequestOp[] =>
      each.requestTxn ? operationsIn(each.requestTxn) : [each];
    const keys = inner(operation).flatMap(({ requestPut }) => requestPut?.key ?? []);
    return branch.some((other, otherAt) => {
      const isOverlooked = requestTxn && other.requestTxn && otherAt > at;
      const isWritten = (key: string): boolean =>
        inner(other).some(({ requestPut, requestDeleteRange: range }) => {
          if (range === undefined) return requestPut?.key === key;
          return !isOverlooked && key >= range.key && key < (range.rangeEnd || `${range.key}\0`);
        });
      return otherAt !== at && keys.some(isWritten);
    });
  });
}
