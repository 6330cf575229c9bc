/** A client that fills a store with numbered keys, and follows the advice for a full disk. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Rng } from '../../../../src/lab/model/rng.ts';
import * as kv from '../../../../src/store/api/kv.ts';

/** Makes a call, such as `KV/Put`. */
export type Call = (path: string, request: Uint8Array) => Promise<Uint8Array>;

export const noSpace: RegExp = /database space exceeded/;

const maxPauses = 6000;

const keyOf = (number: number): string => `key/${1e8 + number}`;

export class Load {
  call: Call;
  /** The lease of new keys. */
  lease = 0n;
  /** New keys end with this many random bytes. */
  suffixBytes = 0;
  /** The keys numbered from `first` (inclusive) to `end` (exclusive) exist. */
  first = 0;
  end = 0;
  readonly #valueBytes: number;
  readonly #pause: () => Promise<void>;

  constructor(call: Call, valueBytes: number, pause: () => Promise<void>) {
    this.call = call;
    this.#valueBytes = valueBytes;
    this.#pause = pause;
  }

  /** Puts some keys in one transaction. */
  async put(from: number, count: number): Promise<void> {
    const success = Array.from({ length: count }, (_, at) => {
      const value = randomBytes(this.#valueBytes).toString('latin1');
      const key = keyOf(from + at) + new Rng(from + at).bytes(this.suffixBytes).toString('latin1');
      const requestPut = kv.putRequest.create({ key, value, lease: this.lease });
      return kv.requestOp.create({ requestPut });
    });
    await this.call('KV/Txn', kv.txnRequest.encode({ success }));
    this.end = Math.max(this.end, from + count);
  }

  /** Puts `count` new keys. Returns false if they are rejected for lack of space. */
  async add(count: number, retries = 20): Promise<boolean> {
    try {
      await this.put(this.end, count);
      return true;
    } catch (error) {
      // Retry as clients do, because on slow hardware the write may time out while the member is still freeing space.
      if (retries > 0 && /too many requests/.test(String(error)))
        return this.add(count, retries - 1);
      assert.match(String(error), noSpace);
      return false;
    }
  }

  /** Adds keys until a put is rejected. Resolves to the size of all values. */
  async fill(keysAtOnce: number): Promise<number> {
    while (await this.add(keysAtOnce));
    return (this.end - this.first) * this.#valueBytes;
  }

  async untilPutAccepted(): Promise<void> {
    for (let pausesLeft = maxPauses; !(await this.add(1)); pausesLeft--) {
      assert.ok(pausesLeft > 0, 'puts are still rejected');
      await this.#pause();
    }
  }

  /** Deletes the oldest keys. */
  async delete(fraction: number): Promise<void> {
    const end = this.first + Math.ceil(fraction * (this.end - this.first));
    const range = { key: keyOf(this.first), rangeEnd: keyOf(end) };
    await this.call('KV/DeleteRange', kv.deleteRangeRequest.encode(range));
    this.first = end;
  }

  async #count(): Promise<ReturnType<typeof kv.rangeResponse.decode>> {
    const request = kv.rangeRequest.encode({ key: 'key/', rangeEnd: 'key0', countOnly: true });
    return kv.rangeResponse.decode(Buffer.from(await this.call('KV/Range', request)));
  }

  async compact(): Promise<void> {
    const revision = (await this.#count()).header?.revision ?? 0;
    await this.call('KV/Compact', kv.compactionRequest.encode({ revision }));
  }

  /** Checks that the store has the keys that were acknowledged, and none that were refused. */
  async check(): Promise<void> {
    assert.equal((await this.#count()).count, this.end - this.first);
  }

  /** Reads, deletes, compacts, and waits until a put is accepted. */
  async freeSpace(fraction: number): Promise<void> {
    await this.check();
    await this.delete(fraction);
    await this.compact();
    await this.untilPutAccepted();
    await this.check();
  }
}
