/**
 * Tracks the free space on one of a member's file systems, and the ballast files that reserve some. Sizes are in bytes.
 */

import { join } from 'node:path';
import { isDiskFull } from '../../../persistence/disk/disk.ts';
import { type SpaceClaim, unlimitedSpace } from '../../lsm/space.ts';
import type { Mode } from '../../tuning/modes.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { MemberFlags } from '../config/flags.ts';
import { reserveDirectory } from '../directory/state-directory.ts';
import type { Host } from '../host.ts';
import { wait } from '../pauses.ts';
import type { StateSpace } from '../state/state-space.ts';
import { withoutSync } from '../state/without-sync.ts';
import {
  type Decision,
  decide,
  emptyMeasurements,
  type Floors,
  type Measurements,
} from './pressure.ts';
import { Reserve } from './reserve.ts';

/** The running member, through which a volume learns how much space is used and how much must still be written. */
export interface VolumeOwner {
  ownBytes(volume: Volume): number;
  debtBytes(volume: Volume): number;
  pollSoon(): void;
  readonly isClosed: boolean;
}

type FindOwner = () => VolumeOwner | undefined;

/** The volumes of the data and WAL directories. They are the same object if both are on one file system. */
export type Volumes = Readonly<Record<'data' | 'log', Volume>>;

type Flags = Pick<MemberFlags, 'dataDir' | 'walDir' | 'thresholds' | 'skipsFsync'>;

/** Measures the data and WAL file systems. Writes nothing, because another process may hold the directories. */
export async function openVolumes(
  flags: Flags,
  host: Host,
  findOwner: FindOwner,
): Promise<Volumes> {
  const open = async (path: string): Promise<Volume> => {
    const volume = new Volume(path, flags, host, findOwner);
    await volume.measure();
    volume.decision = decide(volume.measurements, flags.thresholds);
    return volume;
  };
  const data = await open(flags.dataDir);
  const log = flags.walDir === null ? data : await open(flags.walDir);
  return { data, log: log.device === data.device ? data : log };
}

export class Volume implements StateSpace {
  readonly path: string;
  readonly reserve: Reserve;
  decision: Decision;
  device: number | undefined;
  /** `totalBytes` and `freeBytes` are infinite if the file system reports no size. */
  totalBytes: number = Number.POSITIVE_INFINITY;
  freeBytes: number = Number.POSITIVE_INFINITY;
  readonly #findOwner: FindOwner;
  readonly #host: Host;
  readonly #thresholds: Thresholds;
  #claimedBytes = 0;
  /** The total file growth from all writes started so far. `#writingBytes` is the part still being written. */
  #grownBytes = 0;
  #writingBytes = 0;
  /** Resolves when all released ballast files have been deleted. */
  #removal = Promise.resolve();
  #writtenSincePoll = 0;
  #grownMs = Number.NEGATIVE_INFINITY;
  #refusedMs = Number.NEGATIVE_INFINITY;
  #stalledMs = Number.NEGATIVE_INFINITY;

  constructor(path: string, { thresholds, skipsFsync }: Flags, host: Host, findOwner: FindOwner) {
    const disk = host.disk(join(path, reserveDirectory), undefined, true);
    this.path = path;
    this.reserve = new Reserve(skipsFsync ? withoutSync(disk) : disk, host);
    this.decision = decide(emptyMeasurements, thresholds);
    this.#findOwner = findOwner;
    this.#host = host;
    this.#thresholds = thresholds;
  }

