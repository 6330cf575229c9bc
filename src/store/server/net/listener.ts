/**
 * The listener for clients. gRPC uses HTTP/2, and other requests use either version of HTTP. The first bytes of a
 * connection show the version.
 */

import { createServer, type Server, type ServerResponse } from 'node:http';
import { createServer as createTcpServer, type Socket } from 'node:net';
import {
  createServer as createTlsServer,
  TLSSocket,
  type TlsOptions,
  Server as TlsServer,
} from 'node:tls';
import { realClock } from '../../../replica/index.ts';
import {
  type GrpcServerOptions,
  isGrpc,
  type OpenStreams,
  type StreamCall,
  serveCall,
} from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import { Connection } from '../../../rpc/http2/connection.ts';
import { preface } from '../../../rpc/http2/protocol.ts';
import { type HttpExchange, http1Exchange, http2Exchange } from '../http/http-exchange.ts';
import type { Certificates } from '../tls/certificates.ts';

export interface ListenerOptions extends Omit<GrpcServerOptions, 'openStreams'> {
  readonly host: string;
  readonly port: number;
  /** Left out: connections are not encrypted. */
  readonly tls?: Certificates;
  /** Whether a client's certificate names its user. */
  readonly hasCertificateUsers?: boolean;
  readonly onRequest: (exchange: HttpExchange, openStreams: OpenStreams) => void;
  /** gRPC connections get no answer until this resolves, so that their clients use other members. */
  readonly ready: Promise<void>;
}

export interface Listener {
  readonly port: number;
  /** Uses other certificates for new connections. */
  renewTls(tls: Certificates): void;
  /**
   * Closes all connections gracefully. Streams end at once, so that their clients fail over. Other calls get `graceMs`
   * to finish.
   */
  close(graceMs: number): Promise<void>;
}

/** A connection is closed after this time without a request, in milliseconds. */
const silenceMs = 30_000;

/** The time limit of a TLS handshake, in milliseconds. */
const handshakeMs = 10_000;

/**
 * The error that ends streams. etcd's Go client fails over after UNAVAILABLE, unless it recognises the text: then
 * `KeepAliveOnce` fails.
 */
const stopped = new GrpcError(codes.unavailable, 'this member no longer serves clients');

/** @throws Error when the address cannot be used */
export async function listen(options: ListenerOptions): Promise<Listener> {
  const { host, port, onRequest, ready } = options;
  /**
   * Idle connections, each with a function that cancels its timeout. Node.js only times out connections that its own
   * HTTP server accepts.
   */
  const idle = new Map<Socket, () => void>();
  /** Over HTTP/1.1, a client may send the next request before it has the answer to the last. */
  const last = new WeakMap<Socket, ServerResponse>();
  const beginIdle = (socket: Socket): void => {
    idle.set(
      socket,
      realClock.after(silenceMs, () => socket.destroy()),
    );
  };
  /** Returns whether it was idle. */
  const endIdle = (socket: Socket): boolean => {
    idle.get(socket)?.();
    return idle.delete(socket);
  };
  const http = createServer({ maxHeaderSize: 64 * 1024 }, (request, response) => {
    const { socket } = request;
    endIdle(socket);
    last.set(socket, response);
    response.on('close', () => {
      if (last.get(socket) !== response) return;
      if (isClosing) socket.end();
      else if (!socket.destroyed) beginIdle(socket);
    });
    onRequest(http1Exchange(request, response), streams);
  });
  const sockets = new Set<Socket>();
  const connections = new Set<Connection>();
  const openStreams = new Set<StreamCall>();
  let isClosing = false;
  /** Streams that open while the listener closes are ended too. */
  const streams = {
    add: (call: StreamCall) => (isClosing ? call.abort(stopped) : openStreams.add(call)),
    delete: (call: StreamCall) => openStreams.delete(call),
  };
  const onConnection = (socket: Socket): void => {
    socket.setKeepAlive(true, 60_000);
    socket.on('error', () => {});
    beginIdle(socket);
    socket.on('close', () => endIdle(socket));
    socket.once('data', (chunk: Buffer) => {
      if (!preface.startsWith(chunk.toString('latin1', 0, preface.length))) {
        return passOn(http, socket, chunk);
      }
      socket.pause();
      void ready.then(() => {
        if (!endIdle(socket)) return;
        socket.resume();
        const connection = serveHttp2(socket, { ...options, openStreams: streams }, () =>
          connections.delete(connection),
        );
        connections.add(connection);
        connection.receive(chunk);
        // Otherwise it would accept calls until the grace period ends.
        if (isClosing) connection.close();
      });
    });
  };
  const { tls } = options;
  const tcp =
    tls === undefined
      ? createTcpServer({ noDelay: true }, onConnection)
      : createTlsServer(tlsOptions(tls), onConnection);
  tcp.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
  });
  await new Promise<void>((resolve, reject) => {
    tcp.once('error', reject);
    tcp.listen(port, host, resolve);
  });
  return {
    port: (tcp.address() as { readonly port: number }).port,
    renewTls(renewed) {
      if (tcp instanceof TlsServer) tcp.setSecureContext(tlsOptions(renewed));
    },
    async close(graceMs) {
      const closed = new Promise<void>((resolve) => tcp.close(() => resolve()));
      isClosing = true;
      for (const call of openStreams) call.abort(stopped);
      for (const connection of connections) connection.close();
      for (const socket of idle.keys()) socket.end();
      const cancel = realClock.after(graceMs, () => {
        for (const socket of sockets) socket.destroy();
      });
      await closed;
      cancel();
    },
  };
}

function tlsOptions(tls: Certificates): TlsOptions {
  return {
    ...tls,
    noDelay: true,
    ALPNProtocols: ['h2', 'http/1.1'],
    handshakeTimeout: handshakeMs,
    requestCert: tls.ca !== undefined,
    rejectUnauthorized: true,
  };
}

function certificateNameOf(socket: Socket): string | undefined {
  const name = socket instanceof TLSSocket ? socket.getPeerCertificate().subject?.CN : undefined;
  return typeof name === 'string' ? name : undefined;
}

function passOn(http: Server, socket: Socket, chunk: Buffer): void {
  socket.pause();
  http.emit('connection', socket);
  socket.unshift(chunk);
  socket.resume();
}

function serveHttp2(
  socket: Socket,
  options: ListenerOptions & { readonly openStreams: OpenStreams },
  onClose: () => void,
): Connection {
  const { methods, maxMessageBytes, observer = {}, openStreams } = options;
  // A spread would give each connection's options a hidden class of their own.
  const callOptions = {
    methods,
    maxMessageBytes,
    observer,
    openStreams,
    certificateName: options.hasCertificateUsers ? certificateNameOf(socket) : undefined,
  };
  return new Connection(socket, {
    isServer: true,
    onClose,
    onStream(stream, headers) {
      if (isGrpc(headers)) return serveCall(stream, headers, callOptions);
      const { exchange, receiver } = http2Exchange(stream, headers);
      options.onRequest(exchange, options.openStreams);
      return receiver;
    },
  });
}
