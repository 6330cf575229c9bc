/**
 * Simulated hosts whose networks behave like `TcpNetwork`, on virtual time. Each pair of hosts has a link: see wire.ts.
 * An address can be redirected to another host.
 */

import type { Network, TcpNetwork } from '../../../src/cluster/transport/index.ts';
import { LinkMeter } from '../../../src/cluster/transport/link-meter.ts';
import type { DiscoveryReply } from '../../../src/cluster/transport/tcp/discovery.ts';
import { maxClosedPortRetryMs, maxRetryMs } from '../../../src/cluster/transport/tcp/options.ts';
import { ConnectionError } from '../../../src/common/connection-error.ts';
import type { Rng } from '../../../src/lab/model/rng.ts';
import type { Clock } from '../../../src/replica/index.ts';
import {
  Connection,
  type ConnectionOptions,
  type Host,
  type HostOptions,
} from './host-connection.ts';
import { type Link, perfectLink, Wire } from './wire.ts';

export type HostNetwork = Network & Pick<TcpNetwork, 'addNode' | 'moveNode' | 'removeNode'>;

/** A message that a host writes to a connection. */
export interface SentMessage {
  readonly connection: Connection;
  readonly from: string;
  readonly to: string;
  readonly message: Uint8Array;
}

export interface LinkOptions {
  /** Returns the link between two addresses. By default, links have no delay, loss or bandwidth limit. */
  readonly linkOf?: (from: string, to: string) => Link;
  readonly onSent?: (sent: SentMessage) => void;
  readonly onPacketLost?: (from: string, to: string, delayMs: number) => void;
}

const portClosed = new ConnectionError('portClosed', 'the connection was refused');
const timedOut = new ConnectionError('unreachable', 'the attempt to connect timed out');

export class Hosts {
  readonly #clock: Clock;
  readonly #rng: Rng;
  readonly #latencyMs: number;
  readonly #links: LinkOptions;
  readonly #hosts = new Map<string, Host>();
  readonly #redirects = new Map<string, string>();
  /** One `Wire` for each direction of each link, keyed by the sender's and receiver's addresses. */
  readonly #wires = new Map<string, Wire>();
  #isolated: ReadonlySet<string> | 'each' = new Set();
  #isBlackHole: (from: string, to: string) => boolean = () => false;

  /** @param latencyMs the mean delay of a packet, in addition to the delay of its link */
  constructor(clock: Clock, rng: Rng, latencyMs: number, links: LinkOptions = {}) {
    this.#clock = clock;
    this.#rng = rng;
    this.#latencyMs = latencyMs;
    this.#links = links;
  }

