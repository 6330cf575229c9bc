/**
 * Raft cores and a network under the test's full control: no tick or delivery happens automatically.
 *
 * The test also controls the disks. A node's writes wait until `sync` makes them
 * durable, unless the disk is instant (the default). A crash loses unsynced writes.
 */

import assert from 'node:assert/strict';
import { Disk } from '../../src/lab/simulate/scenario/disk.ts';
import { Driver } from '../../src/lab/simulate/scenario/driver.ts';
import {
  asLogIndex,
  asNodeId,
  asRequestId,
  asTerm,
  defaultSettings,
  type Effect,
  type Entry,
  type Input,
  type Message,
  membershipOf,
  type NodeId,
  type PreVoteResponse,
  Raft,
  type Settings,
  type VoteResponse,
} from '../../src/raft/index.ts';

export type Command = string;

/** Frequent heartbeats and short timeouts keep the tests short. */
export const testSettings: Settings = {
  ...defaultSettings,
  electionTimeoutTicks: { min: 10, max: 20 },
  heartbeatTicks: 2,
  quietTicks: 0,
};

export interface NodeOptions {
  readonly settings?: Settings;
  readonly seed?: number;
  readonly hardState?: { readonly term: number; readonly votedFor?: string };
  /** The term of each initial log entry, starting at index 1. */
  readonly log?: readonly number[];
  readonly instantDisk?: boolean;
  readonly learners?: readonly string[];
}

/** Entries with these terms; the command at index 7 of term 3 is "7@3". */
export function entriesOf(terms: readonly number[], firstIndex = 1): Entry<Command>[] {
  return terms.map((term, offset) => ({
    kind: 'command',
    index: asLogIndex(firstIndex + offset),
    term: asTerm(term),
    command: `${firstIndex + offset}@${term}`,
    bytes: 1,
  }));
}

/** One core, its simulated disk, and its recorded output. */
export class TestNode {
  readonly id: NodeId;
  readonly voters: readonly NodeId[];
  readonly settings: Settings;
  instantDisk: boolean;
  raft: Raft<Command>;
  /** The durable state, which survives a crash. */
  readonly durable: Disk;
  readonly #driver: Driver<Command>;
  /** All effects since the last `take`, in order. Messages that wait for a write appear once that write is synced. */
  readonly effects: Effect<Command>[] = [];
  /** Messages that this node has sent and that have not been delivered yet. */
  readonly outgoing: Message<Command>[] = [];
  /** The state machine's contents: every applied command, in order. */
  applied: { readonly index: number; readonly command: Command | null }[] = [];
  #nextRequestId = 1;
  #restarts = 0;
  readonly #seed: number;
  readonly #learners: readonly NodeId[];

