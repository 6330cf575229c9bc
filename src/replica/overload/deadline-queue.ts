/**
 * A queue that is bounded by waiting time. Clients are served round-robin, and each client's requests in order.
 *
 * Under overload, a plain queue grows until every request times out just after its work has begun. This one measures
 * its throughput while it has a backlog, and rejects the requests that cannot finish:
 *
 * - on arrival, if the predicted completion time is after the deadline;
 * - while queued, once the remaining time is less than the service time.
 *
 * A burst is therefore absorbed as long as its deadlines allow. A rejection signals overload. Until rejections stop,
 * the queue is kept short, because a longer one would only add latency.
 */

import { Fifo } from '../../common/fifo.ts';
import type { Cancel, Clock } from '../clock.ts';

export interface Queued {
  /** Any value that identifies the client. Null for the node's own requests, which go first and are never shed. */
  readonly client: unknown;
  /** The amount of work, in the unit of `noteServed`. */
  readonly cost: number;
  /** When the client began to wait. */
  readonly startMs: number;
  readonly deadlineMs: number;
  /** The extended deadline that applies during slow transfers: see `Replica.submit`. */
  readonly latestMs: number;
  /** Whether the client has cancelled the request. */
  readonly call?: { readonly isOver?: boolean };
}

/** `timedOut`: the client has cancelled, or its deadline passed while nothing was served, as during an election. */
export type DropReason = 'overloaded' | 'timedOut';

export interface DeadlineQueueOptions<Item> {
  readonly clock: Pick<Clock, 'now' | 'after'>;
  /** Called for each item that `take` will not return. */
  readonly onDrop: (item: Item, reason: DropReason) => void;
  /** In its turn, a client is served the items that it has queued by then, up to this cost. Default: one item. */
  readonly turnCost?: number;
  /** See `Replica.slowUntilMs`. */
  readonly slowUntilMs?: () => number;
}

/** During overload, the predicted wait may be this fraction of a request's timeout. */
const overloadWaitFraction = 1 / 8;

/** An overload has ended after this time without a rejection. */
const overloadEndMs = 1000;

/** The throughput estimate is trusted after a backlog has lasted for this fraction of a request's timeout. */
const warmUpFraction = 1 / 4;

/** The throughput is averaged over about this time. */
const averagingMs = 4000;

/** Service times and the timeouts of similar clients vary by about this factor. */
const tolerance = 1.5;

/** The minimum interval of checks that scan the queue or the log. */
const pollMs = 10;

/** A long queue is scanned less often: on average, this many items per millisecond. */
const scannedPerMs = 200;

/** The requests of one client. */
interface Flow<Item> {
  readonly client: unknown;
  readonly items: Fifo<Item>;
  cost: number;
}

/** A period in which requests are served while others wait. */
interface Backlog {
  readonly startMs: number;
  /** `servedCost` was served since this time. */
  measuredFromMs: number;
  servedCost: number;
  /** How long the last request took after it had left the queue. */
  serviceMs: number;
}

export class DeadlineQueue<Item extends Queued> {
  readonly #options: DeadlineQueueOptions<Item>;
  readonly #own: Flow<Item> = { client: null, items: new Fifo(), cost: 0 };
  readonly #flows = new Map<unknown, Flow<Item>>();
  /** The values of `#flows`, in the order in which they are served. */
  readonly #turns = new Fifo<Flow<Item>>();
  /** The remaining cost budget of the current client's turn; null before the turn begins. */
  #turnLeft: number | null = null;
  #backlog: Backlog | null = null;
  /** The last rejection, ignoring those of requests with much shorter timeouts. */
  #lastRejection = { atMs: Number.NEGATIVE_INFINITY, timeoutMs: 0 };
  #slowness = { checkedMs: Number.NEGATIVE_INFINITY, isSlow: false };
  #timer: { readonly dueMs: number; readonly cancel: Cancel } | null = null;
  #size = 0;
  #cost = 0;

  constructor(options: DeadlineQueueOptions<Item>) {
    this.#options = options;
  }

  get size(): number {
    return this.#size;
  }

  /** The total cost of the waiting items. */
  get cost(): number {
    return this.#cost;
  }

