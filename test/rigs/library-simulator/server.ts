/** A simulated server: a volume, and a process that runs `startNode`. */

import { resolve } from 'node:path';
import { messageOf } from '../../../src/common/message-of.ts';
import { NodeClock } from '../../../src/lab/model/time/node-clock.ts';
import type { NodeOptions, RaftNode } from '../../../src/library/index.ts';
import { Registry } from '../../../src/observe/metrics/index.ts';
import type { HostNetwork } from '../network/hosts.ts';
import { Volume } from '../store-simulator/volume.ts';
import type { Audit } from './audit.ts';
import { simulatedHost } from './host.ts';
import {
  type Command,
  formatsOf,
  initialState,
  Registers,
  type Result,
  type StateHolder,
} from './machine.ts';
import type { World } from './world.ts';

export type SimulatedNode = RaftNode<Command, string, Result>;

export const dataDirectory: string = resolve('/data');

/** The configuration that all servers of one cluster share. */
export interface ClusterConfig {
  readonly world: World;
  readonly audit: Audit;
  readonly options: { readonly cluster: string; readonly nodes: readonly string[] };
  readonly backup: string | null;
  /** The build of the program that a new server runs. */
  readonly build: number;
  readonly addresses: ReadonlyMap<string, string>;
  /** From the command with this ID on, `apply` uses random numbers. */
  readonly firstRandomId: number;
  /** Called when `startNode` has resolved. */
  onStarted(node: SimulatedNode): void;
}

export interface Process {
  readonly clock: NodeClock;
  readonly network: HostNetwork;
  readonly registry: Registry;
  /** The state of the node's live state machine instance. */
  readonly holder: StateHolder;
  /** Null until `startNode` has resolved. */
  node: SimulatedNode | null;
  isReady: boolean;
}

export class Server {
  readonly id: string;
  readonly volume: Volume;
  /** The last message of each process warning, by code. */
  readonly warnings: Map<string, string> = new Map();
  process: Process | null = null;
  /** The state machine version that the server runs after its next start. */
  version: number;
  /** The build of the program that the server runs after its next start. */
  build: number;
  /** The option `backup`, which the server keeps at every start. */
  backup: string | null;
  /** Whether the server runs a fixed state machine, without the injected snapshot bugs. */
  isFixed = false;
  /** Whether clients send requests to this server. */
  getsRequests = true;
  /** Matches the errors with which the node is currently allowed to stop. Null if no failure is expected. */
  expectedFailure: RegExp | null = null;
  /** Runs after the node has stopped, before its process exits. */
  beforeExit: (node: SimulatedNode) => Promise<void> = async () => {};
  readonly #cluster: ClusterConfig;
  /** State that survives restarts, as if the application saved it to a file. Used when `plan.keepsState` is set. */
  readonly #file: StateHolder;

  constructor(cluster: ClusterConfig, id: string, version: number) {
    const { clock, rng, plan } = cluster.world;
    const { diskMs } = plan;
    const faults = { diskMs, diskFailure: 0, syncFailure: 0, lostWrites: 0.5, looseSectors: 0 };
    this.#cluster = cluster;
    this.id = id;
    this.version = version;
    this.build = cluster.build;
    this.backup = cluster.backup;
    this.#file = initialState(cluster.build);
    this.volume = new Volume(dataDirectory, { clock, rng, faults });
  }

  get node(): SimulatedNode | null {
    return this.process?.node ?? null;
  }

  /** Whether `ready` has resolved, and `/readyz` passes now. */
  get isReady(): boolean {
    if (!this.process?.isReady) return false;
    return this.process.registry.healthChecks('readyz').every(({ check }) => check().ok);
  }

