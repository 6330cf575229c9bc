/** Injects the faults of a run, each kind at its own random times. */

import { asNodeId } from '../../../raft/index.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import { describeGrudge } from '../../model/faults/nemesis.ts';
import { allPartitionShapes, randomPartition } from '../../model/faults/partitions.ts';
import { repeatAtRandom } from '../../model/faults/schedule.ts';
import type { AnyBody, MaelstromNetwork } from '../../model/network/maelstrom-network.ts';
import { isolatedNodes } from '../../model/network/reachability.ts';
import type { Rng } from '../../model/rng.ts';
import type { Faults } from './faults.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { ReplicaControl } from './system.ts';

/** A fault that was injected. */
export interface FaultEvent {
  readonly fault:
    | 'partition'
    | 'heal'
    | 'crash'
    | 'crashAll'
    | 'restart'
    | 'rot'
    | 'pause'
    | 'resume'
    | 'overload'
    | 'relief'
    | 'changeMembership'
    | 'transferLeadership';
  /** The affected nodes. For a partition, these are the nodes that cannot receive from at least one peer. */
  readonly nodes: readonly string[];
  /** The members of `nodes` that a partition separates from every majority. */
  readonly isolated?: readonly string[];
  /** A short description of the fault. */
  readonly text: string;
}

export interface FaultInjectorOptions<Command, B extends AnyBody> {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly faults: Faults;
  readonly network: MaelstromNetwork<B>;
  readonly nodes: readonly SimulatedNode<Command, B>[];
  readonly onFault: (event: FaultEvent) => void;
}

export class FaultInjector<Command, B extends AnyBody> {
  readonly #options: FaultInjectorOptions<Command, B>;
  readonly #names: readonly string[];
  readonly #cancels: Cancel[] = [];
  #isOver = false;
  #isPartitioned = false;
  #isOverloaded = false;

  constructor(options: FaultInjectorOptions<Command, B>) {
    this.#options = options;
    this.#names = options.nodes.map(({ name }) => name);
  }

  /** Starts injecting faults. `faultyMs` is the length of the fault phase, after which the caller must call `end`. */
  start(faultyMs: number): void {
    const { faults } = this.#options;
    if (faults.capacity) this.#alternateOverloads(faultyMs);
    this.#repeat(faults.partitionEveryMs, () => this.#partition());
    this.#repeat(faults.crashEveryMs, () => this.#crash());
    this.#repeat(faults.pauseEveryMs, () => this.#pause());
    this.#repeat(faults.membershipEveryMs, () => this.#changeMembership());
    this.#repeat(faults.transferEveryMs, () => this.#transferLeadership());
  }

  /** Ends all faults: heals the network, resumes paused nodes, and restarts crashed ones. */
  end(): void {
    this.#isOver = true;
    for (const cancel of this.#cancels) cancel();
    this.#options.network.heal();
    if (this.#isOverloaded) this.#overload(false);
    for (const node of this.#options.nodes) {
      node.crashAfter(Number.POSITIVE_INFINITY);
      node.resume();
      this.startNode(node);
    }
  }

  /** Starts a node that is down, with a new clock speed. */
  startNode(node: SimulatedNode<Command, B>): void {
    const { rng, faults, onFault } = this.#options;
    if (node.isUp) return;
    if (this.#mayCorruptDisk() && rng.chance(faults.rot)) {
      onFault({ fault: 'rot', nodes: [node.name], text: '' });
      node.corruptDisk();
    }
    onFault({ fault: 'restart', nodes: [node.name], text: '' });
    node.start(1 + faults.clockSpread * (2 * rng.fraction() - 1));
  }

  /** Whether a node's disk may be corrupted now. The cluster must be able to survive losing that node permanently. */
  #mayCorruptDisk(): boolean {
    const { clock, faults, nodes } = this.#options;
    const isRestart = clock.now() > 0 && !this.#isOver;
    const isSafe = nodes.length >= 3 && faults.membershipEveryMs === 0;
    return faults.rot > 0 && isRestart && isSafe && !nodes.some(({ isCorrupted }) => isCorrupted);
  }

  /** Schedules the restart of a node that is down for any reason. */
  startLater(node: SimulatedNode<Command, B>): void {
    const { clock, rng, faults } = this.#options;
    if (this.#isOver) clock.defer(() => this.startNode(node));
    else clock.after(rng.around(faults.downMs), () => this.startNode(node));
  }

  /** Runs `action` at random times, `everyMs` apart on average. */
  #repeat(everyMs: number, action: () => void): void {
    const { clock, rng } = this.#options;
    if (everyMs > 0) this.#cancels.push(repeatAtRandom(clock, rng, everyMs, action));
  }

  /** Alternates overloads and normal periods, aligned so that the last overload ends with the fault phase. */
  #alternateOverloads(faultyMs: number): void {
    const { clock, network, faults } = this.#options;
    const { capacity = 0, overloadMs = 0 } = faults;
    network.limit(capacity);
    if (overloadMs === 0) return;
    const begin = (periodsLeft: number): void => {
      this.#overload(periodsLeft % 2 === 1);
      const lengthMs = faultyMs - (periodsLeft - 1) * overloadMs - clock.now();
      if (periodsLeft > 1) clock.after(lengthMs, () => begin(periodsLeft - 1));
    };
    begin(Math.ceil(faultyMs / overloadMs));
  }

