/**
 * Handles lease renewal and TTL requests on the leader.
 *
 * Before responding, the leader confirms with a quorum that it was still leader after the request arrived. Any later
 * leader extends the lease, so the promised TTL holds from the time of the request, however late the response is.
 */

import { hasQuorum } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Member } from '../member/member.ts';
import { quorumWaitMs, roundTripMs } from '../member/timeouts.ts';
import type { LeaseClock } from './lease-clock.ts';
import { type LeaseMessage, leaseMessage } from './lease-message.ts';

export interface LeaseResponderOptions {
  readonly member: Member;
  readonly leaseClock: LeaseClock;
  readonly clock: Clock;
}

/** How long a lease renewal waits for its log entry, in milliseconds; raised to two round trips on slow networks. */
const logWriteTimeoutMs = 1000;

export class LeaseResponder {
  readonly #options: LeaseResponderOptions;
  /** The requests in progress, keyed by number and sender. */
  readonly #inFlight = new Set<string>();
  renewedCount = 0;

  constructor(options: LeaseResponderOptions) {
    this.#options = options;
  }

  /** Resolves to the response, or to null if this member is not the leader or the request is a duplicate. */
  async answer(from: string, request: LeaseMessage): Promise<LeaseMessage | null> {
    const { leaseClock } = this.#options;
    const key = `${request.number} ${from}`;
    if (this.#inFlight.has(key)) return null;
    this.#inFlight.add(key);
    if (!leaseClock.isCounting) await leaseClock.announcement;
    const release = leaseClock.hold(request.isRenewal ? request.ids : []);
    try {
      return leaseClock.isCounting ? await this.#respondAsLeader(from, request) : null;
    } finally {
      release();
      this.#inFlight.delete(key);
    }
  }

  async #respondAsLeader(from: string, request: LeaseMessage): Promise<LeaseMessage | null> {
    const { member, leaseClock, clock } = this.#options;
    const { term } = leaseClock;
    const logging = request.isRenewal ? leaseClock.logRenewals(request.ids) : null;
    // Committing an entry that was proposed after the request also confirms leadership.
    const isLogged = logging !== null && (await this.#awaitLog(logging));
    const read = (): LeaseMessage | null => (leaseClock.term === term ? this.#read(request) : null);
    if (isLogged || this.#isConfirmedBy(from, request.term)) return read();
    for (let limitMs = quorumWaitMs(member); leaseClock.term === term; limitMs *= 2) {
      const startMs = clock.now();
      const answer = await new Promise<LeaseMessage | null>((resolve) => {
        member.query(() => resolve(read()), {
          timeoutMs: Number.POSITIVE_INFINITY,
          fail: () => resolve(null),
        });
      });
      // If confirming leadership took too long, the lease may have expired meanwhile. Confirm again, because many
      // clients count the TTL from the time of the response.
      if (answer === null || clock.now() - startMs <= limitMs) return answer;
    }
    return null;
  }

  /**
   * Resolves to whether the lease renewal's log entry was applied in time. If it is delayed, for example behind large
   * entries, the client gets a shorter TTL: see `LeaseClock.renew`.
   */
  #awaitLog(logging: Promise<boolean>): Promise<boolean> {
    const { member, clock } = this.#options;
    const waitMs = Math.max(logWriteTimeoutMs, 2 * roundTripMs(member));
    const untilMs = clock.now() + waitMs;
    return new Promise((resolve) => {
      const cancel = clock.after(waitMs, () => resolve(false));
      void logging.then((isLogged) => {
        cancel();
        resolve(isLogged && clock.now() <= untilMs);
      });
    });
  }

  /**
   * Whether the request confirms leadership without a heartbeat round, because its sender and this leader form a quorum
   * in the same term. Read index requests use the same optimization: see raft/reads.ts.
   */
  #isConfirmedBy(from: string, term: number): boolean {
    const { node, replica } = this.#options.member;
    const { leader, currentTerm, membership, commitIndex, appliedIndex } = replica.status();
    if (leader !== node || currentTerm !== term || appliedIndex < commitIndex) return false;
    return hasQuorum(membership, (voter) => voter === node || voter === from);
  }

  #read({ number, isRenewal, ids }: LeaseMessage): LeaseMessage {
    const { member, leaseClock } = this.#options;
    const { leases } = member.machine;
    const { revision } = member.machine.keys;
    if (isRenewal) this.renewedCount += ids.length;
    return leaseMessage.create({
      number,
      isAnswer: true,
      term: leaseClock.term,
      revision,
      times: ids.map((id) => (isRenewal ? leaseClock.renew(id) : leaseClock.remaining(id))),
      ttls: isRenewal ? [] : ids.map((id) => leases.get(id)?.ttl ?? 0),
    });
  }
}
