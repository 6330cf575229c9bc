/** Load shedding: queues client requests at the in-flight limit, and rejects those that would miss their deadline. */

import type { Clock } from '../../../replica/clock.ts';
import type { Replica } from '../../../replica/replica.ts';
import type { NewRequest } from '../../../replica/requests.ts';
import { sizeClassOf } from '../send-queues.ts';
import type { QueuedRequest } from './deadline-queue.ts';
import type { MachineLoad } from './in-flight-limit.ts';
import { requestOverheadBytes } from './in-flight-limit.ts';
import { Lanes } from './lanes.ts';

interface WaitingRequest<Command, Query, Result> extends QueuedRequest {
  readonly request: NewRequest<Command, Query, Result>;
}

export class LoadShedder<Command, Query, Result> {
  readonly #replica: Replica<Command, Query, Result>;
  readonly #lanes: Lanes<WaitingRequest<Command, Query, Result>>;

  constructor(
    clock: Clock,
    replica: Replica<Command, Query, Result>,
    slowUntilMs: () => number,
    applier: { readonly machineLoad: MachineLoad },
  ) {
    this.#replica = replica;
    this.#lanes = new Lanes({
      clock,
      slowUntilMs,
      machineLoad: () => applier.machineLoad,
      onDrop: ({ request }) =>
        request.settle({
          kind: 'refused',
          reason: replica.dispatcher.hasUsableLeader ? 'overloaded' : 'noLeader',
        }),
    });
  }

  /** The number of waiting requests. */
  get size(): number {
    const [small, medium, large] = this.#lanes.all;
    return small.queue.size + medium.queue.size + large.queue.size;
  }

  submit(request: NewRequest<Command, Query, Result>, startMs: number): void {
    this.#enter(0, request, startMs);
  }

  /**
   * Adds a request to the queue for `sizeClass`. Each request passes through the queues of all smaller size classes
   * before its own, so that it never overtakes a smaller request submitted earlier.
   */
  #enter(sizeClass: number, request: NewRequest<Command, Query, Result>, startMs: number): void {
    const { bytes, deadlineMs, latestMs } = request;
    const bypassesLimit = sizeClass < sizeClassOf(bytes);
    const cost = bypassesLimit ? 0 : bytes + requestOverheadBytes;
    const waiting = { client: 'application', cost, startMs, deadlineMs, latestMs, request };
    const { queue, inFlight } = this.#lanes.at(sizeClass);
    if (queue.size === 0 && (bypassesLimit || inFlight.hasCapacity))
      this.#dispatch(sizeClass, waiting);
    else queue.add(waiting);
  }

  /** Rejects all waiting requests. */
  stop(): void {
    for (const { queue } of this.#lanes.all) {
      for (let next = queue.take(); next !== null; next = queue.take())
        next.request.settle({ kind: 'refused', reason: 'stopped' });
    }
  }

  #dispatch(sizeClass: number, waiting: WaitingRequest<Command, Query, Result>): void {
    const { request, cost, startMs } = waiting;
    if (sizeClass < sizeClassOf(request.bytes)) return this.#enter(sizeClass + 1, request, startMs);
    const lane = this.#lanes.at(sizeClass);
    const end = lane.begin(waiting, cost);
    const { operation, bytes, deadlineMs, latestMs } = request;
    this.#replica.submit({
      operation,
      bytes,
      deadlineMs,
      latestMs,
      settle: (outcome) => {
        end(outcome);
        if (lane.queue.size > 0) this.#replica.turn.open();
        request.settle(outcome);
      },
    });
  }

  /** Submits queued requests up to the in-flight limit. Call it at the end of a turn. */
  submitWaiting(): void {
    if (this.size === 0 || this.#replica.isStopped) return;
    for (const [sizeClass, lane] of this.#lanes.all.entries()) {
      while (lane.inFlight.hasCapacity) {
        const next = lane.queue.take();
        if (next === null) break;
        this.#dispatch(sizeClass, next);
      }
    }
  }
}
