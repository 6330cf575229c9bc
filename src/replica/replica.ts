import type { SessionCommand } from '../machine/session-command.ts';
import { statusWithHalt } from '../raft/explaining/status.ts';
import { randomIncarnation } from '../raft/incarnation.ts';
import {
  createRandom,
  defaultSettings,
  hasQuorum,
  type Input,
  type LogIndex,
  type NodeId,
  Raft,
  type RaftStatus,
} from '../raft/index.ts';
import { linkTicks, maxResponseTimeout, responseTimeoutFor } from '../raft/timing/links.ts';
import { haltReasonOf } from './applier.ts';
import { ApplyLag } from './apply-lag.ts';
import type { ControlOutcome } from './controls.ts';
import { Dispatcher } from './dispatcher.ts';
import { Effects } from './effects.ts';
import { FollowerStall } from './follower-stall.ts';
import { ForwardedRequests } from './forwarded-requests.ts';
import type { MachineLoad } from './observer.ts';
import type { Operation, Outcome } from './operation.ts';
import { LoadShedder } from './overload/load-shedder.ts';
import { PendingCount } from './pending-count.ts';
import {
  defaultMaxOpenRequests,
  defaultTickMs,
  type ReplicaMessage,
  type ReplicaOptions,
  validateOptions,
} from './replica-options.ts';
import type { NewRequest } from './requests.ts';
import { load, withFiles } from './restoring.ts';
import { headStartTicks, Ticks } from './ticks.ts';
import type { LinkMeasures } from './transport.ts';
import { trimAppend } from './trim-append.ts';

/**
 * How long request deadlines stay extended after a large message was last seen in transit. Other nodes may still be
 * receiving the same data during this time.
 */
const slowGraceMs = 5000;

/** Whether an entry is large enough that request deadlines are extended while it is being replicated. */
const isLargeEntry = ({ bytes }: { readonly bytes: number }): boolean => bytes >= 64 * 1024;

/** While a large entry is uncommitted, request deadlines are extended in steps of this many milliseconds. */
const largeEntryPollMs = 1000;

/** During this many failed campaigns of one node, the others have had ample time to elect a leader without it. */
const leaderlessCampaigns = 5;

/**
 * One node of a replicated state machine. It owns a core, a state machine and their open requests,
 * and connects them to the store, the transport and the clock in its options.
 *
 * Each event is passed to the core at once. The effects are drained later, once for all events that
 * happened together (`Clock.defer`). A busy node therefore batches its writes and messages.
 */
export class Replica<Command, Query, Result> {
  readonly #options: ReplicaOptions<Command, Query, Result>;
  readonly #core: Raft<SessionCommand<Command>>;
  readonly #effects: Effects<Command, Query, Result>;
  /** Routes and retries the requests submitted to this node. */
  readonly #dispatcher: Dispatcher<Command, Query, Result>;
  /** Client requests queued for load shedding before they reach the dispatcher. */
  readonly #shedder: LoadShedder<Command, Query, Result> | null;
  /** Requests forwarded by other nodes. */
  readonly #forwarded: ForwardedRequests<Command, Result>;
  readonly #ticks: Ticks;
  readonly #applyLag: ApplyLag;
  readonly #stall = new FollowerStall();
  /** The last time that a large message was known to be in transit on any link. */
  #lastSlowTransferMs = Number.NEGATIVE_INFINITY;
  /** The operations of this node's clients, without internal commands. */
  readonly #pendingCount = new PendingCount();
  #leaving: Promise<void> | null = null;
  /** Ends the wait of a leaving node for its successor. */
  #endSuccessorWait: (() => void) | null = null;
  #isDrainDue = false;
  #isStopped = false;
  #stopReason: string | null = null;

