/**
 * Runs a small Raft cluster with a random, unreliable network and slow disks. The specification is the only check, so a
 * run passes if it does not throw.
 */

import {
  Specification,
  type SpecificationOptions,
} from '../../../../src/lab/check/specification/specification.ts';
import {
  asNodeId,
  createRandom,
  defaultSettings,
  type Message,
  nextFraction,
  nextInteger,
  type Random,
} from '../../../../src/raft/index.ts';
import { CheckedNode, type Command } from './checked-node.ts';

/** Copies a message, as serialization would. */
export function copyOf<T>(message: T & Message<Command>): T {
  if (message.kind === 'snapshotRequest') return structuredClone(message);
  return JSON.parse(JSON.stringify(message));
}

export interface WorldOptions {
  /** Creates the specification. Tests override this to tamper with its input. */
  readonly createSpecification?: (options: SpecificationOptions) => Specification;
  /** Modifies a message before the network delivers it. */
  readonly alter?: (message: Message<Command>, random: Random) => Message<Command>;
}

export class World {
  readonly random: Random;
  readonly specification: Specification;
  readonly nodes: readonly CheckedNode[];
  readonly inFlight: Message<Command>[] = [];
  /** Messages with a long delay. */
  readonly #delayed: Message<Command>[] = [];
  readonly #cut = new Set<string>();
  readonly #rates: { readonly [fault: string]: number };
  readonly #isLockstep: boolean;
  readonly #alter: NonNullable<WorldOptions['alter']>;

