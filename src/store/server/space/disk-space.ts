/**
 * Manages disk space: measures it, carries out the actions that pressure.ts chooses, and reports to the other members.
 * See docs/store/disk-space.md.
 */

import type { FileStore } from '../../../persistence/index.ts';
import { asNodeId } from '../../../raft/index.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import { wait } from '../pauses.ts';
import type { GarbageCollection } from '../state/garbage-collection.ts';
import { Intake, type IntakeOptions, manifestCopies } from './intake.ts';
import { type Action, decide, type Measurements } from './pressure.ts';
import { parseReport, reportIntervalMs, type SpaceReport, type SpaceReports } from './reports.ts';
import { requestCopies } from './size-estimate.ts';
import type { Volume, VolumeOwner } from './volume.ts';

export interface DiskSpaceOptions extends IntakeOptions {
  readonly logStore: Pick<FileStore<never>, 'logUsage' | 'compact'>;
  /** The size of the last snapshot, without its tables. */
  readonly snapshotBytes: () => number;
  /** Deletes the files quarantined by an earlier repair, if the member no longer needs them. */
  readonly deleteQuarantined: () => Promise<void>;
  readonly garbage: Pick<GarbageCollection, 'collect' | 'isRunning'>;
  readonly reports: SpaceReports;
  readonly onReport: () => void;
  readonly sendToPeer: (member: string, bytes: Uint8Array) => void;
  readonly clock: Clock;
}

export class DiskSpace implements VolumeOwner {
  readonly volumes: readonly Volume[];
  readonly intake: Intake;
  readonly #options: DiskSpaceOptions;
  #polling: Promise<void> | null = null;
  /** Cancels the timer for the next free space check. Null while a check is running. */
  #cancelTimer: Cancel | null = () => {};
  readonly #running = new Set<Action | 'merge'>();
  #lastFreeingMs = Number.NEGATIVE_INFINITY;
  /** The index of the snapshot to replace, and the times of the first and last request for a new snapshot. */
  #snapshotRequest = { index: -1, firstMs: 0, lastMs: 0 };
  /** The revision of the last compaction whose garbage was removed from the tables. */
  #reclaimedRevision = -1;
  /** The size of the files that the next flush and the next snapshot will rewrite. */
  #rewrittenBytes = 0;
  #releaseCollector: (() => void) | null = null;
  #lastSent = { text: 'null', atMs: 0 };
  isClosed = false;

  constructor(options: DiskSpaceOptions) {
    const { data, log } = options.volumes;
    this.#options = options;
    this.volumes = [...new Set([data, log])];
    this.intake = new Intake(options);
  }

  /** Starts polling free space. This object must already be registered as the volumes' `VolumeOwner`. */
  begin(): void {
    this.#step();
    this.pollSoon();
  }

  ownBytes(volume: Volume): number {
    const { volumes, state, logStore, snapshotBytes } = this.#options;
    const logBytes = volume === volumes.log ? (logStore.logUsage?.bytes ?? 0) : 0;
    if (volume !== volumes.data) return logBytes;
    return state.diskBytes + state.replacedBytes + snapshotBytes() + logBytes;
  }

  debtBytes(volume: Volume): number {
    return volume === this.#options.volumes.data ? this.#unwrittenBytes + this.#rewrittenBytes : 0;
  }

  /** Whether space may become free soon. Deleting released files takes a while. */
  get isFreeing(): boolean {
    const { clock, member } = this.#options;
    const isRecent = clock.now() - this.#lastFreeingMs < 3 * member.thresholds.spaceLookMs;
    return isRecent && !this.volumes.some(({ isStalled }) => isStalled);
  }

  /** Whether garbage collection is blocked, because there is no disk space for its tombstones. */
  get holdsCollector(): boolean {
    const { garbage, volumes } = this.#options;
    return garbage.isRunning && volumes.data.availableBytesFor('thinning') < 0;
  }

  /** Resolves when the garbage of the last compaction is collected, and no more space will become free. */
  async free(): Promise<void> {
    const { machine, thresholds } = this.#options.member;
    if (!machine.size.isSizeExact) await this.#options.garbage.collect();
    this.#step();
    while (this.isFreeing && this.volumes.some((volume) => volume.availableBytesFor('merges') < 0))
      await wait(this.#options.clock, thresholds.spaceLookMs);
  }

  receive(from: string, bytes: Uint8Array): void {
    const { member, state, reports, onReport } = this.#options;
    const report = parseReport(bytes);
    if (report === undefined) return;
    reports.note(from, report);
    onReport();
    // Send a snapshot to a follower that has no space for the log entries it is missing, if the snapshot fits. After a
    // deletion, the snapshot may be smaller than those entries.
    if (state.diskBytes + state.replacedBytes >= (report?.tableBytes ?? 0)) return;
    member.thresholds.onMode?.('a full follower gets a snapshot');
    member.replica.preferSnapshot(asNodeId(from));
  }

  /** Stops polling, and releases the writes that are waiting for disk space. */
  async close(): Promise<void> {
    this.isClosed = true;
    await this.#polling?.catch(() => {});
  }

  /** Schedules a free space check. Checks never overlap, because they would pile up on a stalled disk. */
  readonly pollSoon = (): void => {
    if (this.#cancelTimer === null) return;
    this.#cancelTimer();
    this.#cancelTimer = null;
    this.#options.clock.after(0, () => {
      this.#polling = this.#poll();
      return this.#polling;
    });
  };

