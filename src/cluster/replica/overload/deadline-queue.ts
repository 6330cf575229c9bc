/**
 * A queue that is bounded by waiting time. Clients are served round-robin, and each client's requests in order.
 *
 * Under overload, a plain queue grows until every request times out just after its work has begun. This one drops a
 * request after half of its timeout in two cases: the rest is shorter than the service time of the requests before it,
 * or the backlog would take longer than the whole timeout, so that some requests must fail anyway. It rejects nothing on
 * arrival, because no prediction can tell a lasting overload from a burst or a stall. An empty queue remembers nothing.
 */

import { Fifo } from '../../../common/fifo.ts';
import type { Cancel, Clock } from '../../../replica/clock.ts';
import { ServicePace } from './service-pace.ts';

export interface QueuedRequest {
  /** Any value that identifies the client. Null for the node's own requests, which go first and are never shed. */
  readonly client: unknown;
  /** The request's amount of work. */
  readonly cost: number;
  /** When the client began to wait. */
  readonly startMs: number;
  /** May be infinite. */
  readonly deadlineMs: number;
  /** The extended deadline that applies while large messages are transferring slowly; see `ClusterReplica.submit`. */
  readonly latestMs: number;
  /** Whether the client has cancelled the request. */
  readonly call?: { readonly isOver?: boolean };
  /** Whether the request keeps its place until its deadline. Called only if it would otherwise be shed. */
  readonly isEssential?: () => boolean;
}

/**
 * Why a queued request was dropped. `timedOut` means that the client cancelled it, or that its deadline passed while
 * the queue was stalled, for example during an election.
 */
export type DropReason = 'overloaded' | 'timedOut';

export interface DeadlineQueueOptions<Item> {
  readonly clock: Pick<Clock, 'now' | 'after'>;
  /** Called for each item that is rejected or expires instead of being served. */
  readonly onDrop: (item: Item, reason: DropReason) => void;
  /**
   * The round-robin quantum: in each turn, a client's queued items are served up to this total cost. Default: one item
   * per turn.
   */
  readonly turnCost?: number;
  /** Returns when the current slow transfer of large messages should end. Until then, deadlines are extended. */
  readonly slowUntilMs?: () => number;
}

/** The safety factor for variation in service times. */
const serviceMargin = 1.5;

/** The minimum interval between expensive checks: scans for expired items, and `slowUntilMs`, which scans the log. */
const pollMs = 10;

/** The average number of items that expiry scans may visit per millisecond, so a long queue is scanned less often. */
const scannedPerMs = 200;

/** The requests of one client. */
interface Flow<Item> {
  readonly client: unknown;
  readonly items: Fifo<Item>;
  cost: number;
}

export class DeadlineQueue<Item extends QueuedRequest> {
  readonly #options: DeadlineQueueOptions<Item>;
  readonly #internalFlow: Flow<Item> = { client: null, items: new Fifo(), cost: 0 };
  readonly #flows = new Map<unknown, Flow<Item>>();
  /** The values of `#flows`, in the order in which they are served. */
  readonly #turns = new Fifo<Flow<Item>>();
  /** The cost that the current client may still dequeue in its round-robin turn, or null before the turn begins. */
  #remainingTurnCost: number | null = null;
  #pace = new ServicePace();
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

