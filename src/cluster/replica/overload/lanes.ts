/**
 * A lane pairs a queue with an in-flight limit. Each size class has its own lane, so that small requests are never
 * blocked behind large ones on a slow link.
 */

import type { Outcome } from '../../../replica/operation.ts';
import { DeadlineQueue, type DeadlineQueueOptions, type QueuedRequest } from './deadline-queue.ts';
import type { MachineLoad } from './in-flight-limit.ts';
import { InFlightLimit } from './in-flight-limit.ts';

const kibibyte = 1024;

/**
 * The bytes served per client in one round-robin turn. If each turn served a single request, a client with slow
 * requests would throttle the others.
 */
const turnBytes = 16 * kibibyte;

export interface LaneOptions<Item> extends DeadlineQueueOptions<Item> {
  /** Returns the state machine's current apply delay and throughput. */
  readonly machineLoad: () => MachineLoad;
  readonly targetDelayMs?: number;
}

export class Lane<Item extends QueuedRequest> {
  readonly #options: LaneOptions<Item>;
  readonly queue: DeadlineQueue<Item>;
  readonly inFlight: InFlightLimit;

  constructor(options: LaneOptions<Item>, initialBytes: number) {
    this.#options = options;
    this.queue = new DeadlineQueue({ ...options, turnCost: turnBytes });
    this.inFlight = new InFlightLimit(initialBytes, options.targetDelayMs);
  }

  /**
   * Counts a request's `cost` as in flight. Call the returned function with the outcome to release it and to adjust the
   * in-flight limit, based on the request's latency and `item`'s timeout.
   */
  begin(item: Item, cost: number): (outcome: Outcome<unknown>) => void {
    const { clock, machineLoad } = this.#options;
    const sentMs = clock.now();
    const end = this.inFlight.begin(cost);
    return (outcome) => {
      if (outcome.kind === 'refused' && outcome.reason !== 'timedOut') return end(null);
      const nowMs = clock.now();
      const latencyMs = nowMs - sentMs;
      const timeoutMs = this.queue.timeoutOf(item, nowMs);
      end({ latencyMs, timeoutMs, load: machineLoad() });
      if (outcome.kind === 'done') this.queue.recordServed(latencyMs, nowMs);
    };
  }
}

export class Lanes<Item extends QueuedRequest> {
  readonly all: readonly [small: Lane<Item>, medium: Lane<Item>, large: Lane<Item>];

  constructor(options: LaneOptions<Item>) {
    // The state machine's speed is not known yet, so each lane starts with a byte limit that admits at most about 100
    // requests of its size class.
    this.all = [
      new Lane(options, 32 * kibibyte),
      new Lane(options, 2048 * kibibyte),
      new Lane(options, 2048 * kibibyte),
    ];
  }

  /** Returns the queue and in-flight limit for a request size class, as computed by `sizeClassOf`. */
  at(sizeClass: number): Lane<Item> {
    return this.all[sizeClass] as Lane<Item>;
  }
}
