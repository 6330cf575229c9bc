/** Exposes a watch's events as an async iterator. */

import { onAbort } from '../../common/on-abort.ts';
import { keyValue } from '../api/kv.ts';
import { type Event, eventTypes } from '../api/watch.ts';
import { codes } from '../rpc/grpc/status.ts';
import { fromByteString } from './byte-strings.ts';
import type { Codec } from './codecs.ts';
import { fromStored } from './entries.ts';
import { StoreError } from './errors.ts';
import type { Subscription, WatchMultiplexer } from './watch-multiplexer.ts';

/** A change of a key. `value` is the new value. */
export type WatchEvent<Value> = {
  readonly key: string;
  /** The previous value; undefined if there was none, or if it was compacted. */
  readonly before: Value | undefined;
  readonly revision: number;
} & (
  | { readonly kind: 'put'; readonly value: Value }
  | { readonly kind: 'delete'; readonly value: undefined }
);

export function toEvent<Value>(codec: Codec<Value>, event: Event): WatchEvent<Value> {
  const { type, kv = keyValue.create({}), prevKv } = event;
  return {
    ...(type === eventTypes.delete
      ? { kind: 'delete', value: undefined }
      : { kind: 'put', value: fromStored(codec, kv) }),
    key: fromByteString(kv.key),
    before: prevKv && fromStored(codec, prevKv),
    revision: kv.modRevision,
  };
}

/** Backpressure: above this many unread events or bytes, the watch is suspended until the reader has caught up. */
const maxQueuedEvents = 10_000;
const maxQueuedBytes = 64 * 1024 * 1024;

const bytesOf = ({ kv, prevKv }: Event): number =>
  (kv?.value.length ?? 0) + (prevKv?.value.length ?? 0);

/**
 * Iterates over the changes to watched keys. Each is delivered once and in order, even if servers or connections fail.
 */
export class Watch<Value> implements AsyncIterableIterator<WatchEvent<Value>> {
  readonly #multiplexer: WatchMultiplexer;
  readonly #toEvent: (event: Event) => WatchEvent<Value>;
  readonly #subscription: Subscription;
  #id: number | null;
  /** The queue of events. Slots before `#at` were read and cleared. */
  #queue: (Event | undefined)[] = [];
  #at = 0;
  #queuedBytes = 0;
  #wake: () => void = () => {};
  #failure: StoreError | null = null;
  #hasEnded = false;
  readonly #rejectReady: (error: StoreError) => void;
  readonly #removeAbortListener: () => void;
  /**
   * Resolves to the watch's start revision once the server has created it. Rejects if the watch ends before that.
   */
  readonly ready: Promise<number>;

  /** @internal */
  constructor(
    watching: WatchMultiplexer,
    keys: { readonly key: string; readonly rangeEnd: string },
    from: number,
    toEvent: (event: Event) => WatchEvent<Value>,
    signal: AbortSignal | undefined,
  ) {
    this.#multiplexer = watching;
    this.#toEvent = toEvent;
    const { promise, resolve: resolveReady, reject } = Promise.withResolvers<number>();
    this.ready = promise;
    this.#rejectReady = reject;
    // Avoid an unhandled rejection. A caller that does not await `ready` gets the error from the iterator instead.
    this.ready.catch(() => {});
    this.#subscription = {
      ...keys,
      next: from,
      ready: resolveReady,
      deliver: (events) => this.#enqueue(events),
      fail: (error) => {
        this.#removeAbortListener();
        this.#failure = error;
        this.#rejectReady(error);
        this.#wake();
      },
    };
    this.#id = watching.add(this.#subscription);
    const end = (): void => void this.return();
    this.#removeAbortListener = signal === undefined ? () => {} : onAbort(signal, end);
    if (signal?.aborted) end();
  }

  /** The number of events that were received but not yet read. */
  get unread(): number {
    return this.#queue.length - this.#at;
  }

  #enqueue(events: readonly Event[]): void {
    for (const event of events) {
      this.#queue.push(event);
      this.#queuedBytes += bytesOf(event);
    }
    const isFull = this.unread > maxQueuedEvents || this.#queuedBytes > maxQueuedBytes;
    if (isFull && this.#id !== null) {
      this.#multiplexer.delete(this.#id);
      this.#id = null;
    }
    this.#wake();
  }

  /**
   * Waits for the next change, and returns it.
   *
   * @throws StoreError if the next revision was compacted, the store was restored, or the client was closed
   * @throws the codec's error if a value cannot be decoded, which also ends the watch
   */
  async next(): Promise<IteratorResult<WatchEvent<Value>, undefined>> {
    for (;;) {
      const event = this.#queue[this.#at];
      if (event !== undefined && !this.#hasEnded) {
        this.#queue[this.#at++] = undefined;
        this.#queuedBytes -= bytesOf(event);
        // Also trim a long queue, because a reader that always lags slightly never empties it.
        if (this.unread === 0 || this.#at > maxQueuedEvents) {
          this.#queue = this.#queue.slice(this.#at);
          this.#at = 0;
        }
        // If the watch was suspended for backpressure, resume it once the reader has emptied the queue.
        if (this.unread === 0) this.#id ??= this.#multiplexer.add(this.#subscription);
        try {
          return { done: false, value: this.#toEvent(event) };
        } catch (error) {
          // `for await` does not call `return` when `next` throws.
          await this.return();
          throw error;
        }
      }
      if (this.#hasEnded) return { done: true, value: undefined };
      if (this.#failure !== null) throw this.#failure;
      const wakeOthers = this.#wake;
      await new Promise<void>((resolve) => {
        this.#wake = () => {
          this.#wake = () => {};
          wakeOthers();
          resolve();
        };
      });
    }
  }

  /** Ends the watch. */
  async return(): Promise<IteratorResult<WatchEvent<Value>, undefined>> {
    this.#hasEnded = true;
    this.#removeAbortListener();
    if (this.#id !== null) this.#multiplexer.delete(this.#id);
    this.#id = null;
    this.#rejectReady(new StoreError(codes.cancelled, 'the watch has ended', false));
    this.#wake();
    return { done: true, value: undefined };
  }

  /** For `await using`: calls `return`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  /** Makes the watch usable in a `for await` loop. */
  [Symbol.asyncIterator](): this {
    return this;
  }
}