  add(item: Item): void {
    const nowMs = this.#options.clock.now();
    if (this.#size === 0) this.#pace = new ServicePace();
    this.#push(this.#flowOf(item.client), item);
    this.#expireAt(halfwayOf(item), nowMs);
  }

  /**
   * Dequeues the next item that can still meet its deadline, or returns null.
   *
   * @param isEligible if it returns false for an item, that item's client is skipped in the round-robin
   * @param maxCost if the next item costs more than this, it stays at the front and null is returned
   */
  take(
    maxCost: number = Number.POSITIVE_INFINITY,
    isEligible?: (item: Item) => boolean,
  ): Item | null {
    const nowMs = this.#options.clock.now();
    for (let skipped = 0; this.#internalFlow.items.size > 0 || skipped < this.#turns.size;) {
      const flow =
        this.#internalFlow.items.size > 0 ? this.#internalFlow : (this.#turns.first as Flow<Item>);
      const item = flow.items.first as Item;
      const reason = this.#dropReason(item, nowMs);
      if (reason === null && item.cost > maxCost) return null;
      const isSkipped = reason === null && isEligible?.(item) === false;
      if (isSkipped) skipped++;
      else {
        this.#shift(flow);
        skipped = 0;
      }
      if (flow !== this.#internalFlow) this.#useTurn(flow, isSkipped ? null : item);
      if (this.#size === 0) this.#cancelTimer();
      if (reason !== null) this.#options.onDrop(item, reason);
      else if (!isSkipped) {
        this.#pace.recordTaken(item.cost);
        return item;
      }
    }
    return null;
  }

  /** Records that a request has finished `serviceMs` after it was dequeued. */
  recordServed(serviceMs: number, nowMs: number = this.#options.clock.now()): void {
    this.#pace.recordServed(nowMs, serviceMs);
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

  #dropReason(item: Item, nowMs: number): DropReason | null {
    if (item.call?.isOver) return 'timedOut';
    if (nowMs < halfwayOf(item)) return null;
    const timeoutMs = this.timeoutOf(item, nowMs);
    const remainingMs = item.startMs + timeoutMs - nowMs;
    if (remainingMs <= 0) return 'timedOut';
    const { serviceMs, msPerCost } = this.#pace;
    const isTooLate =
      remainingMs <= serviceMargin * serviceMs || this.#cost * msPerCost > timeoutMs;
    return isTooLate && item.client !== null && !item.isEssential?.() ? 'overloaded' : null;
  }

  #flowOf(client: unknown): Flow<Item> {
    const known = client === null ? this.#internalFlow : this.#flows.get(client);
    if (known !== undefined) return known;
    const flow = { client, items: new Fifo<Item>(), cost: 0 };
    this.#flows.set(client, flow);
    this.#turns.push(flow);
    return flow;
  }

  /**
   * Deducts the cost of the dequeued item from the client's round-robin quantum. Moves on to the next client if the
   * quantum is used up, or if `taken` is null.
   */
  #useTurn(flow: Flow<Item>, taken: Item | null): void {
    if (taken !== null && flow.items.size > 0) {
      this.#remainingTurnCost ??= Math.min(this.#options.turnCost ?? 0, flow.cost + taken.cost);
      this.#remainingTurnCost -= taken.cost;
      if (this.#remainingTurnCost > 0) return;
    }
    this.#remainingTurnCost = null;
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

  /** Drops the queued items that can no longer meet their deadline. */
  #expire(): void {
    const nowMs = this.#options.clock.now();
    const dropped: [Item, DropReason][] = [];
    let nextMs = Number.POSITIVE_INFINITY;
    const filter = (flow: Flow<Item>): void => {
      for (let remaining = flow.items.size; remaining > 0; remaining--) {
        const item = this.#shift(flow);
        const reason = this.#dropReason(item, nowMs);
        if (reason !== null) dropped.push([item, reason]);
        else {
          this.#push(flow, item);
          nextMs = Math.min(nextMs, halfwayOf(item));
        }
      }
    };
    filter(this.#internalFlow);
    for (let remaining = this.#turns.size; remaining > 0; remaining--) {
      filter(this.#turns.first as Flow<Item>);
      this.#nextTurn();
    }
    this.#timer = null;
    this.#expireAt(Math.max(nextMs, nowMs + this.#size / scannedPerMs), nowMs);
    // Call `onDrop` last, because it may add items.
    for (const [item, reason] of dropped) this.#options.onDrop(item, reason);
  }
}

/** The time at which half of an item's timeout has elapsed. A queued item is never shed before then. */
const halfwayOf = ({ startMs, deadlineMs }: QueuedRequest): number => (startMs + deadlineMs) / 2;
