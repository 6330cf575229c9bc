/**
 * One node of a replicated state machine. It gives inputs to the Raft core, and executes the core's effects on a log
 * store, a transport and a state machine.
 *
 * Each input is passed to the core at once. `#endTurn` does the rest, once for all inputs of a turn (turn.ts). A request
 * to the core gets an ID, and waits in one table until an effect with that ID answers it.
 *
 * The dispatcher routes and retries the requests of this node's clients, and `ForwardedRequests` tracks the commands
 * that other nodes forward to this one.
 */

import { messageOf, stackOf } from '../common/message-of.ts';
import { TransientMap } from '../common/transient-map.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import { statusWithHalt } from '../raft/explaining/status.ts';
import {
  asRequestId,
  type Effect,
  type Input,
  type LogIndex,
  type NodeId,
  type PersistEffect,
  type Raft,
  type RaftStatus,
  type RaftView,
  type Refusal,
  type RequestId,
  type SnapshotMeta,
} from '../raft/index.ts';
import { maxResponseTimeout, responseTimeoutFor } from '../raft/timing/links.ts';
import { type Applier, DirectApplier } from './applier.ts';
import { Dispatcher } from './dispatcher.ts';
import { FollowerStall } from './follower-stall.ts';
import { ForwardedRequests } from './forwarded-requests.ts';
import type { Observer } from './observer.ts';
import { type ControlOutcome, done, outcomeOf } from './operation.ts';
import type { OnOutcome, RaftAccess } from './raft-access.ts';
import {
  defaultTickMs,
  type ReplicaMessage,
  type ReplicaOptions,
  type ReplicaParts,
  sessionBytes,
} from './replica-options.ts';
import type { NewRequest } from './requests.ts';
import { plainSendPolicy, type SendPolicy } from './send-policy.ts';
import { Ticks } from './ticks.ts';
import { Turn } from './turn.ts';
import { WorkQueue } from './work-queue.ts';

/** A request that the core has not answered yet. */
type Pending<Query, Result> =
  | { readonly kind: 'command'; readonly onOutcome: OnOutcome<Result>; readonly startMs: number }
  | {
      readonly kind: 'query';
      readonly onOutcome: OnOutcome<Result>;
      readonly startMs: number;
      readonly query: Query;
    }
  | { readonly kind: 'control'; readonly onOutcome: (outcome: ControlOutcome) => void };

type EffectOf<Command, Kind> = Extract<Effect<SessionCommand<Command>>, { kind: Kind }>;

export class Replica<Command, Query, Result> implements RaftAccess<Command, Query, Result> {
  readonly view: RaftView;
  readonly turn: Turn;
  readonly dispatcher: Dispatcher<Command, Query, Result>;
  readonly forwarded: ForwardedRequests<Command, Query, Result>;
  readonly stall: FollowerStall;
  readonly #options: ReplicaOptions<Command, Query, Result>;
  readonly #parts: ReplicaParts<Command, Query, Result>;
  readonly #core: Raft<SessionCommand<Command>>;
  readonly #observer: Observer;
  readonly #applier: Applier<SessionCommand<Command>, Query, SessionResult<Result>>;
  readonly #ticks: Ticks;
  readonly #pending = new TransientMap<RequestId, Pending<Query, Result>>();
  #nextRequestId = 1;
  /** Whether the core has had input since it last returned no effects. */
  #isDrainDue = false;
  /** The first storage write error. It is kept as the halt's cause, because the core receives only its message. */
  #storeFailure: Error | undefined;
  #stopReason: string | null = null;

