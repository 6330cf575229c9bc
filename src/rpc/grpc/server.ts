/** The server side of gRPC calls, on streams of HTTP/2. */

import { after } from '../../common/timers.ts';
import type { Headers } from '../http2/header-table.ts';
import { errors } from '../http2/protocol.ts';
import { headerOf } from '../http2/requests.ts';
import type { Stream, StreamReceiver } from '../http2/stream.ts';
import { type Account, unlimited } from '../shares.ts';
import { beginMessage, MessageStream, sendMessage, wholeMessage } from './message-stream.ts';
import { codes, encodeMessage, GrpcError, parseTimeout } from './status.ts';

/** Called once when a call ends. The error is null after an answer, and `cancellation` if the client has gone. */
export type OnOver = (
  error: { readonly code: number; readonly message: string } | null,
  durationMs: number,
  sentBytes: number,
) => void;

/** How a call ends whose client waits no longer. */
export const cancellation: GrpcError = new GrpcError(codes.cancelled, 'context canceled');

/** A call that has one answer. */
export interface UnaryCall {
  /** The user of the client. The check of tokens and certificates sets it. */
  identity?: Readonly<{ user: string; since: number | null; revision?: number }> | undefined;
  /** The common name in the client's certificate, if that counts. */
  readonly certificateName?: string | undefined;
  /** The client's host and port. */
  readonly address?: string | undefined;
  /** A header of the request, by its name in lower case. */
  metadata(name: string): string | undefined;
  /** The time that the client waits, in milliseconds; infinite without a limit. */
  readonly timeoutMs: number;
  /** How much of that time has passed. Default: none. */
  readonly elapsedMs?: number;
  /** Whether it is answered, or its client waits no longer. */
  readonly isOver: boolean;
  /** Whether a part of a long answer has been sent. */
  readonly isInMessage?: boolean;
  /** The memory of its connection. */
  readonly account: Account;
  /** How many bytes the client has not taken yet. */
  readonly waitingBytes: number;
  /** Sends the answer, which may come in several parts. */
  reply(...parts: readonly Uint8Array[]): void;
  /** Instead of `reply`: begins an answer of this length, which need not be in memory all at once. */
  beginReply(length: number): LongReply;
  fail(error: { readonly code: number; readonly message: string }): void;
  /** Called when the client waits no longer. */
  onCancel?: (() => void) | null;
  /** For logs. Methods do not use it. */
  onOver?: OnOver | null;
  /** Ends the call with code 4 when its time is over. Most methods do that themselves. */
  limitTime?(): void;
}

export interface LongReply {
  /** Sends some whole fields of the answer. */
  add(part: Uint8Array): void;
  end(): void;
}

/** A call with one request and one answer. */
export interface UnaryMethod {
  readonly kind: 'unary';
  /**
   * Answers by `call.reply` or `call.fail`, now or later. The request's bytes are valid during the
   * call of this function only.
   */
  readonly handle: (request: Buffer, call: UnaryCall) => void;
}

/** A call that has any number of answers. */
export interface StreamCall extends UnaryCall {
  /** Says that the call is accepted. Clients of long streams wait for this. */
  accept(): void;
  /** Sends a message, which may come in several parts. */
  send(...parts: readonly Uint8Array[]): void;
  end(): void;
  /** Ends a call that has had no effect with REFUSED_STREAM of HTTP/2. */
  refuseStream?(): void;
  /** Ends a call that its method has not ended, and tells the method by `onCancel`. */
  abort(error: { readonly code: number; readonly message: string }): void;
}

/** A call with any number of messages in both directions. */
export interface StreamMethod {
  readonly kind: 'stream';
  readonly handle: (call: StreamCall) => MessageReceiver;
}

export interface MessageReceiver {
  /** The bytes are valid during the call only. */
  onMessage(message: Buffer): void;
  /** The client sends no more messages. */
  onEnd(): void;
}

export type Method = UnaryMethod | StreamMethod;

export type OnHandled = (code: number, durationMs: number) => void;

/** Events for metrics. */
export interface CallObserver {
  /** Returns what is called at the end of the call. */
  onStarted?(path: string, method: Method): OnHandled;
  /** Data of messages has come from a client. */
  onReceived?(bytes: number): void;
  /** A message goes to a client. */
  onSent?(bytes: number): void;
}

/** The calls of stream methods that are open, so that they can be ended. */
export interface OpenStreams {
  add(call: StreamCall): unknown;
  delete(call: StreamCall): unknown;
}

export interface GrpcServerOptions {
  /** By path: `/etcdserverpb.KV/Range`. */
  readonly methods: ReadonlyMap<string, Method>;
  readonly maxMessageBytes: number;
  /** The common name in the certificate of the client. */
  readonly certificateName?: string | undefined;
  /** The client's host and port. */
  readonly address?: string | undefined;
  readonly observer?: CallObserver;
  /** Is told of the calls of stream methods, as long as they are open. */
  readonly openStreams?: OpenStreams;
  /** Default: no limits. */
  readonly account?: Account;
}

