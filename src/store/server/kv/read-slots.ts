/**
 * A limited number of slots for reads. Reads that find none free wait, and their connections are served round-robin.
 */

import type { Clock } from '../../../replica/index.ts';
import type { UnaryCall } from '../../../rpc/grpc/server.ts';
import { type Account, callBytes } from '../../../rpc/shares.ts';
import { requestTimeoutMs } from '../member/member.ts';

export class ReadSlots {
  readonly #maxRunning: number;
  readonly #clock: Pick<Clock, 'after'>;
  #running = 0;
  readonly #runningOf = new Map<Account, number>();
  /** The functions that begin the waiting reads. The first connection is served next. */
  readonly #waiting = new Map<Account, Set<() => void>>();

  constructor(maxRunning: number, clock: Pick<Clock, 'after'>) {
    this.#maxRunning = Math.max(2, Math.floor(maxRunning));
    this.#clock = clock;
  }

  get isWaitedFor(): boolean {
    return this.#waiting.size > 0;
  }

  /** Takes a slot if one is free. One connection gets at most half of them. */
  tryBegin(account: Account): boolean {
    if ((this.#runningOf.get(account) ?? 0) >= this.#maxRunning - this.#running) return false;
    this.#count(account, 1);
    return true;
  }

  /** Waits for a slot. Rejects with "too many requests" if none becomes free in time. */
  begin({ account, timeoutMs }: Pick<UnaryCall, 'account' | 'timeoutMs'>): Promise<void> {
    if (this.tryBegin(account)) return Promise.resolve();
    if (!account.requests.take(callBytes)) return Promise.reject(account.refuse());
    return new Promise((resolve, reject) => {
      const queue = this.#waiting.get(account) ?? new Set();
      const leave = (): void => {
        cancel();
        account.requests.giveBack(callBytes);
        queue.delete(begin);
        if (queue.size === 0) this.#waiting.delete(account);
      };
      const begin = (): void => {
        leave();
        resolve();
      };
      const cancel = this.#clock.after(Math.min(timeoutMs, requestTimeoutMs), () => {
        leave();
        reject(account.refuse());
      });
      this.#waiting.set(account, queue.add(begin));
    });
  }

  end(account: Account): void {
    this.#count(account, -1);
    for (const [next, queue] of this.#waiting) {
      if (this.#running === this.#maxRunning) return;
      if (!this.tryBegin(next)) continue;
      const [begin] = queue;
      begin?.();
      if (this.#waiting.delete(next)) this.#waiting.set(next, queue);
    }
  }

  #count(account: Account, change: number): void {
    this.#running += change;
    const own = (this.#runningOf.get(account) ?? 0) + change;
    if (own === 0) this.#runningOf.delete(account);
    else this.#runningOf.set(account, own);
  }
}