  /** Appends an item, or drops it at once. */
  add(item: Item): void {
    const nowMs = this.#options.clock.now();
    if (this.#size === 0 && !this.#isOverloaded(nowMs)) this.#backlog = null;
    if (this.#size > 0 && this.#wouldWaitTooLong(item, nowMs))
      return this.#drop(item, 'overloaded', nowMs);
    this.#push(this.#flowOf(item.client), item);
    this.#expireAt(halfwayOf(item), nowMs);
  }

  /**
   * Removes and returns the next item that can still finish, or null.
   *
   * @param isEligible if it returns false, the item's client loses its turn
   * @param maxCost if the next item costs more, it keeps its turn, and the result is null
   */
  take(
    maxCost: number = Number.POSITIVE_INFINITY,
    isEligible?: (item: Item) => boolean,
  ): Item | null {
    const nowMs = this.#options.clock.now();
    for (let skipped = 0; this.#own.items.size > 0 || skipped < this.#turns.size; ) {
      const flow = this.#own.items.size > 0 ? this.#own : (this.#turns.first as Flow<Item>);
      const item = flow.items.first as Item;
      const reason = this.#dropReason(item, nowMs);
      if (reason === null && item.cost > maxCost) return null;
      const isSkipped = reason === null && isEligible?.(item) === false;
      if (isSkipped) skipped++;
      else {
        this.#shift(flow);
        skipped = 0;
      }
      if (flow !== this.#own) this.#useTurn(flow, isSkipped ? null : item);
      if (this.#size === 0) this.#cancelTimer();
      if (reason !== null) this.#drop(item, reason, nowMs);
      else if (!isSkipped) return item;
    }
    return null;
  }

  /** Records that work has finished, `serviceMs` after it had left the queue. */
  noteServed(cost: number, serviceMs: number): void {
    const nowMs = this.#options.clock.now();
    const backlog = this.#backlog;
    if (backlog === null) {
      if (this.#size > 0)
        this.#backlog = { startMs: nowMs, measuredFromMs: nowMs, servedCost: 0, serviceMs };
      return;
    }
    backlog.serviceMs = serviceMs;
    backlog.servedCost += cost;
    if (nowMs - backlog.measuredFromMs < averagingMs) return;
    backlog.measuredFromMs = (backlog.measuredFromMs + nowMs) / 2;
    backlog.servedCost /= 2;
  }

  /** An item's total timeout, measured from its start time. */
  timeoutOf({ startMs, deadlineMs, latestMs }: Item, nowMs: number): number {
    return (latestMs > deadlineMs && this.#isSlow(nowMs) ? latestMs : deadlineMs) - startMs;
  }

  #isSlow(nowMs: number): boolean {
    if (nowMs - this.#slowness.checkedMs >= pollMs)
      this.#slowness = { checkedMs: nowMs, isSlow: nowMs < (this.#options.slowUntilMs?.() ?? 0) };
    return this.#slowness.isSlow;
  }

  #isOverloaded(nowMs: number): boolean {
    return nowMs - this.#lastRejection.atMs < overloadEndMs;
  }

  /** The backlog, if this item may be rejected because of it. */
  #backlogFor({ client, startMs, deadlineMs }: Item, nowMs: number): Backlog | null {
    const backlog = this.#backlog;
    if (backlog === null || backlog.servedCost === 0 || client === null) return null;
    return nowMs - backlog.startMs >= warmUpFraction * (deadlineMs - startMs) ? backlog : null;
  }

  #wouldWaitTooLong(item: Item, nowMs: number): boolean {
    const backlog = this.#backlogFor(item, nowMs);
    if (backlog === null) return false;
    // In round-robin, each other client gets about as much as this one before the item is served.
    const ownCost = (this.#flows.get(item.client)?.cost ?? 0) + item.cost;
    const costAhead = Math.min(this.#cost, ownCost * this.#flows.size);
    const waitMs = (costAhead * (nowMs - backlog.measuredFromMs)) / backlog.servedCost;
    const timeoutMs = this.timeoutOf(item, nowMs);
    // The rejection of a request with a shorter timeout says nothing about this one.
    const isOverloaded =
      this.#isOverloaded(nowMs) && timeoutMs <= tolerance * this.#lastRejection.timeoutMs;
    if (isOverloaded && waitMs > overloadWaitFraction * timeoutMs) return true;
    return nowMs + waitMs + backlog.serviceMs > item.startMs + timeoutMs;
  }

  #dropReason(item: Item, nowMs: number): DropReason | null {
    if (item.call?.isOver) return 'timedOut';
    if (nowMs < halfwayOf(item)) return null;
    const leftMs = item.startMs + this.timeoutOf(item, nowMs) - nowMs;
    const backlog = this.#backlogFor(item, nowMs);
    if (backlog !== null && leftMs <= tolerance * backlog.serviceMs) return 'overloaded';
    return leftMs <= 0 ? 'timedOut' : null;
  }

  #drop(item: Item, reason: DropReason, nowMs: number): void {
    if (reason === 'overloaded') this.#noteRejection(this.timeoutOf(item, nowMs), nowMs);
    this.#options.onDrop(item, reason);
  }

  #noteRejection(timeoutMs: number, nowMs: number): void {
    const longestMs = this.#isOverloaded(nowMs) ? this.#lastRejection.timeoutMs : 0;
    if (tolerance * timeoutMs < longestMs) return;
    this.#lastRejection = { atMs: nowMs, timeoutMs: Math.max(timeoutMs, longestMs) };
  }

  #flowOf(client: unknown): Flow<Item> {
    const known = client === null ? this.#own : this.#flows.get(client);
    if (known !== undefined) return known;
    const flow = { client, items: new Fifo<Item>(), cost: 0 };
    this.#flows.set(client, flow);
    this.#turns.push(flow);
    return flow;
  }

  /** @param taken null if the client loses its turn */
  #useTurn(flow: Flow<Item>, taken: Item | null): void {
    if (taken !== null && flow.items.size > 0) {
      this.#turnLeft ??= Math.min(this.#options.turnCost ?? 0, flow.cost + taken.cost);
      this.#turnLeft -= taken.cost;
      if (this.#turnLeft > 0) return;
    }
    this.#turnLeft = null;
    this.#nextTurn();
  }

  #nextTurn(): void {
    const flow = this.#turns.shift() as Flow<Item>;
    if (flow.items.size > 0) this.#turns.push(flow);
    else this.#flows.delete(flow.client);
  }

