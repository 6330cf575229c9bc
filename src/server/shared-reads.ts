/**
 * Lets the linearizable reads of one turn of the event loop share a query. The query begins after
 * the last of them has arrived, so its read index is valid for all. (Dissertation 6.4)
 */

import { apiError } from '../api/errors.ts';
import { defaultTickMs } from '../replica/index.ts';
import { defaultMaxOpenRequests } from '../replica/replica-options.ts';
import { type Answering, type Member, requestTimeoutMs } from './member.ts';
import { attempt } from './unary.ts';

interface Read {
  readonly read: () => void;
  readonly call: Answering;
}

export class SharedReads {
  readonly #member: Pick<Member, 'query'>;
  /** The reads of this turn, by their timeout in ticks. */
  #arrived: Map<number, Read[]> | null = null;
  #open = 0;

  constructor(member: Pick<Member, 'query'>) {
    this.#member = member;
  }

  /** Like `Member.query`. */
  add(read: () => void, call: Answering): void {
    if (this.#open >= defaultMaxOpenRequests) return call.fail(apiError('tooManyRequests'));
    this.#open++;
    const arrived = this.#arrived ?? this.#beginTurn();
    const ticks = Math.ceil(Math.min(call.timeoutMs, requestTimeoutMs) / defaultTickMs);
    const group = arrived.get(ticks);
    if (group === undefined) arrived.set(ticks, [{ read, call }]);
    else group.push({ read, call });
  }

  #beginTurn(): Map<number, Read[]> {
    const arrived = new Map<number, Read[]>();
    this.#arrived = arrived;
    setImmediate(() => {
      this.#arrived = null;
      for (const [ticks, group] of arrived) this.#query(group, ticks * defaultTickMs);
    });
    return arrived;
  }

  #query(group: readonly Read[], timeoutMs: number): void {
    const readAll = (): void => {
      this.#open -= group.length;
      for (const { read, call } of group) attempt(call, read);
    };
    const fail: Answering['fail'] = (error) => {
      this.#open -= group.length;
      for (const { call } of group) call.fail(error);
    };
    this.#member.query(readAll, { timeoutMs, fail });
  }
}
