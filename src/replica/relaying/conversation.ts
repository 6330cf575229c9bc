/**
 * A failure detector for one peer. The peer is suspected, and its link checked, when a response takes much longer than
 * earlier ones did.
 */

import type { PeerMessageKind } from '../parse-peer-message.ts';

type Part =
  /** The receiver is expected to respond promptly. */
  | 'request'
  | 'response'
  /** No prompt response is expected. */
  | 'notification';

/** The role of each message kind in failure detection. The compiler checks that none is missing. */
const parts: { readonly [K in PeerMessageKind]: Part } = {
  preVoteRequest: 'request',
  preVoteResponse: 'response',
  // A node with a live leader ignores vote requests.
  voteRequest: 'notification',
  voteResponse: 'response',
  newerTerm: 'response',
  appendRequest: 'request',
  appendResponse: 'response',
  heartbeatRequest: 'request',
  heartbeatResponse: 'response',
  commitHint: 'notification',
  snapshotRequest: 'request',
  snapshotResponse: 'response',
  readIndexRequest: 'request',
  readIndexResponse: 'response',
  timeoutNow: 'notification',
  forwardRequest: 'request',
  // If the command is pending, the response is sent only once it has been applied.
  forwardQuestion: 'notification',
  forwardResponse: 'response',
};

/** The minimum time before a peer is suspected, in milliseconds. A healthy process may be busy for this long. */
const minPatienceMs = 40;

const maxPatienceMs = 2000;

const maxForbearance = 8;

/** The timeout increase after a false suspicion decays over about this many responses. */
const answersOfForbearance = 5000;

/** The timeout used until the first round trip has been measured. */
const firstPatienceMs = 250;

/** Messages larger than this are assumed to delay later ones, at a bandwidth of `slowestBytesPerMs`. */
export const longBytes: number = 16 * 1024;
const slowestBytesPerMs = 1000;

export class Conversation {
  readonly #linkPatienceMs: () => number;
  /** When the oldest unanswered request was sent, or null. */
  #askedAtMs: number | null = null;
  #lastAskedAtMs = 0;
  /** The mean round-trip time, smoothed as in TCP (RFC 6298, section 2). */
  #meanMs: number | null = null;
  #deviationMs = 0;
  /** Multiplies the timeout. It grows after each false suspicion. */
  #patienceFactor = 1;
  /** Until this time, large messages may still be in transit to the peer and delay other messages. */
  #heldUpUntilMs = 0;

  /** @param linkTimeoutMs the minimum timeout for a response, as measured by the network */
  constructor(linkPatienceMs: () => number) {
    this.#linkPatienceMs = linkPatienceMs;
  }

  /** When the peer will be suspected if it does not respond; null if no request is outstanding. */
  get doubtAtMs(): number | null {
    if (this.#askedAtMs === null) return null;
    return Math.max(this.#askedAtMs + this.#patienceMs(), this.#heldUpUntilMs);
  }

  /** Whether messages to the peer may be delayed merely by the volume of data sent. */
  isHeldUp(nowMs: number): boolean {
    return nowMs < this.#heldUpUntilMs;
  }

  /** Records the size of a large message that was sent to the peer. */
  noteBytes(bytes: number, nowMs: number): void {
    const untilMs = Math.max(nowMs, this.#heldUpUntilMs) + bytes / slowestBytesPerMs;
    this.#heldUpUntilMs = Math.min(untilMs, nowMs + maxPatienceMs);
  }

  /** Records that a large message has made progress. */
  noteAlive(nowMs: number): void {
    this.#heldUpUntilMs = Math.max(this.#heldUpUntilMs, nowMs + this.#linkPatienceMs());
  }

  #patienceMs(): number {
    const ownMs = this.#meanMs === null ? firstPatienceMs : this.usualPatienceMs;
    return Math.max(ownMs, this.#linkPatienceMs());
  }

  /** The response timeout derived from the measured round-trip times. */
  get usualPatienceMs(): number {
    if (this.#meanMs === null) return minPatienceMs;
    const expectedMs = this.#patienceFactor * (2 * this.#meanMs + 4 * this.#deviationMs);
    const leastMs = this.#patienceFactor * minPatienceMs;
    return Math.max(leastMs, Math.min(expectedMs, maxPatienceMs));
  }

  /** Records a sent message. Returns true if it is a request and no other request was outstanding. */
  noteSent(kind: PeerMessageKind, nowMs: number): boolean {
    if (parts[kind] !== 'request') return false;
    this.#lastAskedAtMs = nowMs;
    if (this.#askedAtMs !== null) return false;
    this.#askedAtMs = nowMs;
    return true;
  }

  /** Records a message from the peer, on any path. True when it is a response. */
  noteHeard(kind: PeerMessageKind, nowMs: number): boolean {
    if (parts[kind] !== 'response') return false;
    const askedAtMs = this.#askedAtMs;
    if (askedAtMs === null) return true;
    this.#measure(nowMs - askedAtMs);
    // This response may be for the oldest request only, so later requests remain outstanding.
    this.#askedAtMs = this.#lastAskedAtMs > askedAtMs ? this.#lastAskedAtMs : null;
    return true;
  }

  /** Records a false suspicion: the links to and from the peer work, so the peer was only busy. */
  noteFalseDoubt(): void {
    this.#patienceFactor = Math.min(maxForbearance, 2 * this.#patienceFactor);
  }

  /** Stops waiting for responses, because the outstanding requests may be lost. */
  forgetQuestions(): void {
    this.#askedAtMs = null;
  }

  #measure(tookMs: number): void {
    this.#patienceFactor += (1 - this.#patienceFactor) / answersOfForbearance;
    if (this.#meanMs === null) {
      this.#meanMs = tookMs;
      this.#deviationMs = tookMs / 2;
      return;
    }
    this.#deviationMs += (Math.abs(tookMs - this.#meanMs) - this.#deviationMs) / 4;
    this.#meanMs += (tookMs - this.#meanMs) / 8;
  }
}

/** The size of the deduplication window. A duplicate that arrives after this many other messages is treated as new. */
const remembered = 4096;

/** Detects recently seen sequence numbers, in bounded memory. */
export class RecentNumbers {
  /** In the order of arrival. */
  readonly #numbers = new Set<number>();

  /** Adds a number. True when it is new. */
  add(number: number): boolean {
    if (this.#numbers.has(number)) return false;
    this.#numbers.add(number);
    if (this.#numbers.size > remembered) {
      const [oldest] = this.#numbers;
      if (oldest !== undefined) this.#numbers.delete(oldest);
    }
    return true;
  }
}