  /** @param core see `loadCore` */
  constructor(
    options: ReplicaOptions<Command, Query, Result>,
    core: Raft<SessionCommand<Command>>,
    parts: ReplicaParts<Command, Query, Result> = {},
  ) {
    const { clock, tickMs = defaultTickMs, observer = {} } = options;
    const { sendPolicy = plainSendPolicy as SendPolicy<Command, Query, Result> } = parts;
    this.#options = options;
    this.#parts = parts;
    this.#core = core;
    this.#observer = observer;
    this.#applier =
      parts.applier ??
      new DirectApplier(options, new WorkQueue((error) => this.halt(stackOf(error), error)));
    this.#ticks = new Ticks(clock, tickMs, () => this.#onTimer());
    this.view = core.state;
    this.turn = new Turn(clock, () => this.#endTurn());
    this.dispatcher = new Dispatcher(options, this, sendPolicy);
    this.forwarded = new ForwardedRequests(options, this, parts);
    this.stall = new FollowerStall(clock, this);
    this.#setTimer();
  }

  // ---- Input ----

  /** Executes a client's operation, forwarding it to the leader if necessary. Its `settle` is called exactly once. */
  submit(request: NewRequest<Command, Query, Result>): void {
    if (this.#stopReason !== null) return request.settle({ kind: 'refused', reason: 'stopped' });
    this.turn.open();
    this.dispatcher.submit(request);
  }

  /** Handles a message from another node. Its fields must already be validated; see `parsePeerMessage`. */
  receive(message: ReplicaMessage<Command, Result>): void {
    if (this.#stopReason !== null) return;
    this.turn.open();
    this.#observer.onReceived?.(message);
    if (message.from === this.leader) this.stall.update();
    switch (message.kind) {
      case 'forwardRequest':
        return this.forwarded.receive(message);
      case 'forwardResponse':
        return this.dispatcher.receiveResponse(message);
      case 'forwardQuestion':
        return; // only a `ClusterReplica` sends and answers these
      default:
        return this.step({ kind: 'receive', message });
    }
  }

  /** Called by the transport when messages to a peer may have been lost, typically once it is reachable again. */
  notePeerLost(peer: NodeId): void {
    this.step({ kind: 'peerUnreachable', peer });
    this.dispatcher.retry(peer);
  }

  #onTimer(): void {
    this.turn.open();
    this.#observer.onTimer?.(this.#ticks.lateMs);
    this.#tick(this.#ticks.atTimer(this.view));
    const nowMs = this.#options.clock.now();
    this.forwarded.expire(nowMs);
    this.dispatcher.tick(nowMs);
  }

  propose(command: SessionCommand<Command>, bytes: number, onOutcome: OnOutcome<Result>): void {
    const { beforeAppend } = this.#parts;
    const appended = beforeAppend === undefined ? command : beforeAppend(command);
    if (appended === null) return onOutcome({ kind: 'refused', reason: 'notLeader' });
    const requestId = this.#open({ kind: 'command', onOutcome, startMs: this.#timeMs() });
    this.step({ kind: 'propose', requestId, command: appended, bytes: sessionBytes + bytes });
  }

  read(query: Query, onOutcome: OnOutcome<Result>): void {
    const { readConsistency: consistency = 'linearizable' } = this.#options;
    const requestId = this.#open({ kind: 'query', onOutcome, startMs: this.#timeMs(), query });
    this.step({ kind: 'read', requestId, consistency });
  }

  /** Changes the voters and learners. Only the leader accepts this. */
  changeMembership(
    voters: readonly NodeId[],
    learners: readonly NodeId[] = [],
  ): Promise<ControlOutcome> {
    return this.#control((requestId) => ({
      kind: 'changeMembership',
      requestId,
      voters,
      learners,
    }));
  }

  /** Transfers leadership to `target`, or to the best voter. Only the leader accepts this. */
  transferLeadership(target: NodeId | null = null): Promise<ControlOutcome> {
    return this.#control((requestId) => ({ kind: 'transferLeadership', requestId, target }));
  }

  #control(input: (requestId: RequestId) => Input<never>): Promise<ControlOutcome> {
    if (this.#stopReason !== null) return Promise.resolve({ kind: 'stopped' });
    return new Promise((onOutcome) => this.step(input(this.#open({ kind: 'control', onOutcome }))));
  }

  #open(request: Pending<Query, Result>): RequestId {
    const requestId = asRequestId(this.#nextRequestId++);
    this.#pending.set(requestId, request);
    return requestId;
  }

  /** Passes an input to the core, after the ticks that have elapsed. Does nothing after a stop. */
  step(input: Input<SessionCommand<Command>>): void {
    if (this.#stopReason !== null) return;
    this.turn.open();
    this.#isDrainDue = true;
    const elapsed = this.#ticks.beforeInput(this.view);
    if (elapsed.length > 0) this.#tick(elapsed);
    try {
      this.#core.step(input);
      this.#observer.onStep?.(input, this.view);
    } catch (error) {
      // After a broken invariant, this replica must stop.
      this.halt(stackOf(error), error, input);
    }
  }

  #tick(ticks: readonly Input<never>[]): void {
    for (const tick of ticks) if (!this.#parts.isHeld?.(this.view)) this.step(tick);
  }

  // ---- The end of a turn ----

  #endTurn(): void {
    try {
      // Executing effects can cause new ones.
      while (this.#drain());
    } catch (error) {
      this.halt(stackOf(error), error);
    }
    this.#options.transport.flush?.();
    this.#setTimer();
  }

  /** Submits the turn's requests, and executes the core's effects. Returns false if there were none. */
  #drain(): boolean {
    this.#options.submitWaiting?.();
    if (this.#stopReason !== null || !this.#isDrainDue) return false;
    const effects = this.#core.drain();
    if (effects.length === 0) {
      this.#isDrainDue = false;
      this.#observer.onIdle?.();
      return false;
    }
    if (!this.#ownsStorageFor(effects)) return true;
    this.#observer.onDrain?.(effects, this.view);
    for (const effect of effects) this.#execute(effect);
    return true;
  }

  #execute(effect: Effect<SessionCommand<Command>>): void {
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
        if (effect.leader !== this.leader) this.dispatcher.setLeader(effect.leader);
        return;
      case 'drop':
        return this.#observer.onDropped?.(effect.message, effect.from, effect.reason);
      case 'halt':
        return this.halt(effect.reason, this.#storeFailure);
    }
  }

  send(message: ReplicaMessage<Command, Result>): void {
    this.turn.open();
    this.#observer.onSent?.(message);
    this.#options.transport.send(message);
  }

  #persist(effect: PersistEffect<SessionCommand<Command>>): void {
    this.#options.store.write(effect, (failure) => {
      this.#storeFailure ??= failure ?? undefined;
      if (failure !== null) return this.step({ kind: 'storageFailed', reason: messageOf(failure) });
      if (this.#stopReason !== null) return;
      // The messages of a write may leave only now that it is durable.
      for (const message of effect.messages) this.send(message);
      this.step({ kind: 'persisted', token: effect.token });
    });
  }

  #apply({ entries, requestIds }: EffectOf<Command, 'apply'>): void {
    const firstIndex = entries[0]?.index ?? 0;
    const committedMs = this.#timeMs();
    let answered = 0;
    this.#applier.apply(
      entries,
      (entry, result) => {
        answered++;
        this.#parts.onResult?.(entry, result);
        const request = this.#take(requestIds[entry.index - firstIndex] ?? null);
        if (request?.kind !== 'command') return this.dispatcher.handleApplied(entry, result);
        request.onOutcome(done(result, entry.index, this.#stageUs(request.startMs, committedMs)));
      },
      () => {
        // The requests for entries other than commands are membership changes.
        if (answered < entries.length) for (const id of requestIds) this.#completeControl(id);
        const last = entries.at(-1);
        if (last !== undefined) this.step({ kind: 'applied', index: last.index });
      },
    );
  }

  /** Answers a query once the machine has applied the earlier effects, which may go beyond the read index. */
  #runQuery(requestId: RequestId): void {
    const request = this.#take(requestId);
    if (request?.kind !== 'query') return;
    const readyMs = this.#timeMs();
    this.#applier.query(request.query, (result) =>
      request.onOutcome(
        done(result, this.view.appliedIndex, this.#stageUs(request.startMs, readyMs)),
      ),
    );
  }

  #timeMs(): number {
    return this.#options.timesRequests ? this.#options.clock.now() : 0;
  }

  #stageUs(startMs: number, readyMs: number): [number, number] | undefined {
    if (!this.#options.timesRequests) return undefined;
    return [Math.round(1000 * (readyMs - startMs)), Math.round(1000 * (this.#timeMs() - readyMs))];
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

  #take(requestId: RequestId | null): Pending<Query, Result> | undefined {
    if (requestId === null) return undefined;
    const request = this.#pending.get(requestId);
    this.#pending.delete(requestId);
    return request;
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

  /** Sets the timer for the next tick that may have an effect, or for an earlier retry or deadline of a request. */
  #setTimer(): void {
    if (this.#stopReason !== null || this.#ticks.isNextDue) return;
    const dueMs = Math.min(this.forwarded.dueMs, this.dispatcher.dueMs);
    this.#ticks.wakeAfter(this.#core.idleTicks, dueMs);
  }

  // ---- Stopping and status ----

  /** Reports a fatal error to the observer, and stops the replica. */
  halt(
    reason: string,
    cause?: unknown,
    during: Input<SessionCommand<Command>> | null = null,
  ): void {
    try {
      this.#observer.onHalted?.(reason, during, cause);
    } finally {
      this.stop(reason); // even if an observer throws
    }
  }

  /** Stops the node. Open requests end as `refused` or `unknown`. */
  stop(reason = 'a stop was requested'): void {
    if (this.#stopReason !== null) return;
    this.#stopReason = reason;
    this.#ticks.stop();
    this.#applier.stop();
    for (const request of this.#pending.values())
      if (request.kind === 'control') request.onOutcome({ kind: 'stopped' });
    this.#options.transport.stop?.();
    this.dispatcher.stop();
    this.forwarded.stop();
    this.#options.submitWaiting?.();
    this.#parts.onStopped?.();
  }

  get isStopped(): boolean {
    return this.#stopReason !== null;
  }

  /** The leader as far as this node knows, or null. */
  get leader(): NodeId | null {
    return this.dispatcher.leader;
  }

  /** The number of pending requests, including those forwarded by other nodes. */
  get openRequests(): number {
    return this.dispatcher.size + this.forwarded.size;
  }

  /**
   * Whether the state machine has applied everything that was committed before this replica started. This holds once it
   * has applied the `openSession` entry that the replica proposes at startup, which follows all earlier commits.
   * Comparing with the leader's commit index would not suffice, because a new or deposed leader's may be too low.
   */
  get hasCaughtUp(): boolean {
    return this.view.appliedIndex >= this.dispatcher.firstSessionIndex;
  }

  /** See `FollowerStall`. */
  get isStalled(): boolean {
    return this.stall.isStalled();
  }

  reaches(node: NodeId): boolean {
    return node === this.view.id || (this.#options.transport.reaches?.(node) ?? true);
  }

  responseTimeoutMs(node: NodeId | null = this.leader): number {
    const { tickMs = defaultTickMs } = this.#options;
    const { view } = this;
    const usesSlowestLink = node === null || node === view.id;
    return tickMs * (usesSlowestLink ? maxResponseTimeout(view) : responseTimeoutFor(view, node));
  }

  /** Returns a point-in-time summary of this node's state. */
  status(): RaftStatus {
    return statusWithHalt(this.#stopReason, this.#core.status());
  }

  /** Describes what this node is waiting for. Given an index, it explains why that entry is not committed yet. */
  explain(index?: LogIndex): string {
    if (this.#stopReason !== null) return `${this.#options.id} has stopped: ${this.#stopReason}`;
    return this.#core.explain(index, this.#options.tickMs ?? defaultTickMs);
  }
}

/** A leader's appends and heartbeats serve no read by themselves: only their responses lead to one. */
function mayServeRead(effect: Effect<unknown>): boolean {
  if (effect.kind !== 'send') return effect.kind === 'readReady';
  return effect.message.kind !== 'appendRequest' && effect.message.kind !== 'heartbeatRequest';
}
