import type { SessionCommand } from '../machine/session-command.ts';
import { statusWithHalt } from '../raft/explaining/status.ts';
import {
  defaultSettings,
  type Effect,
  type LogIndex,
  type NodeId,
  Raft,
  type RaftStatus,
} from '../raft/index.ts';
import { type ControlOutcome, Controls } from './controls.ts';
import { CoreRequests } from './core-requests.ts';
import { Dispatcher } from './dispatcher.ts';
import { Driver } from './driver.ts';
import { Effects } from './effects.ts';
import { FollowerStall } from './follower-stall.ts';
import { ForwardedRequests } from './forwarded-requests.ts';
import type { MachineLoad } from './observer.ts';
import type { Operation, Outcome } from './operation.ts';
import { LoadShedder } from './overload/load-shedder.ts';
import { PeerLinks, slowGraceMs } from './peer-links.ts';
import { PendingCount } from './pending-count.ts';
import {
  defaultMaxOpenRequests,
  defaultTickMs,
  type ReplicaMessage,
  type ReplicaOptions,
  validateOptions,
} from './replica-options.ts';
import { load, withFiles } from './restoring.ts';
import { headStartTicks } from './ticks.ts';
import type { LinkMeasures } from './transport.ts';
import { trimAppend } from './trim-append.ts';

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
  /** Gives the core its inputs, and drains its effects. */
  readonly #driver: Driver<Command>;
  readonly #effects: Effects<Command, Query, Result>;
  readonly #links: PeerLinks<Command, Result>;
  /** Membership changes and leadership transfers. */
  readonly #controls: Controls<Command>;
  /** Routes and retries the requests submitted to this node. */
  readonly #dispatcher: Dispatcher<Command, Query, Result>;
  /** Client requests queued for load shedding before they reach the dispatcher. */
  readonly #shedder: LoadShedder<Command, Query, Result> | null;
  /** Requests forwarded by other nodes. */
  readonly #forwarded: ForwardedRequests<Command, Query, Result>;
  readonly #stall = new FollowerStall();
  /** The operations of this node's clients, without internal commands. */
  readonly #pendingCount = new PendingCount();
  #leaving: Promise<void> | null = null;
  /** Ends the wait of a leaving node for its successor. */
  #endSuccessorWait: (() => void) | null = null;

  private constructor(
    options: ReplicaOptions<Command, Query, Result>,
    core: Raft<SessionCommand<Command>>,
  ) {
    const driver = new Driver<Command>(options, core, {
      execute: (effect) => this.#execute(effect),
      checkOwnership: () => options.store.checkOwnership?.(),
      dueMs: () => Math.min(this.#forwarded.dueMs, this.#dispatcher.dueMs),
      onTimer: () => this.#onTimer(),
      stop: (reason) => this.stop(reason),
    });
    const links = new PeerLinks(options, driver);
    const controls = new Controls(driver);
    const coreRequests = new CoreRequests(options, driver);
    const dispatcher = new Dispatcher(options, driver, links, coreRequests);
    const effects = new Effects(options, driver, links, coreRequests, controls, dispatcher);
    this.#options = options;
    this.#core = core;
    this.#driver = driver;
    this.#links = links;
    this.#controls = controls;
    this.#dispatcher = dispatcher;
    this.#effects = effects;
    this.#forwarded = new ForwardedRequests(options, links, coreRequests);
    this.#shedder = options.shedsLoad ? new LoadShedder(options.clock, dispatcher, effects) : null;
    driver.setTimer();
  }

  /** Loads the store and starts the node. Rejects when the store cannot be read. */
  static async start<Command, Query, Result>(
    rawOptions: ReplicaOptions<Command, Query, Result>,
  ): Promise<Replica<Command, Query, Result>> {
    const options = withFiles(validateOptions(rawOptions));
    const { id, membership, seed, settings = defaultSettings } = options;
    const coreOptions = { id, membership, seed, settings, ...(await load(options)) };
    const core = Raft.create<SessionCommand<Command>>(coreOptions);
    const ticks = options.isHeld?.(core.state)
      ? 0
      : headStartTicks(coreOptions.hardState, settings);
    options.observer?.onLoaded?.(core.state, { options: coreOptions, headStartTicks: ticks });
    for (let tick = 0; tick < ticks; tick++) core.step({ kind: 'tick' });
    return new Replica(options, core);
  }

  /** The leader as far as this node knows, or null. */
  get leader(): NodeId | null {
    return this.#dispatcher.leader;
  }

  /** Whether this node has failed to find a leader for several election timeouts. */
  get isLeaderless(): boolean {
    return this.#core.state.timers.campaigns > leaderlessCampaigns;
  }

  /**
   * Whether the state machine has applied everything that was committed before this replica started. This holds once it
   * has applied the `openSession` entry that the replica proposes at startup, which follows all earlier commits.
   * Comparing with the leader's commit index would not suffice, because a new or deposed leader's may be too low.
   */
  get hasCaughtUp(): boolean {
    return this.#core.state.appliedIndex >= this.#dispatcher.firstSessionIndex;
  }

  /**
   * Whether this follower has been unable to reach its leader, or to get committed entries from it, for several
   * seconds. A slow transfer counts as progress.
   */
  get isStalled(): boolean {
    const sinceMs = this.#updateStall();
    if (sinceMs === null) return false;
    const waitedMs = this.#options.clock.now() - Math.max(sinceMs, this.#links.lastSlowTransferMs);
    return waitedMs >= slowGraceMs + this.#links.responseTimeoutMs(this.leader);
  }

  #updateStall(): number | null {
    const { id, clock } = this.#options;
    const { leader } = this;
    if (leader === null || leader === id) return null;
    return this.#stall.update(this.#core.state, this.#links.reaches(leader), clock.now());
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
    return this.#links.measures(node);
  }

  /**
   * The response timeout for a node, in milliseconds, based on the election timeout and the link. If `node` is
   * omitted, a follower that knows its leader uses the link to the leader, and any other node uses its slowest link.
   */
  responseTimeoutMs(node: NodeId | null = this.leader): number {
    return this.#links.responseTimeoutMs(node);
  }

  /** Until this time, requests may exceed their timeout, because large messages are being transferred slowly. */
  get slowUntilMs(): number {
    return this.#dispatcher.slowUntilMs;
  }

  /** Returns a point-in-time summary of this node's state. */
  status(): RaftStatus {
    return statusWithHalt(this.#driver.stopReason, this.#core.status());
  }

  /** Describes what this node is waiting for. Given an index, it explains why that entry is not committed yet. */
  explain(index?: LogIndex): string {
    const { stopReason } = this.#driver;
    if (stopReason !== null) return `${this.#options.id} has stopped: ${stopReason}`;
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
      if (this.#driver.isStopped || (this.#leaving !== null && !isExempt))
        return settle({ kind: 'refused', reason: 'stopped' });
      if (this.#isFullFor(operation)) return settle({ kind: 'refused', reason: 'overloaded' });
      const [deadlineMs, latestMs] = [startMs + timeoutMs, startMs + Math.max(timeoutMs, limitMs)];
      const request = { operation, command: null, bytes, deadlineMs, latestMs, settle };
      if (this.#shedder === null || isExempt) this.#dispatcher.submit(request);
      else this.#shedder.submit(request, startMs);
    });
  }

  /** Changes the voters and learners. Only the leader accepts this. */
  changeMembership(
    voters: readonly NodeId[],
    learners: readonly NodeId[] = [],
  ): Promise<ControlOutcome> {
    return this.#controls.changeMembership(voters, learners);
  }

  /** Transfers leadership to `target`, or to the best voter. Only the leader accepts this. */
  transferLeadership(target: NodeId | null = null): Promise<ControlOutcome> {
    return this.#controls.transferLeadership(target);
  }

  /**
   * Requests a snapshot. It is taken as soon as at least one entry has been applied since the previous snapshot.
   *
   * @param isUrgent whether to take it even while the previous snapshot is being sent to a follower
   */
  snapshotSoon(isUrgent = false): void {
    this.#driver.step({ kind: 'snapshotWanted', isUrgent });
  }

  /** On a leader, makes a follower catch up from the latest snapshot instead of from log entries. */
  preferSnapshot(peer: NodeId): void {
    this.#driver.step({ kind: 'snapshotPreferred', peer });
  }

  /** The size of the entries in the log that the machine has not applied yet, in bytes. */
  get unappliedBytes(): number {
    const { log, applyingIndex } = this.#core.state;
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
    if (this.leader !== null || this.#driver.isStopped) return;
    const timeoutMs = 2 * this.#links.responseTimeoutMs(null);
    const cancel = this.#options.clock.after(timeoutMs, () => this.#endSuccessorWait?.());
    await new Promise<void>((resolve) => {
      this.#endSuccessorWait = resolve;
    });
    cancel();
  }

  /** Handles a message from another node. Its fields must already be validated; see `parsePeerMessage`. */
  receive(message: ReplicaMessage<Command, Result>): void {
    if (this.#driver.isStopped) return;
    const { id, clock, observer, hasRoomFor = () => true } = this.#options;
    observer?.onReceived?.(message);
    const { kind } = message;
    if (kind === 'appendRequest' || kind === 'heartbeatRequest' || kind === 'commitHint') {
      this.#effects.recordLeaderCommit(message.commitIndex);
      this.#updateStall();
    }
    switch (message.kind) {
      case 'forwardRequest': {
        const isFull = !hasRoomFor(message) || this.#isFullFor(message.command);
        return this.#forwarded.receive(message, clock.now(), this.leader === id, isFull);
      }
      case 'snapshotRequest':
        return hasRoomFor(message) ? this.#driver.step({ kind: 'receive', message }) : undefined;
      case 'forwardQuestion':
        return this.#forwarded.receiveStatusPoll(message, clock.now());
      case 'forwardResponse':
        this.#dispatcher.receiveResponse(message);
        return this.#driver.setTimer();
      case 'appendRequest': {
        const { maxUnappliedBytes = Number.POSITIVE_INFINITY } = this.#options;
        const isBusy = this.#effects.applyingBytes > maxUnappliedBytes;
        const fits = (part: typeof message): boolean => !isBusy && hasRoomFor(part);
        return this.#driver.step({
          kind: 'receive',
          message: trimAppend(message, fits, this.#core.state),
        });
      }
      default:
        return this.#driver.step({ kind: 'receive', message });
    }
  }

  /** Called by the transport when messages to a peer may have been lost, typically once it is reachable again. */
  notePeerLost(peer: NodeId): void {
    this.#driver.step({ kind: 'peerUnreachable', peer });
    if (!this.#driver.isStopped) this.#dispatcher.retry(peer);
  }

  /** Called by the transport while a large message to or from a peer is in transit and making progress. */
  notePeerAlive(peer: NodeId): void {
    this.notePeerMeasured(peer);
    this.#driver.step({ kind: 'peerAlive', peer });
    this.#links.recordSlowTransfer();
    this.#dispatcher.recordSlowTransfer(peer);
  }

  /** Called by the transport when `measures` may have new values for a peer. */
  notePeerMeasured(peer: NodeId): void {
    this.#links.updateMeasures(peer);
  }

  /** Stops the node. Open requests end as `refused` or `unknown`. */
  stop(reason = 'a stop was requested'): void {
    if (this.#driver.isStopped) return;
    this.#driver.stop(reason);
    this.#options.transport.stop?.();
    this.#dispatcher.stop();
    this.#shedder?.stop();
    this.#forwarded.stop();
    this.#endSuccessorWait?.();
    this.#controls.stop();
    this.#effects.stop();
  }

  #execute(effect: Effect<SessionCommand<Command>>): void {
    this.#effects.execute(effect);
    if (effect.kind === 'roleChange' && effect.leader !== null) this.#endSuccessorWait?.();
  }

  #onTimer(): void {
    const { clock } = this.#options;
    this.#forwarded.expire(clock.now());
    this.#dispatcher.tick(clock.now());
  }
}