  /**
   * The running member. Null during startup and shutdown, when no merge may start and no write waits for space.
   */
  get #owner(): VolumeOwner | null {
    const owner = this.#findOwner();
    return owner === undefined || owner.isClosed ? null : owner;
  }

  get availableBytes(): number {
    const owedBytes = this.#claimedBytes + (this.#owner?.debtBytes(this) ?? 0);
    return this.freeBytes + this.reserve.bytes - owedBytes;
  }

  /** The space available for a kind of work. Negative if there is too little. */
  availableBytesFor(work: keyof Floors): number {
    const bytes = this.availableBytes - this.decision.floors[work];
    return this.isStalled || this.#owner === null ? Math.min(bytes, -1) : bytes;
  }

  get fileBytes(): number {
    return this.decision.fileBytes;
  }

  /** Whether a write is blocked, because the disk is full and all ballast files have been deleted. */
  get isStalled(): boolean {
    return this.#host.clock.now() - this.#stalledMs < 5 * this.#thresholds.spaceLookMs;
  }

  /** Whether the file system refuses writes although it reports space, as under a quota or without inodes. */
  get hasHiddenLimit(): boolean {
    return Number.isFinite(this.#limitBytes);
  }

  get #limitBytes(): number {
    const limit = this.#host.diskLimits.get(this.path);
    return limit && this.#host.clock.now() < limit.untilMs ? limit.bytes : Number.POSITIVE_INFINITY;
  }

  get #heldBytes(): number {
    return (this.#owner?.ownBytes(this) ?? 0) + this.reserve.bytes;
  }

  /** The measurements that the volume can take by itself. `DiskSpace` adds the others. */
  get measurements(): Measurements {
    const nowMs = this.#host.clock.now();
    return {
      ...emptyMeasurements,
      freeBytes: this.freeBytes,
      reserveBytes: this.reserve.bytes,
      oldestBallastBytes: this.reserve.oldestBytes,
      availableBytes: this.availableBytes,
      ownBytes: this.#owner?.ownBytes(this) ?? 0,
      debtBytes: this.#owner?.debtBytes(this) ?? 0,
      allowedBytes: this.#limitBytes - this.#heldBytes,
      idleMs: nowMs - this.#grownMs,
      sinceRefusalMs: nowMs - this.#refusedMs,
    };
  }

  async measure(): Promise<void> {
    this.#writtenSincePoll = 0;
    const seenBytes = this.#grownBytes - this.#writingBytes;
    const removal = this.#removal;
    await removal;
    await this.reserve.load();
    const reportedBytes = (await this.#reportedFreeBytes()) - (this.#grownBytes - seenBytes);
    const allowedBytes = this.#limitBytes - this.#heldBytes;
    // Usage is well above the inferred disk quota, so that quota was raised or never existed.
    if (allowedBytes < -this.decision.marginBytes) this.#host.diskLimits.delete(this.path);
    const freeBytes = Math.max(0, Math.min(reportedBytes, allowedBytes));
    // If a ballast file was deleted meanwhile, the measurement may be stale, so do not let it lower the free space.
    this.freeBytes = removal === this.#removal ? freeBytes : Math.max(freeBytes, this.freeBytes);
  }

  /** The free bytes that the file system reports. */
  async #reportedFreeBytes(): Promise<number> {
    const stats = await this.#host.statfs(this.path).catch(() => null);
    if (stats === null || stats.blocks === 0) return Number.POSITIVE_INFINITY;
    this.device = stats.device;
    this.totalBytes = stats.blocks * stats.frsize;
    return stats.bavail * stats.frsize;
  }

  claim(bytes: number, work: keyof Floors = 'merges'): SpaceClaim | null {
    if (bytes > this.availableBytesFor(work)) return null;
    let remainingBytes = bytes;
    this.#claimedBytes += bytes;
    const release = (released: number): void => {
      remainingBytes -= released;
      this.#claimedBytes -= released;
    };
    const use = (used: number): void => {
      // Fail the merge if another program has taken the disk space that the merge needs. The storage engine then
      // deletes the partial output, and waits for free space.
      if (this.availableBytes < 0) this.#fail('a merge is aborted for lack of space');
      release(Math.min(used, remainingBytes));
    };
    return { use, end: () => release(remainingBytes) };
  }

  claimUrgently(bytes: number): SpaceClaim | null {
    // If no SSTable is written, only the manifest needs space, and `debtBytes` already includes that space.
    return bytes === 0 && this.#owner ? unlimitedSpace.claim(0) : this.claim(bytes, 'thinning');
  }

  recordWritten(bytes: number): void {
    this.#writtenSincePoll += bytes;
    if (this.#writtenSincePoll > this.decision.marginBytes / 8) this.#owner?.pollSoon();
  }

  /**
   * Runs a write that extends a file. Ballast is deleted beforehand if needed, because some file systems report
   * ENOSPC only at fsync, which cannot be retried.
   */
  async grow(bytes: number, write: () => Promise<void>): Promise<void> {
    this.#grownBytes += bytes;
    this.#writingBytes += bytes;
    this.freeBytes -= bytes;
    this.#grownMs = this.#host.clock.now();
    this.recordWritten(bytes);
    while (this.freeBytes < this.decision.cushionBytes && this.reserve.bytes > 0)
      this.#releaseBallast();
    await this.#removal;
    await write().finally(() => {
      this.#writingBytes -= bytes;
    });
  }

  #releaseBallast(): void {
    const { bytes } = this.reserve;
    const removal = this.reserve.releaseBallast();
    this.#removal = this.#removal.then(() => removal);
    this.freeBytes += bytes - this.reserve.bytes;
  }

  /** Records that a disk operation failed for lack of space. Resolves to whether a ballast file could be deleted. */
  async recordDiskFull(): Promise<boolean> {
    const { clock, diskLimits } = this.#host;
    const { leastFileBytes, hiddenLimitMs } = this.#thresholds;
    this.#refusedMs = clock.now();
    const limit = { bytes: this.#heldBytes, untilMs: clock.now() + hiddenLimitMs };
    // Some file systems refuse writes while they still report a few free blocks. Do not mistake that for a disk quota.
    const slackBytes = this.decision.cushionBytes + 16 * leastFileBytes;
    if (this.#owner !== null && (await this.#reportedFreeBytes()) > slackBytes) {
      this.#thresholds.onMode?.('a file system has a hidden limit');
      diskLimits.set(this.path, limit);
    }
    this.freeBytes = 0;
    const hasBallast = this.reserve.bytes > 0;
    if (hasBallast) this.#releaseBallast();
    await this.#removal;
    this.#owner?.pollSoon();
    return hasBallast;
  }

  /** Handles ENOSPC by deleting a ballast file or waiting. Resolves to whether to retry the call. */
  async freeOrAwaitSpace(): Promise<boolean> {
    if (await this.recordDiskFull()) return true;
    if (this.#owner === null) return false;
    this.#thresholds.onMode?.('the member waits for space');
    this.#stalledMs = this.#host.clock.now();
    await wait(this.#host.clock, this.#thresholds.spaceLookMs);
    return true;
  }

  /** Adds or deletes a ballast file, as last decided. Resolves to true if one was added. */
  async adjustReserve(): Promise<boolean> {
    const step = this.decision.reserve;
    if (step === 'shrink') this.#releaseBallast();
    if (typeof step !== 'number') return false;
    try {
      await this.reserve.grow(step);
      this.freeBytes = Math.max(0, this.freeBytes - step);
      return true;
    } catch (error) {
      if (isDiskFull(error)) await this.recordDiskFull();
      return false;
    }
  }

  /**
   * Fails a snapshot if the command results cached in its client sessions would not fit on disk twice: once in this
   * snapshot, and once in the next. The check is needed because the size of a result cannot be predicted from its
   * request. `Member` soon acknowledges large results, which removes them from the sessions, and the Raft core then
   * retries the snapshot.
   */
  *checkSnapshotFits(parts: Iterable<Uint8Array>): Iterable<Uint8Array> {
    let maxBytes = Math.max(this.fileBytes, (this.freeBytes + this.reserve.bytes) / 2);
    for (const part of parts) {
      if (part.length > maxBytes) this.#fail('results beyond the reserve fail a snapshot');
      // Only the snapshot's first part contains session results, so later parts are not limited.
      maxBytes = Number.POSITIVE_INFINITY;
      yield part;
    }
  }

  #fail(mode: Mode): never {
    this.#thresholds.onMode?.(mode);
    throw Object.assign(new Error(mode), { code: 'ENOSPC' });
  }
}