  constructor(id: string, voters: readonly string[], options: NodeOptions = {}) {
    this.id = asNodeId(id);
    this.voters = voters.map(asNodeId);
    this.settings = options.settings ?? testSettings;
    this.instantDisk = options.instantDisk ?? true;
    this.#seed = options.seed ?? 1 + voters.indexOf(id);
    const { term, votedFor } = options.hardState ?? { term: 0 };
    const hardState = {
      currentTerm: asTerm(term),
      votedFor: votedFor === undefined ? null : asNodeId(votedFor),
    };
    this.durable = new Disk(hardState, entriesOf(options.log ?? []), null, () => {});
    this.#driver = new Driver({
      disk: this.durable,
      step: (input) => this.raft.step(input),
      drain: () => this.raft.drain(),
      // With an instant disk, writes become durable as soon as all effects of the drain have been executed.
      isInstant: (work) => work === 'readSnapshot' || (work === 'takeSnapshot' && this.instantDisk),
      send: (message) => {
        this.effects.push({ kind: 'send', message });
        this.outgoing.push(message);
      },
      onEffect: (effect) => this.#recordEffect(effect),
      snapshot: () => new TextEncoder().encode(JSON.stringify(this.applied)),
    });
    this.#learners = (options.learners ?? []).map(asNodeId);
    this.raft = this.#boot();
  }

  #boot(): Raft<Command> {
    return Raft.create<Command>({
      id: this.id,
      membership: membershipOf(this.voters, this.#learners),
      seed: this.#seed + 1000 * this.#restarts,
      settings: this.settings,
      hardState: this.durable.hardState,
      snapshot: this.durable.snapshot?.meta ?? null,
      entries: this.durable.entries,
    });
  }

  /** Discards all state that is not on disk, and restarts. */
  crash(): void {
    this.#restarts++;
    this.outgoing.length = 0;
    this.effects.length = 0;
    this.durable.restart();
    this.applied = this.#appliedFromSnapshot();
    this.raft = this.#boot();
  }

  step(...inputs: Input<Command>[]): void {
    for (const input of inputs) this.raft.step(input);
    this.drain();
  }

  tick(count = 1): void {
    for (let i = 0; i < count; i++) this.step({ kind: 'tick' });
  }

  /** Ticks until the node starts a pre-vote or an election. */
  timeOut(): void {
    const { max } = this.settings.electionTimeoutTicks;
    for (let i = 0; i < max && this.role !== 'preCandidate' && this.role !== 'candidate'; i++) {
      this.tick();
    }
    assert.notEqual(this.role, 'follower', 'an election timeout passed without a campaign');
  }

  receive(message: Message<Command>): void {
    this.step({ kind: 'receive', message });
  }

  propose(command: Command, bytes = 1): number {
    const requestId = this.#nextRequestId++;
    this.step({ kind: 'propose', requestId: asRequestId(requestId), command, bytes });
    return requestId;
  }

  read(): number {
    const requestId = this.#nextRequestId++;
    this.step({ kind: 'read', requestId: asRequestId(requestId), consistency: 'linearizable' });
    return requestId;
  }

  changeMembership(voters: readonly string[], learners: readonly string[] = []): number {
    const requestId = this.#nextRequestId++;
    this.step({
      kind: 'changeMembership',
      requestId: asRequestId(requestId),
      voters: voters.map(asNodeId),
      learners: learners.map(asNodeId),
    });
    return requestId;
  }

  transfer(target: string | null): number {
    const requestId = this.#nextRequestId++;
    this.step({
      kind: 'transferLeadership',
      requestId: asRequestId(requestId),
      target: target === null ? null : asNodeId(target),
    });
    return requestId;
  }

  drain(): void {
    for (let round = 0; this.#driver.drainOnce(); round++) {
      assert.ok(round < 10_000, `${this.id} keeps producing effects without new input`);
      while (this.instantDisk && this.durable.pending.length > 0) this.#driver.sync();
    }
  }

  #recordEffect(effect: Effect<Command>): void {
    this.effects.push(effect);
    if (effect.kind === 'apply') {
      for (const entry of effect.entries) {
        assert.equal(
          entry.index,
          (this.applied.at(-1)?.index ?? 0) + 1,
          'entries are applied in order',
        );
        const command = entry.kind === 'command' ? entry.command : null;
        this.applied.push({ index: entry.index, command });
      }
      assert.ok(effect.entries.length > 0, 'an apply effect has entries');
    }
    if (effect.kind === 'restore') {
      assert.deepEqual(
        this.durable.snapshot?.meta,
        effect.snapshot,
        'only a durable snapshot is restored',
      );
      this.applied = this.#appliedFromSnapshot();
    }
  }

  #appliedFromSnapshot(): typeof this.applied {
    const { snapshot } = this.durable;
    return snapshot === null ? [] : JSON.parse(new TextDecoder().decode(snapshot.data));
  }

  /** Makes the oldest pending disk writes durable. */
  sync(count: number = Number.POSITIVE_INFINITY): void {
    for (let i = 0; i < count && this.durable.pending.length > 0; i++) this.#driver.sync();
    this.drain();
  }

  get role(): string {
    return this.raft.status().role;
  }

  get term(): number {
    return this.raft.status().currentTerm;
  }

  get commitIndex(): number {
    return this.raft.status().commitIndex;
  }

  /** The term of each log entry, starting at index 1. */
  get log(): number[] {
    return this.raft.save().log.entries.map((entry) => entry.term);
  }

  /** Returns the effects of one kind since the last call, and clears the recorded effects of all kinds. */
  take<K extends Effect<Command>['kind']>(kind: K): Extract<Effect<Command>, { kind: K }>[] {
    const all = this.effects.splice(0);
    return all.filter((effect): effect is Extract<Effect<Command>, { kind: K }> => {
      return effect.kind === kind;
    });
  }

  /** Returns the messages of one kind sent since the last call, and discards all undelivered messages. */
  takeSent<K extends Message<Command>['kind']>(kind: K): Extract<Message<Command>, { kind: K }>[] {
    const all = this.outgoing.splice(0);
    return all.filter((message): message is Extract<Message<Command>, { kind: K }> => {
      return message.kind === kind;
    });
  }
}

