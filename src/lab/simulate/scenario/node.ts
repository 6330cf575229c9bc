/** A node of a scenario: one core with its disk and its state machine. */

import type { StoreWrite } from '../../../persistence/log-store.ts';
import {
  asNodeId,
  asTerm,
  type Effect,
  type Entry,
  type HardState,
  type Input,
  type Membership,
  type Message,
  type NodeId,
  Raft,
  type RaftStatus,
  type Settings,
} from '../../../raft/index.ts';
import { isSameValue } from '../../check/invariants/same-value.ts';
import type { ScenarioChecker } from './checker.ts';
import { Disk } from './disk.ts';
import { Driver, type StoredSnapshot } from './driver.ts';
import type { Journal } from './events.ts';
import { type InitialState, snapshotOf } from './initial-state.ts';
import { type RestoredSnapshot, type SnapshotContents, StateMachine } from './machine.ts';
import { type Command, formatSnapshot } from './notation.ts';
import type { Requests } from './requests.ts';
import { ensure } from './script-error.ts';

type EffectOf<K extends Effect<Command>['kind']> = Extract<Effect<Command>, { kind: K }>;

/** The maximum number of ticks, deliveries or drains in one command, beyond which an infinite loop is reported. */
export const maxLoopIterations = 10_000;

/** The shared parts of the scenario that a node uses. */
export interface NodeEnvironment {
  readonly journal: Journal;
  readonly requests: Requests;
  readonly checker: ScenarioChecker;
  readonly contents: SnapshotContents;
  /** The initial membership of the cluster. */
  readonly membership: Membership;
  readonly settings: Settings;
  send(message: Message<Command>): void;
}

export class ScenarioNode {
  readonly id: NodeId;
  readonly #world: NodeEnvironment;
  readonly #seed: number;
  #restarts = 0;
  #disk: Disk;
  #driver: Driver<Command>;
  /** Null between a crash and a restart. */
  #raft: Raft<Command> | null;
  #hasRun = false;
  /** While true, the node processes inputs without draining effects. */
  #isBatching = false;
  #settings: Settings;
  readonly #machine: StateMachine;
  /** All role changes and dropped messages, for commands that need them later. */
  readonly roleChanges: EffectOf<'roleChange'>[] = [];
  readonly drops: EffectOf<'drop'>[] = [];

  constructor(id: NodeId, seed: number, world: NodeEnvironment) {
    this.id = id;
    this.#world = world;
    this.#seed = seed;
    this.#machine = new StateMachine(world.contents);
    this.#settings = world.settings;
    this.#disk = this.#createDisk({ currentTerm: asTerm(0), votedFor: null }, []);
    this.#driver = this.#createDriver();
    this.#raft = this.#boot();
  }