  #push(flow: Flow<Item>, item: Item): void {
    flow.items.push(item);
    flow.cost += item.cost;
    this.#cost += item.cost;
    this.#size++;
  }

  #shift(flow: Flow<Item>): Item {
    const item = flow.items.shift() as Item;
    flow.cost -= item.cost;
    this.#cost -= item.cost;
    this.#size--;
    return item;
  }

  #expireAt(atMs: number, nowMs: number): void {
    const dueMs = Math.max(atMs, nowMs + pollMs);
    if (dueMs >= (this.#timer?.dueMs ?? Number.POSITIVE_INFINITY)) return;
    this.#cancelTimer();
    this.#timer = { dueMs, cancel: this.#options.clock.after(dueMs - nowMs, () => this.#expire()) };
  }

  #cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Drops the items that can no longer finish. */
  #expire(): void {
    const nowMs = this.#options.clock.now();
    const dropped: [Item, DropReason][] = [];
    let nextMs = Number.POSITIVE_INFINITY;
    const filter = (flow: Flow<Item>): void => {
      for (let left = flow.items.size; left > 0; left--) {
        const item = this.#shift(flow);
        const reason = this.#dropReason(item, nowMs);
        if (reason !== null) dropped.push([item, reason]);
        else {
          this.#push(flow, item);
          nextMs = Math.min(nextMs, halfwayOf(item));
        }
      }
    };
    filter(this.#own);
    for (let left = this.#turns.size; left > 0; left--) {
      filter(this.#turns.first as Flow<Item>);
      this.#nextTurn();
    }
    this.#timer = null;
    this.#expireAt(Math.max(nextMs, nowMs + this.#size / scannedPerMs), nowMs);
    // Call `onDrop` last, because it may add items.
    for (const [item, reason] of dropped) this.#drop(item, reason, nowMs);
  }
}

/** An admitted item may always wait until half of its timeout has passed. */
const halfwayOf = ({ startMs, deadlineMs }: Queued): number => (startMs + deadlineMs) / 2;
