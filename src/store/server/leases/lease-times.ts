/**
 * Renews leases at any member, without a log entry. Only the leader counts the time, so the others ask it. Requests
 * that arrive together share one message.
 *
 * Before the leader answers, a quorum confirms that it still leads. Otherwise the client could rely on a lease that a
 * newer leader has ended.
 */

import { randomBytes } from 'node:crypto';
import type { Clock } from '../../../replica/index.ts';
import { bool, int, long, repeated } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';
import { apiError } from '../../api/errors.ts';
import type { Member } from '../member.ts';
import { allowanceMs, type LeaseClock } from './lease-clock.ts';

/** A question to the leader, or its answer, which repeats the number. */
interface LeaseNote {
  readonly number: number;
  readonly isAnswer: boolean;
  readonly isRenewal: boolean;
  readonly ids: readonly bigint[];
  /** In seconds, one for each id. */
  readonly times: readonly number[];
}

const leaseNote: MessageType<LeaseNote> = new MessageType({
  number: int(1),
  isAnswer: bool(2),
  isRenewal: bool(3),
  ids: repeated(long(4)),
  times: repeated(int(5)),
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
  readonly answer: (seconds: number) => void;
  readonly fail: (error: { readonly code: number; readonly message: string }) => void;
}

/** A positive number that no other lease has. */
export function newLeaseId(): bigint {
  return BigInt.asUintN(63, randomBytes(8).readBigUInt64BE()) || 1n;
}

/** How long the leader has to answer before it is asked again, in milliseconds. */
const patienceMs = 500;

const timeoutMs = 7000;

/** The maximum number of leases in one message. */
const maxIds = 10_000;

export class LeaseTimes {
  readonly #options: LeaseTimesOptions;
  #waiting: Question[] = [];
  #isFlushDue = false;
  #nextNumber = 1;
  readonly #asked = new Map<
    number,
    { readonly from: string; take(times: readonly number[]): void }
  >();
  renewedCount = 0;

  constructor(options: LeaseTimesOptions) {
    this.#options = options;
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
    for (const isRenewal of [true, false]) {
      const questions = waiting.filter((question) => question.isRenewal === isRenewal);
      for (let at = 0; at < questions.length; at += maxIds) {
        this.#askLeader(isRenewal, questions.slice(at, at + maxIds));
      }
    }
  }

  #askLeader(isRenewal: boolean, questions: readonly Question[]): void {
    const { member, clock, tell } = this.#options;
    const { leader } = member.replica;
    const ids = questions.map(({ id }) => id);
    let isOver = false;
    const take = (times: readonly number[]): void => {
      if (isOver) return;
      isOver = true;
      for (const [at, question] of questions.entries()) question.answer(times[at] ?? 0);
    };
    const number = this.#nextNumber++;
    if (leader === member.node) this.#answer(isRenewal, ids, take);
    else if (leader !== null) {
      this.#asked.set(number, { from: leader, take });
      tell(leader, leaseNote.encode({ number, isRenewal, ids }));
    }
    clock.after(leader === null ? patienceMs / 5 : patienceMs, () => {
      this.#asked.delete(number);
      if (isOver) return;
      isOver = true;
      const nowMs = clock.now();
      for (const question of questions) {
        if (question.untilMs > nowMs) this.#add(question);
        else question.fail(apiError(leader === null ? 'noLeader' : 'timedOut'));
      }
    });
  }

  /** Calls `done` if this member leads, and a quorum has confirmed it. */
  #answer(
    isRenewal: boolean,
    ids: readonly bigint[],
    done: (times: readonly number[]) => void,
  ): void {
    const { member, leaseClock, clock } = this.#options;
    const startMs = clock.now();
    const isLate = (): boolean => clock.now() - startMs > allowanceMs;
    const read = (): void => {
      // A later leader may have begun to count since the confirmation.
      if (!leaseClock.isCounting || isLate()) return;
      if (isRenewal) this.renewedCount += ids.length;
      done(ids.map((id) => (isRenewal ? leaseClock.renew(id) : leaseClock.remaining(id))));
    };
    if (leaseClock.isCounting) member.query(read, { timeoutMs: allowanceMs, fail: () => {} });
  }

  /** Handles a message that another member has sent by `tell`. */
  receive(from: string, bytes: Uint8Array): void {
    const { number, isAnswer, isRenewal, ids, times } = leaseNote.decode(bytes);
    if (isAnswer) {
      const asked = this.#asked.get(number);
      if (asked?.from !== from) return;
      this.#asked.delete(number);
      return asked.take(times);
    }
    this.#answer(isRenewal, ids, (answer) => {
      const note = { number, isAnswer: true, times: answer };
      this.#options.tell(from, leaseNote.encode(note));
    });
  }
}