  constructor(seed: number, options: WorldOptions = {}) {
    this.random = createRandom(seed);
    const ids = Array.from({ length: nextInteger(this.random, 1, 6) }, (_, i) => `n${i + 1}`);
    const voters = this.chance(0.7) ? ids : ids.slice(0, nextInteger(this.random, 1, ids.length));
    this.#isLockstep = this.chance(0.3);
    const settings = {
      ...defaultSettings,
      electionTimeoutTicks: { min: 10, max: 20 },
      heartbeatTicks: 2,
      quietTicks: this.chance(0.5) ? 0 : 10,
      leaseReads: this.chance(0.5),
      snapshotEntries: this.chance(0.5) ? nextInteger(this.random, 2, 10) : 100_000,
      trailingEntries: nextInteger(this.random, 0, 3),
      maxSnapshotChunkBytes: nextInteger(this.random, 20, 500),
      maxAppendEntries: nextInteger(this.random, 1, 5),
      maxInflightAppends: nextInteger(this.random, 1, 5),
    };
    const doClocksAgree = this.#isLockstep;
    const {
      createSpecification = (specificationOptions) => new Specification(specificationOptions),
    } = options;
    this.#alter = options.alter ?? ((message) => message);
    this.specification = createSpecification({ nodes: ids, voters, doClocksAgree, leaseTicks: 10 });
    this.nodes = ids.map((id, i) => {
      const nodeSettings = { ...settings, priority: this.chance(0.8) ? 0 : 1 };
      const { specification } = this;
      return new CheckedNode({
        id,
        voters,
        settings: nodeSettings,
        seed: seed * 10 + i,
        specification,
      });
    });
    this.#rates = {
      loss: this.randomRate(0.3),
      delay: this.randomRate(0.3),
      duplication: this.randomRate(0.3),
      crash: this.randomRate(0.02),
      partition: this.randomRate(0.03),
      membership: this.randomRate(0.04),
      transfer: this.randomRate(0.04),
      unreachable: this.randomRate(0.05),
      storageFailure: this.randomRate(0.003),
      requests: 0.2 + nextFraction(this.random) / 2,
      delivery: 0.2 + nextFraction(this.random) * 0.8,
      sync: this.chance(0.4) ? 1 : 0.1 + nextFraction(this.random) / 2,
      // How often a node's effects are drained. Several inputs may accumulate in between.
      drain: this.chance(0.4) ? 1 : 0.2 + nextFraction(this.random) / 2,
    };
  }

  randomRate(max: number): number {
    return this.chance(0.4) ? 0 : nextFraction(this.random) * max;
  }

  chance(probability: number): boolean {
    return nextFraction(this.random) < probability;
  }

  #happens(fault: string): boolean {
    return this.chance(this.#rates[fault] ?? 0);
  }

  pick<T>(items: readonly T[]): T {
    const item = items[nextInteger(this.random, 0, items.length)];
    if (item === undefined) throw new Error('nothing to pick from');
    return item;
  }

  run(rounds: number): void {
    for (let round = 0; round < rounds; round++) this.#round();
  }

  #round(): void {
    for (const node of this.nodes) {
      if (this.#isLockstep || this.chance(0.5)) node.step({ kind: 'tick' });
      if (this.#happens('sync')) node.sync();
      if (this.chance(0.3)) node.save();
      if (this.#happens('storageFailure')) node.failStorage();
      if (this.#happens('crash') || (node.hasFailed && this.chance(0.1))) this.#crash(node);
    }
    if (this.#happens('partition')) this.#partition();
    if (this.#happens('requests')) this.#sendRequest(this.pick(this.nodes));
    for (const leader of this.nodes) {
      if (leader.role !== 'leader') continue;
      if (this.#happens('requests')) this.#sendRequest(leader);
      if (this.#happens('membership')) this.#changeMembership(leader);
      if (this.#happens('transfer')) this.#transfer(leader);
      if (this.#happens('unreachable')) {
        leader.step({ kind: 'peerUnreachable', peer: asNodeId(this.pick(this.nodes).id) });
      }
    }
    const deliveries = this.inFlight.length;
    for (let i = 0; i < deliveries; i++) if (this.#happens('delivery')) this.#deliver();
    if (this.#delayed.length > 0 && this.chance(0.5))
      this.#receive(this.#takeRandom(this.#delayed));
    for (const node of this.nodes) {
      if (this.#happens('drain')) node.drain();
      for (const message of node.outgoing.splice(0)) this.inFlight.push(message);
    }
    this.inFlight.splice(0, this.inFlight.length - 200);
  }

  #crash(node: CheckedNode): void {
    const done = nextInteger(this.random, 0, node.durable.pending.length + 1);
    node.crash(done, this.chance(0.5) ? 0 : 1);
  }

  #partition(): void {
    const wasCut = this.#cut.size > 0;
    this.#cut.clear();
    if (wasCut && this.chance(0.5)) return;
    for (const { id: from } of this.nodes) {
      for (const { id: to } of this.nodes) if (this.chance(0.4)) this.#cut.add(`${from}>${to}`);
    }
  }

  #sendRequest(node: CheckedNode): void {
    const requestId = node.requestId();
    if (this.chance(0.6)) {
      const command = { key: 'k', value: nextInteger(this.random, 0, 1000) };
      node.step({ kind: 'propose', requestId, command, bytes: 1 });
    } else {
      const consistency = this.chance(0.5) ? 'linearizable' : 'linearizableByLease';
      node.step({ kind: 'read', requestId, consistency });
    }
  }

  #changeMembership(leader: CheckedNode): void {
    const choices = this.nodes.map(({ id }) => ({ id: asNodeId(id), draw: this.chance(0.6) }));
    const voters = choices.filter(({ draw: randomRate }) => randomRate).map(({ id }) => id);
    const learners = choices
      .filter(({ draw: randomRate }) => !randomRate && this.chance(0.5))
      .map(({ id }) => id);
    if (voters.length === 0) return;
    leader.step({ kind: 'changeMembership', requestId: leader.requestId(), voters, learners });
  }

  #transfer(leader: CheckedNode): void {
    const target = asNodeId(this.pick(this.nodes).id);
    leader.step({ kind: 'transferLeadership', requestId: leader.requestId(), target });
  }

  #deliver(): void {
    if (this.inFlight.length === 0) return;
    const message = this.#happens('duplication')
      ? this.pick(this.inFlight)
      : this.#takeRandom(this.inFlight);
    if (this.#happens('loss')) return;
    if (this.#happens('delay')) this.#delayed.push(message);
    else if (!this.#cut.has(`${message.from}>${message.to}`)) this.#receive(message);
  }

  #takeRandom(messages: Message<Command>[]): Message<Command> {
    const message = this.pick(messages);
    messages.splice(messages.indexOf(message), 1);
    return message;
  }

  #receive(message: Message<Command>): void {
    const node = this.nodes.find(({ id }) => id === message.to);
    node?.step({ kind: 'receive', message: this.#alter(copyOf(message), this.random) });
  }

  count(kind: string): number {
    return this.nodes.reduce((sum, { counts }) => sum + (counts.get(kind) ?? 0), 0);
  }
}
