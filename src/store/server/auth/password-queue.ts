/**
 * Schedules password hashing.
 *
 * Hashing the passwords for a burst of logins can take longer than the clients' timeouts. Identical logins therefore
 * share one hash computation, abandoned calls are dropped, and calls that are about to time out are deprioritized.
 */

import { hash as digest } from 'node:crypto';
import type { Clock } from '../../../replica/index.ts';
import { apiError } from '../../api/errors.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import { callBytes } from '../../rpc/memory-shares.ts';
import type { Host } from '../host.ts';
import type { OnStep } from '../passwords/bcrypt.ts';

/** The maximum number of queued hashes. */
const maxQueuedJobs = 200;

/**
 * How long the queue remembers a client's timeout. During this time, it assumes that other clients have the same
 * timeout.
 */
const timeoutMemoryMs = 10_000;

export interface Caller {
  readonly call: Pick<UnaryCall, 'isOver' | 'timeoutMs' | 'account'>;
  /** When the call arrived. */
  readonly arrivedAtMs: number;
}

interface Waiter extends Caller {
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

interface Job {
  readonly work: (onStep: OnStep) => Promise<unknown>;
  /** The calls that are waiting for this job's result, oldest first. */
  waiters: Waiter[];
}

export interface PasswordQueueOptions {
  readonly host: Pick<Host, 'hashPassword' | 'isPassword'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly bcryptCost?: number | undefined;
}

export class PasswordQueue {
  readonly #options: PasswordQueueOptions;
  /** The hashing jobs, oldest first. A running job stays in the map, so that identical logins can share its result. */
  readonly #jobs = new Map<string | symbol, Job>();
  #isWorking = false;
  /** When a caller last gave up, and how long it had waited. */
  #lastAbandoned = { atMs: Number.NEGATIVE_INFINITY, afterMs: 0 };

  constructor(options: PasswordQueueOptions) {
    this.#options = options;
  }

  /** Records a call's arrival time, from which its deadline is counted. Must be called as soon as the call arrives. */
  callerOf(call: Caller['call']): Caller {
    return { call, arrivedAtMs: this.#options.clock.now() };
  }

  /** Hashes a password. Rejects if the queue is full, or the client has disconnected or timed out. */
  hash(caller: Caller, password: string): Promise<string> {
    const { host, bcryptCost } = this.#options;
    return this.#add(caller, Symbol(), password, (onStep) =>
      host.hashPassword(password, bcryptCost, onStep),
    );
  }

  /** Checks a password against a hash. Rejects if the queue is full, or the client has disconnected or timed out. */
  check(caller: Caller, user: string, password: string, hash: string): Promise<boolean> {
    // Include the user name in the job's key. All unknown users have the same hash, so their logins would otherwise
    // share a job, and the response time would reveal which users exist.
    const login = JSON.stringify([user, password, hash]);
    const key = digest('sha256', login, 'base64');
    return this.#add(caller, key, login, (onStep) =>
      this.#options.host.isPassword(password, hash, onStep),
    );
  }

  /**
   * Queues a hashing job, or joins an identical one, and returns its result.
   *
   * @param key identifies jobs that have the same result
   * @param retainedData the data that stays in memory while the caller waits, and counts towards the client's memory limit
   */
  async #add<Result>(
    caller: Caller,
    key: string | symbol,
    retainedData: string,
    work: (onStep: OnStep) => Promise<Result>,
  ): Promise<Result> {
    const isFull = (): boolean => this.#jobs.size >= maxQueuedJobs && !this.#jobs.has(key);
    if (isFull()) this.#dropAbandoned();
    if (isFull()) throw apiError('tooManyRequests');
    const { account } = caller.call;
    const bytes = callBytes + retainedData.length;
    if (!account.requests.take(bytes)) throw account.refuse();
    const job = this.#jobs.getOrInsertComputed(key, () => ({ work, waiters: [] }));
    const result = new Promise((resolve, reject) => {
      job.waiters.push({ ...caller, resolve, reject });
    });
    if (!this.#isWorking) void this.#drain();
    try {
      return (await result) as Result;
    } finally {
      account.requests.release(bytes);
    }
  }

  async #drain(): Promise<void> {
    this.#isWorking = true;
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      const [key, job] = next;
      try {
        const result = await job.work(() => {
          if (!this.#pruneWaiters(job)) throw apiError('timedOut');
        });
        if (this.#pruneWaiters(job)) for (const { resolve } of job.waiters) resolve(result);
      } catch (error) {
        for (const { reject } of job.waiters) reject(error);
      }
      if (this.#jobs.get(key) === job) this.#jobs.delete(key);
    }
    this.#isWorking = false;
  }

  /**
   * Picks the next hashing job, normally the oldest. If clients have recently timed out, the queue is overloaded, and
   * in FIFO order every client would time out before its hash is done. In that case, picks the oldest job with a client
   * that has at least half of its timeout left, or else the newest job.
   */
  #next(): [string | symbol, Job] | undefined {
    this.#dropAbandoned();
    const nowMs = this.#options.clock.now();
    const { atMs, afterMs } = this.#lastAbandoned;
    const assumedTimeoutMs = nowMs - atMs < timeoutMemoryMs ? afterMs : Number.POSITIVE_INFINITY;
    const hasTime = ({ arrivedAtMs }: Caller): boolean =>
      nowMs - arrivedAtMs < assumedTimeoutMs / 2;
    const jobs = [...this.#jobs];
    return jobs.find(([, { waiters }]) => waiters.some(hasTime)) ?? jobs.at(-1);
  }

  #dropAbandoned(): void {
    for (const [key, job] of this.#jobs) if (!this.#pruneWaiters(job)) this.#jobs.delete(key);
  }

  /** Rejects the waiters that have disconnected, or whose deadline has passed. Returns whether any remain. */
  #pruneWaiters(job: Job): boolean {
    const nowMs = this.#options.clock.now();
    job.waiters = job.waiters.filter(({ call, arrivedAtMs, reject }) => {
      const afterMs = nowMs - arrivedAtMs;
      if (!call.isOver && afterMs < call.timeoutMs) return true;
      this.#lastAbandoned = { atMs: nowMs, afterMs };
      reject(apiError('timedOut'));
      return false;
    });
    return job.waiters.length > 0;
  }
}
