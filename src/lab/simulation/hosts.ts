/**
 * A network of connections on virtual time, with the handshake of `TcpNetwork`. A connection delivers in
 * order, until it breaks. An address can be made to lead to another host.
 */

import { messageOf } from '../../common/message-of.ts';
import { nextFraction, type Random } from '../../raft/index.ts';
import type { Clock } from '../../replica/index.ts';
import type { Checkpoint } from '../../transport/gate.ts';
import type {
  Network,
  NetworkPlace,
  TcpNetwork,
  TcpNetworkOptions,
} from '../../transport/index.ts';
import type { Reply } from '../../transport/tcp/ask.ts';
import { maxClosedPortRetryMs, maxRetryMs, silenceMs } from '../../transport/tcp/options.ts';

interface Host {
  readonly address: string;
  readonly place: NetworkPlace;
  readonly options: HostOptions;
  /** Where its peers are. */
  readonly addresses: ReadonlyMap<string, string>;
  readonly connections: Set<Connection>;
}

/** These do what they do in `TcpNetwork`. */
export type HostOptions = Pick<TcpNetworkOptions, 'about' | 'admit' | 'introduction' | 'observer'>;

export type HostNetwork = Network & Pick<TcpNetwork, 'addNode' | 'moveNode' | 'removeNode'>;

export class Hosts {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #latencyMs: number;
  readonly #hosts = new Map<string, Host>();
  readonly #redirects = new Map<string, string>();
  #isolated: ReadonlySet<string> = new Set();

  constructor(clock: Clock, random: Random, latencyMs: number) {
    this.#clock = clock;
    this.#random = random;
    this.#latencyMs = latencyMs;
  }

