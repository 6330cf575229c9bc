/**
 * TCP proxies in front of the members' peer ports, used to inject network faults. A proxy can hold back all data
 * without closing the connection (`partition`), delay it (`slow`), or limit its bandwidth (`thin`).
 */

import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Readable } from 'node:stream';
import type { Grudge } from '../../../src/lab/model/network/maelstrom-network.ts';
import type { Clock } from '../../../src/replica/index.ts';
import { Bandwidth } from './bandwidth.ts';

/** The size of a frame header (length and kind); see src/cluster/transport/tcp/frames.ts. */
const headerBytes = 5;

interface Link {
  readonly from: string;
  readonly to: string;
  readonly inbound: Socket;
  readonly outbound: Socket;
  /** The dialer's data, throttled to the link's bandwidth. */
  readonly sent: Readable;
}

export class PeerLinks {
  readonly #links = new Set<Link>();
  readonly #servers: Server[] = [];
  readonly #clock: Clock;
  /** Each member's real peer port. */
  readonly #ports = new Map<string, number>();
  /** The members whose proxies are redirected, with the target ports. */
  readonly #redirects = new Map<string, number>();
  #grudge: Grudge = new Map();
  #slow: { readonly member: string; readonly ms: number } | null = null;
  #bandwidthLimit: { readonly member: string; readonly bytesPerSecond: number } | null = null;
  /** The bandwidth of each direction between two members. */
  readonly #bandwidths = new Map<string, Bandwidth>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts the proxy for a member. Returns the port that its peers should dial. */
  async open(to: string, port: number): Promise<number> {
    this.#ports.set(to, port);
    const server = createServer((inbound) => this.#accept(inbound, to));
    this.#servers.push(server);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return (server.address() as { readonly port: number }).port;
  }

  /** Returns a member's real peer port, behind its proxy. */
  portOf(member: string): number {
    return this.#ports.get(member) ?? 0;
  }

  /** Redirects a member's proxy to `port`, or back to the member if null. Closes its existing connections. */
  redirect(member: string, port: number | null): void {
    if (port === null) this.#redirects.delete(member);
    else this.#redirects.set(member, port);
    for (const { to, outbound } of this.#links) if (to === member) outbound.destroy();
  }

  /** Cuts the links that `grudge` lists, and restores all other links. */
  cut(grudge: Grudge): void {
    this.#grudge = grudge;
    for (const link of this.#links) this.#applyPartition(link);
  }

  /** Delays everything to and from a member by `ms`. Null removes the delay. */
  slow(slow: { readonly member: string; readonly ms: number } | null): void {
    this.#slow = slow;
  }

  /** Limits the bandwidth of all links to and from a member. Null removes the limit. */
  throttle(throttle: { readonly member: string; readonly bytesPerSecond: number } | null): void {
    this.#bandwidthLimit = throttle;
  }

  #bandwidth(from: string, to: string): Bandwidth {
    const limit = (): number | null =>
      this.#bandwidthLimit?.member === from || this.#bandwidthLimit?.member === to
        ? this.#bandwidthLimit.bytesPerSecond
        : null;
    const key = `${from} ${to}`;
    const bandwidth = this.#bandwidths.get(key) ?? new Bandwidth(this.#clock, limit);
    this.#bandwidths.set(key, bandwidth);
    return bandwidth;
  }

  /** Wraps `pass` so that each chunk is forwarded after the link's current delay, without reordering. */
  #delaying({ from, to }: Pick<Link, 'from' | 'to'>, pass: (chunk: Buffer) => void) {
    let lastMs = 0;
    return (chunk: Buffer): void => {
      const isSlow = this.#slow?.member === from || this.#slow?.member === to;
      const nowMs = this.#clock.now();
      lastMs = Math.max(lastMs, nowMs + (isSlow ? (this.#slow?.ms ?? 0) : 0));
      if (lastMs <= nowMs) pass(chunk);
      else this.#clock.after(lastMs - nowMs, () => pass(chunk));
    };
  }

  #isCut({ from, to }: Pick<Link, 'from' | 'to'>): boolean {
    return this.#grudge.get(to)?.has(from) === true;
  }

  #applyPartition(link: Link): void {
    if (this.#isCut(link)) link.sent.pause();
    else link.sent.resume();
  }

  /** Accepts a connection, and waits for the handshake frame, which identifies the dialer. */
  #accept(inbound: Socket, to: string): void {
    inbound.on('error', () => {});
    let first = Buffer.alloc(0);
    const readHandshake = (chunk: Buffer): void => {
      first = Buffer.concat([first, chunk]);
      if (first.length < headerBytes) return;
      const end = headerBytes - 1 + first.readUInt32BE();
      if (first.length < end) return;
      inbound.off('data', readHandshake);
      const { from = '' } = JSON.parse(first.toString('utf8', headerBytes, end)) as {
        from?: string;
      };
      this.#connect({ from, to }, inbound, this.#redirects.get(to) ?? this.portOf(to), first);
    };
    inbound.on('data', readHandshake);
  }

  #connect(ends: Pick<Link, 'from' | 'to'>, inbound: Socket, port: number, first: Buffer): void {
    const outbound = connect({ host: '127.0.0.1', port, noDelay: true });
    const sent = inbound.pipe(this.#bandwidth(ends.from, ends.to).createStream());
    const received = outbound.pipe(this.#bandwidth(ends.to, ends.from).createStream());
    const link = { ...ends, inbound, outbound, sent };
    this.#links.add(link);
    outbound.on('error', () => {});
    outbound.write(first);
    const forward = this.#delaying(ends, (chunk) => {
      if (!outbound.write(chunk)) sent.pause();
    });
    sent.on('data', forward);
    outbound.on('drain', () => this.#applyPartition(link));
    received.on(
      'data',
      this.#delaying(ends, (chunk) => void inbound.write(chunk)),
    );
    inbound.on('close', () => outbound.destroy());
    outbound.on('close', () => {
      this.#links.delete(link);
      for (const stream of [inbound, sent, received]) stream.destroy();
    });
    this.#applyPartition(link);
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const { inbound } of this.#links) inbound.destroy();
  }
}
