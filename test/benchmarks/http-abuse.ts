/**
 * An abusive client of metrics servers, as a child process: `node http-abuse.js ABUSE PORT...`.
 * When told to stop, it sends the number of its requests.
 */

import { connect, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';

export const abuses = ['slow', 'unread', 'huge', 'malformed', 'churn', 'pipelined'] as const;
export type Abuse = (typeof abuses)[number];

const scrape = 'GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n';
const megabyte = 'x'.repeat(1_000_000);
const huge = [
  `GET /${megabyte} HTTP/1.1\r\nHost: x\r\n\r\n`,
  `GET /metrics HTTP/1.1\r\nHost: ${megabyte}\r\n\r\n`,
  `POST /metrics HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000000\r\n\r\n${megabyte}`,
];
const malformed: readonly (string | Buffer)[] = [
  'hello\r\n\r\n',
  'GET /metrics\r\n',
  'GET /metrics HTTP/1.1\r\nno colon\r\n\r\n',
  'POST /metrics HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n',
  Buffer.from('16030102000100', 'hex'),
  Buffer.alloc(10_000, 0xff),
];

let count = 0;

/** Opens a connection and ignores its errors, because the server is expected to close it. */
function open(port: number): Socket {
  return connect(port, '127.0.0.1').on('error', () => {});
}

/** The number of concurrent clients per port, and the pause between their requests. */
const clientSettings: {
  readonly [A in Abuse]: { readonly clients: number; readonly intervalMs: number };
} = {
  slow: { clients: 200, intervalMs: 100 },
  unread: { clients: 20, intervalMs: 200 },
  huge: { clients: 2, intervalMs: 100 },
  malformed: { clients: 4, intervalMs: 40 },
  churn: { clients: 4, intervalMs: 20 },
  pipelined: { clients: 2, intervalMs: 200 },
};

/** The action that each client repeats. A returned socket is passed to the next repetition. */
const actions: { readonly [A in Abuse]: (port: number, socket: Socket | null) => Socket | null } = {
  slow(port, before) {
    const socket = before === null || before.destroyed ? open(port) : before;
    socket.write(socket === before ? 'X' : 'GET /metrics HTTP/1.1\r\nHost: x\r\nX-Slow: ');
    return socket;
  },
  unread(port, before) {
    const socket = before === null || before.destroyed ? open(port).pause() : before;
    socket.write(scrape.repeat(20));
    return socket;
  },
  huge(port) {
    sendAndClose(port, huge[count % huge.length] ?? '');
    return null;
  },
  malformed(port) {
    sendAndClose(port, malformed[count % malformed.length] ?? '');
    return null;
  },
  churn(port) {
    const socket = open(port);
    socket.once('connect', () => (count % 2 === 0 ? socket.resetAndDestroy() : socket.end()));
    return null;
  },
  pipelined(port) {
    sendAndClose(port, scrape.repeat(500));
    return null;
  },
};

function sendAndClose(port: number, bytes: string | Buffer): void {
  const socket = open(port);
  socket.resume().setTimeout(2000, () => socket.destroy());
  socket.write(bytes, () => socket.end());
}

function main([abuse, ...ports]: readonly string[]): void {
  const { clients, intervalMs } = clientSettings[abuse as Abuse];
  for (const port of ports.map(Number)) {
    for (let client = 0; client < clients; client++) {
      let socket: Socket | null = null;
      const act = (): void => {
        socket = actions[abuse as Abuse](port, socket);
        count++;
      };
      setTimeout(() => setInterval(act, intervalMs), (intervalMs * client) / clients);
    }
  }
  process.on('message', () => process.send?.(count, () => process.exit()));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) main(process.argv.slice(2));
