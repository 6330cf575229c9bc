/**
 * The JSON gateway: each method of the API as a POST request with a JSON body. A method with many
 * answers writes each on a line of its own.
 */

import { realClock } from '../../../replica/index.ts';
import {
  type CallObserver,
  cancellation,
  type LongReply,
  type MessageReceiver,
  type Method,
  type OnHandled,
  type OnOver,
  type OpenStreams,
  type StreamCall,
} from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import { fromJson } from '../../../rpc/protobuf/json.ts';
import { JsonText, jsonText } from '../../../rpc/protobuf/json-text.ts';
import { ProtobufFault } from '../../../rpc/protobuf/reader.ts';
import { type Account, unlimited } from '../../../rpc/shares.ts';
import { nextCheckMs, sharedPauses, wait } from '../state/pauses.ts';
import { type Route, routes } from './gateway-routes.ts';
import type { HttpExchange } from './http-exchange.ts';
import { JsonValues } from './json-values.ts';

/** The HTTP status for each code of gRPC. */
const statuses: { readonly [code: number]: number } = {
  [codes.cancelled]: 499,
  [codes.invalidArgument]: 400,
  [codes.deadlineExceeded]: 504,
  [codes.notFound]: 404,
  [codes.alreadyExists]: 409,
  [codes.permissionDenied]: 403,
  [codes.resourceExhausted]: 429,
  [codes.failedPrecondition]: 400,
  [codes.aborted]: 409,
  [codes.outOfRange]: 400,
  [codes.unimplemented]: 501,
  [codes.unavailable]: 503,
  [codes.unauthenticated]: 401,
};

const headers = {
  'Content-Type': 'application/json',
  'X-Content-Type-Options': 'nosniff',
  'Access-Control-Allow-Origin': '*',
  'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'Access-Control-Allow-Headers': 'accept, content-type, authorization',
  'Grpc-Metadata-Content-Type': 'application/grpc',
};

/** Methods whose clients may send any number of requests, or none. */
const withManyRequests: ReadonlySet<Route | undefined> = new Set([
  routes['watch'],
  routes['lease/keepalive'],
]);

/** Whether a path belongs to the gateway. */
export const isGatewayPath = (path: string): boolean => /^\/v3(?:beta)?\//.test(path);

export interface GatewayOptions {
  readonly methods: ReadonlyMap<string, Method>;
  readonly maxRequestBytes: number;
  /** Tracks the open calls of stream methods. */
  readonly openStreams?: OpenStreams;
  /** Counts the calls, like those over gRPC. */
  readonly observer?: CallObserver;
  /** Default: no limits. */
  readonly account?: Account;
}

