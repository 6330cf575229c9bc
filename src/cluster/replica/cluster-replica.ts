/**
 * The replica of the library and the store. It adds what a long-running service needs to `Replica`: load shedding,
 * large commands on slow links, slow state machines, snapshots made of files, and a graceful shutdown.
 */

import { stackOf } from '../../common/message-of.ts';
import type { NodeId, Raft } from '../../raft/index.ts';
import {
  type ForwardRequest,
  type LinkMeasures,
  type Operation,
  type RefusedReason,
  Replica,
  type ReplicaMessage,
  type SessionCommand,
  type SessionResult,
} from '../../replica/index.ts';
import { loadCore } from '../../replica/load-core.ts';
import type { NewRequest } from '../../replica/requests.ts';
import { ClusterDispatcher } from './cluster-dispatcher.ts';
import { ClusterDriver } from './cluster-driver.ts';
import { ClusterForwardedRequests } from './cluster-forwarded-requests.ts';
import { withFiles } from './log-store-with-files.ts';
import type { ClusterReplicaOptions } from './options.ts';
import type { MachineLoad } from './overload/in-flight-limit.ts';
import { LoadShedder } from './overload/load-shedder.ts';
import { PendingCount } from './pending-count.ts';
import { SlicedApplier } from './sliced-applier.ts';
import { trimAppend } from './trim-append.ts';

/** During this many failed campaigns of one node, the others have had ample time to elect a leader without it. */
const leaderlessCampaigns = 5;

interface ClusterParts<Command, Query, Result> {
  readonly applier: SlicedApplier<SessionCommand<Command>, Query, SessionResult<Result>>;
  readonly driver: ClusterDriver<Command, Query, Result>;
  readonly dispatcher: ClusterDispatcher<Command, Query, Result>;
  readonly forwarded: ClusterForwardedRequests<Command, Query, Result>;
}

export class ClusterReplica<Command, Query, Result> extends Replica<
  Command,
  Query,
  Result,
  ClusterParts<Command, Query, Result>
