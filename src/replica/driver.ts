/**
 * Drives the Raft core: gives it inputs, and executes its effects on the log store, the transport and the state machine.
 *
 * Each input is passed to the core at once. The effects are drained later, once for all inputs that arrived together
 * (`Clock.defer`). A busy node therefore batches its writes and messages.
 *
 * A request to the core gets an ID, and waits in one table until an effect with that ID answers it.
 */

import { messageOf, stackOf } from '../common/message-of.ts';
import { TransientMap } from '../common/transient-map.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import {
  asRequestId,
  type CommandEntry,
  type Effect,
  type Input,
  type NodeId,
  type PersistEffect,
  type Raft,
  type RaftView,
  type Refusal,
  type RequestId,
  type SnapshotMeta,
} from '../raft/index.ts';
import { maxResponseTimeout, responseTimeoutFor } from '../raft/timing/links.ts';
import type { Applier } from './applier.ts';
import type { Observer } from './observer.ts';
import { type ControlOutcome, type Outcome, outcomeOf } from './operation.ts';
import {
  defaultTickMs,
  type ReplicaMessage,
  type ReplicaOptions,
  sessionBytes,
} from './replica-options.ts';
import { Ticks } from './ticks.ts';

/** What a driver reports to the rest of its replica. */
export interface DriverListener<Command, Result> {
  /** The node's role, term or leader has changed. */
  onRoleChange(leader: NodeId | null): void;
  /** The state machine has applied a command for which no `propose` call is waiting. */
  onApplied(entry: CommandEntry<SessionCommand<Command>>, result: SessionResult<Result>): void;
  /** The earliest time at which a request may have to be retried or timed out. */
  dueMs(): number;
  /** Retries and times out the requests that are due. */
  onTimer(): void;
  /** Stops the whole replica, including this driver. */
  stop(reason: string): void;
}

export type OnOutcome<Result> = (outcome: Outcome<SessionResult<Result>>) => void;

/** A request that the core has not answered yet. */
type Pending<Query, Result> =
  | { readonly kind: 'command'; readonly onOutcome: OnOutcome<Result> }
  | { readonly kind: 'query'; readonly onOutcome: OnOutcome<Result>; readonly query: Query }
  | { readonly kind: 'control'; readonly onOutcome: (outcome: ControlOutcome) => void };

export type SessionApplier<Command, Query, Result> = Applier<
  SessionCommand<Command>,
  Query,
  SessionResult<Result>
>;

type EffectOf<Command, Kind> = Extract<Effect<SessionCommand<Command>>, { kind: Kind }>;

export class Driver<Command, Query, Result> {
  readonly core: Raft<SessionCommand<Command>>;
  /** A live, read-only view of the core's state. */
  readonly view: RaftView;
  readonly #options: ReplicaOptions<Command, Query, Result>;
  readonly #observer: Observer;
  readonly #applier: SessionApplier<Command, Query, Result>;
  readonly #listener: DriverListener<Command, Result>;
  readonly #ticks: Ticks;
  readonly #pending = new TransientMap<RequestId, Pending<Query, Result>>();
  #nextRequestId = 1;
  #isDrainDue = false;
  /** The first storage write error. It is kept as the halt's cause, because the core receives only its message. */
  #storeFailure: Error | undefined;
  /** Null while the replica is running. */
  stopReason: string | null = null;

  constructor(
    options: ReplicaOptions<Command, Query, Result>,
    core: Raft<SessionCommand<Command>>,
    applier: SessionApplier<Command, Query, Result>,
    listener: DriverListener<Command, Result>,
  ) {
    const { clock, tickMs = defaultTickMs, observer = {} } = options;
    this.core = core;
    this.view = core.state;
    this.#options = options;
    this.#observer = observer;
    this.#applier = applier;
    this.#listener = listener;
    this.#ticks = new Ticks(clock, tickMs, () => this.#onTimer());
  }

  /** Proposes a command whose size is `bytes`. Its outcome is known once its entry is applied or replaced. */
  propose(command: SessionCommand<Command>, bytes: number, onOutcome: OnOutcome<Result>): void {
    const requestId = this.#open({ kind: 'command', onOutcome });
    this.step({ kind: 'propose', requestId, command, bytes: sessionBytes + bytes });
  }

  /** Asks the core for a read index, and runs the query once the log is applied up to there. */
  read(query: Query, onOutcome: OnOutcome<Result>): void {
    const { readConsistency: consistency = 'linearizable' } = this.#options;
    const requestId = this.#open({ kind: 'query', onOutcome, query });
    this.step({ kind: 'read', requestId, consistency });
  }