  #boot(): Raft<Command> {
    const { hardState, snapshot, entries } = this.#disk;
    const index = snapshot?.meta.index ?? 0;
    this.#machine.restore(snapshot === null ? null : { index, data: snapshot.data });
    const options = {
      id: this.id,
      membership: this.#world.membership,
      seed: this.#seed + 1000 * this.#restarts,
      settings: this.#settings,
      hardState,
      snapshot: snapshot?.meta ?? null,
      entries: [...entries],
    };
    const raft = Raft.create<Command>(options);
    this.#world.checker.loaded(this.id, raft.state, options);
    return raft;
  }

  #createDisk(
    hardState: HardState,
    entries: readonly Entry<Command>[],
    snapshot: StoredSnapshot | null = null,
  ): Disk {
    const onDurable = (write: StoreWrite<Command>) => this.#world.checker.durable(this.id, write);
    return new Disk(hardState, entries, snapshot, onDurable);
  }

  #createDriver(): Driver<Command> {
    const { checker } = this.#world;
    return new Driver({
      disk: this.#disk,
      step: (input) => this.#stepCore(input),
      drain: () => {
        const effects = checker.watch(this.id, () => this.raft.drain());
        checker.drained(this.id, effects, this.raft.state);
        return effects;
      },
      isInstant: (work) => this.#disk.isInstant(work),
      send: (message) => this.#send(message),
      onEffect: (effect) => this.#recordEffect(effect),
      snapshot: () => this.#machine.snapshot(),
    });
  }

  get settings(): Settings {
    return this.#settings;
  }

  /** The snapshot from which the state machine was last restored. */
  get restored(): RestoredSnapshot {
    return this.#machine.restored;
  }

  /** The entries applied since the snapshot was restored. */
  get applied(): readonly Entry<Command>[] {
    return this.#machine.applied;
  }

  /** All commands in the node's state machine, whether restored from a snapshot or applied since. */
  get commands(): readonly Command[] {
    return this.#machine.commands;
  }

  /** The initial membership of the cluster, with which this node was started. */
  get initialMembership(): Membership {
    return this.#world.membership;
  }

  get disk(): Disk {
    return this.#disk;
  }

  get isUp(): boolean {
    return this.#raft !== null;
  }

  get raft(): Raft<Command> {
    ensure(this.#raft !== null, `${this.id} is down`);
    return this.#raft;
  }

  get status(): RaftStatus {
    return this.raft.status();
  }

  /** Whether the node would ignore a vote request because it has recently heard from a leader. (roles.ts) */
  get hasRecentLeaderContact(): boolean {
    const { role, timers } = this.raft.save();
    const { electionTicks, ticks, leaderHeardTicks } = timers;
    const { leaseReads, electionTimeoutTicks } = this.#settings;
    if (leaseReads && ticks - leaderHeardTicks < electionTimeoutTicks.min) return true;
    return (
      role.kind === 'follower' && role.leader !== null && ticks - leaderHeardTicks < electionTicks
    );
  }

  /** Whether the node has only just started a pre-vote, and so takes precedence over competing pre-candidates. */
  get hasPreVotePriority(): boolean {
    const { role, timers } = this.raft.save();
    const { electionElapsedTicks, electionTicks } = timers;
    return role.kind === 'preCandidate' && electionElapsedTicks < electionTicks / 2;
  }

  /** Sets the node's initial settings, log, snapshot, term and vote. Must be called before its first input. */
  setInitialState(initial: InitialState): void {
    ensure(
      !this.#hasRun,
      `${this.id} has already run: set its initial state before its first input`,
    );
    const { hardState } = this.#disk;
    const vote = initial.vote === undefined ? hardState.votedFor : initial.vote;
    const { log } = initial;
    if (log !== undefined || initial.term !== undefined) this.#world.checker.turnOff();
    const snapshot =
      log === undefined
        ? this.#disk.snapshot
        : snapshotOf(log, initial.snapshotIndex ?? 0, this.initialMembership);
    const firstIndex = initial.firstIndex ?? (snapshot?.meta.index ?? 0) + 1;
    const entries = (log ?? this.#disk.entries).filter(({ index }) => index >= firstIndex);
    const lastTerm = Math.max(entries.at(-1)?.term ?? 0, snapshot?.meta.term ?? 0);
    const currentTerm = asTerm(Math.max(initial.term ?? hardState.currentTerm, lastTerm));
    const votedFor = vote === null ? null : asNodeId(vote);
    this.#disk = this.#createDisk({ currentTerm, votedFor }, entries, snapshot);
    this.#driver = this.#createDriver();
    this.#settings = initial.settings ?? this.#settings;
    this.#raft = this.#boot();
  }

  step(input: Input<Command>): void {
    this.#hasRun = true;
    this.#stepCore(input);
    if (!this.#isBatching) this.drain();
  }

  #stepCore(input: Input<Command>): void {
    const { checker } = this.#world;
    checker.watch(this.id, () => this.raft.step(input));
    checker.stepped(this.id, input, this.raft.state);
  }

  batch(): void {
    this.#isBatching = true;
  }

  endBatch(): void {
    ensure(this.#isBatching, `${this.id} is not batching: run "batch ${this.id}" first`);
    this.#isBatching = false;
    this.drain();
  }

  drainOnce(): void {
    ensure(this.#isBatching, `${this.id} is not batching: run "batch ${this.id}" first`);
    this.#drainEffects();
  }

  drain(): void {
    let rounds = 0;
    while (this.#drainEffects()) {
      ensure(
        ++rounds < maxLoopIterations,
        `${this.id} is in an infinite loop: it keeps producing effects`,
      );
    }
  }

  /** Executes the core's pending effects. Returns false if there were none. */
  #drainEffects(): boolean {
    if (!this.#driver.drainOnce()) return false;
    const isFailed = this.#disk.mode === 'failing' && this.#disk.pending.length > 0;
    if (isFailed) this.failDisk('the write failed');
    return true;
  }

  #recordEffect(effect: Effect<Command>): void {
    const { journal } = this.#world;
    if (effect.kind === 'persist') {
      const isDurable = this.#disk.isInstant(effect.kind);
      journal.record({ kind: 'write', node: this.id, write: effect, isDurable });
      return;
    }
    journal.record({ kind: 'effect', node: this.id, effect });
    switch (effect.kind) {
      case 'apply':
        this.#apply(effect);
        break;
      case 'readReady':
        this.#world.requests.settle(effect.requestId, { kind: 'ready', index: effect.index });
        break;
      case 'refuse':
        this.#world.requests.settle(effect.requestId, {
          kind: 'refused',
          refusal: effect.refusal,
        });
        break;
      case 'roleChange':
        this.roleChanges.push(effect);
        break;
      case 'drop':
        this.drops.push(effect);
        break;
      case 'transferred':
        this.#world.requests.settle(effect.requestId, { kind: 'transferred' });
        break;
      case 'restore': {
        const { snapshot } = this.#disk;
        ensure(
          isSameValue(snapshot?.meta, effect.snapshot),
          'the core restores a snapshot that is not durable',
        );
        const { index } = effect.snapshot;
        this.#machine.restore(snapshot === null ? null : { index, data: snapshot.data });
        break;
      }
    }
  }

  /** Sets the size of the node's next snapshot. */
  setSnapshotSize(bytes: number): void {
    this.#machine.snapshotBytes = bytes;
  }

  /** Finishes saving the oldest pending snapshot. With `isFailing`, the save fails instead. */
  saveSnapshot(isFailing: boolean): void {
    const [taken] = this.#disk.saving;
    ensure(taken !== undefined, `${this.id} has no pending snapshot to save`);
    const how = isFailing ? 'cannot save' : 'saves';
    this.#world.journal.recordNote(
      'disk',
      `${this.id} ${how} snapshot ${formatSnapshot(taken.meta)}`,
    );
    this.#driver.save(isFailing);
    if (!this.#isBatching) this.drain();
  }

  /** Reads the oldest requested snapshot chunk, or reports that the snapshot is gone. */
  loadPart(isLost: boolean, peer: string | null = null): void {
    const position = this.#disk.reading.findIndex((it) => peer === null || it.peer === peer);
    ensure(position >= 0, `${this.id} has no pending snapshot read`);
    this.#driver.read(position, isLost);
    if (!this.#isBatching) this.drain();
  }

  #send(message: Message<Command>): void {
    this.#world.journal.record({ kind: 'sent', message });
    this.#world.checker.sent(message);
    this.#world.send(message);
  }

  #apply(effect: EffectOf<'apply'>): void {
    ensure(effect.entries.length > 0, 'the core emitted an apply effect with no entries');
    this.#machine.apply(effect.entries);
    effect.entries.forEach((entry, at) => {
      const requestId = effect.requestIds[at] ?? null;
      if (requestId === null) return;
      this.#world.requests.settle(requestId, { kind: 'applied', index: entry.index });
    });
  }

  /** Completes the oldest pending write. */
  sync(): void {
    const [write] = this.#disk.pending;
    ensure(write !== undefined, `${this.id} has no pending write to sync`);
    if (this.#disk.mode === 'failing') return this.failDisk('the write failed');
    this.#world.journal.recordNested({ kind: 'synced', node: this.id, write }, () => {
      this.#driver.sync();
      if (!this.#isBatching) this.drain();
    });
  }

  /** Reports that the store has failed. Pending writes never become durable. */
  failDisk(reason: string): void {
    this.#disk.crash(0);
    this.step({ kind: 'storageFailed', reason });
  }

  /** Discards the node's memory and pending writes, except for the first `keptParts` parts. */
  crash(keptParts: number): void {
    ensure(this.#raft !== null, `${this.id} is already down`);
    this.#disk.crash(keptParts);
    this.#raft = null;
    this.#world.checker.crashed(this.id);
    this.#hasRun = true;
    this.#isBatching = false;
  }

  restart(): void {
    ensure(this.#raft === null, `${this.id} is running: crash it first`);
    this.#restarts++;
    this.#raft = this.#world.checker.watch(this.id, () => this.#boot());
  }
}
