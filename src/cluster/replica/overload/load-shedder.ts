/** Load shedding: queues client requests at the in-flight limit, and rejects those that would miss their deadline. */

import type { Clock } from '../../../replica/clock.ts';
import type { Dispatcher } from '../../../replica/dispatcher.ts';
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
  readonly #clock: Clock;
  readonly #dispatcher: Dispatcher<Command, Query, Result>;
  readonly #lanes: Lanes<WaitingRequest<Command, Query, Result>>;
  #isFlushDue = false;

  constructor(
    clock: Clock,
    dispatcher: Dispatcher<Command, Query, Result>,
    applier: { readonly machineLoad: MachineLoad },
  ) {
    this.#clock = clock;
    this.#dispatcher = dispatcher;
    this.#lanes = new Lanes({
      clock,
      slowUntilMs: () => dispatcher.slowUntilMs(),
      machineLoad: () => applier.machineLoad,
      onDrop: ({ request }) =>
        request.settle({
          kind: 'refused',
          reason: dispatcher.hasUsableLeader ? 'overloaded' : 'noLeader',
        }),
    });
  }

  /** The number of waiting requests. */
  get size(): number {
    return this.#lanes.all.reduce((sum, { queue }) => sum + queue.size, 0);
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
    const { operation, command, bytes, deadlineMs, latestMs } = request;
    this.#dispatcher.submit({
      operation,
      command,
      bytes,
      deadlineMs,
      latestMs,
      settle: (outcome) => {
        end(outcome);
        if (lane.queue.size > 0) this.#flushSoon();
        request.settle(outcome);
      },
    });
  }

  /** Dispatches queued requests up to the in-flight limit. This is deferred to avoid re-entering the dispatcher. */
  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#clock.defer(() => {
      this.#isFlushDue = false;
      for (const [sizeClass, lane] of this.#lanes.all.entries()) {
        while (lane.inFlight.hasCapacity) {
          const next = lane.queue.take();
          if (next === null) break;
          this.#dispatch(sizeClass, next);
        }
      }
    });
  }
}
