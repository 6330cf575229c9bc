/** A gRPC echo server, run as a child process. It sends its port to the parent. */

import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { isGrpc, type Method, serveCall } from '../../src/store/rpc/grpc/server.ts';
import { Connection } from '../../src/store/rpc/http2/connection.ts';

const methods: ReadonlyMap<string, Method> = new Map<string, Method>([
  ['/test.Test/Echo', { kind: 'unary', handle: (bytes, call) => call.reply(Buffer.from(bytes)) }],
]);

function createRaftwrightServer(): Server {
  return createServer((socket) => {
    new Connection(socket, {
      isServer: true,
      onStream: (stream, headers) =>
        isGrpc(headers) ? serveCall(stream, headers, { methods, maxMessageBytes: 2 ** 21 }) : null,
    });
  });
}

/** The same echo server on `node:http2`. It echoes the gRPC length prefix without parsing it. */
function createNodeServer(): Server {
  const server = createHttp2Server();
  server.on('stream', (stream: ServerHttp2Stream) => {
    const parts: Buffer[] = [];
    stream.on('data', (part: Buffer) => parts.push(part));
    stream.on('end', () => {
      const headers = { ':status': 200, 'content-type': 'application/grpc' };
      stream.respond(headers, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      stream.end(Buffer.concat(parts));
    });
  });
  return server as unknown as Server;
}

const server = process.argv[2] === 'node:http2' ? createNodeServer() : createRaftwrightServer();
server.listen(0, '127.0.0.1', () => process.send?.((server.address() as AddressInfo).port));
process.on('disconnect', () => process.exit());
