/**
 * Group commit: the commands that arrive together become one log entry, and the queries one read. Forwarding,
 * deduplication, replication and persistence then cost the same for a batch as for a single request.
 *
 * No request waits for later ones. Batches grow with the load all the same, because a busy node finds more requests
 * each time that it reads its input.
 */

import type { Batch } from '../machine/batches.ts';
import type { Clock, Outcome } from '../replica/index.ts';

/** A larger command forms a batch of its own. */
const maxBatchBytes = 64 * 1024;

export type SubmitBatch<Item, Result> = (
  batch: Batch<Item>,
  timeoutMs: number,
  bytes: number,
) => Promise<Outcome<Batch<Result>>>;

/** Collects either commands or queries. */
export class GroupCommit<Item, Result> {
  readonly #clock: Pick<Clock, 'defer'>;
  readonly #submit: SubmitBatch<Item, Result>;
  #items: Item[] = [];
  #callbacks: ((outcome: Outcome<Result>) => void)[] = [];
  #bytes = 0;
  /** The shortest timeout in the next batch. */
  #timeoutMs = Number.POSITIVE_INFINITY;
  /** The number of items that have no outcome yet. */
  size = 0;

  constructor(clock: Pick<Clock, 'defer'>, submit: SubmitBatch<Item, Result>) {
    this.#clock = clock;
    this.#submit = submit;
  }

  /** Adds an item to the next batch. All items of a batch succeed or fail together, each with its own result. */
  add(item: Item, timeoutMs: number, bytes: number): Promise<Outcome<Result>> {
    if (this.#bytes + bytes > maxBatchBytes) this.flush();
    if (this.#items.length === 0) this.#clock.defer(this.flush);
    this.size++;
    this.#items.push(item);
    this.#bytes += bytes;
    this.#timeoutMs = Math.min(this.#timeoutMs, timeoutMs);
    return new Promise((resolve) => this.#callbacks.push(resolve));
  }

  /** Submits the next batch now. */
  readonly flush = (): void => {
    const callbacks = this.#callbacks;
    if (callbacks.length === 0) return;
    const submitted = this.#submit({ $batch: this.#items }, this.#timeoutMs, this.#bytes);
    this.#items = [];
    this.#callbacks = [];
    this.#bytes = 0;
    this.#timeoutMs = Number.POSITIVE_INFINITY;
    const settle = (outcome: Outcome<Batch<Result>>): void => {
      this.size -= callbacks.length;
      for (let at = 0; at < callbacks.length; at++) callbacks[at]?.(outcomeAt(outcome, at));
    };
    // An observer that throws causes a rejection, when the batch may already be on its way.
    submitted.then(settle, () => settle({ kind: 'unknown', reason: 'stopped' }));
  };
}

function outcomeAt<Result>(outcome: Outcome<Batch<Result>>, at: number): Outcome<Result> {
  if (outcome.kind !== 'done') return outcome;
  const { $batch: results } = outcome.result;
  // Only a faulty leader returns too few results.
  if (at >= results.length) return { kind: 'unknown', reason: 'forgotten' };
  return { kind: 'done', result: results[at] as Result, index: outcome.index };
}
