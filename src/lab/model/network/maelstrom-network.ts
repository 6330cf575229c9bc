/**
 * The network between nodes, services and clients, with the behaviour of Maelstrom's.
 *
 * Each receiver has one queue, ordered by delivery time. The receiver dequeues the first message and waits until it is
 * due, even if a message that is due earlier is queued meanwhile. A partition drops messages only as they are dequeued.
 * A message therefore still arrives if it was dequeued before the partition began, or is still queued when the
 * partition ends. Messages from and to clients have no latency and are never lost.
 *
 * The network can also be made worse than Maelstrom's: messages between servers are then lost,
 * duplicated, delayed and reordered. Messages that may be reordered bypass the queue, and a
 * partition drops them when they are due.
 *
 * With a limited capacity, all messages between servers pass one queue before their latency begins.
 * The queue has no limit, as in Maelstrom, so each message beyond the capacity delays all later ones.
 */

import type { Body } from '../../../maelstrom/message.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import type { Rng } from '../rng.ts';
import { type Latency, randomLatencyMs } from './latency.ts';

/** The fields that every message body has in Maelstrom. */
export interface AnyBody {
  readonly type: string;
  readonly msg_id?: number;
  readonly in_reply_to?: number;
}

export interface NetworkMessage<B extends AnyBody> {
  readonly src: string;
  readonly dest: string;
  readonly body: B;
}

/**
 * Network faults for messages between servers: loss, duplication, reordering and latency spikes. Probabilities range
 * from 0 to 1.
 */
export interface NetworkFaults {
  readonly loss: number;
  readonly duplication: number;
  /** Each message is delivered independently; none waits for an earlier one. */
  readonly isReordering: boolean;
  /** The chance that a message is delayed by `spikeMs` more. */
  readonly spikeChance: number;
  readonly spikeMs: number;
}

/** For each receiver, the senders whose messages it does not get. */
export type Grudge = ReadonlyMap<string, ReadonlySet<string>>;

/** Thrown when a message is sent to a client that has already closed. The error text describes that message. */
export class ReceiverGone extends Error {
  override readonly name: string = 'ReceiverGone';
}

export type EndpointKind = 'server' | 'service' | 'client';

/** A message that was sent; `id` is a sequence number. */
export interface Envelope<B extends AnyBody = Body> {
  readonly id: number;
  readonly message: NetworkMessage<B>;
  /** The serialized message, cached by `textOf`. Empty until the message is first serialized. */
  text: string;
}

export type NetworkEvent = 'send' | 'receive' | 'lose';

export interface NetworkOptions<B extends AnyBody = Body> {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly latency: Latency;
  /** Called whenever a message is sent, received or lost. */
  readonly onEvent: (event: NetworkEvent, envelope: Envelope<B>) => void;
  /** Whether the network may duplicate this message. Called only while duplication is enabled. */
  readonly mayDuplicate?: (body: B) => boolean;
}

interface Endpoint<B extends AnyBody> {
  readonly kind: EndpointKind;
  readonly deliver: (envelope: Envelope<B>) => void;
  /** Whether the receiver can take another message. */
  canReceive: () => boolean;
  readonly queue: QueuedMessage<B>[];
  /** Messages kept while the receiver is down; null while it is up. */
  backlog: Envelope<B>[] | null;
  /** Whether the receiver has dequeued a message and is waiting for its delivery time. */
  isWaiting: boolean;
}

interface QueuedMessage<B extends AnyBody> {
  readonly dueMs: number;
  readonly envelope: Envelope<B>;
}

/** How many messages are kept for a receiver that is down. */
const maxBacklog = 10;

export class MaelstromNetwork<B extends AnyBody = Body> {
  readonly #options: NetworkOptions<B>;
  readonly #endpoints = new Map<string, Endpoint<B>>();
  /** For each closed client, a function that builds the error text for a message that is still sent to it. */
  readonly #closedClients = new Map<string, (message: NetworkMessage<B>) => string>();
  #latency: Latency;
  #faults: NetworkFaults | null = null;
  #grudge: Grudge = new Map();
  #nextId = 0;
  /** The maximum number of messages per second between servers. */
  #capacity = Number.POSITIVE_INFINITY;
  /** Messages queued because of the throughput limit. The first one is being transmitted. */
  readonly #congested: Envelope<B>[] = [];
  #cancelTransmission: Cancel = () => {};
  #sentAmongServers = 0;

