/**
 * One request with all its attempts.
 *
 * A failed attempt is retried after a backoff. If an attempt is merely slow, an idempotent request is hedged: it is
 * also sent to the next server, while the slow attempt stays open. The first response that starts to arrive cancels the
 * other attempts, so a large response is transferred only once.
 */

import { onAbort } from '../../common/on-abort.ts';
import { after, monotonicMs } from '../../common/timers.ts';
import type { ClientStream, GrpcClient } from '../../rpc/grpc/client.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import type { Headers } from '../../rpc/http2/header-table.ts';
import {
  isFaultOfServer,
  isLasting,
  isNotBegun,
  isPassing,
  isRefusal,
  type StoreError,
  storeErrorOf,
} from './errors.ts';
import type { Lane } from './lane.ts';
import type { Login } from './login.ts';
import { pause } from './pause.ts';
import type { SameStore } from './same-store.ts';

export interface CallOptions {
  /** Whether the request is safe to execute twice. If not, it is retried only if no server started processing it. */
  readonly isRepeatable: boolean;
  /** Whether an idempotent request is also retried after an internal or unknown server error. */
  readonly isInsistent?: boolean;
  /** Whether the request changes the store, for `mayHaveHappened`. Default: true unless it is idempotent. */
  readonly isChange?: boolean;
  /** Whether the call uses the connection for leases, where no long message delays it. */
  readonly isUrgent?: boolean;
  /** A strict timeout. Default: the channel's timeout. */
  readonly timeoutMs?: number | undefined;
  /**
   * An idempotent request is also sent to another server after this many milliseconds without progress. The delay
   * doubles with each attempt. Default: 3000.
   */
  readonly firstAttemptMs?: number;
  /**
   * The `ClusterIdentity.signal` of the store that the request's revisions came from. If that store has since been
   * restored or replaced, the call fails, and a write is not sent.
   */
  readonly store?: AbortSignal | undefined;
  /** Cancels the call. */
  readonly signal?: AbortSignal;
}

/** The connection, login and timeout that a channel provides to a call. */
export interface Route {
  readonly lane: Lane;
  readonly login: Login | null;
  readonly channel: {
    readonly sameStore: SameStore;
    readonly closed: AbortSignal;
    readonly distanceMs: number;
  };
  readonly timeoutMs: number;
  /** Whether the time limit is fixed: neither a slow link nor the progress of a long message extends it. */
  readonly isStrict: boolean;
}

export interface Answer {
  readonly bytes: Buffer;
  /** When the successful attempt was sent. */
  readonly sentMs: number;
}

/** One attempt to send the request. */
interface Sending {
  client: GrpcClient | null;
  metadata: Headers;
  /** Null until the request is sent. */
  stream: ClientStream | null;
  sentMs: number;
}

const firstAttemptMs = 3000;

/** The retry backoff, which doubles from `first` up to `longest`. */
const waitsMs = { first: 20, longest: 1000 };

/** A cheap RPC that needs no permission, used to learn the cluster ID. Its request has no fields. */
const memberListPath = '/etcdserverpb.Cluster/MemberList';

const nothing = (): void => {};

export class Call {
  readonly #path: string;
  readonly #request: Uint8Array;
  readonly #options: CallOptions;
  readonly #route: Route;
  readonly #isChange: boolean;
  readonly #open = new Set<Sending>();
  /** The attempt whose failure or delay leads to the next one. Null when no other will follow. */
  #newest: Sending | null = null;
  #untilMs: number;
  #patienceMs: number;
  #waitMs = waitsMs.first;
  #lastFailure: GrpcError | null = null;
  /** Whether an attempt that has ended may have changed something. */
  #isUnclear = false;
  #cancelRepetition = nothing;
  #cancelDeadline = nothing;
  #forgetSignal = nothing;
  #resolve: (answer: Answer) => void = nothing;
  #reject: (error: StoreError) => void = nothing;

  constructor(path: string, request: Uint8Array, options: CallOptions, route: Route) {
    this.#path = path;
    this.#request = request;
    this.#options = options;
    this.#route = route;
    this.#isChange = options.isChange ?? !options.isRepeatable;
    this.#untilMs = monotonicMs() + route.timeoutMs;
    this.#patienceMs = options.firstAttemptMs ?? firstAttemptMs;
  }

