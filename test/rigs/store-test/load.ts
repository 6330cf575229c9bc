/** Clients that send random transactions to a store. */

import { Rng } from '../../../src/lab/model/rng.ts';
import type { Clock } from '../../../src/replica/index.ts';
import { afterPrefix } from '../../../src/store/api/prefix.ts';
import {
  filterTypes,
  type WatchCreateRequest,
  watchCreateRequest,
} from '../../../src/store/api/watch.ts';
import { Channel } from '../../../src/store/client/channel.ts';
import { parseEndpoints } from '../../../src/store/client/endpoints.ts';
import type { Call, Condition, WatchRecord } from './checker/checker.ts';
import { randomReservedKey, randomTransaction } from './checker/random-transactions.ts';
import {
  checkRejectedRange,
  type RangeRead,
  type RevisionBounds,
  randomRangeRequest,
  readRange,
} from './checker/ranges.ts';
import type { Write } from './checker/timeline.ts';
import { runShortWatches } from './short-watch.ts';
import { sleep } from './sleep.ts';
import type { TimeLimit } from './time-limit.ts';
import { send, sendTxn } from './transactions.ts';

export interface LoadOptions {
  readonly endpoints: readonly string[];
  readonly clock: Clock;
  readonly seed: number;
  readonly clients: number;
  /** The total request rate of all clients, per second. */
  readonly rate: number;
  /** The highest revision for which a compaction was requested. */
  readonly compactRevision: () => number;
}

/** The prefix of this workload's keys. The lease test uses a different one. */
export const prefix = 'k/';

const keyCount = 8;
const keyAt = (at: number): string => `${prefix}${at}`;
const hotKeys: readonly string[] = Array.from({ length: keyCount }, (_, at) => keyAt(at));

/** How far back a short watch may begin, in revisions. */
const watchedRevisions = 30;

/** The maximum duration of a short-lived watch, in milliseconds. */
const maxWatchMs = 200;
/** The maximum duration of a watch that is pinned to one member. Long enough to span many writes. */
const maxLongWatchMs = 12_000;
/** The timeout for a watch progress notification. */
const timeoutMs = 2000;

/** Rotates the endpoints, so that each client tries a different one first. */
export const rotated = (endpoints: readonly string[], by: number): readonly string[] =>
  endpoints.map((_, at) => endpoints[(at + by) % endpoints.length] as string);

