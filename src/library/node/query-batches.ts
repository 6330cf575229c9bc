/**
 * Serves the queries that arrive together with one request to the replica, and so with one read index. Each query keeps
 * its own result, error and deadline.
 *
 * A batch must be as quick as an ordinary query, because the replica admits, sheds and interleaves whole requests. So
 * its size follows from how long the queries of the last batch took. Slow queries are sent one by one.
 */

import type { Clock, Outcome } from '../../replica/index.ts';
import type { Text } from '../machine/text.ts';
import type { QueryRequest } from '../machine/text-machine.ts';
import type { CurrentReplica } from './current-replica.ts';
import type { TimeLimits } from './time-limits.ts';

/** How long a batch may occupy the state machine. The queries that it has not reached by then form new batches. */
const maxBatchMs = 2;

/** A batch is planned to take this long, which leaves room for variation. */
const plannedBatchMs = maxBatchMs / 4;

const maxBatchSize = 1024;

export interface BatchedQuery<Query> {
  readonly request: QueryRequest<Query>;
  readonly done: (outcome: Outcome<Text>) => void;
}

export interface QueryBatchesOptions<Query> {
  readonly clock: Pick<Clock, 'now' | 'defer'>;
  readonly replica: Pick<CurrentReplica<Query>, 'submit'>;
  /** Runs a query on the machine's current state. */
  readonly answer: (request: QueryRequest<Query>) => Text;
}

export class QueryBatches<Query> {
  readonly #options: QueryBatchesOptions<Query>;
  /** The queries that have not been submitted yet. They share their deadline. */
  #next: { queries: BatchedQuery<Query>[]; limits: TimeLimits; startMs: number } | null = null;
  #batchSize = 1;
  /** The number of pending queries that the replica does not count, because it counts a batch as one request. */
  uncounted = 0;

  constructor(options: QueryBatchesOptions<Query>) {
    this.#options = options;
  }

  add(query: BatchedQuery<Query>, limits: TimeLimits, startMs: number): void {
    if (!this.#hasSameDeadline(limits, startMs)) this.flush();
    if (this.#next === null) {
      this.#next = { queries: [], limits, startMs };
      this.#options.clock.defer(this.flush);
    }
    this.#next.queries.push(query);
    this.uncounted++;
  }

  /** Whether a query's deadline equals that of the next batch, within the resolution of timers. */
  #hasSameDeadline({ timeoutMs, limitMs }: TimeLimits, startMs: number): boolean {
    const next = this.#next;
    if (next === null || startMs - next.startMs > 1) return false;
    return timeoutMs === next.limits.timeoutMs && limitMs === next.limits.limitMs;
  }

  /** Submits the waiting queries now. */
  readonly flush = (): void => {
    const next = this.#next;
    this.#next = null;
    if (next !== null) this.#submitAll(next.queries, next.limits, next.startMs);
  };

  #submitAll(queries: readonly BatchedQuery<Query>[], limits: TimeLimits, startMs: number): void {
    const size = this.#batchSize;
    for (let at = 0; at < queries.length; at += size)
      this.#submit(queries.slice(at, at + size), limits, startMs);
  }

  #submit(batch: readonly BatchedQuery<Query>[], limits: TimeLimits, startMs: number): void {
    // The replica may run a request more than once. The last run counts.
    let results: Text[] = [];
    const run = (): void => {
      results = this.#run(batch);
    };
    const done = (outcome: Outcome<Text>): void => {
      const count = outcome.kind === 'done' ? results.length : batch.length;
      this.uncounted -= count - 1;
      for (let at = 0; at < count; at++)
        batch[at]?.done(
          outcome.kind === 'done'
            ? { kind: 'done', result: results[at] as Text, index: outcome.index }
            : outcome,
        );
      if (count < batch.length) this.#submitAll(batch.slice(count), limits, startMs);
    };
    this.uncounted--;
    const operation = { kind: 'query', query: { run, failure: null } } as const;
    this.#options.replica.submit(operation, limits, startMs, done);
  }

  /** Runs queries until the batch or its time is used up, and at least one. */
  #run(batch: readonly BatchedQuery<Query>[]): Text[] {
    const { clock, answer } = this.#options;
    const results: Text[] = [];
    const startMs = clock.now();
    let tookMs = 0;
    for (const { request } of batch) {
      results.push(answer(request));
      tookMs = clock.now() - startMs;
      if (tookMs >= maxBatchMs) break;
    }
    const fitting = Math.floor((plannedBatchMs * results.length) / tookMs);
    this.#batchSize = Math.max(1, Math.min(maxBatchSize, fitting));
    return results;
  }
}
