/** HTTP/1.1 on connections that a listener has accepted. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { http } from '../../../common/node-http.ts';
import { callBytes } from '../../rpc/memory-shares.ts';
import type { Client } from './client.ts';
import { type HttpExchange, http1Exchange } from './http-exchange.ts';
import { hasBody, isWebSocket, WebSocketExchange } from './websocket.ts';

export interface Http1Events {
  readonly onRequest: (exchange: HttpExchange, client: Client) => void;
  /** A request has arrived on a connection. */
  readonly onBusy: (socket: Socket) => void;
  /** All requests of a connection are answered. */
  readonly onIdle: (socket: Socket) => void;
}

/** The maximum number of pipelined requests per connection. */
const maxOpenRequests = 100;

const serverOptions = {
  maxHeaderSize: 64 * 1024,
  // As in etcd, idle connections never time out, because a request sent just as the connection closes would be lost.
  keepAliveTimeout: 0,
  // If this callback declines an upgrade, Node.js discards the bytes that follow the request. So upgrades are accepted
  // here, and `#onUpgrade` re-parses unwanted ones as plain requests. Requests with a body are declined, because
  // Node.js consumes the body.
  shouldUpgradeCallback: ({ headers }: IncomingMessage) => !hasBody(headers),
};

interface Connection {
  readonly socket: Socket;
  readonly client: Client;
  openRequests: number;
  /** The response to the latest request. */
  last?: ServerResponse;
}

export class Http1Server {
  readonly #events: Http1Events;
  readonly #connections = new WeakMap<Socket, Connection>();
  readonly #http = http.createServer(serverOptions);

  constructor(events: Http1Events) {
    this.#events = events;
    this.#http.on('request', (request, response) => this.#onRequest(request, response));
    this.#http.on('upgrade', (request, _, rest) => this.#onUpgrade(request, rest));
  }

  /** @param first the bytes that were read from the socket already */
  serve(socket: Socket, client: Client, first: Buffer): void {
    this.#connections.set(socket, { socket, client, openRequests: 0 });
    socket.pause();
    this.#http.emit('connection', socket);
    socket.unshift(first);
    socket.resume();
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): void {
    const connection = this.#connections.get(request.socket);
    if (connection === undefined || ++connection.openRequests > maxOpenRequests) {
      return void request.socket.destroy();
    }
    this.#events.onBusy(connection.socket);
    connection.last = response;
    const dispatch = (): void => this.#dispatch(connection, request, response);
    // Delay a pipelined request until earlier responses are sent. Node.js would otherwise buffer its whole response.
    if (response.socket === null) response.once('socket', () => setImmediate(dispatch));
    else dispatch();
  }

  #dispatch(connection: Connection, request: IncomingMessage, response: ServerResponse): void {
    const { socket, client } = connection;
    if (socket.destroyed) return;
    if (client.mustReconnect) response.shouldKeepAlive = false;
    const bytes = bytesOf(request);
    client.calls.add(bytes);
    response.on('close', () => {
      client.calls.release(bytes);
      if (--connection.openRequests === 0 && !socket.destroyed) this.#events.onIdle(socket);
    });
    this.#events.onRequest(http1Exchange(request, response), client);
  }

  /** Handles an Upgrade request. Node.js's HTTP server has detached from the socket at this point. */
  #onUpgrade(request: IncomingMessage, rest: Buffer): void {
    const connection = this.#connections.get(request.socket);
    if (connection === undefined) return void request.socket.destroy();
    const { socket, client, last } = connection;
    if (connection.openRequests > 0) {
      // The upgrade response must not be interleaved with responses to earlier requests.
      if (connection.openRequests > 1 || !last?.writableEnded) return void socket.destroy();
      // With TLS, the client may receive the last response before Node.js reports it as sent.
      return void last.once('close', () => socket.destroyed || this.#onUpgrade(request, rest));
    }
    // Java's client, for example, offers an HTTP/2 upgrade, and expects a normal response if it is declined.
    if (!isWebSocket(request)) {
      const plainRequest = Buffer.concat([withoutUpgrade(request), rest]);
      socket.pause();
      return void setImmediate(() => socket.destroyed || this.serve(socket, client, plainRequest));
    }
    this.#events.onBusy(socket);
    socket.unshift(rest);
    let bytes = bytesOf(request);
    client.calls.add(bytes);
    const release = (): void => {
      client.calls.release(bytes);
      bytes = 0;
    };
    socket.once('finish', release).once('close', release);
    this.#events.onRequest(new WebSocketExchange(request, socket), client);
  }
}

const bytesOf = ({ rawHeaders }: IncomingMessage): number =>
  rawHeaders.reduce((sum, { length }) => sum + length, callBytes);

function withoutUpgrade({ method, url, httpVersion, rawHeaders }: IncomingMessage): Buffer {
  let head = `${method} ${url} HTTP/${httpVersion}\r\n`;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at];
    if (name?.toLowerCase() !== 'upgrade') head += `${name}: ${rawHeaders[at + 1]}\r\n`;
  }
  return Buffer.from(`${head}\r\n`, 'latin1');
}
