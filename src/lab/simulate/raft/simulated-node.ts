/**
 * A simulated node: a sequence of incarnations on one disk. It can be started, paused, resumed and crashed. A crash may
 * happen between any two externally visible actions: sending a message, writing to disk, or applying a command.
 */

import type { LogStore } from '../../../persistence/log-store.ts';
import type { RaftView } from '../../../raft/index.ts';
import type { Clock, Observer } from '../../../replica/index.ts';
import type { AnyBody, NetworkMessage } from '../../ground/network/maelstrom-network.ts';
import { NodeClock } from '../../ground/time/node-clock.ts';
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
  onFault(name: string, rule: string, detail: string): void;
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

interface Life<B extends AnyBody> {
  readonly clock: NodeClock;
  process: NodeProcess<B> | null;
  view: RaftView | null;
  /** The number of actions until its crash. */
  actionsLeft: number;
}

export class SimulatedNode<Command, B extends AnyBody> {
  readonly name: string;
  readonly openRequests: OpenRequests = new OpenRequests();
  readonly #options: SimulatedNodeOptions<Command, B>;
  #life: Life<B> | null = null;
  #lives = 0;

  constructor(options: SimulatedNodeOptions<Command, B>) {
    this.name = options.name;
    this.#options = options;
  }

  get isUp(): boolean {
    return this.#life !== null;
  }

  get isPaused(): boolean {
    return this.#life?.clock.isPaused ?? false;
  }

  get process(): NodeProcess<B> | null {
    return this.#life?.process ?? null;
  }

  /** The state of the core, or null while the node is down or starting. */
  get view(): RaftView | null {
    return this.#life?.view ?? null;
  }

  /** Replaces the fault settings of the node's disk. */
  set disk(faults: FileFaults) {
    this.#options.store.setFaults(faults);
  }

  rotDisk(): void {
    this.#options.store.rot();
  }

  /** Whether its disk is corrupted, so that no other node may rely on it. */
  get isRotten(): boolean {
    return this.#options.store.isRotten;
  }

  /** Whether it has detected that its disk is corrupted, and will not start again. */
  get isLost(): boolean {
    return this.#options.store.isLost;
  }

  /** @param rate the rate of its clock in this incarnation */
  start(rate: number): void {
    if (this.#life !== null) return;
    const { name, nodes, plan, clock, start } = this.#options;
    const life: Life<B> = {
      clock: new NodeClock({ clock, rate, deferMs: plan.faults.deferMs }),
      process: null,
      view: null,
      actionsLeft: Number.POSITIVE_INFINITY,
    };
    this.#life = life;
    life.process = start({
      name,
      nodes,
      plan,
      // Uses the same seed as a scenario, so that the run can be converted to a script.
      seed: 100 * plan.seed + 1 + 1000 * this.#lives++,
      clock: life.clock,
      store: this.#storeOf(life),
      observer: this.#observerOf(life),
      onApplied: (ordinal, command, result) => {
        if (this.#acts(life)) this.#options.listener.onApplied(name, ordinal, command, result);
      },
      onFault: (rule, detail) => {
        if (this.#life === life) this.#options.listener.onFault(name, rule, detail);
      },
      send: (message) => {
        if (this.#acts(life)) this.#options.send(message);
      },
    });
  }

  receive(message: NetworkMessage<B>): void {
    const life = this.#life;
    if (life?.clock.isPaused) life.clock.perform(() => life.process?.receive(message));
    else life?.process?.receive(message);
  }

  pause(): void {
    this.#life?.clock.pause();
  }

  resume(): void {
    this.#life?.clock.resume();
  }

  /** Schedules a crash after this many more actions, possibly in the middle of a step. */
  doom(actions: number): void {
    if (this.#life !== null) this.#life.actionsLeft = actions;
  }

  crash(): void {
    const life = this.#life;
    if (life === null) return;
    this.#life = null;
    life.clock.end();
    this.openRequests.forget();
    life.process?.replica?.stop();
    this.#options.store.crash();
    this.#options.listener.onCrashed(this.name);
  }

  /** Returns whether the incarnation may perform another action. Crashes the node if a scheduled crash is due. */
  #acts(life: Life<B>): boolean {
    if (this.#life !== life) return false;
    if (life.actionsLeft-- > 0) return true;
    this.crash();
    return false;
  }

  #storeOf(life: Life<B>): LogStore<Command> {
    const { store } = this.#options;
    return {
      load: () => store.load(() => this.#acts(life)),
      write: (write, done) => {
        if (this.#acts(life)) store.write(write, done);
      },
      saveSnapshot: (meta, data, done) => {
        if (this.#acts(life)) store.saveSnapshot(meta, data, done);
      },
      readSnapshot: (index, offset, maxBytes, done) => {
        if (this.#life === life) store.readSnapshot(index, offset, maxBytes, done);
      },
      compact: (index) => {
        if (this.#acts(life)) store.compact(index);
      },
    };
  }

  /**
   * Forwards events to the listener, except those of earlier incarnations. (A halted replica takes no
   * steps.)
   */
  #observerOf(life: Life<B>): Observer {
    const observer = this.#options.listener.observer(this.name);
    return {
      ...observer,
      onLoaded: (core, beginning) => {
        if (this.#life !== life) return;
        life.view = core;
        observer.onLoaded?.(core, beginning);
      },
      onSent: (message) => {
        if (this.#life === life) observer.onSent?.(message);
      },
      onHalted: (reason, during) => {
        if (this.#life === life) observer.onHalted?.(reason, during);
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

  /** Returns false when the answered request is not open. */
  answered({ dest, body: { in_reply_to: id } }: NetworkMessage<AnyBody>): boolean {
    if (id === undefined) return true;
    const at = this.#open.findIndex(({ src, body }) => src === dest && body.msg_id === id);
    if (at !== -1) this.#open.splice(at, 1);
    return at !== -1;
  }

  /** Discards all open requests, after a crash. */
  forget(): void {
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
  const { clock, random, faults, witness } = options;
  if (faults.files === 1) return new SimulatedFileStore(options);
  return new SimulatedLogStore(clock, random, faults, witness);
}
