/**
 * Lets any member renew a lease or read its TTL. Only the leader tracks deadlines, so followers forward these requests,
 * batching those that arrive together. Renewing a short lease needs no log entry.
 */

import { apiError } from '../../api/errors.ts';
import { type LeaseMessage, leaseMessage } from './lease-message.ts';
import { LeaseResponder, type LeaseResponderOptions } from './lease-responder.ts';

export interface LeaseTimesOptions extends LeaseResponderOptions {
  /** Sends bytes to another member. They may be lost. */
  readonly sendToPeer: (member: string, bytes: Uint8Array) => void;
  /** The first request number. It is random, so that a response from before a restart matches no new request. */
  readonly firstNumber: number;
}

/** The leader's response for one lease. */
export interface LeaseTime {
  /** The lease's remaining TTL: see `LeaseClock.renew` and `LeaseClock.remaining`. */
  readonly seconds: number;
  /** The granted TTL; 0 in the response to a renewal. */
  readonly ttl: number;
  /** The leader's revision when it read the lease. */
  readonly revision: number;
}

interface PendingRequest {
  readonly id: bigint;
  readonly isRenewal: boolean;
  readonly answer: (time: LeaseTime) => void;
  readonly fail: (error: { readonly code: number; readonly message: string }) => void;
}

/** Generates a random positive 63-bit lease ID. */
export function newLeaseId(randomBytes: (length: number) => Buffer): bigint {
  return BigInt.asUintN(63, randomBytes(8).readBigUInt64BE()) || 1n;
}

/** How often to check for a new leader while a request is pending, in milliseconds. */
const pollMs = 100;

/** The minimum interval before a request is resent to the same leader, in milliseconds. */
const minResendMs = 500;

/** How often to look for leases whose age is not known, in milliseconds. */
const agePollMs = 250;

export class LeaseTimes {
  readonly #options: LeaseTimesOptions;
  #waiting: PendingRequest[] = [];
  #isFlushDue = false;
  #nextNumber: number;
  /** The response callback of each pending request, keyed by request number. */
  readonly #responseHandlers = new Map<number, (answer: LeaseMessage) => void>();
  readonly #responder: LeaseResponder;
  /** The number of pending requests made for `LeaseAges`. */
  #pendingAgeRequests = 0;

  constructor(options: LeaseTimesOptions) {
    this.#options = options;
    this.#nextNumber = options.firstNumber;
    this.#responder = new LeaseResponder(options);
    options.clock.every(agePollMs, () => this.#learnAges());
  }

  get renewedCount(): number {
    return this.#responder.renewedCount;
  }

  /** Fetches the ages of long leases from the leader, after a restart or a snapshot install. */
  #learnAges(): void {
    const { member, leaseClock } = this.#options;
    const { leader } = member.replica;
    if (
      this.#pendingAgeRequests > 0 ||
      !member.hasCaughtUp ||
      leader === null ||
      leader === member.node
    )
      return;
    const { ages } = leaseClock;
    const end = (): void => void this.#pendingAgeRequests--;
    for (const lease of ages.unknownAges) {
      const learn = ({ seconds }: LeaseTime): void => {
        end();
        ages.learn(lease, seconds);
      };
      this.ask(false, lease.id, learn, end);
      if (++this.#pendingAgeRequests === member.thresholds.askedLeases) return;
    }
  }

  /** Renews a lease, or asks for its remaining time: see `LeaseClock`. */
  ask(
    isRenewal: boolean,
    id: bigint,
    answer: PendingRequest['answer'],
    fail: PendingRequest['fail'],
  ): void {
    this.#waiting.push({ id, isRenewal, answer, fail });
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#options.clock.defer(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushDue = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    const { member, leaseClock } = this.#options;
    const { leases, thresholds } = member.machine;
    const short: PendingRequest[] = [];
    const long: PendingRequest[] = [];
    const others: PendingRequest[] = [];
    for (const request of waiting) {
      const lease = leases.get(request.id);
      if (!request.isRenewal) others.push(request);
      // Batch short and long leases separately, because only renewals of long leases may have to wait for a log write.
      else (lease !== undefined && leaseClock.ages.isLong(lease) ? long : short).push(request);
    }
    for (const requests of [short, long, others]) {
      for (let at = 0; at < requests.length; at += thresholds.askedLeases) {
        this.#askLeader(requests !== others, requests.slice(at, at + thresholds.askedLeases));
      }
    }
  }

  /**
   * Sends a request to the leader. It is resent immediately after a leader change, and otherwise after a timeout. The
   * first response wins.
   */
  #askLeader(isRenewal: boolean, requests: readonly PendingRequest[]): void {
    const { member, clock } = this.#options;
    const ids = requests.map(({ id }) => id);
    const number = this.#nextNumber++;
    const untilMs = clock.now() + member.timeoutMs;
    let last = { term: 0, resendAtMs: 0 };
    const poll = (): void => {
      const { leader, currentTerm: term } = member.replica.status();
      const nowMs = clock.now();
      if (nowMs >= untilMs) {
        end();
        for (const { fail } of requests) fail(apiError(leader === null ? 'noLeader' : 'timedOut'));
      } else if (leader !== null && (term !== last.term || nowMs >= last.resendAtMs)) {
        // Allow for the leader's own quorum round trip, but resend a lost request well before its deadline.
        const responseTimeoutMs = member.replica.measures(leader)?.responseTimeoutMs ?? 0;
        const waitMs = Math.min(2 * responseTimeoutMs, member.timeoutMs / 3);
        last = { term, resendAtMs: nowMs + Math.max(minResendMs, waitMs) };
        this.#send(leader, leaseMessage.create({ number, isRenewal, ids, term }));
      }
    };
    const cancel = clock.every(pollMs, poll);
    const end = (): void => {
      cancel();
      this.#responseHandlers.delete(number);
    };
    this.#responseHandlers.set(number, ({ times, ttls, term, revision }) => {
      // A deposed leader may answer after a long stall.
      if (term < member.raftTerm) return;
      end();
      for (const [at, { answer }] of requests.entries())
        answer({ seconds: times[at] ?? 0, ttl: ttls[at] ?? 0, revision });
    });
    poll();
  }

  #send(to: string, message: LeaseMessage): void {
    const { member, sendToPeer } = this.#options;
    if (to === member.node) this.#handle(to, message);
    else sendToPeer(to, leaseMessage.encode(message));
  }

  /** Handles a lease request or response from another member. */
  receive(from: string, bytes: Uint8Array): void {
    this.#handle(from, leaseMessage.decode(bytes));
  }

  #handle(from: string, message: LeaseMessage): void {
    if (message.isAnswer) return this.#responseHandlers.get(message.number)?.(message);
    void this.#responder.answer(from, message).then((answer) => answer && this.#send(from, answer));
  }
}
