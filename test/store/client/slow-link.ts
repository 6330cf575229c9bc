/** Simulates a slow network link to a mock server, using virtual time and real loopback sockets. */

import { connect, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { UnaryMethod } from '../../../src/store/rpc/grpc/server.ts';
import { listen, serve } from './mock-server.ts';

const stepMs = 50;

interface LinkShape {
  readonly roundTripMs: number;
  readonly bytesPerSecond: number;
}

/**
 * One direction of the link. Each connection has an unbounded buffer, and all connections share the bandwidth evenly.
 */
class Direction {
  readonly #shape: LinkShape;
  readonly #buffers = new Map<Socket, Buffer>();
  carriedBytes = 0;

  constructor(shape: LinkShape) {
    this.#shape = shape;
  }

  link(from: Socket, to: Socket): void {
    from.setNoDelay().on('error', () => {});
    from.on('close', () => to.destroy());
    from.on('data', (chunk: Buffer) => {
      this.#buffers.set(to, Buffer.concat([this.#buffers.get(to) ?? Buffer.alloc(0), chunk]));
    });
  }

  step(): void {
    const { bytesPerSecond, roundTripMs } = this.#shape;
    const share = Math.floor((bytesPerSecond * stepMs) / 1000 / this.#buffers.size);
    for (const [to, buffer] of this.#buffers) {
      const part = buffer.subarray(0, share);
      if (buffer.length > share) this.#buffers.set(to, buffer.subarray(share));
      else this.#buffers.delete(to);
      this.carriedBytes += part.length;
      setTimeout(() => to.write(part), roundTripMs / 2);
    }
  }
}

export class SlowLink {
  readonly #timers = new Set<{ readonly atMs: number; readonly action: () => void }>();
  readonly up: Direction;
  readonly down: Direction;
  endpoint = '';
  /** How many connections were opened. */
  opened = 0;
  /** The limit on connections. Further ones are closed at once. */
  maxConnections: number = Number.POSITIVE_INFINITY;
  nowMs = 0;

  private constructor(t: TestContext, shape: LinkShape) {
    this.up = new Direction(shape);
    this.down = new Direction(shape);
    // Timers follow the link's clock.
    t.mock.method(globalThis, 'setTimeout', (action: () => void, ms: number) => {
      const timer = { atMs: this.nowMs + ms, action, unref() {} };
      this.#timers.add(timer);
      return timer;
    });
    t.mock.method(globalThis, 'clearTimeout', (timer: never) => this.#timers.delete(timer));
    t.mock.method(performance, 'now', () => this.nowMs);
  }

  /** @param handlers the mock server's RPC handlers, keyed by names such as `KV/Put` */
  static async start(
    t: TestContext,
    shape: LinkShape,
    handlers: Record<string, UnaryMethod['handle']>,
  ): Promise<SlowLink> {
    const link = new SlowLink(t, shape);
    const methods = Object.entries(handlers).map(([name, handle]) => [
      name,
      { kind: 'unary', handle },
    ]);
    const serverPort = await serve(t, Object.fromEntries(methods));
    const port = await listen(t, (socket) => {
      if (++link.opened > link.maxConnections) return void socket.destroy();
      const other = connect({ port: serverPort, host: '127.0.0.1' });
      link.up.link(socket, other);
      link.down.link(other, socket);
    });
    link.endpoint = `127.0.0.1:${port}`;
    return link;
  }

  /** Advances virtual time until the promise settles, but by at most two minutes. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => {
      isSettled = true;
    });
    for (const untilMs = this.nowMs + 120_000; !isSettled;) {
      if (this.nowMs > untilMs)
        throw new Error('the promise did not settle within 120 s of virtual time');
      this.up.step();
      this.down.step();
      this.nowMs += stepMs;
      for (const timer of [...this.#timers]) {
        if (timer.atMs <= this.nowMs && this.#timers.delete(timer)) timer.action();
      }
      // Loopback delivers bytes immediately, and each socket on the path reads them in the next event loop turn.
      for (let turn = 0; turn < 4; turn++) await setImmediate();
    }
    return promise;
  }

  advance(ms: number): Promise<void> {
    return this.run(new Promise((resolve) => setTimeout(resolve, ms)));
  }
}
