/** Low-level HTTP/1.1 and WebSocket clients that expose chunks, frames and the closing of a connection. */

import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';

export interface Request {
  readonly target: string;
  /** Default: POST with a body, and otherwise GET. */
  readonly verb?: string;
  readonly version?: '1.0';
  readonly headers?: { readonly [name: string]: string };
  readonly body?: string;
}

export interface ResponseHead {
  readonly status: number;
  /** The headers, keyed by lower-case name. */
  readonly headers: { readonly [name: string]: string };
}

export const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64');

/** Encodes a client WebSocket frame. */
export function frame(opcode: number, text: string, isFinal = true): Buffer {
  const payload = Buffer.from(text);
  const { length } = payload;
  const long = Buffer.of(0xff, 0, 0, 0, 0, 0, 0, 0, 0);
  long.writeUInt32BE(length, 5);
  const short = length < 126 ? [0x80 | length] : [0xfe, length >> 8, length & 0xff];
  const mask = [0x37, 0xfa, 0x21, 0x3d];
  const head = [(isFinal ? 0x80 : 0) | opcode, ...(length < 2 ** 16 ? short : long), ...mask];
  return Buffer.concat([Buffer.from(head), payload.map((byte, at) => byte ^ (mask[at % 4] ?? 0))]);
}

/** The headers of a WebSocket upgrade request, with the sample key from RFC 6455. */
export const handshake = {
  Connection: 'Upgrade',
  Upgrade: 'websocket',
  'Sec-WebSocket-Version': '13',
  'Sec-WebSocket-Key': 'dGhlIHNhbXBsZSBub25jZQ==',
} as const;

export class RawHttpClient {
  readonly socket: Socket;
  readonly #chunks: AsyncIterator<Buffer>;
  #unread: Buffer = Buffer.alloc(0);

  constructor(port: number) {
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.#chunks = this.socket[Symbol.asyncIterator]();
  }

  /** Sends a request, and reads the head of its response. */
  request(request: Request): Promise<ResponseHead> {
    this.send(request);
    return this.head();
  }

  send({ target, verb, version, headers, body }: Request): void {
    const fields = {
      ...(version === undefined && { Host: 'localhost' }),
      ...(body !== undefined && { 'Content-Length': Buffer.byteLength(body) }),
      ...headers,
    };
    const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}\r\n`);
    const first = `${verb ?? (body === undefined ? 'GET' : 'POST')} ${target} HTTP/${version ?? '1.1'}`;
    this.socket.write(`${first}\r\n${lines.join('')}\r\n${body ?? ''}`);
  }

  async head(): Promise<ResponseHead> {
    const status = Number((await this.#line()).split(' ')[1]);
    const headers: { [name: string]: string } = {};
    for (let line = await this.#line(); line !== ''; line = await this.#line()) {
      const [name = '', value = ''] = line.split(/: (.*)/);
      headers[name.toLowerCase()] = value;
    }
    return { status, headers };
  }

  /** Yields each HTTP chunk of a response body, or the whole body if it is not chunked. */
  async *body({ headers }: ResponseHead): AsyncIterable<string> {
    if (headers['transfer-encoding'] !== 'chunked') {
      return yield String(await this.#take(Number(headers['content-length'] ?? Infinity)));
    }
    for (let chunk = await this.chunk(); chunk !== ''; chunk = await this.chunk()) yield chunk;
  }

  async text(head: ResponseHead): Promise<string> {
    let text = '';
    for await (const chunk of this.body(head)) text += chunk;
    return text;
  }

  /** Reads a chunk. The final chunk is empty. */
  async chunk(): Promise<string> {
    const chunk = await this.#take(Number.parseInt(await this.#line(), 16));
    assert.equal(await this.#line(), '', 'a chunk must have its declared length');
    return String(chunk);
  }

  /** Reads a WebSocket frame. `first` is its first byte: the opcode, plus the FIN bit (0x80) if it ends a message. */
  async frame(): Promise<{ readonly first: number; readonly text: string }> {
    const [first = 0, size = 0] = await this.#take(2);
    const more = await this.#take(size < 126 ? 0 : size === 126 ? 2 : 8);
    const length = size < 126 ? size : Number.parseInt(more.toString('hex'), 16);
    return { first, text: (await this.#take(length)).toString('latin1') };
  }

  async #line(): Promise<string> {
    while (!this.#unread.includes('\r\n')) {
      assert.ok(
        await this.#fill(this.#unread.length + 1),
        'the connection closed before the end of the line',
      );
    }
    return String(await this.#take(this.#unread.indexOf('\r\n') + 2)).slice(0, -2);
  }

  /** Reads `length` bytes, or fewer if the connection ends. */
  async #take(length: number): Promise<Buffer> {
    await this.#fill(length);
    const taken = this.#unread.subarray(0, length);
    this.#unread = this.#unread.subarray(taken.length);
    return taken;
  }

  async #fill(length: number): Promise<boolean> {
    const parts = [this.#unread];
    let bufferedBytes = this.#unread.length;
    while (bufferedBytes < length) {
      const { done, value } = await this.#chunks.next();
      if (done) break;
      parts.push(value);
      bufferedBytes += value.length;
    }
    if (parts.length > 1) this.#unread = Buffer.concat(parts);
    return bufferedBytes >= length;
  }
}