  /** Submits a membership change or a leadership transfer. */
  control(input: (requestId: RequestId) => Input<never>): Promise<ControlOutcome> {
    if (this.stopReason !== null) return Promise.resolve({ kind: 'stopped' });
    return new Promise((onOutcome) => this.step(input(this.#open({ kind: 'control', onOutcome }))));
  }

  #open(request: Pending<Query, Result>): RequestId {
    const requestId = asRequestId(this.#nextRequestId++);
    this.#pending.set(requestId, request);
    return requestId;
  }

  #take(requestId: RequestId | null): Pending<Query, Result> | undefined {
    if (requestId === null) return undefined;
    const request = this.#pending.get(requestId);
    this.#pending.delete(requestId);
    return request;
  }

  /** Passes an input to the core, and schedules a drain. Does nothing after a stop. */
  step(input: Input<SessionCommand<Command>>): void {
    if (this.stopReason !== null) return;
    for (const tick of this.#ticks.beforeInput(this.view)) this.step(tick);
    try {
      this.core.step(input);
      this.#observer.onStep?.(input, this.view);
    } catch (error) {
      // After a broken invariant, this replica must stop.
      this.halt(stackOf(error), error, input);
    }
    if (this.#isDrainDue) return;
    this.#isDrainDue = true;
    this.#options.clock.defer(this.#drain);
  }

  readonly #drain = (): void => {
    try {
      // Drain until nothing is left, because executing effects can cause new ones.
      while (this.stopReason === null) {
        const effects = this.core.drain();
        if (effects.length === 0) {
          this.#observer.onIdle?.();
          break;
        }
        if (!this.#ownsStorageFor(effects)) break;
        this.#observer.onDrain?.(effects, this.view);
        for (const effect of effects) this.execute(effect);
      }
    } catch (error) {
      this.halt(stackOf(error), error);
    }
    this.#isDrainDue = false;
    this.setTimer();
  };

  protected execute(effect: Effect<SessionCommand<Command>>): void {
    switch (effect.kind) {
      case 'send':
        return this.send(effect.message);
      case 'persist':
        return this.#persist(effect);
      case 'apply':
        return this.#apply(effect);
      case 'readReady':
        return this.#runQuery(effect.requestId);
      case 'refuse':
        return this.#refuse(effect.requestId, effect.refusal);
      case 'transferred':
        return this.#completeControl(effect.requestId);
      case 'takeSnapshot':
        return this.#takeSnapshot(effect.snapshot);
      case 'restore':
        return this.#restore(effect.snapshot);
      case 'readSnapshot':
        return this.#readSnapshot(effect);
      case 'compact':
        return this.#options.store.compact(effect.index);
      case 'roleChange':
        this.#observer.onRoleChange?.(effect);
        return this.#listener.onRoleChange(effect.leader);
      case 'drop':
        return this.#observer.onDropped?.(effect.message, effect.from, effect.reason);
      case 'halt':
        return this.halt(effect.reason, this.#storeFailure);
    }
  }

  send(message: ReplicaMessage<Command, Result>): void {
    this.#observer.onSent?.(message);
    this.#options.transport.send(message);
  }

  #persist(effect: PersistEffect<SessionCommand<Command>>): void {
    this.#options.store.write(effect, (failure) => {
      this.#storeFailure ??= failure ?? undefined;
      if (failure !== null) return this.step({ kind: 'storageFailed', reason: messageOf(failure) });
      if (this.stopReason === null) this.handlePersisted(effect);
    });
  }

  /** The messages of a write may leave only now that it is durable. */
  protected handlePersisted({ messages, token }: PersistEffect<SessionCommand<Command>>): void {
    for (const message of messages) this.send(message);
    this.step({ kind: 'persisted', token });
  }

  #apply({ entries, requestIds }: EffectOf<Command, 'apply'>): void {
    const firstIndex = entries[0]?.index ?? 0;
    this.#applier.apply(
      entries,
      (entry, result) => {
        const request = this.#take(requestIds[entry.index - firstIndex] ?? null);
        if (request?.kind !== 'command') return this.#listener.onApplied(entry, result);
        request.onOutcome({ kind: 'done', result, index: entry.index });
      },
      () => {
        // The requests that are still waiting are membership changes.
        for (const requestId of requestIds) this.#completeControl(requestId);
        const last = entries.at(-1);
        if (last !== undefined) this.step({ kind: 'applied', index: last.index });
      },
    );
  }