  constructor(options: NetworkOptions<B>) {
    this.#options = options;
    this.#latency = options.latency;
  }

  /**
   * Registers an endpoint. Messages that arrive while `canReceive` returns false are dropped.
   */
  add(
    name: string,
    kind: EndpointKind,
    deliver: (envelope: Envelope<B>) => void,
    canReceive: () => boolean = () => true,
  ): void {
    const queue: QueuedMessage<B>[] = [];
    this.#closedClients.delete(name);
    this.#endpoints.set(name, {
      kind,
      deliver,
      canReceive,
      queue,
      backlog: null,
      isWaiting: false,
    });
  }

  /**
   * Removes a client permanently. Sending to it afterwards throws `ReceiverGone`.
   *
   * @param explain builds the error text for such a late message
   */
  remove(name: string, explain: (message: NetworkMessage<B>) => string): void {
    this.#endpoints.delete(name);
    this.#closedClients.set(name, explain);
  }

  /**
   * Marks a node as down. As in Maelstrom, the first few messages that arrive are buffered until the node restarts, and
   * all others are lost.
   */
  takeDown(name: string): void {
    this.#endpoint(name).backlog ??= [];
  }

  /** Marks a node as up again, with an empty queue. Returns the messages that were buffered while it was down. */
  bringUp(name: string): readonly Envelope<B>[] {
    const previous = this.#endpoint(name);
    this.add(name, previous.kind, previous.deliver, previous.canReceive);
    const queued = previous.queue.splice(0).map(({ envelope }) => envelope);
    const waiting = [...(previous.backlog ?? []), ...queued];
    // Disable the old endpoint, so that a message that it has dequeued but not yet delivered is lost.
    previous.backlog = null;
    previous.canReceive = () => false;
    for (const envelope of waiting.slice(maxBacklog)) this.#options.onEvent('lose', envelope);
    return waiting.slice(0, maxBacklog);
  }

  /** Delivers the messages that were buffered while their receiver was down, unless a partition now blocks them. */
  redeliver(buffered: readonly Envelope<B>[]): void {
    for (const envelope of buffered)
      this.#deliverUnlessCut(this.#endpoint(envelope.message.dest), envelope);
  }

  kindOf(name: string): EndpointKind | null {
    return this.#endpoints.get(name)?.kind ?? null;
  }

  partition(grudge: Grudge): void {
    this.#grudge = grudge;
  }

  get isPartitioned(): boolean {
    return this.#grudge.size > 0;
  }

  heal(): void {
    this.#grudge = new Map();
  }

  /** Sets the latency and the faults of messages between servers. A null `faults` disables the faults. */
  setFaults(latency: Latency, faults: NetworkFaults | null): void {
    this.#latency = latency;
    this.#faults = faults;
  }

  /** Limits traffic between servers to `capacity` messages per second. 0 stalls it. */
  limit(capacity: number): void {
    this.#capacity = capacity;
    this.#cancelTransmission();
    this.#transmitNext();
  }

  /** The number of messages that are queued because of the throughput limit. */
  get congestion(): number {
    return this.#congested.length;
  }

  /** The number of messages that servers have sent to each other. */
  get sentAmongServers(): number {
    return this.#sentAmongServers;
  }

  /**
   * @param text the serialized message, if the caller already has it
   * @throws ReceiverGone when the receiver is a client that has closed
   * @throws Error when sender or receiver is unknown
   */
  send(message: NetworkMessage<B>, text = ''): void {
    const sender = this.#endpoint(message.src);
    const explain =
      this.#closedClients.size === 0 ? undefined : this.#closedClients.get(message.dest);
    if (explain !== undefined) throw new ReceiverGone(explain(message));
    const receiver = this.#endpoint(message.dest);
    const envelope = { id: this.#nextId++, message, text };
    this.#options.onEvent('send', envelope);
    if (sender.kind === 'client' || receiver.kind === 'client') {
      return this.#enqueue(envelope, receiver, 0);
    }
    this.#sentAmongServers++;
    const isFree = this.#capacity === Number.POSITIVE_INFINITY && this.#congested.length === 0;
    if (isFree) this.#sendAmongServers(envelope, receiver);
    else if (this.#congested.push(envelope) === 1) this.#transmitNext();
  }

  #transmitNext(): void {
    const [envelope] = this.#congested;
    if (envelope === undefined || this.#capacity === 0) return;
    this.#cancelTransmission = this.#options.clock.after(1000 / this.#capacity, () => {
      this.#congested.shift();
      this.#transmitNext();
      this.#sendAmongServers(envelope, this.#endpoint(envelope.message.dest));
    });
  }

  #sendAmongServers(envelope: Envelope<B>, receiver: Endpoint<B>): void {
    if (this.#faults !== null) this.#sendWithFaults(envelope, receiver, this.#faults);
    else this.#enqueue(envelope, receiver, this.#randomLatencyMs());
  }

  #sendWithFaults(envelope: Envelope<B>, receiver: Endpoint<B>, faults: NetworkFaults): void {
    const { rng, mayDuplicate, onEvent } = this.#options;
    const { loss, duplication, isReordering, spikeChance, spikeMs } = faults;
    if (loss > 0 && rng.chance(loss)) return onEvent('lose', envelope);
    const isDoubled = duplication > 0 && rng.chance(duplication);
    const copies = isDoubled && (mayDuplicate?.(envelope.message.body) ?? true) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      const isHeldUp = spikeChance > 0 && rng.chance(spikeChance);
      const delayMs = this.#randomLatencyMs() + (isHeldUp ? spikeMs : 0);
      if (isReordering) {
        this.#options.clock.after(delayMs, () => this.#deliverUnlessCut(receiver, envelope));
      } else {
        this.#enqueue(envelope, receiver, delayMs);
      }
    }
  }

  #enqueue(envelope: Envelope<B>, receiver: Endpoint<B>, delayMs: number): void {
    // Fast path: the queue is usually empty.
    const isFirst = receiver.queue.length === 0 && !receiver.isWaiting;
    if (delayMs <= 0 && isFirst) return this.#deliverUnlessCut(receiver, envelope);
    insertByDue(receiver.queue, { dueMs: this.#options.clock.now() + delayMs, envelope });
    this.#advance(receiver);
  }

  #endpoint(name: string): Endpoint<B> {
    const endpoint = this.#endpoints.get(name);
    if (endpoint === undefined) throw new Error(`no such node in the network: ${name}`);
    return endpoint;
  }

  #randomLatencyMs(): number {
    return randomLatencyMs(this.#latency, this.#options.rng);
  }

  /** Delivers the messages that are due, and sets a timer for the next. */
  #advance(receiver: Endpoint<B>): void {
    while (!receiver.isWaiting) {
      const head = receiver.queue.shift();
      if (head === undefined) return;
      const waitMs = head.dueMs - this.#options.clock.now();
      if (waitMs <= 0) {
        this.#deliverUnlessCut(receiver, head.envelope);
      } else if (this.#isCut(receiver, head.envelope)) {
        this.#options.onEvent('lose', head.envelope);
      } else {
        receiver.isWaiting = true;
        this.#options.clock.after(waitMs, () => {
          receiver.isWaiting = false;
          this.#deliver(receiver, head.envelope);
          this.#advance(receiver);
        });
      }
    }
  }

  /**
   * Whether a partition blocks a message. Always false while the receiver is down, because its buffered messages are
   * checked when they are redelivered.
   */
  #isCut({ backlog }: Endpoint<B>, { message: { src, dest } }: Envelope<B>): boolean {
    return backlog === null && (this.#grudge.get(dest)?.has(src) ?? false);
  }

  #deliverUnlessCut(receiver: Endpoint<B>, envelope: Envelope<B>): void {
    if (this.#isCut(receiver, envelope)) this.#options.onEvent('lose', envelope);
    else this.#deliver(receiver, envelope);
  }

  #deliver(receiver: Endpoint<B>, envelope: Envelope<B>): void {
    const { backlog } = receiver;
    if (backlog !== null && backlog.length < maxBacklog) {
      backlog.push(envelope);
      return;
    }
    const isLost = backlog !== null || !receiver.canReceive();
    this.#options.onEvent(isLost ? 'lose' : 'receive', envelope);
    if (!isLost) receiver.deliver(envelope);
  }
}

/** Inserts a message into a queue sorted by delivery time. Messages with equal times stay in send order. */
function insertByDue<B extends AnyBody>(queue: QueuedMessage<B>[], item: QueuedMessage<B>): void {
  let at = queue.length;
  while (at > 0 && (queue[at - 1]?.dueMs ?? 0) > item.dueMs) at--;
  if (at === queue.length) queue.push(item);
  else queue.splice(at, 0, item);
}
