/**
 * A driver that runs the `beforeAppend` and `isHeld` hooks, and tells the core about slow links, a state machine that
 * lags behind, and snapshot files that this node already has.
 */

import type { Effect, Input, LogIndex, NodeId, PersistEffect, Raft } from '../../raft/index.ts';
import { linkTicks } from '../../raft/timing/links.ts';
import {
  Driver,
  type DriverListener,
  type OnOutcome,
  type SessionApplier,
} from '../../replica/driver.ts';
import { defaultTickMs, type SessionCommand } from '../../replica/index.ts';
import { ApplyLag } from './apply-lag.ts';
import { StoreWithFiles } from './log-store-with-files.ts';
import type { ClusterReplicaOptions } from './options.ts';

/**
 * How long request deadlines stay extended after a large message was last seen in transit. Other nodes may still be
 * receiving the same data during this time.
 */
const slowGraceMs = 5000;

/** Whether an entry is large enough that request deadlines are extended while it is being replicated. */
const isLargeEntry = ({ bytes }: { readonly bytes: number }): boolean => bytes >= 64 * 1024;

/** While a large entry is uncommitted, request deadlines are extended in steps of this many milliseconds. */
const largeEntryPollMs = 1000;

export class ClusterDriver<Command, Query, Result> extends Driver<Command, Query, Result> {
  readonly #options: ClusterReplicaOptions<Command, Query, Result>;
  readonly #applyLag: ApplyLag;
  /** The last time that a large message was known to be in transit on any link. */
  lastSlowTransferMs: number = Number.NEGATIVE_INFINITY;

  constructor(
    options: ClusterReplicaOptions<Command, Query, Result>,
    core: Raft<SessionCommand<Command>>,
    applier: SessionApplier<Command, Query, Result>,
    listener: DriverListener<Command, Result>,
  ) {
    super(options, core, applier, listener);
    this.#options = options;
    this.#applyLag = new ApplyLag(options.clock);
  }

  override propose(
    command: SessionCommand<Command>,
    bytes: number,
    onOutcome: OnOutcome<Result>,
  ): void {
    const { beforeAppend } = this.#options;
    if (!beforeAppend || command.kind !== 'command')
      return super.propose(command, bytes, onOutcome);
    const final = beforeAppend(command.command);
    if (final === null) return onOutcome({ kind: 'refused', reason: 'notLeader' });
    const appended = final === command.command ? command : { ...command, command: final };
    super.propose(appended, bytes, onOutcome);
  }

  override step(input: Input<SessionCommand<Command>>): void {
    if (input.kind === 'tick' && this.#options.isHeld?.(this.view)) return;
    super.step(input);
    if (input.kind === 'applied') this.#updateApplyLag();
  }

  protected override execute(effect: Effect<SessionCommand<Command>>): void {
    // The commit of a large entry counts as a slow transfer, because the entries after it have yet to be replicated.
    if (effect.kind === 'apply' && effect.entries.some(isLargeEntry)) this.recordSlowTransfer();
    super.execute(effect);
  }

  protected override handlePersisted(effect: PersistEffect<SessionCommand<Command>>): void {
    const { store } = this.#options;
    const hasFiles = effect.snapshotChunk !== null && store instanceof StoreWithFiles;
    const known = hasFiles ? store.known : null;
    if (known !== null) this.step({ kind: 'snapshotKnown', ...known });
    super.handlePersisted(effect);
  }

  /** Records the commit index in a message from a leader, to measure how far the state machine lags behind it. */
  recordLeaderCommit(commitIndex: LogIndex): void {
    this.#applyLag.recordCommitIndex(commitIndex);
    this.#updateApplyLag();
  }

  #updateApplyLag(): void {
    const isBehind = this.#applyLag.update(this.view.appliedIndex);
    if (isBehind !== this.view.isBehind) this.step({ kind: 'applyLag', isBehind });
  }

  /** Passes the transport's response timeout for a peer to the core, if it has changed. */
  updateMeasures(peer: NodeId): void {
    const { transport, tickMs = defaultTickMs } = this.#options;
    const ticks = Math.floor((transport.measures?.(peer)?.responseTimeoutMs ?? 0) / tickMs);
    if (ticks !== linkTicks(this.view, peer)) this.step({ kind: 'linkMeasured', peer, ticks });
  }

  recordSlowTransfer(): void {
    this.lastSlowTransferMs = this.#options.clock.now();
  }

  /** Until this time, requests may exceed their timeout, because large messages are being transferred slowly. */
  slowUntilMs(leader: NodeId | null): number {
    const { log, commitIndex } = this.view;
    // Extend deadlines while a large entry is uncommitted. The leader is probably still sending it over slow links,
    // since a leader that had lost its quorum would have stepped down.
    const waiting = leader === null ? [] : log.entries.slice(commitIndex - log.baseIndex);
    const byLeaderMs = waiting.some(isLargeEntry)
      ? this.#options.clock.now() + largeEntryPollMs
      : 0;
    return Math.max(this.lastSlowTransferMs + slowGraceMs, byLeaderMs);
  }
}