const answerHeaders: Headers = [':status', '200', 'content-type', 'application/grpc'];
const okTrailers: Headers = ['grpc-status', '0'];

export function isGrpc(headers: Headers): boolean {
  const type = headerOf(headers, 'content-type') ?? '';
  return type === 'application/grpc' || /^application\/grpc[+;]/.test(type);
}

/** A call, as its method sees it. */
export class ServerCall implements StreamCall {
  readonly #stream: Stream;
  readonly #headers: Headers;
  readonly #options: GrpcServerOptions;
  readonly #onHandled: OnHandled | undefined;
  readonly #startMs = performance.now();
  #isInOpenStreams = false;
  #hasAnswered = false;
  #isInMessage = false;
  #isOver = false;
  #sentBytes = 0;
  #cancelTimer: (() => void) | null = null;
  /** The time that the client waits, in milliseconds; infinite without a limit. */
  readonly timeoutMs: number;
  /** The client waits no longer. Nothing can be sent any more. */
  onCancel: (() => void) | null = null;
  onOver: OnOver | null = null;
  identity: UnaryCall['identity'] = undefined;
  /** The messages of the client. Null as long as each has come in a frame of its own, which is usual. */
  messages: MessageStream | null = null;

  constructor(
    stream: Stream,
    headers: Headers,
    timeoutMs: number,
    options: GrpcServerOptions,
    onHandled: OnHandled | undefined,
  ) {
    this.#stream = stream;
    this.#headers = headers;
    this.timeoutMs = timeoutMs;
    this.#options = options;
    this.#onHandled = onHandled;
  }

  get certificateName(): string | undefined {
    return this.#options.certificateName;
  }

  get account(): Account {
    return this.#options.account ?? unlimited;
  }

  get address(): string | undefined {
    return this.#options.address;
  }

