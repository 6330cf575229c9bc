/** An HTTP request and its response, with one interface for HTTP/1.1 and HTTP/2. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { TLSSocket } from 'node:tls';
import { ownCopy } from '../../../common/own-copy.ts';
import type { Headers } from '../../rpc/http2/header-table.ts';
import { errors } from '../../rpc/http2/protocol.ts';
import { headerOf } from '../../rpc/http2/requests.ts';
import type { Stream, StreamReceiver } from '../../rpc/http2/stream.ts';
import { addressOf } from './address.ts';

/** Response headers. */
export type ResponseHeaders = { readonly [name: string]: string };

export interface HttpExchange {
  readonly verb: string;
  /** Path and query. */
  readonly target: string;
  /** The client's host and port. */
  readonly address?: string | undefined;
  readonly isEncrypted: boolean;
  /** A header of the request, by its name in lower case. */
  header(name: string): string | undefined;
  /** The parts of the request's body. */
  readonly body: AsyncIterable<Uint8Array>;
  /** Accepts a WebSocket upgrade. Only present on WebSocket requests. */
  upgrade?(): void;
  begin(status: number, fields: ResponseHeaders): void;
  /** Writes a whole HTTP chunk or WebSocket message, or part of one whose length was declared with `announce`. */
  write(text: string): void;
  /**
   * Declares that the next `bytes` written form one message; with null, all remaining writes do. Absent for HTTP/2,
   * whose clients do not see frame boundaries.
   */
  announce?(bytes: number | null): void;
  /** The delimiter after each message of a stream. */
  readonly lineEnd: string;
  end(): void;
  /** Aborts the response, so that the client sees it as incomplete. `onClose` is called afterwards. */
  abort(): void;
  /** How many bytes the client has not read yet. */
  readonly waitingBytes: number;
  /** Called if the client disconnects before the response is complete. */
  onClose: (() => void) | null;
}

/** A complete HTTP response. */
export interface HttpResponse {
  readonly status: number;
  readonly fields: ResponseHeaders;
  readonly body: string;
}

export const textResponse = (status: number, body: string, type = 'text/plain'): HttpResponse => ({
  status,
  fields: { 'Content-Type': `${type}; charset=utf-8`, 'X-Content-Type-Options': 'nosniff' },
  body,
});

/** Sends a complete response, with the additional headers in `extraHeaders`. */
export function send(
  exchange: HttpExchange,
  { status, fields, body }: HttpResponse,
  extraHeaders?: ResponseHeaders,
): void {
  exchange.begin(status, {
    'Content-Length': `${Buffer.byteLength(body)}`,
    ...fields,
    ...extraHeaders,
  });
  if (exchange.verb !== 'HEAD') exchange.write(body);
  exchange.end();
}

export function http1Exchange(request: IncomingMessage, response: ServerResponse): HttpExchange {
  const { socket } = request;
  /**
   * The unwritten bytes of the HTTP chunk whose length was already sent. They are written directly to the socket,
   * because `response` can only write whole chunks.
   */
  let remainingBytes = 0;
  const exchange: HttpExchange = {
    verb: request.method ?? 'GET',
    target: request.url ?? '/',
    address: addressOf(socket),
    isEncrypted: socket instanceof TLSSocket,
    header: (name) => request.headers[name]?.toString(),
    body: request,
    begin: (status, fields) => void response.writeHead(status, fields),
    write(text) {
      // If the socket is not corked, Node.js 26 corks the response, and joins its writes into one chunk.
      if (socket.writableCorked === 0) {
        socket.cork();
        process.nextTick(() => socket.uncork());
      }
      if (remainingBytes === 0) return void response.write(text);
      remainingBytes -= Buffer.byteLength(text);
      socket.write(remainingBytes === 0 ? `${text}\r\n` : text);
    },
    announce(bytes) {
      if (bytes === null || !response.chunkedEncoding) return;
      response.flushHeaders();
      socket.write(`${bytes.toString(16)}\r\n`);
      remainingBytes = bytes;
    },
    lineEnd: '\n',
    end: () => void response.end(),
    abort: () => void response.destroy(),
    get waitingBytes() {
      return response.writableLength;
    },
    onClose: null,
  };
  response.on('close', () => {
    if (!response.writableFinished) exchange.onClose?.();
  });
  return exchange;
}

export function http2Exchange(
  stream: Stream,
  headers: Headers,
  address?: string,
  isEncrypted = false,
): { readonly exchange: HttpExchange; readonly receiver: StreamReceiver } {
  const body = new Body();
  const exchange: HttpExchange = {
    verb: headerOf(headers, ':method') ?? 'GET',
    target: headerOf(headers, ':path') ?? '/',
    address,
    isEncrypted,
    header: (name) =>
      (name === 'host' ? headerOf(headers, ':authority') : undefined) ?? headerOf(headers, name),
    body,
    begin(status, fields) {
      const list = Object.entries(fields).flatMap(([name, value]) => [name.toLowerCase(), value]);
      stream.sendHeaders([':status', String(status), ...list]);
    },
    write: (text) => stream.sendData(Buffer.from(text)),
    lineEnd: '\n',
    end: () => stream.end(),
    abort() {
      stream.reset();
      receiver.onReset(errors.cancel);
    },
    get waitingBytes() {
      return stream.waitingBytes;
    },
    onClose: null,
  };
  const receiver: StreamReceiver = {
    // Copy the bytes, because the connection owns the buffer.
    onData: (bytes, from, to) => body.add(ownCopy(bytes.subarray(from, to))),
    onEnd: () => body.end(),
    onReset() {
      body.end();
      exchange.onClose?.();
    },
  };
  return { exchange, receiver };
}

/** A request body as an async iterable. Chunks that arrive while there is no reader are dropped. */
class Body implements AsyncIterable<Uint8Array> {
  #parts: Uint8Array[] = [];
  #isRead = false;
  #hasEnded = false;
  #wake: () => void = () => {};

  add(part: Uint8Array): void {
    if (this.#isRead) this.#parts.push(part);
    this.#wake();
  }

  end(): void {
    this.#hasEnded = true;
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    this.#isRead = true;
    try {
      for (;;) {
        const part = this.#parts.shift();
        if (part !== undefined) yield part;
        else if (this.#hasEnded) return;
        else
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
      }
    } finally {
      this.#isRead = false;
      this.#parts = [];
    }
  }
}
