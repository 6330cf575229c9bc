/**
 * Measures the space used by each key prefix. This reads every key version, which is slow in a large store. A member
 * therefore runs one scan at a time, using half of the event loop's time. Requests for the same ranges share a scan.
 */

import { realLoop } from '../../../replica/event-loop.ts';
import type { Clock } from '../../../replica/index.ts';
import type { StreamCall } from '../../../rpc/grpc/server.ts';
import { spaceResponse } from '../../api/browsing.ts';
import { apiError } from '../../api/errors.ts';
import type { KeyRange } from '../../mvcc/ordered-map.ts';
import { type Releasable, releasing } from '../../mvcc/ordered-map.ts';
import type { RangeState } from '../../mvcc/ranges.ts';
import { databaseBytesOf } from '../../mvcc/sizes.ts';
import { oldRange } from '../../mvcc/versions.ts';
import { grpcErrorOf } from '../net/unary.ts';
import { type Pace, pauses } from '../pauses.ts';
import { PairCursor } from './pair-cursor.ts';
import { SpaceTally } from './space-tally.ts';

const pace: Pace = { workMs: 2, restMs: 2 };

/** The interval between progress messages. */
const progressMs = 500;

/** A result is cached for this multiple of the scan's duration. */
const reuseFactor = 10;

/** The maximum numbers of waiting calls and of cached results. */
const limits = { calls: 100, results: 16 };

export interface UsageScannerOptions {
  readonly clock: Pick<Clock, 'now' | 'after'>;
  readonly view: () => RangeState & Releasable;
  /** Encodes a response header. */
  readonly header: (revision: number) => Uint8Array;
}

type SpaceCall = Pick<StreamCall, 'isOver' | 'waitingBytes' | 'send' | 'end' | 'fail'>;

interface Waiting {
  readonly call: SpaceCall;
  readonly ranges: readonly KeyRange[];
  /** The serialized `ranges`. Requests with the same ID share a scan. */
  readonly id: string;
}

export class UsageScanner {
  readonly #options: UsageScannerOptions;
  /** The requests that are waiting for a scan, oldest first. */
  #waiting: Waiting[] = [];
  #isRunning = false;
  readonly #results = new Map<string, readonly Uint8Array[]>();

  constructor(options: UsageScannerOptions) {
    this.#options = options;
  }

  /**
   * Serves a space usage request: streams progress messages and then the result, and ends the call.
   *
   * @param ranges sorted, without overlap
   * @throws GrpcError when too many calls wait
   */
  answer(call: SpaceCall, ranges: readonly KeyRange[], isFresh: boolean): void {
    const id = JSON.stringify(ranges);
    const known = isFresh ? undefined : this.#results.get(id);
    if (known !== undefined) return finish(call, known);
    if (this.#open().length >= limits.calls) throw apiError('tooManyRequests');
    this.#waiting.push({ call, ranges, id });
    if (!this.#isRunning) void this.#run();
  }

  /** Removes finished and cancelled requests from the queue, and returns the rest. */
  #open(): readonly Waiting[] {
    this.#waiting = this.#waiting.filter(({ call }) => !call.isOver);
    return this.#waiting;
  }

  #callsFor(wanted: string): SpaceCall[] {
    return this.#open().flatMap(({ id, call }) => (id === wanted ? [call] : []));
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    for (let [next] = this.#open(); next !== undefined; [next] = this.#open()) {
      try {
        await this.#measure(next);
      } catch (error) {
        for (const call of this.#callsFor(next.id)) call.fail(grpcErrorOf(error));
      }
    }
    this.#isRunning = false;
  }

  async #measure({ id, ranges }: Waiting): Promise<void> {
    const { clock, view, header } = this.#options;
    const state = view();
    const tally = new SpaceTally();
    const startMs = clock.now();
    let reportedMs = startMs;
    const rest = pauses(realLoop, () => pace);
    const pause = (): Promise<void> | null => {
      if (clock.now() - reportedMs < progressMs) return rest();
      reportedMs = clock.now();
      const calls = this.#callsFor(id);
      if (calls.length === 0)
        throw new Error('all clients of the space usage scan have disconnected');
      const progress = [header(state.revision), spaceResponse.encode({ readBytes: tally.bytes })];
      for (const call of calls) if (call.waitingBytes === 0) call.send(...progress);
      return rest();
    };
    await releasing(state, async () => {
      for (const range of ranges) await tallyRange(state, range, tally, pause);
    });
    const result = [header(state.revision), spaceResponse.encode(tally.result())];
    this.#keep(id, result, reuseFactor * (clock.now() - startMs));
    for (const call of this.#callsFor(id)) finish(call, result);
  }

  #keep(id: string, result: readonly Uint8Array[], forMs: number): void {
    // Do not cache the result of a quick scan.
    this.#results.delete(id);
    if (forMs < reuseFactor * progressMs || this.#results.size >= limits.results) return;
    this.#results.set(id, result);
    this.#options.clock.after(forMs, () => {
      if (this.#results.get(id) === result) this.#results.delete(id);
    });
  }
}

function finish(call: SpaceCall, result: readonly Uint8Array[]): void {
  call.send(...result);
  call.end();
}

/** Adds a range's current and historical key versions to `tally`, in key order. */
async function tallyRange(
  { live, old }: RangeState,
  range: KeyRange,
  tally: SpaceTally,
  pause: () => Promise<void> | null,
): Promise<void> {
  const newest = new PairCursor(live, range, pause);
  const earlier = new PairCursor(old, oldRange(range), pause);
  let [kv, oldKv] = [await newest.next(), await earlier.next()];
  for (;;) {
    if (oldKv !== undefined && (kv === undefined || oldKv.key <= kv.key)) {
      tally.add(oldKv.key, databaseBytesOf(oldKv), true);
      oldKv = await earlier.next();
    } else if (kv !== undefined) {
      tally.add(kv.key, databaseBytesOf(kv), false);
      kv = await newest.next();
    } else return;
  }
}