  /** Starts the server's process, unless it is already running. */
  start(): void {
    if (this.process !== null) return;
    const { world, addresses } = this.#cluster;
    const process: Process = {
      clock: new NodeClock({ clock: world.clock, rate: 1, deferMs: 0 }),
      network: world.hosts.networkAt(this.id, addresses),
      registry: new Registry(),
      holder: world.plan.keepsState ? this.#file : initialState(this.build),
      node: null,
      isReady: false,
    };
    world.log(`${this.id} starts with version ${this.version}, build ${this.build}`);
    this.process = process;
    void this.#run(process)
      .catch(messageOf)
      .then((failure) => {
        if (this.process !== process) return;
        const what = `${this.id} stops: ${failure?.split('\n')[0] ?? 'as requested'}`;
        const isExpected = failure === null || this.expectedFailure?.test(failure) === true;
        world.log(what);
        world.check('running', isExpected, what);
        this.#end(false);
      });
  }

  /** Kills the process, or cuts the power. */
  crash(): void {
    if (this.process === null) return;
    const { world } = this.#cluster;
    const isPowerCut = world.rng.chance(0.3);
    world.log(`${this.id} ${isPowerCut ? 'loses power' : 'is killed'}`);
    this.#end(isPowerCut);
  }

  #end(isPowerCut: boolean): void {
    this.process?.clock.end();
    this.process = null;
    this.#cluster.world.hosts.removeHost(this.id, isPowerCut);
    this.volume.kill(isPowerCut);
  }

  /** Runs the node until it stops. Resolves with the failure reason, or with null after a requested stop. */
  async #run(process: Process): Promise<string | null> {
    const { world, audit } = this.#cluster;
    const { committedCount } = audit;
    const isAlive = (): boolean => this.process === process;
    const host = simulatedHost(world, this.volume, isAlive, (code, message) => {
      const isFalseAlarm =
        code === 'RAFTWRIGHT_STATE_WRONG' && !this.expectedFailure?.test(message);
      world.log(`${code}: ${message}`);
      world.check('running', !isFalseAlarm, message);
      this.warnings.set(code, message);
    });
    const node = await world.startNode(host, this.#optionsOf(process));
    process.node = node;
    if (this.getsRequests) this.#cluster.onStarted(node);
    const onReady = (): void => {
      const { count } = process.holder.state;
      const what = `${this.id} is ready with ${count} commands`;
      process.isReady = true;
      world.log(what);
      // A wiped sole initial member cannot know of its cluster. `wipeFounder` checks that it catches up later.
      if (!this.getsRequests) return;
      world.check(
        'ready',
        count >= committedCount,
        `${what}, but ${committedCount} were committed`,
      );
    };
    node.ready.then(onReady, () => {});
    const reason = await node.stopped;
    await this.beforeExit(node);
    return reason;
  }

  #optionsOf({
    clock,
    network,
    registry,
    holder,
  }: Process): NodeOptions<Command, string, Result, unknown> {
    const { world, audit, options } = this.#cluster;
    const { plan, rng } = world;
    const { id, version, build, backup, isFixed } = this;
    const isJoining = !options.nodes.includes(id);
    let instances = 0;
    return {
      ...options,
      ...(version > 0 && { machineVersion: version }),
      ...(backup !== null && !isJoining && { backup }),
      id,
      isJoining,
      clock,
      network,
      seed: rng.seed(),
      rejoinAs: plan.rejoinAs,
      metrics: { registry, version: '1' },
      storage: { directory: dataDirectory, segmentBytes: 8192 },
      settings: { snapshotEntries: plan.snapshotEntries, trailingEntries: 20 },
      formats: formatsOf(plan.format, (length) => rng.bytes(length)),
      machine: () =>
        new Registers({
          ...plan,
          build,
          isFixed,
          noiseOf: (command) => (command < this.#cluster.firstRandomId ? 0 : rng.below(2 ** 30)),
          // The first state machine instance holds the live state. The library creates further instances for its
          // checks.
          holder: instances++ === 0 || plan.keepsState ? holder : initialState(build),
          onApply: (...applied) => audit.recordApplied(id, ...applied),
        }),
    };
  }
}