  /** Answers a query once the machine has applied the earlier effects, which may go beyond the read index. */
  #runQuery(requestId: RequestId): void {
    const request = this.#take(requestId);
    if (request?.kind !== 'query') return;
    this.#applier.query(request.query, (result) =>
      request.onOutcome({ kind: 'done', result, index: this.view.appliedIndex }),
    );
  }

  #refuse(requestId: RequestId, refusal: Refusal): void {
    const request = this.#take(requestId);
    if (request?.kind === 'control') request.onOutcome({ kind: 'refused', refusal });
    else request?.onOutcome(outcomeOf(refusal));
  }

  #completeControl(requestId: RequestId | null): void {
    const request = this.#take(requestId);
    if (request?.kind === 'control') request.onOutcome({ kind: 'done' });
  }

  #takeSnapshot(snapshot: SnapshotMeta): void {
    this.#applier.takeSnapshot(snapshot, (failure) => {
      const kind = failure === null ? 'snapshotTaken' : 'snapshotFailed';
      this.step({ kind, index: snapshot.index });
    });
  }

  #restore(snapshot: SnapshotMeta): void {
    const { index } = snapshot;
    this.#applier.restore(snapshot, (isRestored) => {
      if (!isRestored) return this.halt(`snapshot at index ${index} not found in the log store`);
      this.step({ kind: 'applied', index });
      this.#observer.onSnapshotRestored?.(index);
    });
  }

  #readSnapshot(effect: EffectOf<Command, 'readSnapshot'>): void {
    const { peer, snapshotIndex, offset, maxBytes } = effect;
    this.#options.store.readSnapshot(snapshotIndex, offset, maxBytes, (part) => {
      if (part === null) this.step({ kind: 'snapshotLost', peer, snapshotIndex });
      else this.step({ kind: 'snapshotRead', peer, chunk: { snapshotIndex, offset, ...part } });
    });
  }

  /**
   * Halts the replica, and returns false, if another process has taken over its storage. An effect that answers a
   * read, or may confirm one, would then be stale.
   */
  #ownsStorageFor(effects: readonly Effect<unknown>[]): boolean {
    const { store } = this.#options;
    if (store.checkOwnership === undefined) return true;
    try {
      if (effects.some(mayServeRead)) store.checkOwnership();
      return true;
    } catch (error) {
      this.halt(messageOf(error), error);
      return false;
    }
  }

  /** False if the transport knows that a node is unreachable. */
  reaches(node: NodeId): boolean {
    return node === this.view.id || (this.#options.transport.reaches?.(node) ?? true);
  }

  /** How long to wait for a node's response. For null and for this node, the slowest link decides. */
  responseTimeoutMs(node: NodeId | null): number {
    const { tickMs = defaultTickMs } = this.#options;
    const { view } = this;
    const usesSlowestLink = node === null || node === view.id;
    return tickMs * (usesSlowestLink ? maxResponseTimeout(view) : responseTimeoutFor(view, node));
  }

  /** Sets the timer for the next tick that may have an effect, or for an earlier retry or deadline of a request. */
  setTimer(): void {
    if (this.stopReason !== null || this.#ticks.isNextDue) return;
    this.#ticks.wakeAfter(this.core.idleTicks, this.#listener.dueMs());
  }

  #onTimer(): void {
    this.#observer.onTimer?.(this.#ticks.lateMs);
    for (const tick of this.#ticks.atTimer(this.view)) this.step(tick);
    this.#listener.onTimer();
    this.setTimer();
  }

  /** Reports a fatal error to the observer, and stops the replica. */
  halt(
    reason: string,
    cause?: unknown,
    during: Input<SessionCommand<Command>> | null = null,
  ): void {
    try {
      this.#observer.onHalted?.(reason, during, cause);
    } finally {
      this.#listener.stop(reason); // even if an observer throws
    }
  }

  stop(reason: string): void {
    this.stopReason = reason;
    this.#ticks.stop();
    this.#applier.stop();
    for (const request of this.#pending.values())
      if (request.kind === 'control') request.onOutcome({ kind: 'stopped' });
  }
}

/** A leader's appends and heartbeats serve no read by themselves: only their responses lead to one. */
function mayServeRead(effect: Effect<unknown>): boolean {
  if (effect.kind !== 'send') return effect.kind === 'readReady';
  return effect.message.kind !== 'appendRequest' && effect.message.kind !== 'heartbeatRequest';
}
