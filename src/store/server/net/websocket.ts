/**
 * Presents a WebSocket (RFC 6455) as an HTTP exchange, as etcd's proxy does: the client's messages are the request
 * body, and each response line is a message. Until it is upgraded, it can be rejected like any other request.
 */

import { hash } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { http } from '../../../common/node-http.ts';
import { addressOf } from './address.ts';
import type { HttpExchange, ResponseHeaders } from './http-exchange.ts';
import { FrameReader, frameHead, opcodes } from './websocket-frames.ts';

export const hasBody = (headers: IncomingHttpHeaders): boolean =>
  'transfer-encoding' in headers || Number(headers['content-length']) > 0;

/** Whether a request is the handshake of a WebSocket. */
export const isWebSocket = ({ method, headers }: IncomingMessage): boolean =>
  method === 'GET' &&
  !hasBody(headers) &&
  headers.upgrade?.toLowerCase() === 'websocket' &&
  headers['sec-websocket-version'] === '13' &&
  headers['sec-websocket-key'] !== undefined;

const closeCodes = { normal: 1000, protocolError: 1002 } as const;

/** Pongs are withheld while more than this many bytes are buffered for the client. */
const maxWaitingBytes = 4 * 1024 * 1024;

export class WebSocketExchange implements HttpExchange {
  readonly #request: IncomingMessage;
  readonly #socket: Socket;
  readonly verb = 'GET';
  readonly target: string;
  readonly address: string | undefined;
  readonly isEncrypted: boolean;
  readonly lineEnd = '';
  readonly body: AsyncIterable<Uint8Array> = this.#read();
  onClose: (() => void) | null = null;
  #isUpgraded = false;
  #hasEnded = false;
  /** The remaining bytes of the frame that is being written. */
  #remainingBytes = 0;
  /** Whether all remaining writes are sent as fragments of a single WebSocket message. */
  #isInFragments = false;
  /** The payload of the last unanswered ping. */
  #ping: Buffer | null = null;

  constructor(request: IncomingMessage, socket: Socket) {
    this.#request = request;
    this.#socket = socket;
    this.target = request.url ?? '/';
    this.address = addressOf(socket);
    this.isEncrypted = socket instanceof TLSSocket;
    socket.on('close', () => this.#onDisconnect());
  }

  get waitingBytes(): number {
    return this.#socket.writableLength;
  }

  /** Browsers cannot set WebSocket headers, so a token is also accepted in a cookie or a subprotocol. */
  header(name: string): string | undefined {
    const { headers } = this.#request;
    if (name !== 'authorization') return headers[name]?.toString();
    const [, cookie] = /(?:^|;) *token="?([^";]*)/.exec(headers.cookie ?? '') ?? [];
    const [, protocol] = /Bearer, *(.*)/.exec(headers['sec-websocket-protocol'] ?? '') ?? [];
    return cookie ?? protocol ?? headers.authorization;
  }

  upgrade(): void {
    // The GUID is fixed by RFC 6455, section 1.3.
    const key = `${this.header('sec-websocket-key')}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
    const hasToken = this.header('sec-websocket-protocol')?.startsWith('Bearer');
    this.#writeHead(101, {
      Upgrade: 'websocket',
      Connection: 'Upgrade',
      'Sec-WebSocket-Accept': hash('sha1', key, 'base64'),
      ...(hasToken && { 'Sec-WebSocket-Protocol': 'Bearer' }),
    });
    this.#isUpgraded = true;
  }

  begin(status: number, fields: ResponseHeaders): void {
    if (!this.#isUpgraded) this.#writeHead(status, { Connection: 'close', ...fields });
  }

  #writeHead(status: number, fields: ResponseHeaders): void {
    const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}\r\n`);
    this.#send(`HTTP/1.1 ${status} ${http.STATUS_CODES[status]}\r\n${lines.join('')}\r\n`);
  }

  announce(bytes: number | null): void {
    this.#send(frameHead(opcodes.text, bytes ?? 0, bytes !== null));
    this.#remainingBytes = bytes ?? 0;
    this.#isInFragments = bytes === null;
  }

  write(text: string): void {
    if (!this.#isUpgraded) return this.#send(text);
    const bytes = Buffer.byteLength(text);
    if (this.#remainingBytes > 0) {
      this.#remainingBytes -= bytes;
      this.#send(text);
      this.#sendPong();
    } else if (this.#isInFragments) this.#send(frameHead(opcodes.continuation, bytes, false), text);
    else this.#send(frameHead(opcodes.text, bytes), text);
  }

  end(): void {
    if (this.#isInFragments) this.#send(frameHead(opcodes.continuation, 0));
    this.#close(closeCodes.normal);
  }

  abort(): void {
    this.#socket.destroy();
  }

  #send(...parts: readonly (string | Buffer)[]): void {
    const socket = this.#socket;
    if (!socket.writable) return;
    socket.cork();
    for (const part of parts) socket.write(part);
    socket.uncork();
  }

  #close(code: number): void {
    if (this.#isUpgraded && this.#remainingBytes === 0) {
      this.#send(frameHead(opcodes.close, 2), Buffer.of(code >> 8, code & 0xff));
    }
    this.#hasEnded = true;
    this.#socket.end();
    // Keep reading, to notice when the client closes its side.
    if (!this.#isUpgraded) this.#socket.resume();
  }

  /** Handles a client that has disconnected, or accepts no more messages. */
  #onDisconnect(code: number = closeCodes.normal): void {
    if (this.#hasEnded) return;
    this.#close(code);
    this.onClose?.();
  }

  /** Sends a pending pong, unless a frame is partly written or the send buffer is full. */
  #sendPong(): void {
    if (this.#ping === null || this.#remainingBytes > 0 || this.waitingBytes > maxWaitingBytes)
      return;
    this.#send(Buffer.concat([frameHead(opcodes.pong, this.#ping.length), this.#ping]));
    this.#ping = null;
  }

  async *#read(): AsyncIterable<Uint8Array> {
    const parts: Uint8Array[] = [];
    let isClosed = false;
    const frames = new FrameReader({
      onData: (part) => void (isClosed || parts.push(part)),
      onControl: (opcode, payload) => {
        if (opcode === opcodes.ping) this.#ping = payload;
        isClosed ||= opcode === opcodes.close;
      },
    });
    try {
      for await (const chunk of this.#socket) {
        if (this.#hasEnded) continue;
        const isValid = frames.push(chunk);
        this.#sendPong();
        yield Buffer.concat(parts.splice(0));
        if (!isValid) this.#onDisconnect(closeCodes.protocolError);
        else if (isClosed) this.#onDisconnect();
      }
    } finally {
      this.#onDisconnect();
    }
  }
}