  private constructor(
    options: ReplicaOptions<Command, Query, Result>,
    core: Raft<SessionCommand<Command>>,
  ) {
    const { id, clock, seed, sizeOf, isLargeResult, tickMs = defaultTickMs } = options;
    this.#options = options;
    this.#core = core;
    this.#applyLag = new ApplyLag(clock);
    this.#effects = new Effects(options, {
      step: (input) => {
        this.#step(input);
        if (input.kind === 'applied') this.#updateApplyLag();
      },
      halt: (reason, cause) => this.#halt(reason, cause),
      isStopped: () => this.#isStopped,
      isOwn: (command) => this.#dispatcher.isOwn(command),
      onLeader: (leader) => {
        if (leader !== this.leader) this.#dispatcher.setLeader(leader);
        if (leader !== null) this.#endSuccessorWait?.();
      },
      onApplying: (entries) => {
        // Keep extending request deadlines for a while after a large entry commits, because the entries that follow it
        // have yet to be replicated.
        if (entries.some(isLargeEntry)) this.#lastSlowTransferMs = clock.now();
      },
      onResult: (entry, result) => this.#dispatcher.handleApplied(entry, result),
    });
    this.#dispatcher = new Dispatcher({
      id,
      clock,
      isLargeResult,
      beforeSend: options.beforeSend,
      incarnation: randomIncarnation(createRandom(seed)),
      // Retry after an election timeout, the time after which followers also give up on a silent leader.
      retryTimeoutMs: () => this.patienceMs(),
      slowUntilMs: () => this.slowUntilMs,
      canServe: (leader) => this.#canServe(leader),
      send: (message) => this.#effects.send(message),
      propose: (command, bytes, onOutcome) => this.#effects.propose(command, bytes, onOutcome),
      read: (query, onOutcome) => this.#effects.read(query, onOutcome),
      onForwarded: (outcome) => options.observer?.onForwarded?.(outcome),
    });
    this.#forwarded = new ForwardedRequests({
      id,
      clock,
      responseTimeoutMs: (node) => this.patienceMs(node),
      sizeOf,
      isLargeResult,
      send: (message) => this.#effects.send(message),
      propose: (command, bytes, onOutcome) => this.#effects.propose(command, bytes, onOutcome),
    });
    this.#shedder = options.shedsLoad ? this.#createShedder() : null;
    this.#ticks = new Ticks(clock, tickMs, () => this.#onTimer(), options.isHeld);
    this.#setTimer();
  }

  #createShedder(): LoadShedder<Command, Query, Result> {
    return new LoadShedder({
      clock: this.#options.clock,
      slowUntilMs: () => this.slowUntilMs,
      machineLoad: () => this.machineLoad,
      hasLeader: () => this.leader !== null && this.#canServe(this.leader),
      dispatch: (request) => this.#dispatch(request),
    });
  }

  /** Loads the store and starts the node. Rejects when the store cannot be read. */
  static async start<Command, Query, Result>(
    rawOptions: ReplicaOptions<Command, Query, Result>,
  ): Promise<Replica<Command, Query, Result>> {
    const options = withFiles(validateOptions(rawOptions));
    const { id, membership, seed, settings = defaultSettings } = options;
    const coreOptions = { id, membership, seed, settings, ...(await load(options)) };
    const core = Raft.create<SessionCommand<Command>>(coreOptions);
    const ticks = options.isHeld?.(core.view) ? 0 : headStartTicks(coreOptions.hardState, settings);
    options.observer?.onLoaded?.(core.view, { options: coreOptions, headStartTicks: ticks });
    for (let tick = 0; tick < ticks; tick++) core.step({ kind: 'tick' });
    return new Replica(options, core);
  }

  /** The leader as far as this node knows, or null. */
  get leader(): NodeId | null {
    return this.#isStopped ? null : this.#dispatcher.leader;
  }

  /** Whether this node has failed to find a leader for several election timeouts. */
  get isLeaderless(): boolean {
    return this.#core.view.campaigns > leaderlessCampaigns;
  }

  /**
   * Whether the state machine has applied everything that was committed before this replica started. This holds once it
   * has applied the `openSession` entry that the replica proposes at startup, which follows all earlier commits.
   * Comparing with the leader's commit index would not suffice, because a new or deposed leader's may be too low.
   */
  get hasCaughtUp(): boolean {
    return this.#core.view.appliedIndex >= this.#dispatcher.firstSessionIndex;
  }

  /**
   * Whether this follower has been unable to reach its leader, or to get committed entries from it, for several
   * seconds. A slow transfer counts as progress.
   */
  get isStalled(): boolean {
    const sinceMs = this.#updateStall();
    if (sinceMs === null) return false;
    const waitedMs = this.#options.clock.now() - Math.max(sinceMs, this.#lastSlowTransferMs);
    return waitedMs >= slowGraceMs + this.patienceMs();
  }

  #updateStall(): number | null {
    const { id, clock, transport } = this.#options;
    const { leader } = this;
    if (leader === null || leader === id) return null;
    return this.#stall.update(this.#core.view, transport.reaches?.(leader) ?? true, clock.now());
  }

  /** The number of pending requests, including those forwarded by other nodes. */
  get openRequests(): number {
    return this.#dispatcher.size + this.#forwarded.size + (this.#shedder?.size ?? 0);
  }

  #isFullFor(request: Operation<Command, Query> | SessionCommand<Command>): boolean {
    const { maxOpenRequests = defaultMaxOpenRequests, isInternal } = this.#options;
    if (this.openRequests < maxOpenRequests) return false;
    if (isInternal === undefined || request.kind === 'query') return true;
    return request.kind === 'command' && !isInternal(request.command);
  }

  /** The measurements of the link with a node, if the transport has any. */
  measures(node: NodeId): LinkMeasures | null {
    return this.#options.transport.measures?.(node) ?? null;
  }

  /**
   * The response timeout for a node, in milliseconds, based on the election timeout and the link. If `node` is
   * omitted, a follower that knows its leader uses the link to the leader, and any other node uses its slowest link.
   */
  patienceMs(node: NodeId | null = this.leader): number {
    const { id, tickMs = defaultTickMs } = this.#options;
    const { view } = this.#core;
    const usesSlowestLink = node === null || node === id;
    return tickMs * (usesSlowestLink ? maxResponseTimeout(view) : responseTimeoutFor(view, node));
  }

  /** Until this time, requests may exceed their timeout, because large messages are being transferred slowly. */
  get slowUntilMs(): number {
    const { log, commitIndex } = this.#core.view;
    // Extend deadlines while a large entry is uncommitted. The leader is probably still sending it over slow links,
    // since a leader that had lost its quorum would have stepped down.
    const waiting = this.leader === null ? [] : log.entries.slice(commitIndex - log.baseIndex);
    const byLeaderMs = waiting.some(isLargeEntry)
      ? this.#options.clock.now() + largeEntryPollMs
      : 0;
    return Math.max(this.#lastSlowTransferMs + slowGraceMs, byLeaderMs);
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

  /**
   * Executes a client's operation, forwarding it to the leader if necessary. The promise never rejects.
   * It settles at the deadline at the latest.
   *
   * @param bytes the size of the command, if the caller knows it; default: the result of `sizeOf`
   * @param limitMs the limit up to which slow transfers of large messages may extend `timeoutMs`; default: no extension
   */
  submit(
    operation: Operation<Command, Query>,
    timeoutMs: number,
    bytes: number = operation.kind === 'command' ? this.#options.sizeOf(operation.command) : 0,
    limitMs: number = timeoutMs,
  ): Promise<Outcome<Result>> {
    const { clock, observer, isInternal } = this.#options;
    const startMs = clock.now();
    const isExempt = operation.kind === 'command' && isInternal?.(operation.command);
    if (!isExempt) this.#pendingCount.begin();
    return new Promise((resolve) => {
      const settle = (outcome: Outcome<Result>): void => {
        resolve(outcome); // resolve first, in case the observer throws
        if (!isExempt) this.#pendingCount.end();
        observer?.onAnswered?.(operation.kind, outcome, clock.now() - startMs);
      };
      if (this.#isStopped || (this.#leaving !== null && !isExempt))
        return settle({ kind: 'refused', reason: 'stopped' });
      if (this.#isFullFor(operation)) return settle({ kind: 'refused', reason: 'overloaded' });
      const [deadlineMs, latestMs] = [startMs + timeoutMs, startMs + Math.max(timeoutMs, limitMs)];
      const request = { operation, command: null, bytes, deadlineMs, latestMs, settle };
      if (this.#shedder === null || isExempt) this.#dispatch(request);
      else this.#shedder.submit(request, startMs);
    });
  }

  #dispatch(request: NewRequest<Command, Query, Result>): void {
    this.#dispatcher.submit(request);
    this.#setTimer();
  }

  /** Changes the voters and learners. Only the leader accepts this. */
  changeMembership(
    voters: readonly NodeId[],
    learners: readonly NodeId[] = [],
  ): Promise<ControlOutcome> {
    const kind = 'changeMembership';
    return this.#effects.control((requestId) => ({ kind, requestId, voters, learners }));
  }

  /** Transfers leadership to `target`, or to the best voter. Only the leader accepts this. */
  transferLeadership(target: NodeId | null = null): Promise<ControlOutcome> {
    return this.#effects.control((requestId) => ({
      kind: 'transferLeadership',
      requestId,
      target,
    }));
  }

  /**
   * Requests a snapshot. It is taken as soon as at least one entry has been applied since the previous snapshot.
   *
   * @param isUrgent whether to take it even while the previous snapshot is being sent to a follower
   */
  snapshotSoon(isUrgent = false): void {
    this.#step({ kind: 'snapshotWanted', isUrgent });
  }

  /** On a leader, makes a follower catch up from the latest snapshot instead of from log entries. */
  preferSnapshot(peer: NodeId): void {
    this.#step({ kind: 'snapshotPreferred', peer });
  }

  /** The size of the entries in the log that the machine has not applied yet, in bytes. */
  get unappliedBytes(): number {
    const { log, applyingIndex } = this.#core.view;
    const waiting = log.entries.slice(Math.max(0, applyingIndex - log.baseIndex));
    return waiting.reduce((sum, { bytes }) => sum + bytes, this.#effects.applyingBytes);
  }

  /** The state machine's current apply delay and throughput, for callers that apply backpressure. */
  get machineLoad(): MachineLoad {
    return this.#effects.machineLoad;
  }

  /** Stops the node gracefully: calls `prepareToLeave`, and then `stop`. */
  async leave(): Promise<void> {
    await this.prepareToLeave();
    this.stop();
  }

  /**
   * Refuses new operations as `stopped`, and waits for the pending ones. A leader then tries to transfer leadership,
   * waits for its successor, and finishes the commands that other nodes have forwarded to it. `stop` ends the wait.
   */
  prepareToLeave(): Promise<void> {
    this.#leaving ??= this.#pendingCount.whenZero().then(async () => {
      if (this.leader === this.#options.id) await this.#resign();
      await this.#forwarded.drain();
    });
    return this.#leaving;
  }

  /** Transfers leadership. The transfer only starts an election, so this node stays to vote until there is a winner. */
  async #resign(): Promise<void> {
    await this.transferLeadership();
    if (this.leader !== null || this.#isStopped) return;
    const cancel = this.#options.clock.after(2 * this.patienceMs(), () =>
      this.#endSuccessorWait?.(),
    );
    await new Promise<void>((resolve) => {
      this.#endSuccessorWait = resolve;
    });
    cancel();
  }

  /** Whether requests can make progress: a follower must be able to reach the leader, and a leader a quorum. */
  #canServe(leader: NodeId): boolean {
    const { id, transport } = this.#options;
    const reaches = (node: NodeId): boolean => node === id || (transport.reaches?.(node) ?? true);
    if (leader !== id) return reaches(leader);
    const membership = this.#core.view.memberships.at(-1)?.membership;
    return membership !== undefined && hasQuorum(membership, reaches);
  }

  /** Handles a message from another node. Its fields must already be validated; see `parsePeerMessage`. */
  receive(message: ReplicaMessage<Command, Result>): void {
    if (this.#isStopped) return;
    const { id, clock, observer, hasRoomFor = () => true } = this.#options;
    observer?.onReceived?.(message);
    const { kind } = message;
    if (kind === 'appendRequest' || kind === 'heartbeatRequest' || kind === 'commitHint') {
      this.#applyLag.recordCommitIndex(message.commitIndex);
      this.#updateApplyLag();
      this.#updateStall();
    }
    switch (message.kind) {
      case 'forwardRequest': {
        const isFull = !hasRoomFor(message) || this.#isFullFor(message.command);
        return this.#forwarded.receive(message, clock.now(), this.leader === id, isFull);
      }
      case 'snapshotRequest':
        return hasRoomFor(message) ? this.#step({ kind: 'receive', message }) : undefined;
      case 'forwardQuestion':
        return this.#forwarded.receiveStatusPoll(message, clock.now());
      case 'forwardResponse':
        this.#dispatcher.receiveResponse(message);
        return this.#setTimer();
      case 'appendRequest': {
        const { maxUnappliedBytes = Number.POSITIVE_INFINITY } = this.#options;
        const isBusy = this.#effects.applyingBytes > maxUnappliedBytes;
        const fits = (part: typeof message): boolean => !isBusy && hasRoomFor(part);
        return this.#step({
          kind: 'receive',
          message: trimAppend(message, fits, this.#core.view),
        });
      }
      default:
        return this.#step({ kind: 'receive', message });
    }
  }

  #updateApplyLag(): void {
    const { view } = this.#core;
    const isBehind = this.#applyLag.update(view.appliedIndex);
    if (isBehind !== view.isBehind) this.#step({ kind: 'applyLag', isBehind });
  }

  /** Called by the transport when a peer is reachable again. Recent messages to that peer may have been lost. */
  notePeerLost(peer: NodeId): void {
    this.#step({ kind: 'peerUnreachable', peer });
    if (!this.#isStopped) this.#dispatcher.retry(peer);
  }

  /** Called by the transport while a large message to or from a peer is in transit and making progress. */
  notePeerAlive(peer: NodeId): void {
    this.notePeerMeasured(peer);
    this.#step({ kind: 'peerAlive', peer });
    this.#lastSlowTransferMs = this.#options.clock.now();
    this.#dispatcher.recordSlowTransfer(peer);
  }

  /** Called by the transport when `measures` may have new values for a peer. */
  notePeerMeasured(peer: NodeId): void {
    const { tickMs = defaultTickMs } = this.#options;
    const ticks = Math.floor((this.measures(peer)?.patienceMs ?? 0) / tickMs);
    if (ticks !== linkTicks(this.#core.view, peer))
      this.#step({ kind: 'linkMeasured', peer, ticks });
  }

  /** Stops the node. Open requests end as `refused` or `unknown`. */
  stop(reason = 'a stop was requested'): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#stopReason = reason;
    this.#options.transport.stop?.();
    this.#ticks.stop();
    this.#dispatcher.stop();
    this.#shedder?.stop();
    this.#forwarded.stop();
    this.#endSuccessorWait?.();
    this.#effects.stop();
  }

  #setTimer(): void {
    if (this.#isStopped || this.#ticks.isNextDue) return;
    const untilMs = Math.min(this.#forwarded.dueMs, this.#dispatcher.dueMs);
    this.#ticks.wakeAfter(this.#core.idleTicks, untilMs);
  }

  #onTimer(): void {
    this.#options.observer?.onTimer?.(this.#ticks.lateMs);
    for (const tick of this.#ticks.atTimer(this.#core.view)) this.#step(tick);
    this.#forwarded.expire(this.#options.clock.now());
    this.#dispatcher.tick(this.#options.clock.now());
    this.#setTimer();
  }

  #step(input: Input<SessionCommand<Command>>): void {
    if (this.#isStopped) return;
    for (const tick of this.#ticks.beforeInput(this.#core.view)) this.#step(tick);
    try {
      this.#core.step(input);
      this.#options.observer?.onStep?.(input, this.#core.view);
    } catch (error) {
      // After a broken invariant, this replica must stop.
      this.#halt(haltReasonOf(error), error, input);
    }
    if (this.#isDrainDue) return;
    this.#isDrainDue = true;
    this.#options.clock.defer(this.#drain);
  }

  readonly #drain = (): void => {
    try {
      // Drain until nothing is left, because executing effects can cause new ones.
      while (!this.#isStopped) {
        const effects = this.#core.drain();
        if (effects.length === 0) {
          this.#options.observer?.onIdle?.();
          break;
        }
        this.#options.observer?.onDrain?.(effects, this.#core.view);
        for (const effect of effects) this.#effects.execute(effect);
      }
    } catch (error) {
      this.#halt(haltReasonOf(error), error);
    }
    this.#isDrainDue = false;
    this.#setTimer();
  };

  #halt(
    reason: string,
    cause?: unknown,
    during: Input<SessionCommand<Command>> | null = null,
  ): void {
    try {
      this.#options.observer?.onHalted?.(reason, during, cause);
    } finally {
      this.stop(reason); // even if an observer throws
    }
  }
}
