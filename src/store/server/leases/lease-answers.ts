/**
 * The leader's answers to questions about leases.
 *
 * A quorum must confirm that it has elected no later leader since the client asked. A leader that is elected afterwards
 * extends the lease, so the lease lasts as promised, counted from the request, however long the answer takes.
 */

import { hasQuorum } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Member } from '../member/member.ts';
import { quorumWaitMs, roundTripMs } from '../member/waits.ts';
import type { LeaseClock } from './lease-clock.ts';
import { type LeaseNote, leaseNote } from './lease-note.ts';

export interface LeaseAnswersOptions {
  readonly member: Member;
  readonly leaseClock: LeaseClock;
  readonly clock: Clock;
}

/** A renewal waits this long for the log, or two round trips. In milliseconds. */
const loggingMs = 1000;

export class LeaseAnswers {
  readonly #options: LeaseAnswersOptions;
  /** The questions in progress, by their sender and number. */
  readonly #open = new Set<string>();
  renewedCount = 0;

  constructor(options: LeaseAnswersOptions) {
    this.#options = options;
  }

  /** Null if this member does not lead, or already works on this question. */
  async answer(from: string, question: LeaseNote): Promise<LeaseNote | null> {
    const { leaseClock } = this.#options;
    const key = `${question.number} ${from}`;
    if (this.#open.has(key)) return null;
    this.#open.add(key);
    if (!leaseClock.isCounting) await leaseClock.announcement;
    const release = leaseClock.hold(question.isRenewal ? question.ids : []);
    try {
      return leaseClock.isCounting ? await this.#answerAsLeader(from, question) : null;
    } finally {
      release();
      this.#open.delete(key);
    }
  }

  async #answerAsLeader(from: string, question: LeaseNote): Promise<LeaseNote | null> {
    const { member, leaseClock, clock } = this.#options;
    const { term } = leaseClock;
    const logging = question.isRenewal ? leaseClock.logRenewals(question.ids) : null;
    // An entry that was proposed after the question, and is committed, also confirms this leader.
    const isLogged = logging !== null && (await this.#awaitLog(logging));
    const read = (): LeaseNote | null => (leaseClock.term === term ? this.#read(question) : null);
    if (isLogged || this.#isConfirmedBy(from, question.term)) return read();
    for (let limitMs = quorumWaitMs(member); leaseClock.term === term; limitMs *= 2) {
      const startMs = clock.now();
      const answer = await new Promise<LeaseNote | null>((resolve) => {
        member.query(() => resolve(read()), {
          timeoutMs: Number.POSITIVE_INFINITY,
          fail: () => resolve(null),
        });
      });
      // Many clients count the TTL from the answer. So confirm again after a stall, in which the lease may have ended.
      if (answer === null || clock.now() - startMs <= limitMs) return answer;
    }
    return null;
  }

  /**
   * Resolves to whether the command was applied in time. The command may wait behind large entries, and the client then
   * gets a shorter TTL: see `LeaseClock.renew`.
   */
  #awaitLog(logging: Promise<boolean>): Promise<boolean> {
    const { member, clock } = this.#options;
    const waitMs = Math.max(loggingMs, 2 * roundTripMs(member));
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
   * Whether the question needs no round of heartbeats, because its sender and this leader are a quorum in one term. A
   * request for a read index counts in the same way: see raft/reads.ts.
   */
  #isConfirmedBy(from: string, term: number): boolean {
    const { node, replica } = this.#options.member;
    const { leader, currentTerm, membership, commitIndex, appliedIndex } = replica.status();
    if (leader !== node || currentTerm !== term || appliedIndex < commitIndex) return false;
    return hasQuorum(membership, (voter) => voter === node || voter === from);
  }

  #read({ number, isRenewal, ids }: LeaseNote): LeaseNote {
    const { member, leaseClock } = this.#options;
    const { leases } = member.machine;
    const { revision } = member.machine.keys;
    if (isRenewal) this.renewedCount += ids.length;
    return leaseNote.create({
      number,
      isAnswer: true,
      term: leaseClock.term,
      revision,
      times: ids.map((id) => (isRenewal ? leaseClock.renew(id) : leaseClock.remaining(id))),
      ttls: isRenewal ? [] : ids.map((id) => leases.get(id)?.ttl ?? 0),
    });
  }
}
