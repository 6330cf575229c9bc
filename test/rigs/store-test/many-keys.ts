/**
 * A client with thousands of keys, which forces the store to keep SSTables on several levels and to count large ranges.
 * Its reads are checked like all other ranges.
 */

import { Rng } from '../../../src/lab/model/rng.ts';
import {
  deleteRangeRequest,
  putRequest,
  type RequestOp,
  rangeRequest,
  requestOp,
  txnRequest,
} from '../../../src/store/api/kv.ts';
import { Channel } from '../../../src/store/client/channel.ts';
import { parseEndpoints } from '../../../src/store/client/endpoints.ts';
import { type RangeRead, readRange } from './checker/ranges.ts';
import type { TimeLimit } from './time-limit.ts';
import { sendTxn } from './transactions.ts';

const keyCount = 3000;
/** How many keys a transaction puts. The API allows 128 operations. */
const putCount = 100;
/** The longest time between two operations, in milliseconds. */
const maxPauseMs = 500;

const keyAt = (at: number): string => `bulk/${String(at).padStart(4, '0')}`;
/** The `range_end` value that means "no upper bound". */
const noEnd = '\0';

export class ManyKeys {
  /** One channel per member. */
  readonly #channels: readonly Channel[];
  readonly #rng: Rng;
  readonly ranges: RangeRead[] = [];

  constructor(endpoints: readonly string[], seed: number) {
    this.#channels = endpoints.map((one) => new Channel(parseEndpoints([one], undefined)));
    this.#rng = new Rng(seed + 7);
  }

  /**
   * Writes all keys before the reads start. The store builds its cache of key counts when it first serves a large
   * range.
   */
  async fill(): Promise<void> {
    for (let at = 0; at < keyCount; at += putCount) await this.#put(at);
  }

  async run(limit: TimeLimit): Promise<void> {
    while (limit.leftMs > 0) {
      await limit.sleep(this.#rng.below(maxPauseMs));
      const kind = this.#rng.below(10);
      if (kind === 0) await this.#put(this.#rng.below(keyCount - putCount));
      else if (kind === 1) await this.#delete(this.#rng.below(keyCount));
      else await this.#read();
    }
    for (const channel of this.#channels) channel.close();
  }

  get #channel(): Channel {
    return this.#channels[this.#rng.below(this.#channels.length)] as Channel;
  }

  #put(from: number): Promise<unknown> {
    const puts = Array.from({ length: putCount }, (_, at) =>
      requestOp.create({
        requestPut: putRequest.create({
          key: keyAt(from + at),
          value: `${this.#rng.below(1e9)}`,
        }),
      }),
    );
    return this.#change(puts);
  }

  #delete(from: number): Promise<unknown> {
    const range = { key: keyAt(from), rangeEnd: keyAt(from + this.#rng.below(putCount) + 1) };
    const request = deleteRangeRequest.create(range);
    return this.#change([requestOp.create({ requestDeleteRange: request })]);
  }

  #change(success: readonly RequestOp[]): Promise<unknown> {
    return sendTxn(this.#channel, txnRequest.create({ success }));
  }

  async #read(): Promise<void> {
    const from = this.#rng.below(keyCount);
    const request = rangeRequest.create({
      key: keyAt(from),
      rangeEnd:
        this.#rng.below(2) === 0 ? noEnd : keyAt(from + 1 + this.#rng.below(keyCount - from)),
      limit: 1 + this.#rng.below(5),
      serializable: this.#rng.below(2) === 0,
    });
    const response = await readRange(this.#channel, request);
    if (response !== null && typeof response !== 'string') this.ranges.push({ request, response });
  }
}
