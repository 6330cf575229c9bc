/**
 * The replica of the library and the store. It wraps a `Replica`, and hands it the parts that a long-running service
 * needs: load shedding, large commands on slow links, slow state machines, snapshots made of files, and a graceful
 * shutdown.
 */

import { stackOf } from '../../common/message-of.ts';
import type { LogIndex, NodeId, Raft, RaftStatus } from '../../raft/index.ts';
import { linkTicks } from '../../raft/timing/links.ts';
import {
  type ControlOutcome,
  defaultTickMs,
  type ForwardRequest,
  joinObservers,
  type LinkMeasures,
  type Operation,
  type Outcome,
  type RefusedReason,
  Replica,
  type ReplicaMessage,
  type SessionCommand,
  type SessionResult,
} from '../../replica/index.ts';
import { loadCore } from '../../replica/load-core.ts';
import { defaultMaxOpenRequests } from '../../replica/replica-options.ts';
import type { NewRequest } from '../../replica/requests.ts';
import { ApplyLag } from './apply-lag.ts';
import { ClusterSendPolicy } from './cluster-send-policy.ts';
import { Departure } from './departure.ts';
import { StoreWithFiles, withFiles } from './log-store-with-files.ts';
import type { ClusterReplicaOptions } from './options.ts';
import type { MachineLoad } from './overload/in-flight-limit.ts';
import { LoadShedder } from './overload/load-shedder.ts';
import { smallCommandBytes } from './send-queues.ts';
import { SlicedApplier } from './sliced-applier.ts';
import { SlowTransfers } from './slow-transfers.ts';
import { withSpareHeartbeats } from './spare-heartbeats.ts';
import { StatusPolls } from './status-polls.ts';
import { trimAppend } from './trim-append.ts';

/** During this many failed campaigns of one node, the others have had ample time to elect a leader without it. */
const leaderlessCampaigns = 5;

export class ClusterReplica<Command, Query, Result> {
  readonly #options: ClusterReplicaOptions<Command, Query, Result>;
  readonly #replica: Replica<Command, Query, Result>;
  readonly #applier: SlicedApplier<SessionCommand<Command>, Query, SessionResult<Result>>;
  readonly #applyLag: ApplyLag;
  readonly #transfers: SlowTransfers;
  readonly #polls: StatusPolls<Command, Query, Result>;
  readonly #departure: Departure<Command, Query, Result>;
  /** Queues client requests before they reach the replica. */
  readonly #shedder: LoadShedder<Command, Query, Result> | null;

  private constructor(
    options: ClusterReplicaOptions<Command, Query, Result>,
    core: Raft<SessionCommand<Command>>,
  ) {
    const { clock, store } = options;
    this.#options = options;
    this.#applyLag = new ApplyLag(clock);
    this.#transfers = new SlowTransfers(clock, core.state);
    this.#applier = new SlicedApplier(
      {
        ...options,
        isOwn: (command) => this.#replica.dispatcher.isOwn(command),
        onCommitted: (entries) => this.#transfers.recordCommitted(entries),
        onAdvanced: () => this.#updateApplyLag(),
      },
      (error) => this.#replica.halt(stackOf(error), error),
    );
    const replica = this.#createReplica(core);
    this.#replica = replica;
    this.#polls = new StatusPolls(clock, replica);
    this.#departure = new Departure(clock, replica);
    this.#shedder = options.shedsLoad
      ? new LoadShedder(clock, replica, () => this.slowUntilMs, this.#applier)
      : null;
    if (store instanceof StoreWithFiles)
      store.onKnown = (known) => replica.step({ kind: 'snapshotKnown', ...known });
  }

  /** Loads the store and starts the node. Rejects when the store cannot be read. */
  static async start<Command, Query, Result>(
    options: ClusterReplicaOptions<Command, Query, Result>,
  ): Promise<ClusterReplica<Command, Query, Result>> {
    const complete = withFiles(options);
    return new ClusterReplica(complete, await loadCore(complete, options.isHeld));
  }

  #createReplica(core: Raft<SessionCommand<Command>>): Replica<Command, Query, Result> {
    const options = this.#options;
    const observer = joinObservers(options.observer ?? {}, {
      onRoleChange: ({ leader }) => leader !== null && this.#departure.endSuccessorWait(),
    });
    const submitWaiting = (): void => this.#shedder?.submitWaiting();
    const transport = withSpareHeartbeats(options.transport, options.clock, core.state);
    return new Replica({ ...options, observer, submitWaiting, transport }, core, {
      applier: this.#applier,
      sendPolicy: new ClusterSendPolicy(options, () => this.#replica, this.#transfers),
      beforeAppend: (command) => this.#beforeAppend(command),
      isHeld: options.isHeld,
      refusalOf: (request) => this.#refusalOf(request),
      onForwardedEnd: ({ from, key, bytes }, { kind }) => {
        if (bytes > smallCommandBytes && kind === 'done') this.#polls.recordAnswered(from, key);
        this.#departure.recordForwardedEnd();
      },
      onStopped: () => {
        this.#shedder?.stop();
        this.#departure.endSuccessorWait();
      },
    });
  }