  /** Creates the network for a process at `address`. `initialAddresses` maps its peers to their addresses. */
  networkAt(
    address: string,
    initialAddresses: ReadonlyMap<string, string>,
    options: HostOptions = {},
    afterLookup = (_name: string, connect: () => void): void => connect(),
  ): HostNetwork {
    const addresses = new Map(initialAddresses);
    const outgoing = new Map<string, Connection>();
    /** One meter for each link. As in `TcpNetwork`, a link ends when its peer is removed or the network is closed. */
    const meters = new Map<string, LinkMeter>();
    let host: Host | null = null;
    const addLink = (peer: string): void => {
      if (host === null) return;
      const dialer = host;
      const { clock } = dialer.place;
      const meter = new LinkMeter(clock);
      const dial = (): void => afterLookup(peer, connect);
      let isPadded = false;
      const reconnect = (retryMs: number, needsPadding: boolean): void => {
        isPadded = needsPadding;
        clock.after(retryMs * (1 - this.#rng.fraction() / 2), dial);
      };
      const connect = (): void => {
        const at = addresses.get(peer);
        if (at === undefined || meters.get(peer) !== meter) return;
        const options = { dialer, to: peer, address: at, meter, isPadded, reconnect };
        outgoing.set(peer, this.#connect(options));
      };
      meters.set(peer, meter);
      dial();
    };
    const open: Network['open'] = async (place) => {
      const peers = (): string[] => [...addresses.keys()].filter((peer) => peer !== place.id);
      host = { address, place, options, addresses, meters, connections: new Set() };
      this.#hosts.set(address, host);
      place.gate?.begin();
      peers().forEach(addLink);
      return {
        get peers() {
          return peers();
        },
        send: (to, message, lane = 'main') => {
          const connection = outgoing.get(to);
          if (connection?.send(message, lane))
            this.#links.onSent?.({ connection, from: place.id, to, message });
        },
        measures: (peer) => meters.get(peer)?.measures ?? null,
        close: async () => {
          if (this.#hosts.get(address) === host) this.removeHost(address, false);
          host = null;
          meters.clear();
        },
      };
    };
    return {
      maxMessageBytes: 2 ** 24,
      open,
      addNode(node, at) {
        if (addresses.has(node)) return;
        addresses.set(node, at);
        addLink(node);
        host?.place.added(node);
      },
      moveNode: (node, at) => void (addresses.has(node) && addresses.set(node, at)),
      removeNode(node) {
        outgoing.get(node)?.break(0);
        meters.delete(node);
        if (addresses.delete(node)) host?.place.removed?.(node);
      },
    };
  }

  /** Simulates `askNode`: requests the self-description (`introduction`) of the node at an address. */
  ask(from: string, address: string, clock: Clock, timeoutMs: number): Promise<DiscoveryReply> {
    return new Promise((resolve) => {
      const acceptor = this.#hosts.get(address);
      // One round trip to connect, and one for the request.
      const roundTripMs = this.#latencyMs + this.#wire(from, address).link.roundTripMs;
      const unreachable = (): void => resolve({ kind: 'unreachable', reason: 'no answer' });
      clock.after(acceptor === undefined ? roundTripMs : timeoutMs, unreachable);
      if (acceptor === undefined || this.#isCut({ address: from }, acceptor)) return;
      acceptor.place.clock.after(roundTripMs, async () => {
        const text = await acceptor.options.introduction?.();
        if (text) clock.after(roundTripMs, () => resolve({ kind: 'answer', text }));
      });
    });
  }

  #wire(from: string, to: string): Wire {
    const { linkOf, onPacketLost } = this.#links;
    const name = `${from} ${to}`;
    const known = this.#wires.get(name);
    if (known !== undefined) return known;
    const wire = new Wire({
      clock: this.#clock,
      rng: this.#rng,
      link: linkOf?.(from, to) ?? perfectLink,
      jitterMs: 2 * this.#latencyMs,
      onLost: (delayMs) => onPacketLost?.(from, to, delayMs),
    });
    wire.setBlackHole(this.#isBlackHole(from, to));
    this.#wires.set(name, wire);
    return wire;
  }

  #connect(options: ConnectionOptions): Connection {
    const from = options.dialer.address;
    const to = this.#redirects.get(options.address) ?? options.address;
    const [acceptor, out] = [this.#hosts.get(to), this.#wire(from, to)];
    const connection = new Connection(options);
    if (acceptor === undefined) {
      const jitterMs = this.#rng.around(this.#latencyMs);
      connection.error = portClosed;
      connection.break(out.link.roundTripMs + jitterMs, maxClosedPortRetryMs);
    } else if (this.#isCut(options.dialer, acceptor)) {
      connection.error = timedOut;
      connection.silence(maxRetryMs);
    } else connection.connect(acceptor, out, this.#wire(to, from));
    return connection;
  }

  #isCut(a: Pick<Host, 'address'>, b: Host): boolean {
    if (this.#isolated === 'each') return a.address !== b.address;
    return this.#isolated.has(a.address) !== this.#isolated.has(b.address);
  }

  /** Removes a host whose process has exited. With `isSilent`, as in a power failure, peers notice only by timeout. */
  removeHost(address: string, isSilent: boolean): void {
    for (const connection of this.#hosts.get(address)?.connections ?? []) {
      const { link } = this.#wire(connection.dialer.address, connection.address);
      if (isSilent) connection.silence();
      else connection.break(link.roundTripMs / 2);
    }
    this.#hosts.delete(address);
  }

  /** Isolates the given hosts from all others, replacing any previous partition. */
  partition(addresses: readonly string[]): void {
    this.#isolated = new Set(addresses);
    this.#silenceAll(({ dialer, acceptor }) => acceptor !== null && this.#isCut(dialer, acceptor));
  }

  /** Isolates each host from all others, until the next call of `partition`. */
  partitionAll(): void {
    this.#isolated = 'each';
    this.#silenceAll(({ acceptor }) => acceptor !== null);
  }

  /** Drops large packets from one address to another wherever `isHit` is true, replacing any previous black hole. */
  dropLargePackets(isHit: (from: string, to: string) => boolean): void {
    this.#isBlackHole = isHit;
    for (const [name, wire] of this.#wires) {
      const [from = '', to = ''] = name.split(' ');
      wire.setBlackHole(isHit(from, to));
    }
  }

  /** Redirects an address to another host. A null target removes the redirect. */
  redirect(address: string, target: string | null): void {
    this.#redirects.set(address, target ?? address);
    this.#silenceAll((connection) => connection.address === address);
  }

  #silenceAll(isHit: (connection: Connection) => boolean): void {
    for (const { connections } of this.#hosts.values()) {
      for (const connection of connections) if (isHit(connection)) connection.silence();
    }
  }
}
