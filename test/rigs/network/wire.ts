/**
 * One direction of the link between two hosts, and the TCP streams on it.
 *
 * The streams take turns packet by packet, so they share the bandwidth fairly. A lost packet arrives late, and holds
 * up all later packets of its stream. There is no congestion window, and no packet is lost twice,
 * except in an MTU black hole.
 */

import type { Rng } from '../../../src/lab/model/rng.ts';
import type { Clock } from '../../../src/replica/index.ts';

/** The properties of a network link, which apply to both directions. */
export interface Link {
  readonly roundTripMs: number;
  readonly bitsPerSecond: number;
  /** The share of packets that are lost. */
  readonly loss: number;
}

export const perfectLink: Link = {
  roundTripMs: 0,
  bitsPerSecond: Number.POSITIVE_INFINITY,
  loss: 0,
};

/** The payload size of a TCP packet on Ethernet. */
export const packetBytes = 1448;

/** The time in which a link sends this many bytes. */
export const sendingMs = ({ bitsPerSecond }: Link, bytes: number): number =>
  (8000 * bytes) / bitsPerSecond;

/** TCP's retransmission timeout for a lost packet. Linux uses the round-trip time plus at least 200 ms. */
export const retransmissionMs = ({ roundTripMs }: Link): number => roundTripMs + 200;

/**
 * TCP's fast retransmit threshold: if this many packets follow a lost packet, duplicate ACKs reveal the loss within one
 * round trip. (RFC 5681, 3.2)
 */
const fastRetransmitPackets = 3;

/** The largest write that passes an MTU black hole. */
const blackHoleBytes = 1400;

export interface WireOptions {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly link: Link;
  /** The maximum random delay that is added to each packet. */
  readonly jitterMs: number;
  /** Called for each lost packet, with the delay that its retransmission adds. */
  readonly onLost?: (delayMs: number) => void;
}

/** Called each time a packet arrives. `isLast` marks the final packet of a write. */
export type OnArrival = (bytes: number, isLast: boolean) => void;

/** One direction of a connection. */
export interface Stream {
  /** @param isInPieces whether the sender writes small packets, as `PacedWriter` does for a handshake */
  write(bytes: number, arrive: OnArrival, isInPieces?: boolean): void;
  /** Whether an MTU black hole holds up the stream. */
  isBlocked(): boolean;
  /** Drops the bytes that were not sent yet. */
  close(): void;
}

interface Queue {
  readonly receiver: Clock;
  writes: { remainingBytes: number; readonly arrive: OnArrival; readonly isInPieces: boolean }[];
  /** The arrival time of the most recently sent packet. */
  arrivalMs: number;
}

export class Wire {
  readonly link: Link;
  readonly #options: WireOptions;
  /** The streams that have bytes to send, in round-robin order. */
  readonly #readyQueues = new Set<Queue>();
  /** The streams whose next packet is too large for the black hole. */
  readonly #blockedQueues = new Set<Queue>();
  #isBlackHole = false;
  #isBusy = false;

  constructor(options: WireOptions) {
    this.#options = options;
    this.link = options.link;
  }

  /**
   * @param receiver the clock of the receiving process, which may pause or end
   * @param connectMs the stream sends nothing before this time has passed
   */
  open(receiver: Clock, connectMs = 0): Stream {
    const queue: Queue = { receiver, writes: [], arrivalMs: 0 };
    let isConnected = connectMs === 0;
    const offer = (): void => {
      if (!isConnected || queue.writes.length === 0) return;
      this.#readyQueues.add(queue);
      if (!this.#isBusy) this.#sendNext();
    };
    if (!isConnected) {
      this.#options.clock.after(connectMs, () => {
        isConnected = true;
        offer();
      });
    }
    return {
      write: (bytes, arrive, isInPieces = false) => {
        queue.writes.push({ remainingBytes: bytes, arrive, isInPieces });
        offer();
      },
      isBlocked: () => this.#blockedQueues.has(queue),
      close: () => {
        queue.writes = [];
        this.#readyQueues.delete(queue);
        this.#blockedQueues.delete(queue);
      },
    };
  }

  /** Begins or ends an MTU black hole, in which a stream stops at its first large write. */
  setBlackHole(isBlackHole: boolean): void {
    this.#isBlackHole = isBlackHole;
    if (isBlackHole) return;
    for (const queue of this.#blockedQueues) this.#readyQueues.add(queue);
    this.#blockedQueues.clear();
    if (!this.#isBusy) this.#sendNext();
  }

  #sendNext(): void {
    const { clock, link } = this.#options;
    const [queue] = this.#readyQueues;
    const write = queue?.writes[0];
    this.#isBusy = false;
    if (queue === undefined || write === undefined) return;
    if (this.#isBlackHole && !write.isInPieces && write.remainingBytes > blackHoleBytes) {
      this.#readyQueues.delete(queue);
      this.#blockedQueues.add(queue);
      return this.#sendNext();
    }
    // With unlimited bandwidth, splitting a write into packets would only slow the simulation.
    const isLimited = Number.isFinite(link.bitsPerSecond);
    const bytes = isLimited ? Math.min(write.remainingBytes, packetBytes) : write.remainingBytes;
    write.remainingBytes -= bytes;
    const isLast = write.remainingBytes === 0;
    if (isLast) queue.writes.shift();
    this.#readyQueues.delete(queue);
    if (queue.writes.length > 0) this.#readyQueues.add(queue);
    const busyMs = sendingMs(link, bytes);
    const delayMs = busyMs + this.#travelMs(write.remainingBytes);
    queue.arrivalMs = Math.max(queue.arrivalMs, clock.now() + delayMs) + 0.001;
    queue.receiver.after(queue.arrivalMs - clock.now(), () => write.arrive(bytes, isLast));
    this.#isBusy = isLimited;
    if (isLimited) clock.after(busyMs, () => this.#sendNext());
    else this.#sendNext();
  }

  #travelMs(followingBytes: number): number {
    const { rng, link, jitterMs, onLost } = this.#options;
    const usualMs = link.roundTripMs / 2 + jitterMs * rng.fraction();
    if (link.loss === 0 || rng.fraction() >= link.loss) return usualMs;
    const isFastRetransmit = followingBytes >= fastRetransmitPackets * packetBytes;
    const delayMs = isFastRetransmit ? link.roundTripMs : retransmissionMs(link);
    onLost?.(delayMs);
    return usualMs + delayMs;
  }
}
