/**
 * Calls to any of several servers. New calls go over one connection. When that fails, the next server
 * is tried, and after all of them, the client waits a little longer each time.
 */

import { randomInt } from 'node:crypto';
import { onAbort } from '../../common/on-abort.ts';
import type { GrpcClient } from '../../rpc/grpc/client.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import type { Headers } from '../../rpc/http2/header-table.ts';
import { after } from '../../rpc/timers.ts';
import { connectToAny } from './connecting.ts';
import type { Endpoint } from './endpoints.ts';
import { isNotBegun, isRefusal, StoreError, storeErrorOf } from './errors.ts';
import { type Credentials, Login } from './login.ts';
import { SameStore } from './same-store.ts';

export interface CallOptions {
  /** Whether the request may be carried out twice. If not, it is repeated only if it never began. */
  readonly isRepeatable: boolean;
  /** Whether the request changes the store, for `mayHaveHappened`. Default: if it is not repeatable. */
  readonly isChange?: boolean;
  /** Default: that of the channel. */
  readonly timeoutMs?: number;
  /**
   * A repeatable request goes to another server after this time, in milliseconds. Each further attempt
   * has twice the time, because the request may need it. Default: 3000.
   */
  readonly firstAttemptMs?: number;
  /** Called before each attempt. An answer is that of the last one. */
  readonly onAttempt?: () => void;
  /**
   * The `SameStore.signal` of the store whose revisions are in the request. If another store answers by
   * now, the call fails, and a write is not sent.
   */
  readonly store?: AbortSignal | undefined;
}

/** The wait after a failure: it doubles, up to the second value. */
const waitsMs = { first: 20, longest: 1000 };

/**
 * How long it may take to log in, in milliseconds. Servers compute long for this, so it is repeated only
 * when the connection is lost.
 */
const loginMs = 30_000;

/** A cheap question that every user may ask. Its request has no fields. */
const memberListPath = '/etcdserverpb.Cluster/MemberList';

export class Channel {
  readonly sameStore: SameStore = new SameStore();
  /** How long a call may take, with all its repetitions. */
  readonly timeoutMs: number;
  readonly #endpoints: readonly Endpoint[];
  readonly #login: Login | null;
  #next: number;
  #current: GrpcClient | null = null;
  /** The connection of the last answer. */
  #answered: GrpcClient | null = null;
  #opening: Promise<GrpcClient> | null = null;
  readonly #closing = new AbortController();

  constructor(endpoints: readonly Endpoint[], timeoutMs = 10_000, credentials?: Credentials) {
    this.#endpoints = endpoints;
    this.timeoutMs = timeoutMs;
    // Clients spread over the servers.
    this.#next = randomInt(endpoints.length);
    const logIn = (request: Buffer): Promise<Buffer> => {
      const options = { isRepeatable: true, timeoutMs: loginMs, firstAttemptMs: loginMs };
      return this.#call('/etcdserverpb.Auth/Authenticate', request, options, null);
    };
    this.#login = credentials === undefined ? null : new Login(credentials, logIn);
  }