  /** @throws StoreError */
  run(): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const { signal } = this.#options;
      this.#resolve = resolve;
      this.#reject = reject;
      if (signal) this.#forgetSignal = onAbort(signal, () => this.#fail(signal.reason));
      this.#failIfLate(this.#route.timeoutMs);
      void this.#attempt();
    });
  }

  async #attempt(): Promise<void> {
    const { lane, login, channel } = this.#route;
    const { sameStore } = channel;
    const { isRepeatable, store } = this.#options;
    const open = lane.take();
    const doubted = [...this.#open].some(({ client }) => client === open) ? open : null;
    const sending: Sending = {
      client: doubted ? null : open,
      metadata: [],
      stream: null,
      sentMs: 0,
    };
    this.#open.add(sending);
    this.#newest = sending;
    try {
      // Loop, because other calls may have used up the new connection's stream limit.
      while (!sending.client?.isOpen) {
        sending.client = await lane.connected(doubted);
        if (!this.#open.has(sending)) return;
      }
      const { client } = sending;
      if (login !== null) sending.metadata = await login.metadata();
      if (store !== undefined && !isRepeatable && !sameStore.hasAnsweredOn(client)) {
        const asking = { timeoutMs: this.#leftMs, metadata: sending.metadata };
        sameStore.note(await client.unary(memberListPath, new Uint8Array(0), asking), client);
      }
      store?.throwIfAborted();
      if (this.#open.has(sending)) this.#send(sending, client);
    } catch (error) {
      this.#failed(sending, error);
    }
  }

  #send(sending: Sending, client: GrpcClient): void {
    const timeoutMs = this.#route.isStrict ? this.#leftMs : Number.POSITIVE_INFINITY;
    let bytes: Buffer | null = null;
    sending.sentMs = monotonicMs();
    sending.stream = client.stream(
      this.#path,
      { timeoutMs, metadata: sending.metadata },
      {
        onPart: () => this.#prefer(sending),
        onMessage: (message) => {
          bytes = Buffer.from(message);
        },
        onEnd: (error) => {
          if (error === null && bytes !== null) this.#answered(sending, client, bytes);
          else
            this.#failed(
              sending,
              error ?? new GrpcError(codes.internal, 'the call ended without a response'),
            );
        },
      },
    );
    sending.stream.send(this.#request);
    sending.stream.end();
    if (this.#options.isRepeatable) this.#repeatIfLate(sending, this.#patienceMs);
  }

  #repeatIfLate(sending: Sending, afterMs: number): void {
    this.#cancelRepetition = after(afterMs, () => {
      const leftMs = sending.sentMs + movingMsOf(sending) + this.#patienceMs - monotonicMs();
      if (leftMs > 0) return this.#repeatIfLate(sending, leftMs);
      this.#patienceMs *= 2;
      void this.#attempt();
    });
  }

  /** Cancels the other attempts, because the response to this one has begun to arrive. */
  #prefer(sending: Sending): void {
    if (this.#newest === sending && this.#open.size === 1) return;
    if (!this.#open.delete(sending)) return;
    this.#cancelAttempts();
    this.#open.add(sending);
    this.#newest = sending;
    this.#repeatIfLate(sending, this.#patienceMs);
  }

  #answered(sending: Sending, client: GrpcClient, bytes: Buffer): void {
    const { isRepeatable, store } = this.#options;
    try {
      this.#route.channel.sameStore.note(bytes, client);
      if (isRepeatable) store?.throwIfAborted();
    } catch (error) {
      return this.#fail(error);
    }
    this.#end();
    this.#resolve({ bytes, sentMs: sending.sentMs });
  }

  #failed(sending: Sending, cause: unknown): void {
    if (!this.#open.delete(sending)) return;
    if (!(cause instanceof GrpcError)) return this.#fail(cause);
    const { timeoutMs, login, lane } = this.#route;
    const { isRepeatable, isInsistent } = this.#options;
    const error = lane.interpret(cause);
    const isPatient = timeoutMs >= (this.#options.firstAttemptMs ?? firstAttemptMs);
    // Switch to another server, which may have a leader or be more responsive.
    if (error.code === codes.deadlineExceeded ? isPatient : isFaultOfServer(error))
      sending.client?.retire();
    const isRefused = isNotBegun(error) || login?.isOutdated(sending.metadata, error);
    const hasBegun = sending.stream !== null && !isRefused;
    this.#isUnclear ||= this.#isChange && hasBegun && !isRefusal(error);
    const mayPass = isInsistent ? !isLasting(error) : isPassing(error);
    const mayRepeat = isRefused || (mayPass && (isRepeatable || !hasBegun));
    if (!mayRepeat) return this.#fail(error);
    this.#lastFailure = error;
    if (this.#newest === sending) void this.#repeatSoon(sending);
    if (this.#newest === null && this.#open.size === 0) this.#fail(error);
  }

  async #repeatSoon(failed: Sending): Promise<void> {
    const waitMs = this.#waitMs;
    this.#waitMs = Math.min(2 * waitMs, waitsMs.longest);
    this.#untilMs += this.#freeMsOf(failed);
    this.#cancelRepetition();
    if (this.#leftMs <= waitMs) this.#newest = null;
    else await pause(waitMs, this.#route.channel.closed);
    if (this.#newest === failed) await this.#attempt();
  }

  get #leftMs(): number {
    const { isStrict, channel } = this.#route;
    return this.#untilMs + (isStrict ? 0 : channel.distanceMs) - monotonicMs();
  }

  /** The part of an attempt's time that does not count towards the time limit. */
  #freeMsOf(sending: Sending): number {
    return this.#route.isStrict ? 0 : movingMsOf(sending);
  }

  #failIfLate(afterMs: number): void {
    this.#cancelDeadline = after(afterMs, () => {
      const sent = [...this.#open].filter(({ stream }) => stream !== null);
      const leftMs = this.#leftMs + Math.max(0, ...sent.map((one) => this.#freeMsOf(one)));
      if (leftMs > 0) return this.#failIfLate(leftMs);
      this.#newest = null;
      const late = new GrpcError(codes.deadlineExceeded, 'no response in time');
      for (const sending of sent) {
        this.#failed(sending, late);
        sending.stream?.cancel();
      }
      // Prefer the last connection error, which is more informative than a timeout.
      const unreached = new GrpcError(codes.deadlineExceeded, 'no server could be reached in time');
      this.#fail(this.#lastFailure ?? unreached);
    });
  }

  #fail(error: unknown): void {
    this.#end();
    this.#reject(storeErrorOf(error, this.#isUnclear));
  }

  #end(): void {
    this.#cancelAttempts();
    this.#cancelDeadline();
    this.#forgetSignal();
  }

  #cancelAttempts(): void {
    this.#cancelRepetition();
    this.#newest = null;
    for (const sending of this.#open) {
      this.#open.delete(sending);
      this.#isUnclear ||= this.#isChange && sending.stream !== null;
      sending.stream?.cancel();
    }
  }
}

/** The time from sending an attempt until the transfer of a large message last made progress. */
const movingMsOf = ({ stream, sentMs }: Sending): number =>
  Math.max(0, (stream?.movedMs() ?? 0) - sentMs);
