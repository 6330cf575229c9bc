/**
 * A simulated node: a sequence of incarnations on one disk. It can be started, paused, resumed and crashed. A crash may
 * happen between any two externally visible actions: sending a message, writing to disk, or applying a command.
 */

import type { LogStore } from '../../../persistence/log-store.ts';
import type { RaftView } from '../../../raft/index.ts';
import type { Clock, Observer } from '../../../replica/index.ts';
import type { AnyBody, NetworkMessage } from '../../model/network/maelstrom-network.ts';
import { NodeClock } from '../../model/time/node-clock.ts';
import type { Faults } from './faults.ts';
import type { FileFaults, NodeLogStore } from './node-log-store.ts';
import type { Plan } from './plan.ts';
import { SimulatedFileStore, type SimulatedFileStoreOptions } from './simulated-file-store.ts';
import { SimulatedLogStore } from './simulated-log-store.ts';
import type { NodeContext, NodeProcess } from './system.ts';

/** Receives the events of a node while it is alive. */
export interface NodeListener {
  observer(name: string): Observer;
  onApplied(name: string, ordinal: number, command: unknown, result: unknown): void;
  onViolation(name: string, rule: string, detail: string): void;
  onCrashed(name: string): void;
}

export interface SimulatedNodeOptions<Command, B extends AnyBody> {
  readonly name: string;
  readonly nodes: readonly string[];
  readonly plan: Plan;
  readonly clock: Clock;
  readonly store: NodeLogStore<Command>;
  readonly listener: NodeListener;
  readonly start: (context: NodeContext<Command, B>) => NodeProcess<B>;
  readonly send: (message: NetworkMessage<B>) => void;
}

interface Incarnation<B extends AnyBody> {
  readonly clock: NodeClock;
  process: NodeProcess<B> | null;
  view: RaftView | null;
  /** How many more actions (sends, disk writes or applied commands) the node performs before it crashes. */
  actionsLeft: number;
}

export class SimulatedNode<Command, B extends AnyBody> {
  readonly name: string;
  readonly openRequests: OpenRequests = new OpenRequests();
  readonly #options: SimulatedNodeOptions<Command, B>;
  #incarnation: Incarnation<B> | null = null;
  #incarnationCount = 0;

  constructor(options: SimulatedNodeOptions<Command, B>) {
    this.name = options.name;
    this.#options = options;
  }

  get isUp(): boolean {
    return this.#incarnation !== null;
  }

  get isPaused(): boolean {
    return this.#incarnation?.clock.isPaused ?? false;
  }

  get process(): NodeProcess<B> | null {
    return this.#incarnation?.process ?? null;
  }

  /** The state of the core, or null while the node is down or starting. */
  get view(): RaftView | null {
    return this.#incarnation?.view ?? null;
  }

  /** Replaces the fault settings of the node's disk. */
  set disk(faults: FileFaults) {
    this.#options.store.setFaults(faults);
  }

  corruptDisk(): void {
    this.#options.store.corrupt();
  }

  /** Whether the node's disk has been corrupted, in which case the cluster cannot rely on this node. */
  get isCorrupted(): boolean {
    return this.#options.store.isCorrupted;
  }

  /** Whether the node has detected that its disk is corrupted, and will not start again. */
  get isLost(): boolean {
    return this.#options.store.isLost;
  }