  /** Aborted when the client is closed. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  close(): void {
    this.#closing.abort(closedError());
  }

  /**
   * The connection for new calls.
   *
   * @throws GrpcError when no server can be reached
   */
  async connected(): Promise<GrpcClient> {
    this.closed.throwIfAborted();
    if (this.#current?.isOpen) return this.#current;
    this.#opening ??= this.#open().finally(() => {
      this.#opening = null;
    });
    return this.#opening;
  }

  async #open(): Promise<GrpcClient> {
    const first = this.#next++ % this.#endpoints.length;
    const inOrder = [...this.#endpoints.slice(first), ...this.#endpoints.slice(0, first)];
    const client = await connectToAny(inOrder, this.closed);
    this.#current?.retire();
    this.#current = client;
    return client;
  }

  /**
   * The metadata to send with each call.
   *
   * @throws StoreError when the user cannot log in
   */
  async metadata(): Promise<Headers> {
    return this.#login?.metadata() ?? [];
  }

  /** Returns whether a call that was refused may succeed with new metadata. */
  isOutdated(metadata: Headers, refusal: string): boolean {
    return this.#login?.isOutdated(metadata, refusal) ?? false;
  }

  /** @throws StoreError */
  call(path: string, request: Uint8Array, options: CallOptions): Promise<Buffer> {
    return this.#call(path, request, options, this.#login);
  }

  #note(client: GrpcClient, answer: Buffer): void {
    this.#answered = client;
    this.sameStore.note(answer);
  }

  async #call(
    path: string,
    request: Uint8Array,
    options: CallOptions,
    login: Login | null,
  ): Promise<Buffer> {
    const { isRepeatable, timeoutMs = this.timeoutMs, firstAttemptMs = 3000, store } = options;
    const untilMs = performance.now() + timeoutMs;
    const leftMs = (): number => untilMs - performance.now();
    let waitMs = waitsMs.first;
    let earlier: GrpcError | null = null;
    const { isChange = !isRepeatable } = options;
    /** Whether an earlier attempt may have changed something. */
    let isUnclear = false;
    for (let longestMs = firstAttemptMs; ; longestMs *= 2) {
      let client = this.#current;
      let metadata: Headers = [];
      let wasSent = false;
      try {
        // Others may have taken all that the server allows on a new connection.
        while (!client?.isOpen) client = await within(leftMs(), this.connected());
        if (login !== null) metadata = await within(leftMs(), login.metadata());
        if (store !== undefined && !isRepeatable && client !== this.#answered) {
          const asking = { timeoutMs: Math.min(longestMs, leftMs()), metadata };
          this.#note(client, await client.unary(memberListPath, new Uint8Array(0), asking));
        }
        store?.throwIfAborted();
        wasSent = true;
        options.onAttempt?.();
        const mostMs = isRepeatable ? Math.min(longestMs, leftMs()) : leftMs();
        const answer = await client.unary(path, request, { timeoutMs: mostMs, metadata });
        this.#note(client, answer);
        if (isRepeatable) store?.throwIfAborted();
        return answer;
      } catch (error) {
        if (!(error instanceof GrpcError)) {
          throw storeErrorOf(
            error,
            isUnclear || (isChange && wasSent && !(error instanceof StoreError)),
          );
        }
        const isLost = error.code === codes.unavailable;
        const isLate = error.code === codes.deadlineExceeded;
        // Another server may have a leader, or may just answer.
        if (isLost || (isLate && timeoutMs >= firstAttemptMs)) client?.retire();
        const isRefused = isNotBegun(error) || login?.isOutdated(metadata, error.message);
        const hasBegun = wasSent && !isRefused;
        isUnclear ||= isChange && hasBegun && !isRefusal(error);
        const isPassing = isLost || isLate;
        const mayRepeat = hasBegun ? isRepeatable && isPassing : isRefused || isPassing;
        if (!mayRepeat || leftMs() <= waitMs) {
          // The reason why there is no connection says more than that there was no time for another one.
          const cause = isLate && !wasSent && earlier !== null ? earlier : error;
          throw storeErrorOf(cause, isUnclear);
        }
        earlier = error;
        await pause(waitMs, this.closed);
        waitMs = Math.min(2 * waitMs, waitsMs.longest);
      }
    }
  }
}

export const closedError = (): StoreError =>
  new StoreError(codes.cancelled, 'the client is closed', false);

/**
 * Waits for a random time of up to `ms`, so that waiting clients do not all retry together.
 *
 * @param closed ends the wait
 */
export async function pause(ms: number, closed: AbortSignal): Promise<void> {
  if (closed.aborted) return;
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      forget();
      resolve();
    };
    const cancel = after(ms * (0.5 + randomInt(1000) / 2000), end);
    const forget = onAbort(closed, end);
  });
}

/** @throws GrpcError when the promise takes longer */
function within<T>(ms: number, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const late = new GrpcError(codes.deadlineExceeded, 'no server could be reached in time');
    const cancel = after(ms, () => reject(late));
    promise.then(resolve, reject).finally(cancel);
  });
}
