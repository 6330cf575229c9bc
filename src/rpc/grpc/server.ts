/** The server side of gRPC calls, on streams of HTTP/2. */

import type { Headers } from '../http2/header-table.ts';
import { headerOf } from '../http2/requests.ts';
import type { Stream, StreamReceiver } from '../http2/stream.ts';
import { after } from '../timers.ts';
import { MessageStream, type MessageStreamOptions, sendMessage } from './message-stream.ts';
import { codes, encodeMessage, GrpcError, parseTimeout } from './status.ts';

/** A call that has one answer. */
export interface UnaryCall {
  /** The user of the client. The check of tokens and certificates sets it. */
  identity?: Readonly<{ user: string; since: number | null; revision?: number }> | undefined;
  /** The common name in the client's certificate, if that counts. */
  readonly certificateName?: string | undefined;
  /** A header of the request, by its name in lower case. */
  metadata(name: string): string | undefined;
  /** The time that the client waits, in milliseconds; infinite without a limit. */
  readonly timeoutMs: number;
  /** Whether it is answered, or its client waits no longer. */
  readonly isOver: boolean;
  /** Sends the answer, which may come in several parts. */
  reply(...parts: readonly Uint8Array[]): void;
  fail(error: { readonly code: number; readonly message: string }): void;
  /** Called when the client waits no longer. */
  onCancel?: (() => void) | null;
  /** Ends the call with code 4 when its time is over. Most methods do that themselves. */
  limitTime?(): void;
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
  /** How many bytes the client has not taken yet. */
  readonly waitingBytes: number;
  /** Says that the call is accepted. Clients of long streams wait for this. */
  accept(): void;
  /** Sends a message, which may come in several parts. */
  send(...parts: readonly Uint8Array[]): void;
  end(): void;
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

/** Events for metrics. */
export interface CallObserver {
  onStarted?(path: string, method: Method): void;
  onHandled?(path: string, method: Method, code: number, durationMs: number): void;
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
  readonly observer?: CallObserver;
  /** Is told of the calls of stream methods, as long as they are open. */
  readonly openStreams?: OpenStreams;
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
  readonly #onEnded: (code: number) => void;
  readonly #observer: CallObserver | undefined;
  #hasAnswered = false;
  #isOver = false;
  #cancelTimer: (() => void) | null = null;
  /** The time that the client waits, in milliseconds; infinite without a limit. */
  readonly timeoutMs: number;
  /** The client waits no longer. Nothing can be sent any more. */
  onCancel: (() => void) | null = null;
  identity: UnaryCall['identity'] = undefined;
  readonly certificateName: string | undefined;

  constructor(
    stream: Stream,
    headers: Headers,
    timeoutMs: number,
    certificateName: string | undefined,
    onEnded: (code: number) => void,
    observer?: CallObserver,
  ) {
    this.#observer = observer;
    this.certificateName = certificateName;
    this.#stream = stream;
    this.#headers = headers;
    this.#onEnded = onEnded;
    this.timeoutMs = timeoutMs;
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
    const late = new GrpcError(codes.deadlineExceeded, 'context deadline exceeded');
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
    const length = sendMessage(this.#stream, parts);
    this.#observer?.onSent?.(length);
  }

  /** Sends the only or last message, which may come in several parts. */
  reply(...parts: readonly Uint8Array[]): void {
    this.#send(parts);
    this.end();
  }

  end(): void {
    if (this.#isOver) return;
    this.accept();
    this.#finish(codes.ok);
    this.#stream.end(okTrailers);
  }

  fail({ code, message }: { readonly code: number; readonly message: string }): void {
    if (this.#isOver) return;
    const status = ['grpc-status', String(code), 'grpc-message', encodeMessage(message)];
    this.#finish(code);
    // The client may still be sending, for nothing.
    this.#stream.resetsWhenDone = true;
    if (this.#hasAnswered) this.#stream.end(status);
    else this.#stream.sendHeaders([...answerHeaders, ...status], true);
  }

  #finish(code: number): void {
    this.#isOver = true;
    this.#cancelTimer?.();
    this.#onEnded(code);
  }

  /** The client has cancelled the call, or is gone. */
  cancelled(): void {
    if (this.#isOver) return;
    this.#finish(codes.cancelled);
    this.onCancel?.();
  }
}

/** Takes a call. Returns what receives its stream. */
export function serveCall(
  stream: Stream,
  headers: Headers,
  { methods, maxMessageBytes, certificateName, observer, openStreams }: GrpcServerOptions,
): StreamReceiver {
  const path = headerOf(headers, ':path') ?? '';
  const method = methods.get(path);
  const timeout = headerOf(headers, 'grpc-timeout');
  const timeoutMs = timeout === undefined ? Number.POSITIVE_INFINITY : parseTimeout(timeout);
  const startMs = performance.now();
  const onEnded = (code: number): void => {
    if (method?.kind === 'stream') openStreams?.delete(call);
    if (method) observer?.onHandled?.(path, method, code, performance.now() - startMs);
  };
  const limitMs = timeoutMs ?? 0;
  const call = new ServerCall(stream, headers, limitMs, certificateName, onEnded, observer);
  const encoding = headerOf(headers, 'grpc-encoding') ?? 'identity';
  const receiver = new CallReceiver(call, maxMessageBytes, encoding, observer);
  if (method === undefined) {
    call.fail(new GrpcError(codes.unimplemented, unknownMethod(path, methods)));
    return receiver;
  }
  observer?.onStarted?.(path, method);
  if (timeoutMs === null) {
    call.fail(new GrpcError(codes.internal, `malformed grpc-timeout: ${timeout}`));
    return receiver;
  }
  // A unary method limits its time itself.
  if (method.kind === 'stream') call.limitTime();
  receiver.begin(method);
  if (method.kind === 'stream' && !call.isOver) openStreams?.add(call);
  return receiver;
}

/** Passes the messages of a call to its method. A fault there ends the call, and not the process. */
class CallReceiver implements StreamReceiver, MessageStreamOptions {
  readonly maxMessageBytes: number;
  readonly encoding: string;
  readonly #call: ServerCall;
  readonly #observer: CallObserver | undefined;
  readonly #messages = new MessageStream(this);
  #method: MessageReceiver | null = null;

  constructor(call: ServerCall, maxBytes: number, encoding: string, observer?: CallObserver) {
    this.#call = call;
    this.maxMessageBytes = maxBytes;
    this.encoding = encoding;
    this.#observer = observer;
  }

  begin(method: Method): void {
    const call = this.#call;
    try {
      this.#method = method.kind === 'unary' ? new OnlyMessage(method, call) : method.handle(call);
    } catch (error) {
      this.onFault(error);
    }
  }

  onData(bytes: Buffer): void {
    this.#observer?.onReceived?.(bytes.length);
    if (!this.#call.isOver) this.#messages.push(bytes);
  }

  onMessage(message: Buffer): void {
    try {
      if (!this.#call.isOver) this.#method?.onMessage(message);
    } catch (error) {
      this.onFault(error);
    }
  }

  onEnd(): void {
    this.#messages.end(() => {
      try {
        if (!this.#call.isOver) this.#method?.onEnd();
      } catch (error) {
        this.onFault(error);
      }
    });
  }

  onReset(): void {
    this.#call.cancelled();
  }

  onFault(error: unknown): void {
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
