/** A cluster that a script controls completely: cores, disks, and the network between them. */

import {
  asNodeId,
  defaultSettings,
  type Message,
  membershipOf,
  type NodeId,
  type Settings,
} from '../../../raft/index.ts';
import { ScenarioChecker } from './checker.ts';
import { Journal } from './events.ts';
import { SnapshotContents } from './machine.ts';
import { MessagesInFlight } from './messages-in-flight.ts';
import { maxLoopIterations, ScenarioNode } from './node.ts';
import type { Command } from './notation.ts';
import type { ScenarioRecorder } from './recorder.ts';
import { Requests } from './requests.ts';
import { SafetyChecker } from './safety.ts';
import { ensure } from './script-error.ts';

/** The default Raft settings of scenarios. The timeouts are low, so that scripts need few ticks. */
export const scenarioSettings: Settings = {
  ...defaultSettings,
  electionTimeoutTicks: { min: 10, max: 20 },
  heartbeatTicks: 2,
  quietTicks: 0,
};

export interface ClusterOptions {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** Nodes that are not members. */
  readonly outside: readonly string[];
  readonly settings: Settings;
  readonly seed: number;
}

export class World {
  readonly journal: Journal;
  /** Receives all events when a trace is wanted. */
  readonly recorder: ScenarioRecorder | null;
  network: MessagesInFlight = new MessagesInFlight();
  requests: Requests = new Requests();
  safety: SafetyChecker = new SafetyChecker();
  checker: ScenarioChecker = new ScenarioChecker([]);
  settings: Settings = scenarioSettings;
  #nodes: readonly ScenarioNode[] = [];
  /** The position in `network.sent` at which `expect count` starts counting. Set by the `mark` command. */
  countFrom = 0;

  constructor(recorder: ScenarioRecorder | null = null) {
    this.recorder = recorder;
    this.journal = new Journal((what) => recorder?.recordEvent(what));
  }

  /** Replaces the cluster by a new one. */
  create({ voters, learners, outside, settings, seed }: ClusterOptions): void {
    this.recorder?.created();
    this.network = new MessagesInFlight();
    this.requests = new Requests();
    this.safety = new SafetyChecker();
    const ids = [...voters, ...learners, ...outside];
    this.checker = new ScenarioChecker(ids, voters, learners, this.recorder);
    this.settings = settings;
    this.countFrom = 0;
    const environment = {
      journal: this.journal,
      requests: this.requests,
      checker: this.checker,
      contents: new SnapshotContents(),
      membership: membershipOf(voters.map(asNodeId), learners.map(asNodeId)),
      settings,
      send: (message: Message<Command>) => this.network.send(message),
    };
    this.#nodes = ids.map(
      (id, at) => new ScenarioNode(asNodeId(id), 100 * seed + 1 + at, environment),
    );
  }

  get nodes(): readonly ScenarioNode[] {
    ensure(this.#nodes.length > 0, 'no cluster has been created: begin with "cluster n1 n2 n3"');
    return this.#nodes;
  }

  /** Reports any safety violation between two nodes to the checker. */
  checkSafety(): void {
    const contradiction = this.safety.check(this.#nodes);
    if (contradiction !== null) this.checker.reportSafetyViolation(contradiction);
  }

  get ids(): readonly NodeId[] {
    return this.nodes.map(({ id }) => id);
  }

  isNode(id: string | undefined): boolean {
    return this.#nodes.some((node) => node.id === id);
  }

  node(id: string): ScenarioNode {
    const node = this.nodes.find((candidate) => candidate.id === id);
    ensure(node !== undefined, `unknown node "${id}"; known: ${this.ids.join(' ')}`);
    return node;
  }

  get running(): readonly ScenarioNode[] {
    return this.nodes.filter(({ isUp }) => isUp);
  }

  /** Delivers a message in flight to its receiver, unless its link is cut. */
  deliver(message: Message<Command>): void {
    this.network.remove(message);
    this.deliverCopy(message);
  }

  /** Delivers a deep copy of the message, so that sender and receiver share no objects, as on a real network. */
  deliverCopy(message: Message<Command>): void {
    const { from, to } = message;
    const receiver = this.nodes.find(({ id }) => id === to);
    if (this.network.isCut(from, to)) this.#lose(message, 'the link is cut');
    else if (receiver === undefined) this.#lose(message, `there is no ${to}`);
    else if (!receiver.isUp) this.#lose(message, `${to} is down`);
    else {
      this.journal.recordNested({ kind: 'delivered', message }, () => {
        receiver.step({ kind: 'receive', message: structuredClone(message) });
      });
    }
  }

  #lose(message: Message<Command>, why: string): void {
    this.journal.record({ kind: 'lost', message, why });
  }

  /** Delivers the messages that match `isSelected`, including new ones, until only those blocked by `hold` remain. */
  settle(isSelected: (message: Message<Command>) => boolean = () => true): void {
    let delivered = 0;
    for (;;) {
      const messages = this.network.findDeliverable().filter(isSelected);
      if (messages.length === 0) return;
      for (const message of messages) {
        ensure(
          ++delivered < maxLoopIterations,
          'the cluster is in an infinite loop: it keeps sending messages',
        );
        this.deliver(message);
      }
    }
  }
}