  /** The network of one process, which knows its peers by these addresses. */
  networkAt(
    address: string,
    first: ReadonlyMap<string, string>,
    options: HostOptions = {},
  ): HostNetwork {
    const addresses = new Map(first);
    const outgoing = new Map<string, Connection>();
    let host: Host | null = null;
    const call = (peer: string): void => {
      const [caller, to] = [host, addresses.get(peer)];
      if (caller === null || to === undefined) return;
      const again = (retryMs: number): void => {
        caller.place.clock.after(retryMs * (1 - nextFraction(this.#random) / 2), () => call(peer));
      };
      outgoing.set(peer, this.#connect(caller, peer, to, again));
    };
    const open: Network['open'] = async (place) => {
      const peers = (): string[] => [...addresses.keys()].filter((peer) => peer !== place.id);
      host = { address, place, options, addresses, connections: new Set() };
      this.#hosts.set(address, host);
      place.gate?.begin();
      peers().forEach(call);
      return {
        get peers() {
          return peers();
        },
        send: (to, message) => outgoing.get(to)?.send(message),
        close: async () => {
          if (this.#hosts.get(address) === host) this.leave(address, false);
          host = null;
        },
      };
    };
    return {
      maxMessageBytes: 2 ** 24,
      open,
      addNode(node, at) {
        if (addresses.has(node)) return;
        addresses.set(node, at);
        call(node);
        host?.place.added(node);
      },
      moveNode: (node, at) => void (addresses.has(node) && addresses.set(node, at)),
      removeNode(node) {
        outgoing.get(node)?.break(0);
        if (addresses.delete(node)) host?.place.removed?.(node);
      },
    };
  }

  /** Asks the node at an address for its introduction, as `askNode` does. */
  ask(from: string, address: string, clock: Clock, timeoutMs: number): Promise<Reply> {
    return new Promise((resolve) => {
      const callee = this.#hosts.get(address);
      const unreachable = (): void => resolve({ kind: 'unreachable', reason: 'no answer' });
      clock.after(callee === undefined ? this.#latencyMs : timeoutMs, unreachable);
      if (callee === undefined || this.#isCut({ address: from }, callee)) return;
      callee.place.clock.after(this.#latencyMs, async () => {
        const text = await callee.options.introduction?.();
        if (text) clock.after(this.#latencyMs, () => resolve({ kind: 'answer', text }));
      });
    });
  }

  #connect(
    caller: Host,
    to: string,
    address: string,
    again: (retryMs: number) => void,
  ): Connection {
    const callee = this.#hosts.get(this.#redirects.get(address) ?? address);
    const latency = (): number => 2 * this.#latencyMs * nextFraction(this.#random);
    const connection = new Connection({ clock: this.#clock, latency, caller, to, address, again });
    if (callee === undefined) connection.break(latency(), maxClosedPortRetryMs);
    else if (this.#isCut(caller, callee)) connection.break(silenceMs, maxRetryMs);
    else connection.reach(callee);
    return connection;
  }

  #isCut(a: Pick<Host, 'address'>, b: Host): boolean {
    return this.#isolated.has(a.address) !== this.#isolated.has(b.address);
  }

  /** A process has ended. After a power failure, the others notice that only by its silence. */
  leave(address: string, isSilent: boolean): void {
    const connections = this.#hosts.get(address)?.connections ?? [];
    for (const connection of connections) connection.break(isSilent ? silenceMs : 0);
    this.#hosts.delete(address);
  }

  /** Cuts these hosts off from all others, and ends the earlier partition. */
  partition(addresses: readonly string[]): void {
    this.#isolated = new Set(addresses);
    this.#breakAll(({ caller, callee }) => callee !== null && this.#isCut(caller, callee));
  }

  /** Lets an address lead to another host, or with null to its own again. */
  redirect(address: string, target: string | null): void {
    this.#redirects.set(address, target ?? address);
    this.#breakAll((connection) => connection.address === address);
  }

  #breakAll(isHit: (connection: Connection) => boolean): void {
    for (const { connections } of this.#hosts.values()) {
      for (const connection of connections) if (isHit(connection)) connection.break(silenceMs);
    }
  }
}

interface ConnectionOptions {
  readonly clock: Clock;
  readonly latency: () => number;
  readonly caller: Host;
  readonly to: string;
  /** The address that was called. */
  readonly address: string;
  readonly again: (retryMs: number) => void;
}

/** One end of a connection. */
interface End {
  readonly host: Host;
  checkpoint: Checkpoint | undefined;
  isClosed: boolean;
  /** When the last data for this end arrives. */
  arrivalMs: number;
}

const endAt = (host: Host): End => ({ host, checkpoint: undefined, isClosed: false, arrivalMs: 0 });

class Connection {
  readonly caller: Host;
  readonly address: string;
  callee: Host | null = null;
  readonly #options: ConnectionOptions;
  readonly #near: End;
  #far: End | null = null;
  #isWelcome = false;
  #isBroken = false;

  constructor(options: ConnectionOptions) {
    const { caller, to, address } = options;
    this.#options = options;
    this.caller = caller;
    this.address = address;
    this.#near = endAt(caller);
    caller.connections.add(this);
    this.#near.checkpoint = caller.place.gate?.watch(to, {
      isOutgoing: true,
      tell: (greeting) => this.#tell(this.#far, greeting),
      refuse: () => this.#refuse(this.#near),
      onOpen: () => caller.place.lost(to),
    });
  }

  reach(callee: Host): void {
    const far = endAt(callee);
    const near = this.#near;
    this.callee = callee;
    this.#far = far;
    callee.connections.add(this);
    const greeting = near.checkpoint?.greeting() ?? null;
    this.#carry(far, () => {
      this.#welcome(far, greeting);
      this.#carry(near, () => {
        this.#isWelcome = true;
        near.host.options.observer?.onConnected?.(this.#options.to);
        if (far.checkpoint === undefined) near.checkpoint?.hear(null);
        near.host.place.lost(this.#options.to);
      });
    });
  }

  /** @throws Error saying why the caller is refused */
  #welcome(far: End, greeting: string | null): void {
    const { place, options, addresses } = far.host;
    const { id, cluster } = this.caller.place;
    const { about } = this.caller.options;
    try {
      if (place.cluster !== cluster) throw new Error('this is another cluster');
      if (place.id !== this.#options.to) throw new Error('this is another node');
      options.admit?.(id, about ?? null);
      far.checkpoint = place.gate?.watch(id, {
        isOutgoing: false,
        tell: (greeting) => this.#tell(this.#near, greeting),
        refuse: () => this.#refuse(far),
        onOpen: () => {},
      });
      far.checkpoint?.hear(greeting);
      if (!addresses.has(id)) throw new Error(`${id} is no peer`);
    } catch (error) {
      options.observer?.onTurnedAway?.(null, messageOf(error), about);
      throw error;
    }
    options.observer?.onWelcomed?.(id, about);
  }

  send(message: Uint8Array): void {
    const [near, far] = [this.#near, this.#far];
    if (far === null || !this.#isWelcome || near.isClosed || near.checkpoint?.isOpen === false)
      return;
    this.#carry(far, () => {
      if (far.checkpoint?.isOpen !== false) far.host.place.receive(this.caller.place.id, message);
    });
  }

  /** Nothing arrives any more. Both ends notice that after a while. */
  break(afterMs: number, retryMs: number = maxClosedPortRetryMs): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    for (const end of [this.#near, this.#far]) {
      end?.host.place.clock.after(afterMs, () => this.#close(end, retryMs));
    }
  }

  #tell(end: End | null, greeting: string): void {
    if (end !== null) this.#carry(end, () => end.checkpoint?.hear(greeting));
  }

  /** Lets data arrive at an end. If taking it throws, that end refuses the other. */
  #carry(end: End, take: () => void): void {
    const { clock, latency } = this.#options;
    end.arrivalMs = Math.max(end.arrivalMs, clock.now() + latency()) + 0.001;
    end.host.place.clock.after(end.arrivalMs - clock.now(), () => {
      if (this.#isBroken || end.isClosed) return;
      try {
        take();
      } catch (error) {
        // A refusal is a plain error. Any other one is a defect.
        if ((error as Error).constructor !== Error)
          throw new Error(messageOf(error), { cause: error });
        this.#refuse(end);
      }
    });
  }

  #refuse(end: End): void {
    const other = end === this.#near ? this.#far : this.#near;
    this.#close(end, maxRetryMs);
    if (other !== null) this.#carry(other, () => this.#close(other, maxRetryMs));
  }

  #close(end: End, retryMs: number): void {
    if (end.isClosed) return;
    end.isClosed = true;
    end.checkpoint?.close();
    end.host.connections.delete(this);
    if (end !== this.#near) return;
    if (this.#isWelcome) end.host.options.observer?.onDisconnected?.(this.#options.to, 'closed');
    this.#options.again(retryMs);
  }
}
