/** A request over HTTP and its answer, the same for HTTP/1.1 and HTTP/2. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Headers } from '../../../rpc/http2/header-table.ts';
import { errors } from '../../../rpc/http2/protocol.ts';
import { headerOf } from '../../../rpc/http2/requests.ts';
import type { Stream, StreamReceiver } from '../../../rpc/http2/stream.ts';
import { addressOf } from '../net/address.ts';

export interface HttpExchange {
  readonly verb: string;
  /** Path and query. */
  readonly target: string;
  /** The client's host and port. */
  readonly address?: string | undefined;
  /** A header of the request, by its name in lower case. */
  header(name: string): string | undefined;
  /** The parts of the request's body. */
  readonly body: AsyncIterable<Uint8Array>;
  begin(status: number, headers: { readonly [name: string]: string }): void;
  write(text: string): void;
  end(): void;
  /** Ends an answer so that the client sees that it is not complete. `onClose` follows. */
  abort(): void;
  /** How many bytes the client has not taken yet. */
  readonly waitingBytes: number;
  /** Called when the client is gone before the answer has ended. */
  onClose: (() => void) | null;
}

export function http1Exchange(request: IncomingMessage, response: ServerResponse): HttpExchange {
  const exchange: HttpExchange = {
    verb: request.method ?? 'GET',
    target: request.url ?? '/',
    address: addressOf(request.socket),
    header: (name) => request.headers[name]?.toString(),
    body: request,
    begin: (status, headers) => void response.writeHead(status, headers),
    write: (text) => void response.write(text),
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
): { readonly exchange: HttpExchange; readonly receiver: StreamReceiver } {
  const body = new Body();
  const exchange: HttpExchange = {
    verb: headerOf(headers, ':method') ?? 'GET',
    target: headerOf(headers, ':path') ?? '/',
    address,
    header: (name) => headerOf(headers, name),
    body,
    begin(status, fields) {
      const list = Object.entries(fields).flatMap(([name, value]) => [name.toLowerCase(), value]);
      stream.sendHeaders([':status', String(status), ...list]);
    },
    write: (text) => stream.sendData(Buffer.from(text)),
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
    // The bytes belong to the connection.
    onData: (bytes, from, to) => body.add(Buffer.from(bytes.subarray(from, to))),
    onEnd: () => body.end(),
    onReset() {
      body.end();
      exchange.onClose?.();
    },
  };
  return { exchange, receiver };
}

/** Parts that arrive one by one. Parts without a reader are dropped. */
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