  #overload(isOn: boolean): void {
    if (isOn === this.#isOverloaded) return;
    this.#isOverloaded = isOn;
    const { faults } = this.#options;
    if (isOn) this.setCapacity('overload', faults.overloadCapacity ?? 0);
    else this.setCapacity('relief', faults.capacity ?? 0);
  }

  /** Begins or ends an overload: the network now carries this many messages per second. */
  setCapacity(fault: 'overload' | 'relief', capacity: number): void {
    const { network, onFault } = this.#options;
    network.limit(capacity);
    const text = `${capacity} messages a second`;
    onFault({ fault, nodes: this.#names, text });
  }

  #partition(): void {
    const { rng, network, onFault } = this.#options;
    if (this.#isPartitioned && rng.chance(0.5)) {
      this.#isPartitioned = false;
      network.heal();
      onFault({ fault: 'heal', nodes: [], text: '' });
      return;
    }
    const shape = rng.pick(allPartitionShapes);
    const grudge = randomPartition(shape, this.#names, rng);
    this.#isPartitioned = true;
    network.partition(grudge);
    onFault({
      fault: 'partition',
      nodes: this.#names.filter((name) => (grudge.get(name)?.size ?? 0) > 0),
      isolated: isolatedNodes(grudge, this.#names),
      text: describeGrudge(grudge, this.#names),
    });
  }

  #crash(): void {
    const { rng, faults, nodes, onFault } = this.#options;
    if (faults.massCrash > 0 && rng.chance(faults.massCrash)) {
      onFault({ fault: 'crashAll', nodes: this.#names, text: '' });
      for (const node of nodes) node.crash();
      return;
    }
    const node = rng.pick(nodes);
    onFault({ fault: 'crash', nodes: [node.name], text: '' });
    if (rng.chance(0.5)) node.crash();
    else node.crashAfter(rng.below(12));
  }

  #pause(): void {
    const { clock, rng, faults, nodes, onFault } = this.#options;
    const node = rng.pick(nodes);
    if (!node.isUp || node.isPaused) return;
    onFault({ fault: 'pause', nodes: [node.name], text: '' });
    node.pause();
    clock.after(rng.around(faults.pauseMs), () => {
      if (!node.isPaused) return;
      onFault({ fault: 'resume', nodes: [node.name], text: '' });
      node.resume();
    });
  }

  #changeMembership(): void {
    const { rng, onFault } = this.#options;
    const samples = this.#names.map((name) => ({ name, draw: rng.fraction() }));
    const voters = samples.filter(({ draw }) => draw < 0.6).map(({ name }) => name);
    const learners = samples.filter(({ draw }) => draw > 0.8).map(({ name }) => name);
    if (voters.length === 0) return;
    const others = learners.length === 0 ? '' : `, learners ${learners.join(' ')}`;
    onFault({
      fault: 'changeMembership',
      nodes: voters,
      text: `voters ${voters.join(' ')}${others}`,
    });
    for (const replica of this.#leaders()) {
      void replica.changeMembership(voters.map(asNodeId), learners.map(asNodeId));
    }
  }

  #transferLeadership(): void {
    const target = this.#options.rng.pick(this.#names);
    this.#options.onFault({ fault: 'transferLeadership', nodes: [target], text: `to ${target}` });
    for (const replica of this.#leaders()) void replica.transferLeadership(asNodeId(target));
  }

  /** Nodes that currently consider themselves leaders. */
  #leaders(): ReplicaControl[] {
    return this.#options.nodes.flatMap((node) => {
      const replica = node.view?.role.kind === 'leader' ? node.process?.replica : null;
      return replica === null || replica === undefined ? [] : [replica];
    });
  }
}
