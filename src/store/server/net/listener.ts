/**
 * The listener for clients. gRPC uses HTTP/2, and other requests use either version of HTTP. The first bytes of a
 * connection show the version.
 */

import { type AddressInfo, createServer as createTcpServer, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { listenOn, type SocketAddress } from '../../../common/socket-address.ts';
import { realClock } from '../../../replica/index.ts';
import {
  type GrpcServerOptions,
  isGrpc,
  type OpenStreams,
  type StreamCall,
  serveCall,
} from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import { Connection, type ConnectionOptions } from '../../rpc/http2/connection.ts';
import type { Headers } from '../../rpc/http2/header-table.ts';
import { errors, preface } from '../../rpc/http2/protocol.ts';
import { headerOf } from '../../rpc/http2/requests.ts';
import type { Stream, StreamReceiver } from '../../rpc/http2/stream.ts';
import type { MemoryAccount } from '../../rpc/memory-shares.ts';
import type { Problems } from '../log/problems.ts';
import type { Certificates } from '../tls/certificates.ts';
import { addressOf, underlyingSocketOf } from './address.ts';
import type { Client } from './client.ts';
import type { Clients } from './clients.ts';
import { type HttpExchange, http2Exchange, type ResponseHeaders } from './http-exchange.ts';
import { Http1Server } from './http1-server.ts';
import { classifyCall } from './probes.ts';
import { SecureServer } from './secure-server.ts';

export interface ListenerOptions
  extends SocketAddress,
    Pick<ConnectionOptions, 'maxStreams' | 'pingPauseMs'>,
    Omit<GrpcServerOptions, 'openStreams' | 'account'> {
  readonly clients: Clients;
  /** Whether an HTTP request may use a reserved connection. Default: none may. */
  readonly isProbeTarget?: (target: string) => boolean;
  /** Without this, connections are not encrypted. */
  readonly tls?: Certificates;
  /** Whether clients may also connect without `tls`. */
  readonly hasPlain?: boolean;
  /** Receives reports of failed TLS handshakes. */
  readonly problems?: Problems;
  /** Whether a client's user name is taken from its certificate. */
  readonly hasCertificateUsers?: boolean;
  readonly onRequest: (
    exchange: HttpExchange,
    openStreams: OpenStreams,
    account: MemoryAccount,
  ) => void;
  /** gRPC connections get no response until this resolves, so that their clients use other members. */
  readonly ready: Promise<void>;
}

export interface Listener {
  /** The port that the listener is bound to; 0 for a Unix socket. */
  readonly port: number;
  /** Replaces the certificates used for new connections. */
  renewTls(tls: Certificates): void;
  /**
   * Closes all connections gracefully. Streams end at once, so that their clients fail over. Other calls get `graceMs`
   * to finish.
   */
  close(graceMs: number): Promise<void>;
}

/** A connection is closed after this time without its first request, in milliseconds. */
const firstRequestTimeoutMs = 30_000;

/** The first byte of a TLS connection. No HTTP request begins with it. */
const tlsHandshake = 0x16;

/**
 * The error that ends open streams at shutdown. Its message is not one of etcd's, because etcd's Go client fails over
 * after UNAVAILABLE only if it does not recognize the message. With a recognized message, `KeepAliveOnce` fails.
 */
const stopped = new GrpcError(codes.unavailable, 'this member no longer serves clients');

/** Like a refused connection, this error makes a client use another member. */
const tooManyConnections = new GrpcError(codes.unavailable, 'this member has too many connections');

/** @throws Error when the address cannot be used */
export async function listen(options: ListenerOptions): Promise<Listener> {
  const { ready } = options;
  const kind = options.methods.size === 0 ? 'metrics' : 'clients';
  /** The clients, keyed by the accepted socket rather than the TLS socket on top of it. */
  const clients = new Map<Socket, Client>();
  /**
   * Idle connections, each with a function that cancels its timeout. Node.js only times out connections that its own
   * HTTP server accepts.
   */
  const idle = new Map<Socket, () => void>();
  const beginIdle = (socket: Socket): void => {
    idle.set(
      socket,
      realClock.after(firstRequestTimeoutMs, () => socket.destroy()),
    );
  };
  /** Cancels a socket's idle timeout. Returns whether the socket was idle. */
  const endIdle = (socket: Socket): boolean => {
    idle.get(socket)?.();
    return idle.delete(socket);
  };
  const http = new Http1Server({
    onRequest(exchange, client) {
      const isProbe = client.reserve !== null && options.isProbeTarget?.(exchange.target) === true;
      if (options.clients.admitCall(client, isProbe)) {
        serveHttp(exchange, { ...options, openStreams: streams }, client);
      } else refuse(exchange, 503, tooManyConnections, { Connection: 'close' });
    },
    onBusy: endIdle,
    onIdle: (socket) => void (isClosing ? socket.end() : idle.set(socket, () => {})),
  });
  const connections = new Set<Connection>();
  const openStreams = new Set<StreamCall>();
  let isClosing = false;
  /** Streams that open while the listener closes are ended too. */
  const streams = {
    add: (call: StreamCall) => (isClosing ? call.abort(stopped) : openStreams.add(call)),
    delete: (call: StreamCall) => openStreams.delete(call),
  };
  const onConnection = (socket: Socket): void => {
    const client = clients.get(underlyingSocketOf(socket));
    if (client === undefined) return void socket.destroy();
    client.socket = socket;
    socket.setKeepAlive(true, 60_000);
    socket.on('error', () => {});
    beginIdle(socket);
    socket.on('close', () => endIdle(socket));
    socket.once('data', (chunk: Buffer) => {
      if (!preface.startsWith(chunk.toString('latin1', 0, preface.length))) {
        return http.serve(socket, client, chunk);
      }
      socket.pause();
      void ready.then(() => {
        if (!endIdle(socket)) return;
        socket.resume();
        const connection = serveHttp2(socket, { ...options, openStreams: streams }, client, () =>
          connections.delete(connection),
        );
        connections.add(connection);
        connection.receive(chunk);
        // Close a connection that arrives during shutdown, or it would accept calls until the grace period ends.
        if (isClosing) connection.close();
      });
    });
  };
  const tls = options.tls && new SecureServer(options.tls, options.problems, onConnection);
  const tcp = createTcpServer({ noDelay: true }, (socket) => {
    const client = options.clients.admit(socket) ?? options.clients.admitToReserve(socket, kind);
    clients.set(socket, client);
    socket.on('close', () => clients.delete(socket));
    if (tls === undefined) return onConnection(socket);
    if (!options.hasPlain) return void tls.emit('connection', socket);
    beginIdle(socket);
    socket.on('error', () => {});
    socket.on('close', () => endIdle(socket));
    socket.once('data', (chunk: Buffer) => {
      endIdle(socket);
      socket.pause().unshift(chunk);
      if (chunk[0] === tlsHandshake) return void tls.emit('connection', socket);
      onConnection(socket);
      socket.resume();
    });
  });
  // Only a bind error rejects here. Later errors come from `accept`, and are logged without stopping the process.
  await listenOn(tcp, options);
  return {
    port: options.path === undefined ? (tcp.address() as AddressInfo).port : 0,
    renewTls: (renewed) => tls?.renew(renewed),
    async close(graceMs) {
      const closed = new Promise<void>((resolve) => tcp.close(() => resolve()));
      isClosing = true;
      for (const call of openStreams) call.abort(stopped);
      for (const connection of connections) connection.close();
      for (const socket of idle.keys()) socket.end();
      const cancel = realClock.after(graceMs, () => {
        for (const { socket } of clients.values()) socket.destroy();
      });
      await closed;
      cancel();
    },
  };
}

function certificateNameOf(socket: Socket): string | undefined {
  const name = socket instanceof TLSSocket ? socket.getPeerCertificate().subject?.CN : undefined;
  // If the certificate has several common names, use the last, as Go does.
  return [name].flat().at(-1);
}

type ServeOptions = ListenerOptions & { readonly openStreams: OpenStreams };

function serveHttp(exchange: HttpExchange, options: ServeOptions, client: Client): void {
  client.hasSentRequest = true;
  client.countUnread();
  if (client.calls.hasCapacity(0) && !client.answers.isOverdrawn) {
    return options.onRequest(exchange, options.openStreams, client);
  }
  refuse(exchange, 429, client.refuse());
}

function refuse(
  exchange: HttpExchange,
  status: number,
  { code, message }: GrpcError,
  extraHeaders?: ResponseHeaders,
): void {
  exchange.begin(status, { 'Content-Type': 'application/json', ...extraHeaders });
  exchange.write(JSON.stringify({ code, message }));
  exchange.end();
}

function serveHttp2(
  socket: Socket,
  options: ServeOptions,
  client: Client,
  onClose: () => void,
): Connection {
  const { methods, maxMessageBytes, observer = {}, openStreams } = options;
  const callOptions = {
    methods,
    maxMessageBytes,
    observer,
    openStreams,
    account: client,
    certificateName: options.hasCertificateUsers ? certificateNameOf(socket) : undefined,
    address: addressOf(socket),
  };
  const serve = (stream: Stream, headers: Headers): StreamReceiver => {
    client.hasSentRequest = true;
    if (isGrpc(headers)) return serveCall(stream, headers, callOptions);
    const isEncrypted = socket instanceof TLSSocket;
    const { exchange, receiver } = http2Exchange(stream, headers, callOptions.address, isEncrypted);
    serveHttp(exchange, options, client);
    return receiver;
  };
  const serveInReserve = (stream: Stream, headers: Headers): StreamReceiver | null => {
    // Some clients send a call before they get the server's preface.
    socket.uncork();
    const path = headerOf(headers, ':path') ?? '';
    const begin = (isProbe: boolean): StreamReceiver | null => {
      if (options.clients.admitCall(client, isProbe)) return serve(stream, headers);
      // Send GOAWAY before resetting the stream, so that a gRPC client retries the call, even a write, on another
      // member.
      connection.close();
      stream.reset(errors.refusedStream);
      return null;
    };
    if (isGrpc(headers)) return classifyCall(path, begin);
    return begin(options.isProbeTarget?.(path) === true);
  };
  socket.cork();
  options.clients.schedulePreface(client, () => socket.uncork());
  const connection: Connection = new Connection(socket, {
    isServer: true,
    streams: client.calls,
    maxStreams: options.maxStreams,
    pingPauseMs: options.pingPauseMs,
    onClose,
    onStream: (stream, headers) =>
      client.reserve === null ? serve(stream, headers) : serveInReserve(stream, headers),
  });
  client.http2 = connection;
  return connection;
}
