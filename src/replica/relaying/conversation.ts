/**
 * Tracks whether a peer answers. If an answer takes much longer than earlier ones did, it is worth
 * checking whether the link works.
 */

import type { PeerMessageKind } from '../parse-peer-message.ts';

type Part =
  /** The receiver answers soon. */
  | 'question'
  | 'answer'
  /** Neither of these. */
  | 'word';

/** The part of each message in a conversation. The compiler checks that none is missing. */
const parts: { readonly [K in PeerMessageKind]: Part } = {
  preVoteRequest: 'question',
  preVoteResponse: 'answer',
  // A node that hears a leader ignores it.
  voteRequest: 'word',
  voteResponse: 'answer',
  newerTerm: 'answer',
  appendRequest: 'question',
  appendResponse: 'answer',
  heartbeatRequest: 'question',
  heartbeatResponse: 'answer',
  commitHint: 'word',
  snapshotRequest: 'question',
  snapshotResponse: 'answer',
  readIndexRequest: 'question',
  readIndexResponse: 'answer',
  timeoutNow: 'word',
  forwardRequest: 'question',
  // A node that has the command answers only when it is carried out.
  forwardQuestion: 'word',
  forwardResponse: 'answer',
};

/** The shortest time before a peer is doubted, in milliseconds. A process may be busy that long. */
const minPatienceMs = 40;

const maxPatienceMs = 2000;

const maxForbearance = 8;

/** A false doubt is forgotten after about this many answers. */
const answersOfForbearance = 5000;

/** Used until the first answer was measured. */
const firstPatienceMs = 250;

/** Messages longer than this delay later ones, by a millisecond for each `slowestBytesPerMs`. */
export const longBytes: number = 16 * 1024;
const slowestBytesPerMs = 1000;

export class Conversation {
  readonly #linkPatienceMs: () => number;
  /** When the oldest question that is still unanswered was sent, or null. */
  #askedAtMs: number | null = null;
  #lastAskedAtMs = 0;
  /** The mean time to an answer, smoothed as in TCP (RFC 6298, section 2). */
  #meanMs: number | null = null;
  #deviationMs = 0;
  /** Multiplies the time that an answer may take. It grows when a doubt was false. */
  #patienceFactor = 1;
  /** Until then, long messages may still be on their way to the peer and delay others. */
  #heldUpUntilMs = 0;

  /** @param linkPatienceMs the minimum timeout for an answer, as measured by the network */
  constructor(linkPatienceMs: () => number) {
    this.#linkPatienceMs = linkPatienceMs;
  }

  /** When the peer will be doubted if it does not answer; null when no question is open. */
  get doubtAtMs(): number | null {
    if (this.#askedAtMs === null) return null;
    return Math.max(this.#askedAtMs + this.#patienceMs(), this.#heldUpUntilMs);
  }

  /** Whether messages to the peer may be late only because much was sent. */
  isHeldUp(nowMs: number): boolean {
    return nowMs < this.#heldUpUntilMs;
  }

  /** Records the size of a long message that was sent to the peer. */
  noteBytes(bytes: number, nowMs: number): void {
    const untilMs = Math.max(nowMs, this.#heldUpUntilMs) + bytes / slowestBytesPerMs;
    this.#heldUpUntilMs = Math.min(untilMs, nowMs + maxPatienceMs);
  }

  /** Records that a long message has made progress. */
  noteAlive(nowMs: number): void {
    this.#heldUpUntilMs = Math.max(this.#heldUpUntilMs, nowMs + this.#linkPatienceMs());
  }

  #patienceMs(): number {
    const ownMs = this.#meanMs === null ? firstPatienceMs : this.usualPatienceMs;
    return Math.max(ownMs, this.#linkPatienceMs());
  }

  /** How long an answer may take, according to the measured times. */
  get usualPatienceMs(): number {
    if (this.#meanMs === null) return minPatienceMs;
    const expectedMs = this.#patienceFactor * (2 * this.#meanMs + 4 * this.#deviationMs);
    const leastMs = this.#patienceFactor * minPatienceMs;
    return Math.max(leastMs, Math.min(expectedMs, maxPatienceMs));
  }

  /** Records a sent message. True when it is the first unanswered question. */
  noteSent(kind: PeerMessageKind, nowMs: number): boolean {
    if (parts[kind] !== 'question') return false;
    this.#lastAskedAtMs = nowMs;
    if (this.#askedAtMs !== null) return false;
    this.#askedAtMs = nowMs;
    return true;
  }

  /** Records a message from the peer, on any path. True when it is an answer. */
  noteHeard(kind: PeerMessageKind, nowMs: number): boolean {
    if (parts[kind] !== 'answer') return false;
    const askedAtMs = this.#askedAtMs;
    if (askedAtMs === null) return true;
    this.#measure(nowMs - askedAtMs);
    // This may answer only the first question, so later ones are still open.
    this.#askedAtMs = this.#lastAskedAtMs > askedAtMs ? this.#lastAskedAtMs : null;
    return true;
  }

  /** Records a false doubt: the links to and from the peer work, so the peer was only busy. */
  noteFalseDoubt(): void {
    this.#patienceFactor = Math.min(maxForbearance, 2 * this.#patienceFactor);
  }

  /** Stops waiting for answers, because the questions may be lost. */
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

/** How many numbers are remembered. A copy that arrives after more than this is taken for new. */
const remembered = 4096;

/** Recognises numbers that were seen recently, in bounded memory. */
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
