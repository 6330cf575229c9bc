/** Optimistic read-modify-write transactions, which are retried on a conflict. */

// biome-ignore-all lint/complexity/noArguments: detects extra arguments, which the types do not allow

import { monotonicMs } from '../../common/timers.ts';
import { codes } from '../../rpc/grpc/status.ts';
import { type Form, keyOf, lastArgument, misuse, onlyAsync, optionsAt } from './arguments.ts';
import { Attempt } from './attempt.ts';
import type { Channel } from './channel.ts';
import { type Codec, fromByteString } from './codecs.ts';
import { isCompacted, StoreError } from './errors.ts';
import type { Expiry } from './expiry.ts';
import { forms } from './forms.ts';
import { type Keys, keysOf, type Span } from './keys.ts';
import { type Lease, lifetimeOf, type PutOptions, putOptionsOf } from './lease.ts';
import { pause } from './pause.ts';
import { Read } from './read.ts';
import { limitOf } from './reading.ts';

/**
 * The operations of a transaction. All reads use one revision, and see the transaction's own writes. The writes are
 * committed atomically.
 */
export class Transaction<Value> {
  readonly #attempt: Attempt<Value>;

  /** @internal */
  constructor(attempt: Attempt<Value>) {
    this.#attempt = attempt;
  }

  /** The value of a key; undefined if there is none. */
  get(key: string): Promise<Value | undefined> {
    const read = new Read(this.#get(key, arguments));
    this.#attempt.reads.push(read);
    return read;
  }

  async #get(key: string, given: ArrayLike<unknown>): Promise<Value | undefined> {
    lastArgument(forms.txGet, given, 0);
    return this.#attempt.get(keyOf(forms.txGet, key));
  }

  /**
   * Keys with their values, in the order of the keys. The transaction is retried if another client adds, changes or
   * deletes a key in the part that the loop has read.
   *
   * @param options.limit the maximum number of entries
   */
  range(
    keys: Keys,
    options?: { readonly limit?: number },
  ): AsyncGenerator<{ readonly key: string; readonly value: Value }, void>;
  range(keys: Keys): AsyncGenerator<{ readonly key: string; readonly value: Value }, void> {
    const form = forms.txRange;
    const span = keysOf(form, keys);
    return onlyAsync(form, this.#range(span, limitOf(form, optionsAt(form, arguments, 1))));
  }

  async *#range(span: Span, limit: number): AsyncGenerator<{ key: string; value: Value }, void> {
    let left = limit;
    for await (const [key, value] of this.#attempt.range(span, limit)) {
      yield { key: fromByteString(key), value };
      if (--left === 0) return;
    }
  }

  /**
   * Stores a value, if the transaction commits.
   *
   * @param options the key's lifetime, or its lease
   */
  put(key: string, value: Value, options?: PutOptions | Lease): void {
    const form = forms.txPut;
    lastArgument(form, arguments, 2);
    this.#open(form).put(keyOf(form, key), value, lifetimeOf(form, putOptionsOf(form, options)));
  }

  /** Deletes keys, if the transaction commits. */
  delete(keys: Keys): void {
    lastArgument(forms.txDelete, arguments, 0);
    this.#open(forms.txDelete).delete(keysOf(forms.txDelete, keys));
  }

  #open(form: Form): Attempt<Value> {
    if (!this.#attempt.isOver) return this.#attempt;
    throw misuse(form, 'the transaction callback has already returned: is an await missing in it?');
  }
}

export async function transact<Value, Result>(
  channel: Channel,
  expiry: Expiry,
  codec: Codec<Value>,
  work: (transaction: Transaction<Value>) => Promise<Result> | Result,
): Promise<Result> {
  const untilMs = monotonicMs() + channel.timeoutMs;
  for (let waitMs = 2; ; waitMs = Math.min(2 * waitMs, 200)) {
    const leftMs = untilMs - monotonicMs();
    if (leftMs <= 0) {
      throw new StoreError(
        codes.aborted,
        'the transaction timed out after repeated conflicts',
        false,
      );
    }
    const attempt = new Attempt(channel, codec, channel.isStrict ? leftMs : undefined);
    try {
      const result = await work(new Transaction(attempt));
      attempt.isOver = true;
      if (attempt.hasOpenRead) {
        throw misuse(
          forms.transaction,
          'a read was not awaited, so nothing was written: write await tx.get(key)',
        );
      }
      if (await attempt.commit(expiry)) return result;
    } catch (error) {
      // The next attempt reads a newer revision, or the restored store. See also guards.ts.
      if (attempt.revision === 0 || !isCompacted(error)) throw error;
    }
    await pause(waitMs, channel.closed);
  }
}