export class Load {
  readonly #options: LoadOptions;
  readonly #rng: Rng;
  readonly #channels: readonly Channel[];
  readonly calls: Call[] = [];
  readonly ranges: RangeRead[] = [];
  readonly watched: WatchRecord[] = [];
  /** Violations: reads that were rejected without a valid reason. */
  readonly violations: string[] = [];
  /** The highest revision seen in any response. */
  #newest = 1;
  #nextId = 1;
  #isOver = false;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#rng = new Rng(options.seed);
    this.#channels = Array.from(
      { length: options.clients },
      (_, at) => new Channel(parseEndpoints(rotated(options.endpoints, at), undefined)),
    );
  }

  /** Resolves when `stop` was called, and all calls have ended. */
  async run(): Promise<void> {
    await Promise.all(this.#channels.map((channel) => this.#work(channel)));
  }

  stop(): void {
    this.#isOver = true;
  }

  async #work(channel: Channel): Promise<void> {
    const { clock, rate, clients } = this.#options;
    const everyMs = (1000 * clients) / rate;
    while (!this.#isOver) {
      const waitMs = (everyMs * this.#rng.below(2000)) / 1000;
      await new Promise<void>((resolve) => void clock.after(waitMs, resolve));
      const kind = this.#rng.below(100);
      if (kind < 4)
        await this.#watch(channel, maxWatchMs, () => sleep(clock, this.#rng.below(maxWatchMs)));
      else if (kind < 30) await this.#readRange(channel);
      else if (kind < 45) await this.#sendRandomTransaction(channel);
      else await this.#transact(channel);
    }
    channel.close();
  }

  /** Returns a random integer in [0, count). */
  #key(): string {
    return keyAt(this.#rng.below(keyCount));
  }

  /** Picks a hot key, or occasionally one of the keys that only `randomTransaction` writes. */
  #anyKey(): string {
    return this.#rng.below(8) > 0 ? this.#key() : randomReservedKey(this.#rng, prefix);
  }

  get #revisionBounds(): RevisionBounds {
    return { compacted: this.#options.compactRevision(), newest: this.#newest };
  }

  /** Picks one to three distinct random keys. */
  #keys(): string[] {
    return [...new Set(Array.from({ length: 1 + this.#rng.below(3) }, () => this.#key()))];
  }

  /** Generates puts, whose values identify the request, and sometimes a range deletion of other keys. */
  #writes(id: number): readonly Write[] {
    const puts = this.#keys();
    const writes: Write[] = puts.map((key, at) => ({ key, value: `${id}.${at}` }));
    const first = this.#rng.below(2 * keyCount);
    const end = Math.min(keyCount, first + 1 + this.#rng.below(3));
    for (let at = first; at < end && !puts.includes(keyAt(at)); at++) {
      writes.push({ key: keyAt(at), value: null });
    }
    return writes;
  }

  /**
   * Picks a random comparison for a transaction, usually based on a recent write so that it has a chance of succeeding.
   */
  #condition(): Condition {
    const recent = this.calls.slice(-5).flatMap(({ writes, answer }): readonly Condition[] => {
      const isByRevision = answer.kind === 'ok' && answer.succeeded && this.#rng.below(2) === 0;
      return isByRevision ? writes.map((it) => ({ ...it, revision: answer.revision })) : writes;
    });
    return recent[this.#rng.below(recent.length + 1)] ?? { key: this.#key(), value: null };
  }

  async #transact(channel: Channel): Promise<void> {
    const id = this.#nextId++;
    const kind = this.#rng.below(10);
    const drawn = {
      condition: kind < 7 ? null : this.#condition(),
      reads: kind < 4 || kind % 2 === 0 ? this.#keys() : [],
      writes: kind < 4 ? [] : this.#writes(id),
    };
    const startMs = this.#options.clock.now();
    this.#record({ id, ...drawn, startMs, answer: await send(channel, drawn) });
  }

  /** Sends a random transaction that may use any feature of the API. */
  async #sendRandomTransaction(channel: Channel): Promise<void> {
    const id = this.#nextId++;
    const drawn = randomTransaction(this.#rng, id, prefix, this.#revisionBounds);
    const startMs = this.#options.clock.now();
    const answer = await sendTxn(channel, drawn);
    this.#record({ id, condition: null, reads: [], writes: [], startMs, answer, drawn });
  }

  #record(call: Omit<Call, 'endMs'>): void {
    const { answer } = call;
    this.calls.push({ ...call, endMs: this.#options.clock.now() });
    if (answer.kind === 'ok') this.#newest = Math.max(this.#newest, answer.revision);
  }

  async #readRange(channel: Channel): Promise<void> {
    const { clock, compactRevision } = this.#options;
    const ends = [this.#anyKey(), this.#anyKey()] as const;
    const isLong = ends.some((key) => !hotKeys.includes(key));
    const request = randomRangeRequest(this.#rng, ends, this.#revisionBounds, isLong);
    const startMs = clock.now();
    const response = await readRange(channel, request);
    if (typeof response === 'string') {
      this.violations.push(...checkRejectedRange(request, response, compactRevision()));
      return;
    }
    if (response === null) return;
    this.ranges.push({ request, response });
    if (request.serializable || request.revision > 0) return;
    // A linearizable range reads the current values, so it enters the history like any other read.
    const kvs = request.keysOnly ? [] : response.kvs.filter(({ key }) => hotKeys.includes(key));
    const [reads, values] = [kvs.map(({ key }) => key), kvs.map(({ value }) => value)];
    const revision = response.header?.revision ?? 0;
    const answer = { kind: 'ok', revision, succeeded: true, values } as const;
    this.#record({ id: this.#nextId++, condition: null, reads, writes: [], startMs, answer });
  }

  /** Runs watches pinned to one member, including while it is partitioned or installing a snapshot. */
  async watchMember(endpoint: string, limit: TimeLimit): Promise<void> {
    const channel = new Channel(parseEndpoints([endpoint], undefined));
    while (limit.leftMs > 0) {
      const wait = (): Promise<void> => limit.sleep(this.#rng.below(maxLongWatchMs));
      if (!(await this.#watch(channel, maxLongWatchMs, wait))) await limit.sleep(maxWatchMs);
    }
    channel.close();
  }

  /** Runs a few random watches on one stream, and records their events. Resolves to false if the stream fails. */
  async #watch(
    channel: Channel,
    maxDurationMs: number,
    wait: () => Promise<void>,
  ): Promise<boolean> {
    const { clock, compactRevision } = this.#options;
    const compacted = Math.max(1, compactRevision());
    const startRevision =
      this.#rng.below(4) === 0
        ? compacted
        : Math.max(compacted, this.#newest - this.#rng.below(watchedRevisions));
    const requests = Array.from({ length: 1 + this.#rng.below(4) }, (_, at) =>
      watchCreateRequest.create({
        ...this.#watchedKeys(),
        // The first two watches have explicit IDs. The others send ID 0, which asks the store to assign an ID that is
        // not yet in use.
        watchId: at < 2 ? at + 1 : 0,
        startRevision,
        prevKv: this.#rng.below(2) === 0,
        filters: [[filterTypes.noPut], [filterTypes.noDelete]][this.#rng.below(8)] ?? [],
      }),
    );
    const options = { requests, wait, timeoutMs: maxDurationMs + timeoutMs, compactRevision };
    const watched = await runShortWatches(channel, clock, options);
    if (watched !== null) this.watched.push(...watched);
    return watched !== null;
  }

  /** Picks the keys to watch: all keys, a single key, a prefix, or a range. */
  #watchedKeys(): Pick<WatchCreateRequest, 'key' | 'rangeEnd'> {
    const [key = '', last = ''] = [this.#anyKey(), this.#anyKey()].sort();
    const all = { key: prefix, rangeEnd: afterPrefix(prefix) ?? '' };
    const some = [
      { key, rangeEnd: '' },
      { key, rangeEnd: afterPrefix(key) ?? '' },
      { key, rangeEnd: `${last}\0` },
    ];
    return some[this.#rng.below(6)] ?? all;
  }
}