  get elapsedMs(): number {
    return performance.now() - this.#startMs;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  metadata(name: string): string | undefined {
    return headerOf(this.#headers, name);
  }

  /** Ends the call with code 4 when its time is over. */
  limitTime(): void {
    if (this.timeoutMs > 2 ** 31 - 1) return;
    const late = { code: codes.deadlineExceeded, message: 'context deadline exceeded' };
    this.#cancelTimer = after(this.timeoutMs, () => this.abort(late));
  }

  abort(error: { readonly code: number; readonly message: string }): void {
    if (this.#isOver) return;
    this.onCancel?.();
    this.fail(error);
  }

  accept(): void {
    if (this.#hasAnswered || this.#isOver) return;
    this.#hasAnswered = true;
    this.#stream.sendHeaders(answerHeaders);
  }

  get waitingBytes(): number {
    return this.#stream.waitingBytes;
  }

  send(...parts: readonly Uint8Array[]): void {
    this.#send(parts);
  }

  #send(parts: readonly Uint8Array[]): void {
    if (this.#isOver) return;
    this.accept();
    this.#noteSent(sendMessage(this.#stream, parts));
  }

  #noteSent(bytes: number): void {
    this.#sentBytes += bytes;
    this.#options.account?.sent(bytes);
    this.#options.observer?.onSent?.(bytes);
  }

  beginReply(length: number): LongReply {
    this.accept();
    this.#isInMessage = true;
    beginMessage(this.#stream, length);
    const add = (part: Uint8Array): void => {
      this.#noteSent(part.length);
      this.#stream.sendData(part);
    };
    return { add, end: () => this.end() };
  }

  /** Sends the only or last message, which may come in several parts. */
  reply(...parts: readonly Uint8Array[]): void {
    this.#send(parts);
    this.end();
  }

  end(): void {
    if (this.#isOver) return;
    this.accept();
    this.#finish(null);
    this.#stream.end(okTrailers);
  }

  fail({ code, message }: { readonly code: number; readonly message: string }): void {
    if (this.#isOver) return;
    const status = ['grpc-status', String(code), 'grpc-message', encodeMessage(message)];
    this.#finish({ code, message });
    // Trailers cannot follow half a message. Clients take these two for RESOURCE_EXHAUSTED and INTERNAL.
    if (this.#isInMessage) {
      const isRefused = code === codes.resourceExhausted;
      return this.#stream.reset(isRefused ? errors.enhanceYourCalm : errors.internalError);
    }
    // The client may still be sending, for nothing.
    this.#stream.resetsWhenDone = true;
    if (this.#hasAnswered) this.#stream.end(status);
    else this.#stream.sendHeaders([...answerHeaders, ...status], true);
  }

  get isInMessage(): boolean {
    return this.#isInMessage;
  }

  refuseStream(): void {
    if (this.#isOver) return;
    this.#finish({ code: codes.unavailable, message: 'the stream is refused' });
    this.#stream.reset(errors.refusedStream);
  }

  #finish(error: Parameters<OnOver>[0]): void {
    this.#isOver = true;
    this.#cancelTimer?.();
    this.messages?.close();
    if (this.#isInOpenStreams) this.#options.openStreams?.delete(this);
    const durationMs = this.elapsedMs;
    this.#onHandled?.(error?.code ?? codes.ok, durationMs);
    this.onOver?.(error, durationMs, this.#sentBytes);
  }

  /** Adds the call to the open streams, until it ends. */
  addToOpenStreams(): void {
    if (this.#isOver) return;
    this.#isInOpenStreams = true;
    this.#options.openStreams?.add(this);
  }

  /** The client has cancelled the call, or is gone. */
  cancelled(): void {
    if (this.#isOver) return;
    this.#finish(cancellation);
    this.onCancel?.();
  }
}

/** Takes a call. Returns what receives its stream. */
export function serveCall(
  stream: Stream,
  headers: Headers,
  options: GrpcServerOptions,
): StreamReceiver {
  const { methods, observer } = options;
  const path = headerOf(headers, ':path') ?? '';
  const method = methods.get(path);
  const timeout = headerOf(headers, 'grpc-timeout');
  const timeoutMs = timeout === undefined ? Number.POSITIVE_INFINITY : parseTimeout(timeout);
  const onHandled = method && observer?.onStarted?.(path, method);
  const call = new ServerCall(stream, headers, timeoutMs ?? 0, options, onHandled);
  const receiver = new CallReceiver(call, options);
  if (method === undefined) {
    call.fail(new GrpcError(codes.unimplemented, unknownMethod(path, methods)));
  } else if (timeoutMs === null) {
    call.fail(new GrpcError(codes.internal, `malformed grpc-timeout: ${timeout}`));
  } else if (!call.account.calls.hasRoom(0)) call.fail(call.account.refuse());
  else receiver.begin(method);
  return receiver;
}

/** Passes the messages of a call to its method. A fault there ends the call, and not the process. */
class CallReceiver implements StreamReceiver {
  readonly #call: ServerCall;
  readonly #options: GrpcServerOptions;
  #method: MessageReceiver | null = null;

  constructor(call: ServerCall, options: GrpcServerOptions) {
    this.#call = call;
    this.#options = options;
  }

  begin(method: Method): void {
    const call = this.#call;
    // A unary method limits its time itself.
    if (method.kind === 'unary') {
      this.#method = new OnlyMessage(method, call);
      return;
    }
    call.limitTime();
    try {
      this.#method = method.handle(call);
    } catch (error) {
      this.#fail(error);
    }
    call.addToOpenStreams();
  }

  onData(bytes: Buffer, from: number, to: number): void {
    const { observer, maxMessageBytes } = this.#options;
    observer?.onReceived?.(to - from);
    if (this.#call.isOver) return;
    const message = this.#call.messages === null ? wholeMessage(bytes, from, to) : null;
    if (message !== null && message.length <= maxMessageBytes) return this.#pass(message);
    this.#call.messages ??= this.#createMessages();
    this.#call.messages.push(bytes.subarray(from, to));
  }

  #createMessages(): MessageStream {
    return new MessageStream({
      maxMessageBytes: this.#options.maxMessageBytes,
      encoding: this.#call.metadata('grpc-encoding') ?? 'identity',
      account: this.#call.account,
      onMessage: (message) => this.#pass(message),
      onFault: (error) => this.#fail(error),
    });
  }

  #pass(message: Buffer): void {
    try {
      const { account, isOver } = this.#call;
      if (isOver) return;
      if (account.answers.isOverdrawn) throw account.refuse();
      this.#method?.onMessage(message);
    } catch (error) {
      this.#fail(error);
    }
  }

  onEnd(): void {
    if (this.#call.messages === null) this.#passEnd();
    else this.#call.messages.end(() => this.#passEnd());
  }

  #passEnd(): void {
    try {
      if (!this.#call.isOver) this.#method?.onEnd();
    } catch (error) {
      this.#fail(error);
    }
  }

  onReset(): void {
    this.#call.cancelled();
  }

  #fail(error: unknown): void {
    const isKnown = error instanceof GrpcError;
    this.#call.abort(isKnown ? error : new GrpcError(codes.internal, String(error)));
  }
}

function unknownMethod(path: string, methods: ReadonlyMap<string, Method>): string {
  const [, service, name] = /^\/(.*)\/([^/]*)$/.exec(path) ?? [];
  if (service === undefined) return `malformed method name: "${path}"`;
  const isKnown = [...methods.keys()].some((known) => known.startsWith(`/${service}/`));
  return isKnown ? `unknown method ${name} for service ${service}` : `unknown service ${service}`;
}

/** Hands over the request. One that is followed by another is refused, if it is not answered yet. */
class OnlyMessage implements MessageReceiver {
  readonly #method: UnaryMethod;
  readonly #call: ServerCall;
  #hasRequest = false;

  constructor(method: UnaryMethod, call: ServerCall) {
    this.#method = method;
    this.#call = call;
  }

  onMessage(message: Buffer): void {
    if (this.#hasRequest) throw new GrpcError(codes.internal, 'more than one request message');
    this.#hasRequest = true;
    this.#method.handle(message, this.#call);
  }

  onEnd(): void {
    if (!this.#hasRequest) throw new GrpcError(codes.internal, 'no request message');
  }
}