> {
  readonly #options: ClusterReplicaOptions<Command, Query, Result>;
  /** Queues client requests before they reach the dispatcher. */
  readonly #shedder: LoadShedder<Command, Query, Result> | null;
  /** The operations of this node's clients, without internal commands. */
  readonly #pendingCount = new PendingCount();
  #leaving: Promise<void> | null = null;
  /** Ends the wait of a leaving node for its successor. */
  #endSuccessorWait: (() => void) | null = null;

  private constructor(
    options: ClusterReplicaOptions<Command, Query, Result>,
    core: Raft<SessionCommand<Command>>,
  ) {
    super(options, (listener) => {
      const isOwn = (command: SessionCommand<Command>): boolean => dispatcher.isOwn(command);
      const applier = new SlicedApplier({ ...options, isOwn }, (error) =>
        driver.halt(stackOf(error), error),
      );
      const driver: ClusterDriver<Command, Query, Result> = new ClusterDriver(
        options,
        core,
        applier,
        listener,
      );
      const dispatcher = new ClusterDispatcher(options, driver);
      return {
        applier,
        driver,
        dispatcher,
        forwarded: new ClusterForwardedRequests(options, driver),
      };
    });
    const { dispatcher, applier } = this.parts;
    this.#options = options;
    this.#shedder = options.shedsLoad ? new LoadShedder(options.clock, dispatcher, applier) : null;
  }

  /** Loads the store and starts the node. Rejects when the store cannot be read. */
  static override async start<Command, Query, Result>(
    options: ClusterReplicaOptions<Command, Query, Result>,
  ): Promise<ClusterReplica<Command, Query, Result>> {
    const complete = withFiles(options);
    return new ClusterReplica(complete, await loadCore(complete, options.isHeld));
  }

  protected override admit(request: NewRequest<Command, Query, Result>, startMs: number): void {
    const { operation, command, bytes, deadlineMs, latestMs, settle } = request;
    if (this.#isInternal(operation)) return this.parts.dispatcher.submit(request);
    if (this.#leaving !== null) return settle({ kind: 'refused', reason: 'stopped' });
    if (this.isFull) return settle({ kind: 'refused', reason: 'overloaded' });
    this.#pendingCount.begin();
    const counted: typeof request = {
      operation,
      command,
      bytes,
      deadlineMs,
      latestMs,
      settle: (outcome) => {
        this.#pendingCount.end();
        settle(outcome);
      },
    };
    if (this.#shedder === null) this.parts.dispatcher.submit(counted);
    else this.#shedder.submit(counted, startMs);
  }

  #isInternal(request: Operation<Command, Query> | SessionCommand<Command> | null): boolean {
    const { isInternal } = this.#options;
    if (isInternal === undefined || request?.kind === 'query') return false;
    return request?.kind !== 'command' || isInternal(request.command);
  }

  protected override route(message: ReplicaMessage<Command, Result>): void {
    const { driver, forwarded, applier } = this.parts;
    const {
      clock,
      hasRoomFor = () => true,
      maxUnappliedBytes = Number.POSITIVE_INFINITY,
    } = this.#options;
    if ('commitIndex' in message) driver.recordLeaderCommit(message.commitIndex);
    switch (message.kind) {
      case 'forwardQuestion':
        return forwarded.receiveStatusPoll(message, clock.now());
      case 'snapshotRequest':
        return hasRoomFor(message) ? super.route(message) : undefined;
      case 'appendRequest': {
        const isBusy = applier.applyingBytes > maxUnappliedBytes;
        const fits = (part: typeof message): boolean => !isBusy && hasRoomFor(part);
        return super.route(trimAppend(message, fits, driver.view));
      }
      default:
        return super.route(message);
    }
  }

  protected override refusalOf(
    request: ForwardRequest<SessionCommand<Command>>,
  ): RefusedReason | null {
    const hasRoom = this.#options.hasRoomFor?.(request) ?? true;
    if (this.parts.forwarded.isDraining) return 'notLeader';
    return !hasRoom || (this.isFull && !this.#isInternal(request.command)) ? 'overloaded' : null;
  }

  protected override handleRoleChange(leader: NodeId | null): void {
    super.handleRoleChange(leader);
    if (leader !== null) this.#endSuccessorWait?.();
  }

  override get openRequests(): number {
    return super.openRequests + (this.#shedder?.size ?? 0);
  }

  /** A slow transfer counts as progress. */
  protected override isStalledSince(sinceMs: number): boolean {
    return super.isStalledSince(Math.max(sinceMs, this.parts.driver.lastSlowTransferMs));
  }

  /** Whether this node has failed to find a leader for several election timeouts. */
  get isLeaderless(): boolean {
    return this.parts.driver.view.timers.campaigns > leaderlessCampaigns;
  }

  /** The measurements of the link with a node, if the transport has any. */
  measures(node: NodeId): LinkMeasures | null {
    return this.#options.transport.measures?.(node) ?? null;
  }

  /** Until this time, requests may exceed their timeout, because large messages are being transferred slowly. */
  get slowUntilMs(): number {
    return this.parts.dispatcher.slowUntilMs();
  }

  /**
   * Requests a snapshot. It is taken as soon as at least one entry has been applied since the previous snapshot.
   *
   * @param isUrgent whether to take it even while the previous snapshot is being sent to a follower
   */
  snapshotSoon(isUrgent = false): void {
    this.parts.driver.step({ kind: 'snapshotWanted', isUrgent });
  }

  /** On a leader, makes a follower catch up from the latest snapshot instead of from log entries. */
  preferSnapshot(peer: NodeId): void {
    this.parts.driver.step({ kind: 'snapshotPreferred', peer });
  }

  /** The size of the entries in the log that the machine has not applied yet, in bytes. */
  get unappliedBytes(): number {
    const { log, applyingIndex } = this.parts.driver.view;
    const waiting = log.entries.slice(Math.max(0, applyingIndex - log.baseIndex));
    return waiting.reduce((sum, { bytes }) => sum + bytes, this.parts.applier.applyingBytes);
  }

  /** The state machine's current apply delay and throughput, for callers that apply backpressure. */
  get machineLoad(): MachineLoad {
    return this.parts.applier.machineLoad;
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
      await this.parts.forwarded.drain();
    });
    return this.#leaving;
  }

  /** Transfers leadership. The transfer only starts an election, so this node stays to vote until there is a winner. */
  async #resign(): Promise<void> {
    await this.transferLeadership();
    if (this.leader !== null || this.parts.driver.stopReason !== null) return;
    const timeoutMs = 2 * this.parts.driver.responseTimeoutMs(null);
    const cancel = this.#options.clock.after(timeoutMs, () => this.#endSuccessorWait?.());
    await new Promise<void>((resolve) => {
      this.#endSuccessorWait = resolve;
    });
    cancel();
  }

  /** Called by the transport while a large message to or from a peer is in transit and making progress. */
  notePeerAlive(peer: NodeId): void {
    this.notePeerMeasured(peer);
    this.parts.driver.step({ kind: 'peerAlive', peer });
    this.parts.driver.recordSlowTransfer();
    this.parts.dispatcher.recordSlowTransfer(peer);
  }

  /** Called by the transport when `measures` may have new values for a peer. */
  notePeerMeasured(peer: NodeId): void {
    this.parts.driver.updateMeasures(peer);
  }

  override stop(reason?: string): void {
    if (this.parts.driver.stopReason !== null) return;
    super.stop(reason);
    this.#shedder?.stop();
    this.#endSuccessorWait?.();
  }
}
