/**
 * Compares the database size with the quota.
 *
 * Only garbage collection finds out how much a compaction has freed. Until it has ended, the size at this member is too
 * high. So a call that would report that size, or be refused because of it, waits briefly. All members then answer
 * alike.
 */

import type { Clock } from '../../../replica/index.ts';
import type { UnaryCall } from '../../../rpc/grpc/server.ts';
import { callBytes } from '../../../rpc/shares.ts';
import { apiError } from '../../api/errors.ts';
import type { Member } from '../member/member.ts';
import { attempt } from '../net/unary.ts';
import { collectGarbage } from '../state/garbage-collection.ts';

/** The longest wait for the size, in milliseconds. */
export const sizeWaitMs = 2000;

export class Quota {
  /** How large the database may become. */
  readonly bytes: number;
  /** What has last happened to the alarm NOSPACE: a refused write has raised it, or a client has disarmed it. */
  alarm: 'raised' | 'disarmed' | null = null;
  readonly #member: Pick<Member, 'machine' | 'loop'>;
  readonly #clock: Pick<Clock, 'after'>;
  /** The calls that wait for the size. */
  readonly #waiting = new Set<() => void>();
  #isCollecting = false;

  constructor(
    member: Pick<Member, 'machine' | 'loop'>,
    bytes: number,
    clock: Pick<Clock, 'after'>,
  ) {
    this.#member = member;
    this.bytes = bytes;
    this.#clock = clock;
  }

  get isExceeded(): boolean {
    return this.#member.machine.keyspace.databaseBytes > this.bytes;
  }

  /** Goes on with a request that makes the database larger, unless the quota is used up. */
  admit(request: Buffer, call: UnaryCall, next: (request: Buffer) => void): void {
    const decide = (bytes: Buffer): void => {
      this.alarm = this.isExceeded ? 'raised' : null;
      if (this.alarm !== null) throw apiError('noSpace');
      next(bytes);
    };
    if (!this.isExceeded || this.#member.machine.keyspace.isSizeExact) return decide(request);
    const kept = Buffer.from(request);
    this.whenExact(call, () => decide(kept), kept.length);
  }

  /** Calls `next` when the size is exact, or the wait is over. Its errors end the call. */
  whenExact(call: UnaryCall, next: () => void, requestBytes = 0): void {
    const { machine, loop } = this.#member;
    if (machine.keyspace.isSizeExact) return next();
    machine.keyspace.thresholds.onMode?.('a call waits for the size');
    const { account } = call;
    if (!account.requests.take(callBytes + requestBytes)) throw account.refuse();
    const goOn = (): void => {
      this.#waiting.delete(goOn);
      cancel();
      account.requests.giveBack(callBytes + requestBytes);
      if (!call.isOver) attempt(call, next);
    };
    const cancel = this.#clock.after(Math.min(sizeWaitMs, call.timeoutMs / 2), goOn);
    this.#waiting.add(goOn);
    if (this.#isCollecting) return;
    this.#isCollecting = true;
    void collectGarbage(machine, loop).then(() => {
      this.#isCollecting = false;
      for (const waiting of [...this.#waiting]) waiting();
    });
  }
}
