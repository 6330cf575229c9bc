/** TcpNetwork nodes in one process, with real sockets and a virtual clock that the event loop drives. */

import { createConnection, type Server, type Socket } from 'node:net';
import type { Links, NetworkPlace } from '../../../src/cluster/transport/network.ts';
import { type Frame, FrameReader, frame } from '../../../src/cluster/transport/tcp/frames.ts';
import type { TcpNetworkOptions } from '../../../src/cluster/transport/tcp/options.ts';
import { parseRejection } from '../../../src/cluster/transport/tcp/rejection.ts';
import { TcpNetwork } from '../../../src/cluster/transport/tcp-network.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { createRandom } from '../../../src/raft/index.ts';
import { type Clock, realClock } from '../../../src/replica/index.ts';
import { freePorts } from '../../support/free-ports.ts';
import { hangMs } from '../../support/process.ts';

const time = new VirtualClock();

/**
 * Virtual time advances by 10 ms per event loop turn, which takes 1 or 2 ms of real time. Messages therefore arrive
 * before any timeout, even if the host is slow or pauses.
 */
function turn(): void {
  const endMs = time.now() + 10;
  while (time.runNext(endMs)) {}
  setTimeout(() => setImmediate(turn), 1).unref();
}
turn();

export const eventLoopClock: Clock = {
  now: () => time.now(),
  after: (ms, action) => time.after(ms, action),
  every: (ms, action) => time.every(ms, action),
  defer: (action) => realClock.defer(action),
};

/** A clock whose timers never fire. */
export const stoppedClock: Clock = {
  ...eventLoopClock,
  after: () => () => {},
  every: () => () => {},
};

export interface TestNode {
  readonly links: Links;
  readonly network: TcpNetwork;
  readonly received: string[];
  /** One line for each observer event and each call of `lost`. */
  readonly events: string[];
  readonly send: (to: string, text: string) => void;
}

export interface TestNodeOptions extends Partial<TcpNetworkOptions> {
  readonly cluster?: string;
  readonly isDurable?: boolean;
  readonly clock?: Clock;
  readonly gate?: NetworkPlace['gate'];
  readonly receive?: NetworkPlace['receive'];
  readonly needsLink?: NetworkPlace['needsLink'];
}

export async function openTestNode(
  id: string,
  addresses: { readonly [node: string]: string },
  options: TestNodeOptions = {},
): Promise<TestNode> {
  const {
    cluster = 'test',
    isDurable = true,
    clock = eventLoopClock,
    receive,
    gate,
    needsLink,
    ...rest
  } = options;
  const received: string[] = [];
  const events: string[] = [];
  const network = new TcpNetwork({
    addresses,
    observer: {
      onConnected: (peer) => events.push(`connected ${peer}`),
      onDisconnected: (peer, reason) => events.push(`disconnected ${peer}: ${reason}`),
      onRefused: (peer, reason) => events.push(`refused by ${peer}: ${reason}`),
      onTurnedAway: (peer, reason) => events.push(`turned away ${peer}: ${reason}`),
      onMessageLost: (peer, reason) => events.push(`lost to ${peer}: ${reason}`),
    },
    ...rest,
  });
  const links = await network.open({
    id,
    cluster,
    isDurable,
    clock,
    ...(gate && { gate }),
    ...(needsLink && { needsLink }),
    random: createRandom(id.charCodeAt(0)),
    receive:
      receive ?? ((from, message) => received.push(`${from}: ${Buffer.from(message).toString()}`)),
    lost: (peer) => events.push(`perhaps lost to ${peer}`),
    alive: (peer) => events.push(`alive ${peer}`),
    added: (peer) => events.push(`added ${peer}`),
  });
  const send = (to: string, text: string): void => links.send(to, Buffer.from(text));
  return { links, network, received, events, send };
}

/** Returns an unused loopback address for each name. */
export async function freeAddresses(
  ...names: readonly string[]
): Promise<{ [node: string]: string }> {
  const ports = await freePorts(names.length);
  return Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${ports[at]}`]));
}

export function addressOf(server: Server): string {
  const address = server.address();
  if (typeof address !== 'object' || address === null) throw new Error('not listening');
  return `127.0.0.1:${address.port}`;
}

export function listenLocally(server: Server, port = 0): Promise<Server> {
  return new Promise((resolve) => server.listen(port, '127.0.0.1', () => resolve(server)));
}

/** Polls until a condition holds, letting the event loop process socket I/O in between. */
export async function until(what: string, holds: () => boolean): Promise<void> {
  const deadlineMs = realClock.now() + hangMs;
  while (!holds()) {
    if (realClock.now() > deadlineMs) throw new Error(`timed out waiting until ${what}`);
    await new Promise<void>((resolve) => {
      realClock.after(2, resolve);
    });
  }
}

/** Resolves when `ms` milliseconds have passed on the clock of the nodes. */
export function sleep(ms: number): Promise<void> {
  const endMs = eventLoopClock.now() + ms;
  return until(`${ms} ms have passed`, () => eventLoopClock.now() >= endMs);
}

/** A raw TCP client that sends arbitrary frames to a node. */
export class RawClient {
  readonly socket: Socket;
  readonly frames: Frame[] = [];
  isClosed = false;

  constructor(address: string) {
    const [host = '', port = ''] = address.split(':');
    this.socket = createConnection({ host, port: Number(port) });
    const reader = new FrameReader(2 ** 20);
    this.socket.on('data', (chunk: Buffer) =>
      reader.push(chunk, ({ kind, body }) => this.frames.push({ kind, body: Buffer.from(body) })),
    );
    this.socket.on('error', () => {});
    this.socket.on('close', () => {
      this.isClosed = true;
    });
  }

  hello(overrides: { readonly [field: string]: unknown } = {}): void {
    const hello = {
      protocol: 'raftwright',
      version: 2,
      oldestVersion: 2,
      cluster: 'test',
      from: 'b',
      to: 'a',
      life: 'x',
      isDurable: true,
      ...overrides,
    };
    this.socket.write(frame('hello', Buffer.from(JSON.stringify(hello))));
  }

  get refusal(): string | null {
    const refused = this.frames.find(({ kind }) => kind === 'refused' || kind === 'rejection');
    return refused === undefined ? null : parseRejection(refused).message;
  }
}