  async #poll(): Promise<void> {
    const { clock, member } = this.#options;
    let delayMs = member.thresholds.spaceLookMs;
    try {
      for (const volume of this.volumes) await volume.measure();
      if (this.isClosed) return;
      this.#step();
      if (this.#hasNoPressure) delayMs = reportIntervalMs;
      for (const volume of this.volumes) if (await volume.adjustReserve()) delayMs = 0;
    } finally {
      this.#cancelTimer = clock.after(delayMs, this.pollSoon);
    }
  }

  get #hasNoPressure(): boolean {
    return this.volumes.every(({ decision }) => decision.pressure === 'none');
  }

  #step(): void {
    const { member, state, garbage, clock, snapshotBytes, deleteQuarantined, onReport } =
      this.#options;
    const { tables } = state;
    this.#rewrittenBytes = snapshotBytes() + manifestCopies * (tables?.manifestBytes ?? 0);
    for (const volume of this.volumes)
      volume.decision = decide(this.#measure(volume), member.thresholds);
    const isDue = (action: Action): boolean =>
      this.volumes.some(({ decision }) => decision.actions[action]);
    if (isDue('deleteQuarantined')) this.#run('deleteQuarantined', deleteQuarantined);
    if (isDue('snapshot')) this.#requestSnapshot();
    if (isDue('reclaimSpace')) this.#run('reclaimSpace', () => this.#reclaimSpace());
    if (tables?.waitsForSpace) this.#run('merge', () => tables.compacted());
    const isHeld = this.#options.volumes.data.decision.actions.holdCollector;
    if (!isHeld) this.#releaseCollector?.();
    if (this.#isReclaiming || (garbage.isRunning && !isHeld)) this.#lastFreeingMs = clock.now();
    this.#report();
    onReport();
  }

  get #isReclaiming(): boolean {
    return this.#running.has('reclaimSpace') || this.#options.state.tables?.isThinning === true;
  }

  get #unwrittenBytes(): number {
    const { state, member } = this.#options;
    return state.unwrittenBytes + requestCopies * member.replica.unappliedBytes;
  }

  #measure(volume: Volume): Measurements {
    const { member, state, garbage, volumes, logStore, snapshotBytes } = this.#options;
    const { segments = 0, bytes = 0 } = (volume === volumes.log && logStore.logUsage) || {};
    const logMeasurements = {
      ...volume.measurements,
      dataBytes: bytes,
      // A snapshot never frees the current WAL segment or the next one.
      releasableBytes: segments > 2 ? (bytes * (segments - 2)) / segments : 0,
      wasShort: volume.decision.pressure === 'short' && this.#options.reports.isShort,
    };
    if (volume !== volumes.data) return logMeasurements;
    const isReclaimed = member.machine.keys.compactRevision === this.#reclaimedRevision;
    return {
      ...logMeasurements,
      dataBytes: state.diskBytes + snapshotBytes(),
      largestTableBytes: state.tables?.largestTableBytes ?? 0,
      leasedBytes: state.leasedBytes,
      boundsBytes: (state.tables?.manifestBytes ?? 0) / Math.max(1, state.tableCount),
      releasableBytes:
        logMeasurements.releasableBytes + (state.tables?.replacedInSnapshotsBytes ?? 0),
      unwrittenBytes: this.#unwrittenBytes,
      dirtyBytes: state.dirtyBytes,
      hasReplacedTables: state.replacedBytes > 0,
      isReclaiming: this.#isReclaiming,
      garbage: garbage.isRunning ? 'collecting' : isReclaimed ? 'thinned' : 'collected',
      behind: this.#behind,
    };
  }

  get #behind(): Measurements['behind'] {
    const { member, reports } = this.#options;
    if (member.replica.leader !== member.node) return this.intake.shortfall && 'self';
    const available = Array.from(reports.known.values(), ({ tableBytes = 0 }) => tableBytes);
    return Math.max(...available) > member.databaseBytes ? 'follower' : null;
  }

  /**
   * Starts an action unless it is already running. Errors are ignored here: the engine reports them to the next
   * command.
   */
  #run(action: Action | 'merge', work: () => Promise<void>): void {
    if (this.#running.has(action)) return;
    this.#running.add(action);
    const end = (): void => void this.#running.delete(action);
    work().then(end, end);
  }

  #requestSnapshot(): void {
    const { member, logStore, clock } = this.#options;
    const { spaceWaitMs, onMode } = member.thresholds;
    const { snapshotIndex: index, lastIndex } = member.replica.status();
    const nowMs = clock.now();
    // Delete the on-disk log up to the snapshot. Lagging followers can still be served from the in-memory log.
    logStore.compact(index);
    if (index !== this.#snapshotRequest.index)
      this.#snapshotRequest = { index, firstMs: nowMs, lastMs: -reportIntervalMs };
    if (nowMs - this.#snapshotRequest.firstMs < spaceWaitMs) this.#lastFreeingMs = nowMs;
    if (nowMs - this.#snapshotRequest.lastMs < reportIntervalMs) return;
    this.#snapshotRequest.lastMs = nowMs;
    onMode?.('low space triggers a snapshot');
    // A new snapshot requires a log entry after the previous snapshot. Append an empty entry only if there is no such
    // entry yet, because the extra write could trigger yet another snapshot.
    if (lastIndex === index && this.intake.shortfall === null) member.renewSnapshot(true);
    else member.replica.snapshotSoon(true);
  }

  async #reclaimSpace(): Promise<void> {
    const { member, state, garbage, clock } = this.#options;
    const { machine, thresholds } = member;
    const compactRevision = garbage.isRunning ? -1 : machine.keys.compactRevision;
    const waitForPoll = (): Promise<void> => wait(clock, thresholds.spaceLookMs);
    thresholds.onMode?.('tables are rewritten to reclaim space');
    await state.reclaimSpace();
    // Retry after a snapshot has released the replaced SSTables, because there may then be space to rewrite larger
    // ones.
    let beforeBytes = Number.POSITIVE_INFINITY;
    while (state.tables?.waitsForSpace && state.diskBytes < beforeBytes) {
      beforeBytes = state.diskBytes;
      const untilMs = clock.now() + thresholds.spaceWaitMs;
      while (state.tables.replacedInSnapshotsBytes > 0 && clock.now() < untilMs)
        await waitForPoll();
      await waitForPoll();
      await state.tables.compacted();
    }
    this.#reclaimedRevision = compactRevision;
  }

  /**
   * Pauses garbage collection while space is short. Called before each step, because the collector can write a lot
   * between two polls.
   */
  holdCollector(): Promise<void> | null {
    const { member, volumes, clock } = this.#options;
    if (volumes.data.availableBytesFor('merges') >= 0) return null;
    // Report at once that space is being freed, so that puts after a compaction wait instead of failing.
    if (!this.isFreeing) clock.after(0, () => this.#step());
    if (!decide(this.#measure(volumes.data), member.thresholds).actions.holdCollector) return null;
    member.thresholds.onMode?.('garbage collection waits for space');
    return new Promise((resolve) => {
      this.#releaseCollector = resolve;
    });
  }

  #report(): void {
    const { member, reports, sendToPeer, clock } = this.#options;
    const report = this.#ownReport();
    const text = JSON.stringify(report);
    reports.note(member.node, report);
    const isRepeated = report !== null && clock.now() - this.#lastSent.atMs >= reportIntervalMs;
    if (text === this.#lastSent.text && !isRepeated) return;
    this.#lastSent = { text, atMs: clock.now() };
    for (const node of member.machine.roster.nodesWith(member.replica.status().membership))
      if (node !== member.node) sendToPeer(node, Buffer.from(text));
  }

  /** The free space report that this member sends to its peers. Null if it has plenty of space. */
  #ownReport(): SpaceReport | null {
    const { member, volumes } = this.#options;
    const { bytes, databaseBytes, copyBytes, isDeletionPostponed } = member.machine.size;
    const { revision, compactRevision } = member.machine.keys;
    const { isFreeing, intake } = this;
    const isBehind = intake.shortfall !== null;
    const minAvailable = (work: 'puts' | 'deletions'): number => {
      const available = this.volumes.map((volume) => volume.availableBytesFor(work));
      return Math.floor(Math.min(isBehind ? -1 : Number.MAX_SAFE_INTEGER, ...available));
    };
    // Omit the free space report only if there is space for the largest possible range deletion. Such a deletion may
    // copy the whole state, and write each key several times.
    if (this.#hasNoPressure && minAvailable('puts') > Math.min(copyBytes, 3 * bytes)) return null;
    // Tombstones at the compacted revision can only be dropped by compacting a later revision. Allow one put, so that a
    // later revision exists.
    const needsPut = (isDeletionPostponed || databaseBytes === 0) && revision === compactRevision;
    const allowsOnePut = needsPut && !isBehind && intake.availableBytesFor('entries') > 0;
    return {
      putBytes: allowsOnePut ? Math.max(1, minAvailable('puts')) : minAvailable('puts'),
      deletionBytes: minAvailable('deletions'),
      copyBytes,
      reserveBytes: Math.floor(volumes.data.decision.marginBytes),
      isFreeing,
      tableBytes: isBehind ? Math.floor(intake.availableBytesFor('tables')) : undefined,
      appliedIndex: member.replica.status().appliedIndex,
    };
  }
}