  // ---- Requests ----

  /** Executes an operation, forwarding it to the leader if necessary. Its `settle` is called exactly once. */
  dispatch(request: NewRequest<Command, Query, Result>, startMs: number): void {
    const { operation, bytes, deadlineMs, latestMs, settle } = request;
    const { operations, hasBegun: isLeaving } = this.#departure;
    if (this.#replica.isStopped || this.#isInternal(operation))
      return this.#replica.submit(request);
    if (isLeaving) return settle({ kind: 'refused', reason: 'stopped' });
    if (this.#isFull) return settle({ kind: 'refused', reason: 'overloaded' });
    operations.begin();
    const settleCounted = (outcome: Outcome<Result>): void => {
      operations.end();
      settle(outcome);
    };
    const counted = { operation, bytes, deadlineMs, latestMs, settle: settleCounted };
    if (this.#shedder === null) this.#replica.submit(counted);
    else this.#shedder.submit(counted, startMs);
  }

  /**
   * Like `dispatch`, with a promise that never rejects. It settles at the deadline at the latest.
   *
   * @param bytes the size of the command, if the caller knows it; default: the result of `sizeOf`
   * @param limitMs the limit up to which `timeoutMs` is extended on a slow link
   */
  submit(
    operation: Operation<Command, Query>,
    timeoutMs: number,
    bytes: number = operation.kind === 'command' ? this.#options.sizeOf(operation.command) : 0,
    limitMs: number = timeoutMs,
  ): Promise<Outcome<Result>> {
    const { promise, resolve: settle } = Promise.withResolvers<Outcome<Result>>();
    const startMs = this.#options.clock.now();
    const deadlineMs = startMs + timeoutMs;
    const latestMs = startMs + Math.max(timeoutMs, limitMs);
    this.dispatch({ operation, bytes, deadlineMs, latestMs, settle }, startMs);
    return promise;
  }

  #isInternal(request: Operation<Command, Query> | SessionCommand<Command> | null): boolean {
    const { isInternal } = this.#options;
    if (isInternal === undefined || request?.kind === 'query') return false;
    return request?.kind !== 'command' || isInternal(request.command);
  }

  get #isFull(): boolean {
    return this.openRequests >= (this.#options.maxOpenRequests ?? defaultMaxOpenRequests);
  }

  #beforeAppend(command: SessionCommand<Command>): SessionCommand<Command> | null {
    const { beforeAppend } = this.#options;
    if (beforeAppend === undefined || command.kind !== 'command') return command;
    const appended = beforeAppend(command.command);
    if (appended === null) return null;
    return appended === command.command ? command : { ...command, command: appended };
  }

  #refusalOf(request: ForwardRequest<SessionCommand<Command>>): RefusedReason | null {
    const hasRoom = this.#options.hasRoomFor?.(request) ?? true;
    if (this.#departure.isDraining) return 'notLeader';
    return !hasRoom || (this.#isFull && !this.#isInternal(request.command)) ? 'overloaded' : null;
  }

  /** Changes the voters and learners. Only the leader accepts this. */
  changeMembership(
    voters: readonly NodeId[],
    learners?: readonly NodeId[],
  ): Promise<ControlOutcome> {
    return this.#replica.changeMembership(voters, learners);
  }

  /** Transfers leadership to `target`, or to the best voter. Only the leader accepts this. */
  transferLeadership(target?: NodeId | null): Promise<ControlOutcome> {
    return this.#replica.transferLeadership(target);
  }

  /**
   * Requests a snapshot. It is taken as soon as at least one entry has been applied since the previous snapshot.
   *
   * @param isUrgent whether to take it even while the previous snapshot is being sent to a follower
   */
  snapshotSoon(isUrgent = false): void {
    this.#replica.step({ kind: 'snapshotWanted', isUrgent });
  }

  /** On a leader, makes a follower catch up from the latest snapshot instead of from log entries. */
  preferSnapshot(peer: NodeId): void {
    this.#replica.step({ kind: 'snapshotPreferred', peer });
  }

  // ---- Input from the transport ----

  /** Handles a message from another node. Its fields must already be validated; see `parsePeerMessage`. */
  receive(message: ReplicaMessage<Command, Result>): void {
    const replica = this.#replica;
    const { hasRoomFor, maxUnappliedBytes = Number.POSITIVE_INFINITY } = this.#options;
    if (replica.isStopped) return;
    if (hasCommitIndex(message)) {
      this.#applyLag.recordCommitIndex(message.commitIndex);
      this.#updateApplyLag();
    }
    if (message.kind === 'appendRequest') {
      const isBusy = this.#applier.applyingBytes > maxUnappliedBytes;
      const fits = (part: typeof message): boolean => !isBusy && (hasRoomFor?.(part) ?? true);
      return replica.receive(trimAppend(message, fits, replica.view));
    }
    if (message.kind === 'snapshotRequest' && hasRoomFor?.(message) === false) return;
    replica.receive(message);
    if (message.kind === 'forwardQuestion') this.#polls.receive(message);
  }

  #updateApplyLag(): void {
    const { view } = this.#replica;
    const isBehind = this.#applyLag.update(view.appliedIndex);
    if (isBehind !== view.isBehind) this.#replica.step({ kind: 'applyLag', isBehind });
  }

  /** See `Replica.notePeerLost`. */
  notePeerLost(peer: NodeId): void {
    this.#replica.notePeerLost(peer);
  }

  /** Called while a large message to or from a peer is in transit and making progress. */
  notePeerAlive(peer: NodeId): void {
    this.notePeerMeasured(peer);
    this.#replica.step({ kind: 'peerAlive', peer });
    this.#transfers.recordTransfer(peer === this.leader);
  }

  /** Called when `measures` may have new values for a peer. Passes a changed response timeout to the core. */
  notePeerMeasured(peer: NodeId): void {
    const { tickMs = defaultTickMs } = this.#options;
    const ticks = Math.floor((this.measures(peer)?.responseTimeoutMs ?? 0) / tickMs);
    if (ticks !== linkTicks(this.#replica.view, peer))
      this.#replica.step({ kind: 'linkMeasured', peer, ticks });
  }

  // ---- Stopping and status ----

  /**
   * Refuses new operations as `stopped`, and waits for the pending ones. A leader then tries to transfer leadership,
   * waits for its successor, and finishes the commands that other nodes have forwarded to it. `stop` ends the wait.
   */
  prepareToLeave(): Promise<void> {
    return this.#departure.begin();
  }

  /** Stops the node gracefully: calls `prepareToLeave`, and then `stop`. */
  async leave(): Promise<void> {
    await this.prepareToLeave();
    this.stop();
  }

  /** Stops the node. Open requests end as `refused` or `unknown`. */
  stop(reason?: string): void {
    this.#replica.stop(reason);
  }

  /** The leader as far as this node knows, or null. */
  get leader(): NodeId | null {
    return this.#replica.leader;
  }

  /** The number of pending requests, including queued ones and those forwarded by other nodes. */
  get openRequests(): number {
    return this.#replica.openRequests + (this.#shedder?.size ?? 0);
  }

  /** See `Replica.hasCaughtUp`. */
  get hasCaughtUp(): boolean {
    return this.#replica.hasCaughtUp;
  }

  /** See `FollowerStall`. A slow transfer counts as progress. */
  get isStalled(): boolean {
    return this.#replica.stall.isStalled(this.#transfers.lastMs);
  }

  /** Whether this node has failed to find a leader for several election timeouts. */
  get isLeaderless(): boolean {
    return this.#replica.view.timers.campaigns > leaderlessCampaigns;
  }

  /** Until this time, requests may exceed their timeout, because large messages are being transferred slowly. */
  get slowUntilMs(): number {
    return this.#transfers.untilMs(this.leader);
  }

  /** The size of the entries that a restart would replay, in bytes. */
  get bytesSinceSnapshot(): number {
    return this.#replica.view.snapshots.bytesSince;
  }

  /** The size of the entries in the log that the machine has not applied yet, in bytes. */
  get unappliedBytes(): number {
    const { log, applyingIndex } = this.#replica.view;
    const waiting = log.entries.slice(Math.max(0, applyingIndex - log.baseIndex));
    return waiting.reduce((sum, { bytes }) => sum + bytes, this.#applier.applyingBytes);
  }

  /** The state machine's current apply delay and throughput, for callers that apply backpressure. */
  get machineLoad(): MachineLoad {
    return this.#applier.machineLoad;
  }

  /** The measurements of the link with a node, if the transport has any. */
  measures(node: NodeId): LinkMeasures | null {
    return this.#options.transport.measures?.(node) ?? null;
  }

  /** See `RaftAccess.responseTimeoutMs`. Default: the leader. */
  responseTimeoutMs(node?: NodeId | null): number {
    return this.#replica.responseTimeoutMs(node);
  }

  status(): RaftStatus {
    return this.#replica.status();
  }

  /** See `Replica.explain`. */
  explain(index?: LogIndex): string {
    return this.#replica.explain(index);
  }
}

function hasCommitIndex<Message extends ReplicaMessage<unknown, unknown>>(
  message: Message,
): message is Extract<Message, { commitIndex: LogIndex }> {
  const { kind } = message;
  return kind === 'appendRequest' || kind === 'heartbeatRequest' || kind === 'commitHint';
}
