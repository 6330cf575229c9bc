/**
 * A network over TCP, for processes on one or more hosts. Each node listens at its address and
 * connects to every other node, once for each lane. So there are four connections between two nodes,
 * two for each direction.
 *
 * docs/library/cluster.md describes the protocol. Without `tls`, there is no authentication or encryption.
 */

import { randomBytes } from 'node:crypto';
import { checkOptionTypes } from '../../common/options.ts';
import { isMap } from '../../common/realm.ts';
import { LinkMeter } from './link-meter.ts';
import { isBorrowing, type Links, type Network, type NetworkPlace } from './network.ts';
import { checkTls } from './tcp/check-tls.ts';
import { maxFrameBytes } from './tcp/frames.ts';
import { type Address, parseAddress } from './tcp/hello.ts';
import {
  defaultTcpLimits,
  type TcpLimits,
  type TcpNetworkOptions,
  tcpObserverKinds,
  tcpOptionKinds,
} from './tcp/options.ts';
import { OutgoingLink } from './tcp/outgoing-link.ts';
import { PeerListener } from './tcp/peer-listener.ts';

interface OpenNode {
  readonly listener: PeerListener;
  added(node: string): void;
  moved(node: string): void;
  removed(node: string): void;
}

/**
 * A TCP network for this process's node. Without `tls`, anyone who can reach the port can impersonate a node.
 */
export class TcpNetwork implements Network {
  readonly maxMessageBytes: number;
  readonly #options: TcpNetworkOptions;
  readonly #limits: TcpLimits;
  readonly #addresses: Map<string, string>;
  #tls: TcpNetworkOptions['tls'];
  /** The nodes of this process that are open: normally one. */
  readonly #open = new Set<OpenNode>();

