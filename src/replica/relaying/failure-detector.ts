/**
 * A failure detector for one peer. The peer is suspected, and its link checked, when a response takes much longer than
 * earlier ones did.
 */

import type { PeerMessageKind } from '../parse-peer-message.ts';

/**
 * Whether a message's receiver is expected to respond promptly. That excludes a vote request, which a node with a live
 * leader ignores, and the status poll of a forwarded command, which is answered once that command is applied.
 */
function isRequest(kind: PeerMessageKind): boolean {
  switch (kind) {
    case 'appendRequest':
    case 'heartbeatRequest':
    case 'forwardRequest':
    case 'readIndexRequest':
    case 'preVoteRequest':
    case 'snapshotRequest':
      return true;
    default:
      return false;
  }
}

function isResponse(kind: PeerMessageKind): boolean {
  switch (kind) {
    case 'appendResponse':
    case 'heartbeatResponse':
    case 'forwardResponse':
    case 'readIndexResponse':
    case 'preVoteResponse':
    case 'voteResponse':
    case 'snapshotResponse':
    case 'newerTerm':
      return true;
    default:
      return false;
  }
}

/** The minimum time before a peer is suspected, in milliseconds. A healthy process may be busy for this long. */
const minTimeoutMs = 40;

const maxTimeoutMs = 2000;

const maxTimeoutFactor = 8;

/** Wrongly suspecting a healthy peer raises its timeout. That increase decays over about this many responses. */
const timeoutFactorDecayResponses = 5000;

/** The timeout used until the first round trip has been measured. */
const initialTimeoutMs = 250;

/** From this size on, a message is assumed to delay later messages by its transfer time at `slowestBytesPerMs`. */
export const largeMessageBytes: number = 16 * 1024;
export const slowestBytesPerMs = 1000;

export class FailureDetector {
  readonly #linkTimeoutMs: () => number;
  /** When the oldest unanswered request was sent, or null. */
  #oldestRequestAtMs: number | null = null;
  #lastRequestAtMs = 0;
  /** The mean round-trip time, smoothed as in TCP (RFC 6298, section 2). */
  #meanMs: number | null = null;
  #deviationMs = 0;
  /** The multiplier for the response timeout. It doubles whenever a suspected peer turns out to be healthy. */
  #timeoutFactor = 1;
  /** Until this time, large messages may still be in transit to the peer and delay other messages. */
  #congestedUntilMs = 0;

  /** @param linkTimeoutMs the minimum timeout for a response, as measured by the network */
  constructor(linkTimeoutMs: () => number) {
    this.#linkTimeoutMs = linkTimeoutMs;
  }

  /** When the peer will be suspected if it does not respond; null if no request is outstanding. */
  get suspectAtMs(): number | null {
    if (this.#oldestRequestAtMs === null) return null;
    return Math.max(this.#oldestRequestAtMs + this.#timeoutMs(), this.#congestedUntilMs);
  }

  /** Whether messages to the peer may be delayed merely by the volume of data sent. */
  isCongested(nowMs: number): boolean {
    return nowMs < this.#congestedUntilMs;
  }

  /** Records the size of a large message that was sent to the peer. */
  recordBytesSent(bytes: number, nowMs: number): void {
    const untilMs = Math.max(nowMs, this.#congestedUntilMs) + bytes / slowestBytesPerMs;
    this.#congestedUntilMs = Math.min(untilMs, nowMs + maxTimeoutMs);
  }

  /** Records progress of a large transfer on this link, which postpones suspecting the peer. */
  recordProgress(nowMs: number): void {
    this.#congestedUntilMs = Math.max(this.#congestedUntilMs, nowMs + this.#linkTimeoutMs());
  }

  #timeoutMs(): number {
    const estimatedMs = this.#meanMs === null ? initialTimeoutMs : this.measuredTimeoutMs;
    return Math.max(estimatedMs, this.#linkTimeoutMs());
  }

  /** The response timeout derived from the measured round-trip times. */
  get measuredTimeoutMs(): number {
    if (this.#meanMs === null) return minTimeoutMs;
    const expectedMs = this.#timeoutFactor * (2 * this.#meanMs + 4 * this.#deviationMs);
    const minMs = this.#timeoutFactor * minTimeoutMs;
    return Math.max(minMs, Math.min(expectedMs, maxTimeoutMs));
  }

  /** Records a sent message. Returns true if it is a request and no other request was outstanding. */
  recordSent(kind: PeerMessageKind, nowMs: number): boolean {
    if (!isRequest(kind)) return false;
    this.#lastRequestAtMs = nowMs;
    if (this.#oldestRequestAtMs !== null) return false;
    this.#oldestRequestAtMs = nowMs;
    return true;
  }

  /** Records a direct or relayed message from the peer. Returns true if the message is a response. */
  recordReceived(kind: PeerMessageKind, nowMs: number): boolean {
    if (!isResponse(kind)) return false;
    const requestAtMs = this.#oldestRequestAtMs;
    if (requestAtMs === null) return true;
    this.#measure(nowMs - requestAtMs);
    // Assume that this response answers only the oldest request. If a later request was sent, keep waiting for a
    // response to it.
    this.#oldestRequestAtMs = this.#lastRequestAtMs > requestAtMs ? this.#lastRequestAtMs : null;
    return true;
  }

  /** Records a false suspicion: the links to and from the peer work, so the peer was only busy. */
  recordFalseSuspicion(): void {
    this.#timeoutFactor = Math.min(maxTimeoutFactor, 2 * this.#timeoutFactor);
  }

  /** Stops waiting for responses, because the outstanding requests may be lost. */
  clearPendingRequests(): void {
    this.#oldestRequestAtMs = null;
  }

  #measure(tookMs: number): void {
    this.#timeoutFactor += (1 - this.#timeoutFactor) / timeoutFactorDecayResponses;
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
const deduplicationWindowSize = 4096;

/** Detects recently seen sequence numbers, in bounded memory. */
export class DeduplicationWindow {
  /** The recently seen sequence numbers, in order of arrival. */
  readonly #numbers = new Set<number>();

  /** Records a sequence number. Returns false if it is a duplicate. */
  add(number: number): boolean {
    if (this.#numbers.has(number)) return false;
    this.#numbers.add(number);
    if (this.#numbers.size > deduplicationWindowSize) {
      const [oldest] = this.#numbers;
      if (oldest !== undefined) this.#numbers.delete(oldest);
    }
    return true;
  }
}
