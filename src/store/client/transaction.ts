/** Optimistic read-modify-write transactions, which are retried on a conflict. */

// biome-ignore-all lint/complexity/noArguments: detects extra arguments, which the types do not allow

import { monotonicMs } from '../../common/timers.ts';
import { codes } from '../rpc/grpc/status.ts';
import {
  keyOf,
  lastArgument,
  onlyAsync,
  optionsAt,
  type Signature,
  usageError,
} from './arguments.ts';
import { fromByteString } from './byte-strings.ts';
import type { Channel } from './channel.ts';
import type { Codec } from './codecs.ts';
import { isCompacted, StoreError } from './errors.ts';
import { type Keys, keysOf, type Span } from './keys.ts';
import { type Lease, lifetimeOf, type PutOptions, putOptionsOf } from './lease.ts';
import { limitOf } from './read-options.ts';
import { signatures } from './signatures.ts';
import { sleepWithJitter } from './sleep-with-jitter.ts';
import { TrackedRead } from './tracked-read.ts';
import { TransactionAttempt } from './transaction-attempt.ts';
import type { TtlLeases } from './ttl-leases.ts';

/**
 * The operations of a transaction. All reads use one revision, and see the transaction's own writes. The writes are
 * committed atomically.
 */
export class Transaction<Value> {
  readonly #attempt: TransactionAttempt<Value>;

  /** @internal */
  constructor(attempt: TransactionAttempt<Value>) {
    this.#attempt = attempt;
  }

  /** The value of a key; undefined if there is none. */
  get(key: string): Promise<Value | undefined> {
    const read = new TrackedRead(this.#get(key, arguments));
    this.#attempt.reads.push(read);
    return read;
  }

  async #get(key: string, args: ArrayLike<unknown>): Promise<Value | undefined> {
    lastArgument(signatures.txGet, args, 0);
    return this.#attempt.get(keyOf(signatures.txGet, key));
  }

  /**
   * Iterates over keys and their values in key order. The transaction is retried if another client adds, changes or
   * deletes a key in the part of the range that was iterated over.
   *
   * @param options.limit the maximum number of entries
   */
  range(
    keys: Keys,
    options?: { readonly limit?: number },
  ): AsyncGenerator<{ readonly key: string; readonly value: Value }, void>;
  range(keys: Keys): AsyncGenerator<{ readonly key: string; readonly value: Value }, void> {
    const signature = signatures.txRange;
    const span = keysOf(signature, keys);
    return onlyAsync(
      signature,
      this.#range(span, limitOf(signature, optionsAt(signature, arguments, 1))),
    );
  }

  async *#range(span: Span, limit: number): AsyncGenerator<{ key: string; value: Value }, void> {
    let remaining = limit;
    for await (const [key, value] of this.#attempt.range(span, limit)) {
      yield { key: fromByteString(key), value };
      if (--remaining === 0) return;
    }
  }

  /**
   * Stores a value, if the transaction commits.
   *
   * @param options the key's lifetime, or its lease
   */
  put(key: string, value: Value, options?: PutOptions | Lease): void {
    const signature = signatures.txPut;
    lastArgument(signature, arguments, 2);
    this.#activeAttempt(signature).put(
      keyOf(signature, key),
      value,
      lifetimeOf(signature, putOptionsOf(signature, options)),
    );
  }

  /** Deletes keys, if the transaction commits. */
  delete(keys: Keys): void {
    lastArgument(signatures.txDelete, arguments, 0);
    this.#activeAttempt(signatures.txDelete).delete(keysOf(signatures.txDelete, keys));
  }

  #activeAttempt(signature: Signature): TransactionAttempt<Value> {
    if (!this.#attempt.isOver) return this.#attempt;
    throw usageError(
      signature,
      'the transaction callback has already returned: is an await missing in it?',
    );
  }
}

export async function transact<Value, Result>(
  channel: Channel,
  expiry: TtlLeases,
  codec: Codec<Value>,
  work: (transaction: Transaction<Value>) => Promise<Result> | Result,
): Promise<Result> {
  const deadlineMs = monotonicMs() + channel.timeoutMs;
  for (let waitMs = 2; ; waitMs = Math.min(2 * waitMs, 200)) {
    const remainingMs = deadlineMs - monotonicMs();
    if (remainingMs <= 0) {
      throw new StoreError(
        codes.aborted,
        'the transaction timed out after repeated conflicts',
        false,
      );
    }
    const attempt = new TransactionAttempt(
      channel,
      codec,
      channel.isStrict ? remainingMs : undefined,
    );
    try {
      const result = await work(new Transaction(attempt));
      attempt.isOver = true;
      if (attempt.hasOpenRead) {
        throw usageError(
          signatures.transaction,
          'a read was not awaited, so nothing was written: write await tx.get(key)',
        );
      }
      if (await attempt.commit(expiry)) return result;
    } catch (error) {
      // Retry on `outOfRange`, which means that the read revision was compacted, the store was restored, or a nested
      // comparison detected a conflict (see guards.ts).
      if (attempt.revision === 0 || !isCompacted(error)) throw error;
    }
    await sleepWithJitter(waitMs, channel.closed);
  }
}