export async function answerJson(
  { methods, maxRequestBytes, openStreams, observer, account = unlimited }: GatewayOptions,
  path: string,
  exchange: HttpExchange,
): Promise<void> {
  const name = path.replace(/^\/v3(?:beta)?\//, '');
  const route = Object.hasOwn(routes, name) ? routes[name] : undefined;
  const method = methods.get(route?.method ?? '');
  const call = new JsonCall(exchange, route, method?.kind === 'stream', account);
  if (exchange.verb === 'OPTIONS') return call.finish(200, textOf(''));
  if (route === undefined || method === undefined) {
    return call.fail({ code: codes.notFound, message: 'Not Found' });
  }
  if (exchange.verb !== 'POST') {
    return call.fail({ code: codes.unimplemented, message: 'Method Not Allowed' });
  }
  call.onHandled = observer?.onStarted?.(route.method, method);
  let paidBytes = 0;
  try {
    const receiver = method.kind === 'stream' ? method.handle(call) : onlyRequest(method, call);
    if (method.kind === 'stream' && !call.isOver) {
      call.onClosed = () => openStreams?.delete(call);
      openStreams?.add(call);
    }
    let hasRequest = false;
    // Base64 makes values longer by a third.
    const values = new JsonValues(2 * maxRequestBytes, (value) => {
      hasRequest = true;
      if (!call.isOver) receiver.onMessage(route.request.encode(fromJson(route.request, value)));
    });
    for await (const part of exchange.body) {
      // A request that is being carried out must not be called refused.
      if (hasRequest && method.kind === 'unary' && !/\S/.test(Buffer.from(part).toString()))
        continue;
      if (account.answers.isOverdrawn) throw account.refuse();
      values.push(part);
      const more = values.keptBytes - paidBytes;
      if (more > 0 && !account.arriving.hasRoom(more)) throw account.refuse();
      account.arriving.add(more);
      paidBytes += more;
    }
    values.end();
    // An empty body stands for a request without fields.
    if (!hasRequest && !call.isOver && !withManyRequests.has(route)) {
      receiver.onMessage(Buffer.alloc(0));
    }
    if (!call.isOver) receiver.onEnd();
  } catch (error) {
    const isFault = error instanceof ProtobufFault || error instanceof SyntaxError;
    if (error instanceof GrpcError) call.abort(error);
    else if (isFault) call.abort({ code: codes.invalidArgument, message: error.message });
    else call.abort({ code: codes.internal, message: String(error) });
  } finally {
    account.arriving.giveBack(paidBytes);
  }
}

function onlyRequest(
  { handle }: Extract<Method, { readonly kind: 'unary' }>,
  call: JsonCall,
): MessageReceiver {
  let hasRequest = false;
  return {
    onMessage(message) {
      if (hasRequest) throw new SyntaxError('more than one JSON value');
      hasRequest = true;
      handle(message, call);
    },
    onEnd() {},
  };
}

/** Buffered text is written when it reaches this length. */
const writtenLength = 64 * 1024;

/** No more text is made while the connection has this much to send, in bytes. */
const maxQueuedBytes = 512 * 1024;

/** Text for a client, and its approximate size in bytes. */
interface Writing {
  readonly text: Iterable<string>;
  readonly bytes: number;
}

class JsonCall implements StreamCall {
  readonly #exchange: HttpExchange;
  readonly #route: Route | undefined;
  readonly #isStream: boolean;
  readonly account: Account;
  #hasBegun = false;
  isOver = false;
  readonly timeoutMs: number = Number.POSITIVE_INFINITY;
  onCancel: (() => void) | null = null;
  /** Called when nothing more is sent. */
  onClosed: () => void = () => {};
  onOver: OnOver | null = null;
  onHandled: OnHandled | undefined = undefined;
  readonly #startMs = performance.now();
  #sentBytes = 0;
  #error: Parameters<OnOver>[0] = null;
  identity: StreamCall['identity'] = undefined;
  /** Long answers are written in steps, and later ones wait here. */
  readonly #writings: Writing[] = [];
  #writingBytes = 0;
  #isWriting = false;
  #isClosed = false;

  constructor(
    exchange: HttpExchange,
    route: Route | undefined,
    isStream: boolean,
    account: Account,
  ) {
    this.account = account;
    this.#exchange = exchange;
    this.#route = route;
    this.#isStream = isStream;
    exchange.onClose = () => {
      this.#isClosed = true;
      this.#writings.length = 0;
      this.#count(-this.#writingBytes);
      this.#error = cancellation;
      this.#close();
      this.onCancel?.();
    };
  }

  #close(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.onClosed();
    const durationMs = performance.now() - this.#startMs;
    this.onHandled?.(this.#error?.code ?? codes.ok, durationMs);
    this.onOver?.(this.#error, durationMs, this.#sentBytes);
  }

  get address(): string | undefined {
    return this.#exchange.address;
  }

  get waitingBytes(): number {
    return this.#writingBytes + this.#exchange.waitingBytes;
  }

  #count(bytes: number): void {
    this.#writingBytes += bytes;
    this.account.answers.add(bytes);
  }

  metadata(name: string): string | undefined {
    return this.#exchange.header(name === 'authorization' ? name : `grpc-metadata-${name}`);
  }

  accept(): void {
    this.#begin(200);
  }

  #begin(status: number): void {
    if (!this.#hasBegun) this.#exchange.begin(status, headers);
    this.#hasBegun = true;
  }

  #write(...writings: readonly Writing[]): void {
    if (this.#isClosed) return;
    this.#writings.push(...writings);
    for (const { bytes } of writings) this.#count(bytes);
    if (!this.#isWriting) void this.#writeAll();
  }

  /** Short texts are written at once. */
  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    const pause = sharedPauses();
    let written = '';
    for (let next = this.#writings[0]; next !== undefined; next = this.#writings[0]) {
      for (const piece of next.text) {
        written += piece;
        if (written.length < writtenLength) continue;
        this.#flush(written);
        written = '';
        const waiting = pause();
        if (waiting !== null) await waiting;
        if (this.#isQueued) await this.#untilTaken();
        if (this.#isClosed) return;
      }
      this.#writings.shift();
      this.#count(-next.bytes);
    }
    if (written !== '') this.#flush(written);
    this.#isWriting = false;
    if (this.isOver) this.#exchange.end();
  }

  get #isQueued(): boolean {
    return this.#exchange.waitingBytes > maxQueuedBytes && !this.#isClosed;
  }

  /** Node.js would join all the text into one write, and the client's progress could not be seen. */
  async #untilTaken(): Promise<void> {
    const sinceMs = performance.now();
    while (this.#isQueued) await wait(realClock, nextCheckMs(performance.now() - sinceMs));
  }

  #flush(text: string): void {
    this.account.sent(text.length);
    this.#exchange.write(text);
  }

  beginReply(): LongReply {
    const text = new JsonText((this.#route as Route).response);
    this.accept();
    return {
      add: (part) => {
        this.#sentBytes += part.length;
        this.#write({ text: text.add(part), bytes: part.length });
      },
      end: () => this.finish(200, { text: text.end(), bytes: 0 }),
    };
  }

  send(...parts: readonly Uint8Array[]): void {
    if (this.isOver) return;
    this.accept();
    this.#write(textOf('{"result":'), this.#toJson(parts), textOf('}\n'));
  }

  reply(...parts: readonly Uint8Array[]): void {
    if (this.#isStream) {
      this.send(...parts);
      this.end();
    } else this.finish(200, this.#toJson(parts));
  }

  #toJson(parts: readonly Uint8Array[]): Writing {
    const type = this.#route?.response;
    if (type === undefined) return textOf('null');
    const message = Buffer.concat(parts);
    this.#sentBytes += message.length;
    return { text: jsonText(type, message), bytes: message.length };
  }

  end(): void {
    if (this.isOver) return;
    this.accept();
    this.#close();
    if (!this.#isWriting) this.#exchange.end();
  }

  fail({ code, message }: { readonly code: number; readonly message: string }): void {
    const status = statuses[code] ?? 500;
    const error = { code, message };
    this.#error = error;
    if (!this.#hasBegun) {
      return this.finish(status, textOf(JSON.stringify(this.#isStream ? { error } : error)));
    }
    if (!this.isOver && !this.#isStream) {
      // The status has said that the answer is good.
      this.#close();
      return this.#exchange.abort();
    }
    if (!this.isOver) this.#write(textOf(`${JSON.stringify({ error })}\n`));
    this.end();
  }

  abort(error: { readonly code: number; readonly message: string }): void {
    if (this.isOver) return;
    this.onCancel?.();
    this.fail(error);
  }

  finish(status: number, body: Writing): void {
    if (this.isOver) return;
    this.#close();
    this.#begin(status);
    this.#write(body);
  }
}

const textOf = (text: string): Writing => ({ text: [text], bytes: text.length });