  /** Starts the node, unless it is running. `rate` is the speed of its clock, where 1 is exact. */
  start(rate: number): void {
    if (this.#incarnation !== null) return;
    const { name, nodes, plan, clock, start } = this.#options;
    const incarnation: Incarnation<B> = {
      clock: new NodeClock({ clock, rate, deferMs: plan.faults.deferMs }),
      process: null,
      view: null,
      actionsLeft: Number.POSITIVE_INFINITY,
    };
    this.#incarnation = incarnation;
    incarnation.process = start({
      name,
      nodes,
      plan,
      // Derive the node's seed as the scenario runner does, so that a scenario script can reproduce this run.
      seed: 100 * plan.seed + 1 + 1000 * this.#incarnationCount++,
      clock: incarnation.clock,
      store: this.#storeOf(incarnation),
      observer: this.#observerOf(incarnation),
      onApplied: (ordinal, command, result) => {
        if (this.#mayAct(incarnation))
          this.#options.listener.onApplied(name, ordinal, command, result);
      },
      onViolation: (rule, detail) => {
        if (this.#incarnation === incarnation)
          this.#options.listener.onViolation(name, rule, detail);
      },
      send: (message) => {
        if (this.#mayAct(incarnation)) this.#options.send(message);
      },
    });
  }

  receive(message: NetworkMessage<B>): void {
    const incarnation = this.#incarnation;
    if (incarnation?.clock.isPaused)
      incarnation.clock.perform(() => incarnation.process?.receive(message));
    else incarnation?.process?.receive(message);
  }

  pause(): void {
    this.#incarnation?.clock.pause();
  }

  resume(): void {
    this.#incarnation?.clock.resume();
  }

  /**
   * Schedules a crash after this many more actions (sends, disk writes or applied commands), possibly in the middle of
   * a step.
   */
  crashAfter(actions: number): void {
    if (this.#incarnation !== null) this.#incarnation.actionsLeft = actions;
  }

  crash(): void {
    const incarnation = this.#incarnation;
    if (incarnation === null) return;
    this.#incarnation = null;
    incarnation.clock.end();
    this.openRequests.clear();
    incarnation.process?.replica?.stop();
    this.#options.store.crash();
    this.#options.listener.onCrashed(this.name);
  }

  /** Returns whether the incarnation may perform another action. Crashes the node if a scheduled crash is due. */
  #mayAct(incarnation: Incarnation<B>): boolean {
    if (this.#incarnation !== incarnation) return false;
    if (incarnation.actionsLeft-- > 0) return true;
    this.crash();
    return false;
  }

  #storeOf(incarnation: Incarnation<B>): LogStore<Command> {
    const { store } = this.#options;
    return {
      load: () => store.load(() => this.#mayAct(incarnation)),
      write: (write, done) => {
        if (this.#mayAct(incarnation)) store.write(write, done);
      },
      saveSnapshot: (meta, data, done) => {
        if (this.#mayAct(incarnation)) store.saveSnapshot(meta, data, done);
      },
      readSnapshot: (index, offset, maxBytes, done) => {
        if (this.#incarnation === incarnation) store.readSnapshot(index, offset, maxBytes, done);
      },
      compact: (index) => {
        if (this.#mayAct(incarnation)) store.compact(index);
      },
    };
  }

  /**
   * Creates an observer that drops events once this incarnation has crashed. Step events need no such filter, because a
   * stopped replica takes no steps.
   */
  #observerOf(incarnation: Incarnation<B>): Observer {
    const observer = this.#options.listener.observer(this.name);
    return {
      ...observer,
      onLoaded: (core, beginning) => {
        if (this.#incarnation !== incarnation) return;
        incarnation.view = core;
        observer.onLoaded?.(core, beginning);
      },
      onSent: (message) => {
        if (this.#incarnation === incarnation) observer.onSent?.(message);
      },
      onHalted: (reason, during) => {
        if (this.#incarnation === incarnation) observer.onHalted?.(reason, during);
      },
    };
  }
}

/** The client requests that a node's current incarnation has received but not yet answered. */
class OpenRequests {
  readonly #open: NetworkMessage<AnyBody>[] = [];

  get size(): number {
    return this.#open.length;
  }

  received(request: NetworkMessage<AnyBody>): void {
    if (request.body.msg_id !== undefined) this.#open.push(request);
  }

  /** Removes the request that this reply answers. Returns false if no such request is pending. */
  answered({ dest, body: { in_reply_to: id } }: NetworkMessage<AnyBody>): boolean {
    if (id === undefined) return true;
    const at = this.#open.findIndex(({ src, body }) => src === dest && body.msg_id === id);
    if (at !== -1) this.#open.splice(at, 1);
    return at !== -1;
  }

  /** Discards all open requests, after a crash. */
  clear(): void {
    this.#open.length = 0;
  }
}

interface CreateNodeStoreOptions<Command> extends SimulatedFileStoreOptions<Command> {
  readonly faults: Faults;
}

/** Creates the store of a node: a file store on a simulated disk, or a simple simulated store. */
export function createNodeStore<Command>(
  options: CreateNodeStoreOptions<Command>,
): NodeLogStore<Command> {
  const { clock, rng, faults, observer } = options;
  if (faults.files === 1) return new SimulatedFileStore(options);
  return new SimulatedLogStore(clock, rng, faults, observer);
}
