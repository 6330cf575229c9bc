/**
 * Renews leases at any member, short ones without a log entry. Only the leader counts the time, so the others ask it. Requests
 * that arrive together share one message.
 *
 * Before the leader answers, a quorum confirms that it still leads. Otherwise the client could rely on a lease that a
 * newer leader has ended.
 */

import type { Clock } from '../../../replica/index.ts';
import { bool, int, long, repeated } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';
import { apiError } from '../../api/errors.ts';
import type { Member } from '../member/member.ts';
import { allowanceMs, type LeaseClock } from './lease-clock.ts';

/** A question to the leader, or its answer, which repeats the number. */
interface LeaseNote {
  readonly number: number;
  readonly isAnswer: boolean;
  readonly isRenewal: boolean;
  readonly ids: readonly bigint[];
  /** In seconds, one for each id. */
  readonly times: readonly number[];
  /** The leader's term. Earlier versions do not send it: see `LeaseAges.learn`. */
  readonly term: number;
}

const leaseNote: MessageType<LeaseNote> = new MessageType({
  number: int(1),
  isAnswer: bool(2),
  isRenewal: bool(3),
  ids: repeated(long(4)),
  times: repeated(int(5)),
  term: int(6),
});

export interface LeaseTimesOptions {
  readonly member: Member;
  readonly leaseClock: LeaseClock;
  readonly clock: Clock;
  /** Sends bytes to another member. They may be lost. */
  readonly tell: (member: string, bytes: Uint8Array) => void;
}

interface Question {
  readonly id: bigint;
  readonly isRenewal: boolean;
  readonly untilMs: number;
  readonly answer: (seconds: number, term: number) => void;
  readonly fail: (error: { readonly code: number; readonly message: string }) => void;
}

/** Takes the leader's answer. */
type Take = (times: readonly number[], term: number) => void;

/** A positive number that no other lease has. */
export function newLeaseId(randomBytes: (length: number) => Buffer): bigint {
  return BigInt.asUintN(63, randomBytes(8).readBigUInt64BE()) || 1n;
}

/** How long the leader has to answer before it is asked again, in milliseconds. */
const patienceMs = 500;

const timeoutMs = 7000;

export class LeaseTimes {
  readonly #options: LeaseTimesOptions;
  #waiting: Question[] = [];
  #isFlushDue = false;
  #nextNumber = 1;
  readonly #asked = new Map<number, { readonly from: string; readonly take: Take }>();
  /** How many questions for `LeaseAges` have no answer yet. */
  #openAges = 0;
  renewedCount = 0;

  constructor(options: LeaseTimesOptions) {
    this.#options = options;
    options.clock.every(patienceMs / 2, () => this.#learnAges());
  }

  /** A member that has restarted asks the leader how old the long leases are. */
  #learnAges(): void {
    const { member, leaseClock } = this.#options;
    const { leader } = member.replica;
    if (this.#openAges > 0 || !member.hasCaughtUp || leader === null || leader === member.node)
      return;
    const { ages } = leaseClock;
    const end = (): void => void this.#openAges--;
    for (const lease of ages.unsure) {
      const learn = (seconds: number, term: number): void => {
        end();
        ages.learn(lease, seconds, term);
      };
      this.ask(false, lease.id, learn, end);
      if (++this.#openAges === member.thresholds.askedLeases) return;
    }
  }

  /** Renews a lease, or asks for its remaining time: see `LeaseClock`. */
  ask(isRenewal: boolean, id: bigint, answer: Question['answer'], fail: Question['fail']): void {
    const untilMs = this.#options.clock.now() + timeoutMs;
    this.#add({ id, isRenewal, untilMs, answer, fail });
  }

  #add(question: Question): void {
    this.#waiting.push(question);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#options.clock.defer(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushDue = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    const { member, leaseClock } = this.#options;
    const { leases, thresholds } = member.machine.keyspace;
    const short: Question[] = [];
    const long: Question[] = [];
    const others: Question[] = [];
    for (const question of waiting) {
      const lease = leases.get(question.id);
      if (!question.isRenewal) others.push(question);
      // Short leases must not wait while the renewals of long ones are written.
      else (lease !== undefined && leaseClock.ages.isLong(lease) ? long : short).push(question);
    }
    for (const questions of [short, long, others]) {
      for (let at = 0; at < questions.length; at += thresholds.askedLeases) {
        this.#askLeader(questions !== others, questions.slice(at, at + thresholds.askedLeases));
      }
    }
  }

  #askLeader(isRenewal: boolean, questions: readonly Question[]): void {
    const { member, clock, tell } = this.#options;
    const { leader } = member.replica;
    const ids = questions.map(({ id }) => id);
    let isOver = false;
    const number = this.#nextNumber++;
    const cancel = clock.after(leader === null ? patienceMs / 5 : patienceMs, () => {
      this.#asked.delete(number);
      isOver = true;
      const nowMs = clock.now();
      for (const question of questions) {
        if (question.untilMs > nowMs) this.#add(question);
        else question.fail(apiError(leader === null ? 'noLeader' : 'timedOut'));
      }
    });
    const take: Take = (times, term) => {
      if (isOver) return;
      isOver = true;
      cancel();
      for (const [at, question] of questions.entries()) question.answer(times[at] ?? 0, term);
    };
    if (leader === member.node) this.#answer(isRenewal, ids, take);
    else if (leader !== null) {
      this.#asked.set(number, { from: leader, take });
      tell(leader, leaseNote.encode({ number, isRenewal, ids }));
    }
  }

  /** Calls `done` if this member leads, and a quorum has confirmed it. */
  #answer(isRenewal: boolean, ids: readonly bigint[], done: Take): void {
    const { member, leaseClock, clock } = this.#options;
    const { term } = leaseClock;
    if (term === 0) return;
    const startMs = clock.now();
    const logging = isRenewal ? leaseClock.logRenewals(ids) : null;
    if (logging !== null) {
      return void logging.then((isLogged) => isLogged && this.#answer(isRenewal, ids, done));
    }
    // The read below may wait behind a long deletion. Meanwhile the leases must not end.
    if (isRenewal) for (const id of ids) leaseClock.renew(id);
    const isLate = (): boolean => clock.now() - startMs > allowanceMs;
    const read = (): void => {
      // A later leader may have begun to time the leases since the confirmation.
      if (leaseClock.term !== term || isLate()) return;
      if (isRenewal) this.renewedCount += ids.length;
      done(
        ids.map((id) => (isRenewal ? leaseClock.renew(id) : leaseClock.remaining(id))),
        term,
      );
    };
    member.query(read, { timeoutMs: allowanceMs, fail: () => {} });
  }

  /** Handles a message that another member has sent by `tell`. */
  receive(from: string, bytes: Uint8Array): void {
    const { number, isAnswer, isRenewal, ids, times, term } = leaseNote.decode(bytes);
    if (isAnswer) {
      const asked = this.#asked.get(number);
      if (asked?.from !== from) return;
      this.#asked.delete(number);
      return asked.take(times, term);
    }
    this.#answer(isRenewal, ids, (answer, ownTerm) => {
      const note = { number, isAnswer: true, times: answer, term: ownTerm };
      this.#options.tell(from, leaseNote.encode(note));
    });
  }
}
