/** TCP proxies with which a test can cut connections or drop all their traffic. */

import { connect, createServer, type Server, type Socket } from 'node:net';
import { after } from 'node:test';

/** Whether a chunk of HTTP/2 has a DATA frame. */
function hasDataFrame(chunk: Buffer): boolean {
  for (let at = 0; at + 9 <= chunk.length; at += 9 + chunk.readUIntBE(at, 3)) {
    if (chunk[at + 3] === 0) return true;
  }
  return false;
}

export class TcpProxy {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #isBlackholed = false;
  #dropPattern: RegExp | null = null;
  /** How many connections were opened. */
  opened = 0;

  private constructor(port: number) {
    this.#server = createServer((socket) => {
      this.opened++;
      const other = connect({ port, host: '127.0.0.1' });
      let dropsResponse = false;
      socket.on('data', (chunk) => {
        if (this.#dropPattern?.test(chunk.toString('latin1')))
          [dropsResponse, this.#dropPattern] = [true, null];
      });
      other.on('data', (chunk: Buffer) => dropsResponse && hasDataFrame(chunk) && socket.destroy());
      this.#link(socket, other);
      this.#link(other, socket);
    });
  }

  /** Starts a proxy, which is closed after the tests. */
  static async start(port: number): Promise<TcpProxy> {
    const proxy = new TcpProxy(port);
    await new Promise<void>((resolve) => proxy.#server.listen(0, '127.0.0.1', resolve));
    after(() => {
      proxy.#server.close();
      proxy.cut();
    });
    return proxy;
  }

  get endpoint(): string {
    return `127.0.0.1:${(this.#server.address() as { readonly port: number }).port}`;
  }

  /** Whether a client is connected. */
  get isUsed(): boolean {
    return this.#sockets.size > 0;
  }

  #link(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on('error', () => {});
    from.on('data', (chunk) => this.#isBlackholed || to.write(chunk));
    from.on('close', () => {
      this.#sockets.delete(from);
      if (!this.#isBlackholed) to.destroy();
    });
  }

  /** Drops all traffic from now on. Connections stay open, and new ones are accepted. */
  blackhole(): void {
    this.#isBlackholed = true;
  }

  /** Forwards traffic again. The dropped data is lost, and existing connections are closed. */
  resume(): void {
    this.#isBlackholed = false;
    this.cut();
  }

  /** Simulates a lost response: closes the connection when the server responds to the next matching request. */
  dropResponseTo(request: RegExp): void {
    this.#dropPattern = request;
  }

  /** Closes all connections. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
