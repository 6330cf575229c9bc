/** Generates random keys, values and requests. */

import type { Rng } from '../../../src/lab/model/rng.ts';
import * as kv from '../../../src/store/api/kv.ts';
import { type WatchCreateRequest, watchCreateRequest } from '../../../src/store/api/watch.ts';
import { filterByRange } from '../store-test/checker/model.ts';
import type { Model } from './model.ts';
import type { Plan } from './plan.ts';

type Keys = Pick<kv.RangeRequest, 'key' | 'rangeEnd'>;

const prefixes = ['a/', 'b/', 'c/'];

/**
 * Key suffixes for edge cases. They produce keys that are prefixes of other keys, and keys that contain the escape and
 * terminator bytes of the keyspace's encoding.
 */
const edgeCaseSuffixes = ['\0', '\0\0', '\0\xff', '\xff', '\x01', '/'];

export class Requests {
  readonly #rng: Rng;
  readonly #plan: Plan;
  readonly #model: Model;

  /** @param model provides the existing revisions, keys and leases */
  constructor(rng: Rng, plan: Plan, model: Model) {
    this.#rng = rng;
    this.#plan = plan;
    this.#model = model;
  }

  /** Returns the key with this number. Keys sort in numeric order. */
  #keyAt(number: number): string {
    const prefix = prefixes[Math.floor((prefixes.length * number) / this.#plan.keyCount)] ?? 'd/';
    return `${prefix}${String(number).padStart(4, '0')}`;
  }

  /** Picks a random key number. Four hot keys are picked often, so that they accumulate many versions. */
  #number(): number {
    const { keyCount } = this.#plan;
    return this.#rng.chance(0.3)
      ? Math.floor((keyCount * this.#rng.below(4)) / 4)
      : this.#rng.below(keyCount);
  }

  key(): string {
    const rng = this.#rng;
    const key = this.#keyAt(this.#number());
    if (rng.chance(this.#plan.longChance)) return key.padEnd(rng.pick([1500, 20_000]), '.');
    return rng.chance(0.1) ? key + rng.pick(edgeCaseSuffixes) : key;
  }

  value(): string {
    const rng = this.#rng;
    if (rng.chance(0.1)) return '';
    const length = rng.chance(this.#plan.longChance)
      ? rng.between(1000, 50_000)
      : rng.between(1, 150);
    // Some values are compressible.
    return ''.padEnd(length, rng.bytes(rng.pick([2, 200])).toString('latin1'));
  }

  keys(): Keys {
    const rng = this.#rng;
    const from = this.#number();
    const prefix = rng.pick(prefixes);
    const [one, other] = [this.key(), this.key()].sort() as [string, string];
    return rng.pick([
      { key: one, rangeEnd: '' },
      { key: one, rangeEnd: `${one}\0` },
      { key: one, rangeEnd: `${other}\0` },
      { key: other, rangeEnd: '\0' },
      // Permissions for an empty range are not modelled.
      { key: other, rangeEnd: this.#plan.hasUsers ? '' : one },
      { key: this.#keyAt(from), rangeEnd: this.#keyAt(from + rng.between(1, 30)) },
      { key: this.#keyAt(from), rangeEnd: this.#keyAt(from + rng.between(1, 300)) },
      { key: prefix, rangeEnd: `${prefix[0]}0` },
      rng.chance(0.3) ? { key: '\0', rangeEnd: '\0' } : { key: other, rangeEnd: '' },
    ]);
  }

  /** Picks a random revision. It is usually readable, but sometimes compacted or in the future. */
  revision(): number {
    const rng = this.#rng;
    const { revision, compactRevision } = this.#model.state;
    const within = compactRevision + rng.below(revision - compactRevision + 1);
    return rng.pick([
      within,
      within,
      within,
      revision,
      compactRevision,
      compactRevision - 1,
      revision + 1,
    ]);
  }

  /** A lease id, usually one that exists. */
  lease(): bigint {
    const ids = [...this.#model.state.leases.keys()];
    return ids.length > 0 && this.#rng.chance(0.95) ? this.#rng.pick(ids) : this.leaseId();
  }

  /** Picks a lease ID from a small set, so that IDs are often reused. */
  leaseId(): bigint {
    return this.#rng.pick([1n, 2n, 3n, 255n, 256n, -1n, 2n ** 63n - 1n]);
  }

  range(): kv.RangeRequest {
    const rng = this.#rng;
    const bound = (): number => (rng.chance(0.04) ? Math.max(0, this.revision()) : 0);
    return kv.rangeRequest.create({
      ...this.keys(),
      ...(rng.chance(0.005) && { key: '' }),
      ...(rng.chance(0.2) && { sortOrder: rng.below(3), sortTarget: rng.below(5) }),
      limit: rng.chance(0.5) ? rng.between(1, 100) : 0,
      revision: rng.chance(0.35) ? this.revision() : 0,
      serializable: rng.chance(0.4),
      keysOnly: rng.chance(0.15),
      countOnly: rng.chance(0.15),
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound(),
    });
  }

  put(key: string = this.key()): kv.PutRequest {
    const rng = this.#rng;
    const [ignoreValue, ignoreLease] = [rng.chance(0.04), rng.chance(0.04)];
    const hasLease = rng.chance(this.#model.state.leases.size > 0 ? 0.5 : 0.02);
    return {
      key: rng.chance(0.005) ? '' : key,
      value: ignoreValue && rng.chance(0.9) ? '' : this.value(),
      lease: hasLease && (!ignoreLease || rng.chance(0.1)) ? this.lease() : 0n,
      prevKv: rng.chance(0.3),
      ignoreValue,
      ignoreLease,
    };
  }

  deletion(): kv.DeleteRangeRequest {
    return { ...this.keys(), prevKv: this.#rng.chance(0.25) };
  }

  /** Generates a transaction that puts many adjacent keys. */
  fill(): kv.TxnRequest {
    const rng = this.#rng;
    const { keyCount } = this.#plan;
    const from = rng.below(keyCount);
    const length = Math.min(keyCount - from, rng.pick([5, 20, 120]));
    const lease = this.#model.state.leases.size > 0 && rng.chance(0.3) ? this.lease() : 0n;
    const success = Array.from({ length }, (_, at) => {
      const requestPut = kv.putRequest.create({
        key: this.#keyAt(from + at),
        value: this.value(),
        lease,
      });
      return kv.requestOp.create({ requestPut });
    });
    return kv.txnRequest.create({ success });
  }

  /** Generates a transaction that puts an incompressible value at each of the given keys. */
  putAll(keys: readonly string[], valueBytes: number, lease: bigint): kv.TxnRequest {
    const success = keys.map((key) => {
      const value = this.#rng.bytes(valueBytes).toString('latin1');
      return kv.requestOp.create({ requestPut: kv.putRequest.create({ key, value, lease }) });
    });
    return kv.txnRequest.create({ success });
  }

  transaction(isReadOnly: boolean, depth = 0): kv.TxnRequest {
    const rng = this.#rng;
    const operation = (): Partial<kv.RequestOp> => {
      if (depth < 2 && rng.chance(0.12))
        return { requestTxn: this.transaction(isReadOnly, depth + 1) };
      if (isReadOnly || rng.chance(0.35)) return { requestRange: this.range() };
      return rng.chance(0.7) ? { requestPut: this.put() } : { requestDeleteRange: this.deletion() };
    };
    const branch = (): kv.RequestOp[] =>
      (!isReadOnly && rng.chance(0.3)
        ? this.#sameKeyBranch()
        : rng.times(rng.below(4), operation)
      ).map((each) => kv.requestOp.create(each));
    const compare = rng.times(rng.pick([0, 0, 1, 1, 2]), () => this.#comparison());
    return { compare, success: branch(), failure: branch() };
  }

  /**
   * Generates a transaction branch that reads, deletes and puts the same key. The deleted ranges have no upper bound,
   * because etcd's duplicate key check ignores such ranges.
   */
  #sameKeyBranch(): Partial<kv.RequestOp>[] {
    const rng = this.#rng;
    const key = [this.key(), this.key(), this.key()].sort()[2] as string;
    const deletion = (): Partial<kv.RequestOp> => {
      const from = rng.chance(0.7) ? key : key.slice(0, 5);
      return { requestDeleteRange: { key: from, rangeEnd: '\0', prevKv: rng.chance(0.3) } };
    };
    const read = (): Partial<kv.RequestOp> => ({
      requestRange: { ...this.range(), key, rangeEnd: rng.pick(['', '\0']) },
    });
    const others = (): Partial<kv.RequestOp>[] =>
      rng.times(rng.below(3), () => (rng.chance(0.6) ? deletion() : read()));
    return [...others(), { requestPut: this.put(key) }, ...others()];
  }

  #comparison(): kv.Compare {
    const rng = this.#rng;
    const keys = rng.chance(0.5) ? { key: this.key(), rangeEnd: '' } : this.keys();
    // Compare with an existing key-value pair, so that the comparison holds for some keys in the range but not all.
    const pair = rng.pick(
      filterByRange(this.#model.timeline.stateAt(this.#model.state.revision), keys),
    );
    const target = rng.below(5);
    const operands = [
      { version: pair?.version ?? 0 },
      { createRevision: pair?.createRevision ?? 0 },
      { modRevision: pair?.modRevision ?? 0 },
      { value: pair?.value ?? '' },
      { lease: pair?.lease ?? 0n },
    ];
    return kv.compare.create({
      ...keys,
      ...operands[target],
      target,
      result: rng.pick([0, 0, 1, 2, 3]),
    });
  }

  /** Generates the watches of one stream. Some differ in only one option, to detect a member that mixes them up. */
  watches(): WatchCreateRequest[] {
    const rng = this.#rng;
    const options = (): Partial<WatchCreateRequest> => ({
      prevKv: rng.chance(0.5),
      filters: rng.chance(0.15) ? [rng.below(2)] : [],
      fragment: rng.chance(0.3),
      progressNotify: rng.chance(0.3),
    });
    const { key, rangeEnd } = this.keys();
    const first = watchCreateRequest.create({
      ...options(),
      key,
      rangeEnd: rangeEnd === '\0' || rangeEnd > key ? rangeEnd : '',
      startRevision: rng.chance(0.5) ? Math.max(0, this.revision() + rng.pick([0, 0, 0, 5])) : 0,
    });
    const similar = (): WatchCreateRequest =>
      rng.pick([first, { ...first, prevKv: !first.prevKv }, { ...first, ...options() }]);
    return [first, ...rng.times(rng.below(4), similar)];
  }
}