/** Nodes with a network between them that delivers in order, except where links are cut. */
export class TestCluster {
  readonly nodes: readonly TestNode[];
  /** Cut links, as "from>to". */
  readonly #cut = new Set<string>();

  constructor(nodes: readonly TestNode[]) {
    this.nodes = nodes;
  }

  static of(ids: readonly string[], options: NodeOptions = {}): TestCluster {
    return new TestCluster(ids.map((id) => new TestNode(id, ids, options)));
  }

  node(id: string): TestNode {
    const node = this.nodes.find((candidate) => candidate.id === id);
    assert.ok(node !== undefined, `node ${id} not found`);
    return node;
  }

  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
  }

  isolate(id: string): void {
    for (const other of this.nodes) {
      if (other.id === id) continue;
      this.cut(id, other.id);
      this.cut(other.id, id);
    }
  }

  heal(): void {
    this.#cut.clear();
  }

  /** Delivers the messages currently in flight, but not those sent in response. */
  deliverRound(): number {
    const messages = this.nodes.flatMap((node) => node.outgoing.splice(0));
    for (const message of messages) {
      if (this.#cut.has(`${message.from}>${message.to}`)) continue;
      this.node(message.to).receive(message);
    }
    return messages.length;
  }

  /** Delivers messages until none is in flight. */
  settle(): void {
    for (let round = 0; this.deliverRound() > 0; round++) {
      assert.ok(round < 1000, 'messages are still in flight after 1000 rounds');
    }
  }

  /** Delivers messages round by round until the condition holds. */
  deliverUntil(condition: () => boolean): void {
    for (let round = 0; !condition(); round++) {
      assert.ok(round < 1000, 'the condition is still false after 1000 rounds');
      this.deliverRound();
    }
  }

  /** Ticks all nodes, delivering all messages within each tick. */
  run(ticks: number): void {
    for (let i = 0; i < ticks; i++) {
      for (const node of this.nodes) node.tick();
      this.settle();
    }
  }

  /** Elects the given node by letting its election timeout expire first. */
  elect(id: string): TestNode {
    const node = this.node(id);
    node.timeOut();
    this.settle();
    assert.equal(node.role, 'leader', `${id} did not win the election`);
    return node;
  }

  get leaders(): readonly TestNode[] {
    return this.nodes.filter((node) => node.role === 'leader');
  }
}

/** Defaults for message fields that most tests ignore. */
const defaults = {
  voteRequest: { isTransfer: false },
  appendRequest: { electionTicks: testSettings.electionTimeoutTicks.min },
  heartbeatRequest: { electionTicks: testSettings.electionTimeoutTicks.min },
  heartbeatResponse: { priority: 0 },
};

type DefaultedField = 'from' | 'to' | 'isTransfer' | 'electionTicks' | 'priority';

/** Builds a message, filling in the envelope and the default fields. */
export function message<M extends Message<Command>>(
  from: string,
  to: string,
  fields: Omit<M, DefaultedField> & Partial<M>,
): M {
  const kind: string = fields.kind;
  const kindDefaults = Object.entries(defaults).find(([name]) => name === kind)?.[1] ?? {};
  return { from: asNodeId(from), to: asNodeId(to), ...kindDefaults, ...fields } as M;
}

/** The node times out, and the others grant it their pre-votes. */
export function winPreVote(node: TestNode): void {
  node.timeOut();
  const { round } = node.takeSent('preVoteRequest')[0] ?? { round: 0 };
  for (const voter of node.voters) {
    if (voter === node.id || node.role === 'candidate') continue;
    node.receive(
      message<PreVoteResponse>(voter, node.id, {
        kind: 'preVoteResponse',
        term: asTerm(node.term),
        round,
        granted: true,
      }),
    );
  }
  assert.equal(node.role, 'candidate');
}

/** Makes the node leader by expiring its election timeout and delivering votes from peers with identical logs. */
export function winElection(node: TestNode): void {
  winPreVote(node);
  for (const voter of node.voters) {
    if (voter === node.id || node.role === 'leader') continue;
    node.receive(
      message<VoteResponse>(voter, node.id, {
        kind: 'voteResponse',
        term: asTerm(node.term),
        granted: true,
        lastLogIndex: asLogIndex(node.log.length),
        lastLogTerm: asTerm(node.log.at(-1) ?? 0),
      }),
    );
  }
  assert.equal(node.role, 'leader');
}
