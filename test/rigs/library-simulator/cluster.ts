/** The servers of one simulated cluster. Restoring from a backup creates a new `Cluster` at the same addresses. */

import { Audit } from './audit.ts';
import type { Clients } from './clients.ts';
import { type ClusterConfig, Server, type SimulatedNode } from './server.ts';
import type { Rule, World } from './world.ts';

export class Cluster implements ClusterConfig {
  readonly world: World;
  readonly clients: Clients;
  readonly audit: Audit;
  readonly options: ClusterConfig['options'];
  readonly backup: string | null;
  /** Each node's address is its name. */
  readonly addresses: Map<string, string>;
  servers: readonly Server[];
  /** The lowest state machine version of any server. It increases when a rolling upgrade has finished. */
  version: number;
  /** The build of the program, which increases with each completed deployment. */
  build: number;
  firstRandomId: number = Number.POSITIVE_INFINITY;

  constructor(
    world: World,
    clients: Clients,
    nodes: readonly string[],
    { version, build }: Pick<Cluster, 'version' | 'build'>,
    backup: string | null = null,
  ) {
    this.world = world;
    this.clients = clients;
    this.audit = new Audit(world);
    this.options = { cluster: `c${Math.round(world.clock.now())}`, nodes };
    this.backup = backup;
    this.addresses = new Map(nodes.map((id) => [id, id]));
    this.version = version;
    this.build = build;
    this.servers = nodes.map((id) => new Server(this, id, version));
  }

  /**
   * Called when a node has started. Usually sends it requests at once, because most programs do not wait for `ready`.
   */
  onStarted(node: SimulatedNode): void {
    for (const f of ['write', 'read'] as const) {
      if (this.world.rng.chance(0.7)) void this.clients.send(f, node, this);
    }
  }

  /** Starts a new server, and gives its address to the others. It is not a member yet. */
  add(id: string): void {
    const added = new Server(this, id, this.version);
    this.addresses.set(id, id);
    for (const { process } of this.servers) process?.network.addNode(id, id);
    this.servers = [...this.servers, added];
    added.start();
  }

  /** The servers in random order. */
  shuffled(): Server[] {
    const servers: Server[] = [];
    for (const server of this.servers)
      servers.splice(this.world.rng.below(servers.length + 1), 0, server);
    return servers;
  }

  /** Starts these servers if they are down. */
  async launch(servers: readonly Server[] = this.shuffled()): Promise<void> {
    const maxDelayMs = this.world.rng.pick([1, 50, 1500]);
    for (const server of servers.filter(({ process }) => process === null)) {
      server.start();
      await this.world.sleepUpTo(maxDelayMs);
    }
  }

  /** Starts these servers if they are down, and waits until they are ready. */
  async start(servers: readonly Server[] = this.shuffled(), rule: Rule = 'live'): Promise<void> {
    await this.launch(servers);
    const what = `${servers.map(({ id }) => id)} are ready`;
    await this.world.until(rule, what, () => servers.every(({ isReady }) => isReady));
  }

  /** Repeats an operation at random nodes until it succeeds. */
  retry(
    what: string,
    operation: (node: SimulatedNode) => Promise<unknown>,
    servers: readonly Server[] = this.servers,
  ): Promise<void> {
    return this.world.retry(what, () => {
      const { node } = this.world.rng.pick(servers);
      return node === null ? Promise.reject() : operation(node);
    });
  }
}