  /** @throws TypeError when an option is misspelt, `tls` has no `ca`, or an address or a limit is not valid */
  constructor(options: TcpNetworkOptions) {
    checkOptionTypes('TcpNetwork', options, tcpOptionKinds);
    const { addresses, tls, observer } = options;
    if (tls) checkTls(tls);
    else if ('tls' in options) {
      throw new TypeError(
        `TcpNetwork: the option tls is ${tls}, so anyone who reaches the port could act as a node. Give it a value. If this is intended, leave tls out`,
      );
    }
    if (observer) checkOptionTypes('observer of TcpNetwork', observer, tcpObserverKinds);
    if (!addresses) {
      throw new TypeError(
        "TcpNetwork requires the option addresses, such as { a: '10.0.0.1:7000' }",
      );
    }
    if (isMap(addresses)) {
      throw new TypeError('addresses must be an object, not a Map: use Object.fromEntries(map)');
    }
    const { maxMessageBytes, maxWaitingBytes } = { ...defaultTcpLimits, ...options };
    if (!(maxMessageBytes > 0 && maxMessageBytes <= maxFrameBytes)) {
      throw new TypeError(
        `maxMessageBytes must be above 0 and at most ${maxFrameBytes}, got ${maxMessageBytes}`,
      );
    }
    if (!(maxWaitingBytes > 0)) {
      throw new RangeError(`maxWaitingBytes must be above 0, got ${maxWaitingBytes}`);
    }
    const { maxConnections } = options;
    if (maxConnections !== undefined && !(maxConnections >= 2)) {
      throw new RangeError(`maxConnections must be at least 2, got ${maxConnections}`);
    }
    this.#options = options;
    this.#tls = tls;
    this.#limits = { maxMessageBytes, maxWaitingBytes };
    this.maxMessageBytes = maxMessageBytes;
    this.#addresses = new Map(Object.entries(addresses));
    for (const [node, address] of this.#addresses) parseAddress(address, `addresses.${node}`);
    for (const address of options.listen?.split(',') ?? []) parseAddress(address, 'listen');
  }

  /** The names of all nodes that have an address. */
  get nodes(): readonly string[] {
    return [...this.#addresses.keys()];
  }

  /**
   * Sets the address of a new node. Call it on every node, before the new one becomes a member.
   *
   * @throws TypeError when the address is not valid
   * @throws Error when the node already has another address
   */
  addNode(node: string, address: string): void {
    parseAddress(address, `the address of ${node}`);
    const known = this.#addresses.get(node);
    if (known === address) return;
    if (known !== undefined) {
      throw new Error(
        `${node} already has the address ${known}; to move it to ${address}, call moveNode`,
      );
    }
    this.#addresses.set(node, address);
    for (const open of this.#open) open.added(node);
  }

  /**
   * Changes the address of a node. An open connection is kept, because the node may not move until it restarts.
   *
   * @throws TypeError when the address is not valid
   */
  moveNode(node: string, address: string): void {
    parseAddress(address, `the address of ${node}`);
    if ((this.#addresses.get(node) ?? address) === address) return;
    this.#addresses.set(node, address);
    for (const open of this.#open) open.moved(node);
  }

  /**
   * Closes the connections with a node, and forgets its address. Call it when the node is no longer a member.
   */
  removeNode(node: string): void {
    if (this.#addresses.delete(node)) for (const open of this.#open) open.removed(node);
  }

  /**
   * Rotates the keys and certificates for new connections. Open connections are kept.
   *
   * @throws Error when they cannot be used, or the network has no TLS
   */
  renewTls(tls: NonNullable<TcpNetworkOptions['tls']>): void {
    checkTls(tls);
    if (this.#tls === undefined) throw new Error('this network was created without tls');
    for (const { listener } of this.#open) listener.renewTls(tls);
    this.#tls = tls;
  }

  async open(endpoint: NetworkPlace): Promise<Links> {
    const { id, cluster, isDurable, clock, random, gate } = endpoint;
    const { observer = {}, introduction, about, admit } = this.#options;
    const { listen = this.#addresses.get(id), isListening = true } = this.#options;
    if (listen === undefined) {
      throw new TypeError(`addresses has no entry for this node, ${id}: add one, or set listen`);
    }
    const links = new Map<string, OutgoingLink>();
    const listener = await PeerListener.listen({
      id,
      cluster,
      addresses: isListening ? listen.split(',').map((address) => parseAddress(address)) : [],
      tls: this.#tls,
      maxMessageBytes: this.maxMessageBytes,
      maxConnections: this.#options.maxConnections,
      clock,
      observer,
      introduction,
      admit,
      gate,
      isPeer: (name) => links.has(name),
      onWelcomed: (peer) => links.get(peer)?.retryNow(),
      silenceMs: (peer) => links.get(peer)?.meter.silenceMs ?? 0,
      onSlow(peer) {
        links.get(peer)?.meter.recordSlowTransfer();
        endpoint.alive?.(peer);
      },
      receive: isBorrowing(endpoint)
        ? endpoint.receive
        : (from, message) => endpoint.receive(from, Buffer.from(message)),
    });
    gate?.begin();
    const tls = (): TcpNetworkOptions['tls'] => this.#tls;
    const incarnation = randomBytes(8).toString('hex');
    const dial = (to: string): void => {
      const address = (): Address => parseAddress(this.#addresses.get(to) ?? '');
      const link = new OutgoingLink({
        from: id,
        to,
        cluster,
        incarnation,
        isDurable,
        about,
        gate,
        address,
        tls,
        limits: this.#limits,
        clock,
        random,
        observer,
        meter: new LinkMeter(clock),
        onLost: () => endpoint.lost(to),
        onAlive: () => endpoint.alive?.(to),
        onMeasured: () => endpoint.measured?.(to),
        isNeeded: () =>
          endpoint.needsLink?.(
            to,
            links.values().some((it) => it.isConnected),
          ) ?? false,
      });
      links.set(to, link);
    };
    for (const node of this.#addresses.keys()) if (node !== id) dial(node);
    const open: OpenNode = {
      listener,
      added(node) {
        if (node === id) return;
        dial(node);
        endpoint.added(node);
      },
      moved: (node) => links.get(node)?.retryNow(),
      removed(node) {
        void links.get(node)?.close();
        links.delete(node);
        listener.drop(node);
        endpoint.removed?.(node);
      },
    };
    this.#open.add(open);
    return {
      get peers() {
        return [...links.keys()];
      },
      send: (to, message, lane = 'main') => links.get(to)?.send(message, lane),
      measures: (peer) => links.get(peer)?.meter.measures ?? null,
      rejection: (peer) => links.get(peer)?.rejection ?? null,
      close: async () => {
        this.#open.delete(open);
        await Promise.all([...links.values()].map((link) => link.close()));
        await listener.close();
      },
    };
  }
}
