/**
 * The account of one file system. All work of a member asks it for space.
 *
 *     available = free bytes + the files of the reserve - promises to work under way - debts
 *
 * Debts are what the member has accepted and must still write. The less is available, the less is done:
 *
 *     below 2 reserves    no merges and backups. Garbage is removed in small steps, and large deletions wait
 *     below 1 reserve     no puts
 *     below 1/2           no deletions
 *     below 1/4           the collector waits for the small steps, and sooner if the largest table needs that
 */

import type { SpaceClaim } from '../../../lsm/index.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import { isDiskFull } from '../../../storage/disk.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { Host } from '../host.ts';
import type { StateSpace } from '../state/state-space.ts';
import { type Margins, marginsFor, noUsage, type Usage } from './margins.ts';
import type { Reserve } from './reserve.ts';
import { Rival } from './rival.ts';

/** A write for which the file system had no space. */
export interface RefusedWrite {
  readonly bytes: number;
  readonly isForTable: boolean;
  /** The account sets it if the file system has reported enough space after the last refusal. */
  isDoubted?: boolean;
  /** The account adds up the space that it has believed free at each attempt. */
  offeredBytes?: number;
}

export interface AccountOptions {
  readonly path: string;
  readonly statfs: Host['statfs'];
  readonly reserve: Reserve;
  readonly clock: Clock;
  readonly thresholds: Thresholds;
}

/** How often the file system is asked, in milliseconds. */
const lookMs = { usual: 1000, tight: 200 } as const;

/** How often the files of the reserve are checked, and how long they stay larger than necessary. In milliseconds. */
const reviewMs = 10_000;

/** After this time with enough space, the account believes the file system again. In milliseconds. */
const distrustMs = 60_000;

/** With small pieces, the member gives up little more than it needs. */
const piecesOfReserve = 16;

export class SpaceAccount implements StateSpace {
  readonly path: string;
  readonly rival: Rival;
  usage: () => Usage = () => noUsage;
  /** The space that the changes need which are in no table yet. */
  unwrittenBytes: () => number = () => 0;
  /** The size of the tables that earlier steps have replaced, and that are still on the disk. */
  replacedBytes: () => number = () => 0;
  /** Called after each look at the file system. */
  onLook: () => void = () => {};
  /** The size of the file system. Infinite if it reports none. */
  totalBytes: number = Number.POSITIVE_INFINITY;
  /** At the last look. */
  margins: Margins;
  /** All bytes by which the member's files have grown. */
  grownBytes = 0;
  readonly #options: AccountOptions;
  /** The free bytes at the last look, less those written since. */
  #freeBytes = Number.POSITIVE_INFINITY;
  /** The free bytes that the file system has last reported. */
  #reportedBytes = 0;
  #grownAtLook = 0;
  #promisedBytes = 0;
  /** The growth by writes that are under way. */
  #writingBytes = 0;
  /** At the last look. */
  #usage = noUsage;
  /**
   * When a write has last been refused although the file system had reported space, as under a quota. Only the reserve
   * then counts as space, and it grows to show that there is more.
   */
  #distrustedMs: number | null = null;
  /** The most that the files of the reserve were needed for, in the last two periods of `reviewMs`. */
  #neededBytes: readonly [earlier: number, present: number] = [0, 0];
  #reviewedMs = 0;
  #tending: Promise<void> | null = null;
  #isLookDue = false;
  #isRunning = false;
  #cancelLook: Cancel = () => {};

  constructor(options: AccountOptions) {
    this.#options = options;
    this.path = options.path;
    this.margins = marginsFor(noUsage, Number.POSITIVE_INFINITY, options.thresholds);
    this.rival = new Rival(options.clock);
  }

  /** The bytes that other programs can take, too. */
  get freeBytes(): number {
    return Math.max(0, this.#freeBytes);
  }

  /** The bytes that this member can write. */
  get writableBytes(): number {
    return this.freeBytes + this.#options.reserve.bytes;
  }

  get #debtBytes(): number {
    return this.unwrittenBytes() + this.#usage.renewedBytes;
  }

  get availableBytes(): number {
    return this.writableBytes - this.#promisedBytes - this.#debtBytes;
  }

  /** The space for puts. Negative if the reserve is not whole, or a rival would take it. */
  get spareBytes(): number {
    const bytes = this.availableBytes - this.margins.putFloorBytes;
    return this.rival.isThere ? Math.min(bytes, -1) : bytes;
  }

  /** The space for work that can wait. */
  get optionalBytes(): number {
    return this.spareBytes - this.margins.reserveBytes;
  }

  get isTight(): boolean {
    return this.optionalBytes < 0;
  }

  get fileBytes(): number {
    return this.margins.fileBytes;
  }

  get isAtFloor(): boolean {
    return this.writableBytes < 2 * this.margins.floorBytes;
  }

  /** Whether the file system has refused writes although it reports space. */
  get isDistrusted(): boolean {
    return this.#distrustedMs !== null;
  }

  claim(bytes: number): SpaceClaim | null {
    return bytes <= this.optionalBytes ? this.#promise(bytes) : null;
  }

  /** Only one step at a time takes the space of deletions: the next waits until the replaced tables are gone. */
  claimUrgently(bytes: number): SpaceClaim | null {
    if (this.rival.isThere) return null;
    // Such a step writes only a manifest, which is among the debts.
    if (bytes === 0) return this.availableBytes >= 0 ? this.#promise(0) : null;
    const leftBytes =
      this.replacedBytes() > 0 ? this.margins.deletionFloorBytes + this.#usage.leasedBytes : 0;
    const fits = this.availableBytes - bytes >= Math.max(leftBytes, 2 * this.margins.floorBytes);
    return fits ? this.#promise(bytes) : null;
  }

  #promise(bytes: number): SpaceClaim {
    let leftBytes = bytes;
    this.#promisedBytes += bytes;
    const use = (used: number): void => {
      const paid = Math.min(used, leftBytes);
      leftBytes -= paid;
      this.#promisedBytes -= paid;
    };
    return { use, end: () => use(leftBytes) };
  }

  /** The member leaves this much free as long as it has a reserve, because files take whole blocks. */
  get #cushionBytes(): number {
    return 2 * this.margins.floorBytes + Math.min(this.fileBytes / 2, 16 * this.margins.floorBytes);
  }

  /** A file is about to grow. Gives up as much of the reserve as the writes under way need. Null if they need none. */
  beginWrite(bytes: number): Promise<void> | null {
    this.#writingBytes += bytes;
    return bytes === 0 ? null : this.#keepCushion();
  }

  #keepCushion(): Promise<void> | null {
    // In these cases, a piece is given up only after a write has failed. At a start, a full disk may mean a rival.
    const isFullAtStart = !this.#isRunning && this.#reportedBytes < this.margins.floorBytes / 4;
    if (isFullAtStart || this.isDistrusted || this.rival.isThere) return null;
    if (this.freeBytes - this.#writingBytes >= this.#cushionBytes) return null;
    return this.#giveUp().then(async (isGiven) => {
      if (isGiven) await this.#keepCushion();
    });
  }

  /** That write has ended. The next look corrects the count if it has failed. */
  endWrite(bytes: number): void {
    this.#writingBytes -= bytes;
    this.grownBytes += bytes;
    this.#freeBytes -= bytes;
    if (this.grownBytes - this.#grownAtLook >= this.fileBytes / 2) this.lookSoon();
  }

  /** The file system has refused a write. Resolves to whether to try again, with a piece of the reserve if necessary. */
  async makeRoom(write: RefusedWrite): Promise<boolean> {
    if (!(await this.#isReallyFull(write))) return true;
    // A rival would take most of what a table needs. Merges can wait, and the log has what a flush would write.
    const mayWait =
      this.#promisedBytes > 0 || this.writableBytes < 1.5 * this.margins.deletionFloorBytes;
    return !(write.isForTable && this.rival.isThere && mayWait) && this.#giveUp();
  }

  /** False if space has come back since the refusal. If that seems so twice for one write, the report is wrong. */
  async #isReallyFull(write: RefusedWrite): Promise<boolean> {
    const { clock, thresholds } = this.#options;
    const { freeBytes } = await this.#measure();
    // Some file systems keep a few blocks that they report as free.
    const seemsFree = freeBytes > write.bytes + 16 * thresholds.leastFileBytes;
    const wasDoubted = write.isDoubted === true || this.isDistrusted;
    write.isDoubted = seemsFree;
    if (seemsFree && !wasDoubted) return false;
    write.offeredBytes = (write.offeredBytes ?? 0) + this.freeBytes;
    if (seemsFree) this.#distrustedMs = clock.now();
    else this.#compare(write.offeredBytes - write.bytes, freeBytes);
    this.#freeBytes = 0;
    return true;
  }

  /** Notices that another program has taken the last free bytes. */
  #compare(expectedBytes: number, foundBytes: number): void {
    const { floorBytes } = this.margins;
    const isLost = foundBytes < floorBytes / 4 && expectedBytes - foundBytes >= floorBytes / 2;
    if (isLost && Number.isFinite(expectedBytes)) this.rival.noteLoss(this.#options.reserve.bytes);
  }

  async #giveUp(): Promise<boolean> {
    const bytes = await this.#options.reserve.giveUp();
    this.#freeBytes = this.freeBytes + bytes;
    if (bytes > 0) this.lookSoon();
    return bytes > 0;
  }

  /** Finds the reserve and the free space. It changes nothing, because another process may own the directory. */
  async open(): Promise<void> {
    await this.#options.reserve.load(false);
    await this.look();
  }

  /** Begins to watch the file system, and to keep the reserve whole. */
  begin(): void {
    this.#isRunning = true;
    this.#reviewedMs = Number.NEGATIVE_INFINITY;
    this.lookSoon();
  }

  async close(): Promise<void> {
    this.#isRunning = false;
    this.#cancelLook();
    await this.#tending;
  }

  /** The next look waits for the last one, because looks would pile up on a disk that stalls. */
  lookSoon(): void {
    this.#isLookDue = true;
    if (this.#isRunning) this.#tending ??= this.#tend();
  }

  async #tend(): Promise<void> {
    this.#cancelLook();
    try {
      do {
        this.#isLookDue = false;
        await this.look();
        if (this.#isRunning && (await this.#adjustReserve())) this.#isLookDue = true;
      } while (this.#isLookDue && this.#isRunning);
    } finally {
      this.#tending = null;
      const waitMs = this.isTight ? lookMs.tight : lookMs.usual;
      if (this.#isRunning)
        this.#cancelLook = this.#options.clock.after(waitMs, () => this.lookSoon());
    }
  }

  /** Asks the file system, and fits all sizes to its answer. */
  async look(): Promise<void> {
    const grownBefore = this.grownBytes;
    this.#grownAtLook = grownBefore;
    const { reserve } = this.#options;
    const reserveBefore = reserve.bytes;
    const { freeBytes, totalBytes } = await this.#measure();
    // The answer may be from before a piece was given up.
    if (reserve.bytes < reserveBefore) return this.look();
    this.totalBytes = totalBytes;
    this.#reportedBytes = freeBytes;
    this.#compare(this.#freeBytes, freeBytes);
    this.rival.retryIfDue(this.writableBytes);
    if (freeBytes >= this.margins.reserveBytes + this.fileBytes) this.rival.retry();
    this.#freeBytes = this.isDistrusted ? 0 : freeBytes - (this.grownBytes - grownBefore);
    this.#usage = this.usage();
    this.margins = marginsFor(this.#usage, this.writableBytes, this.#options.thresholds);
    if (this.#isRunning) this.#options.clock.after(0, () => this.onLook());
  }

  async #measure(): Promise<{ freeBytes: number; totalBytes: number }> {
    const found = await this.#options.statfs(this.path).catch(() => null);
    // Not every file system reports its size.
    if (found === null || found.blocks === 0)
      return { freeBytes: Number.POSITIVE_INFINITY, totalBytes: Number.POSITIVE_INFINITY };
    return { freeBytes: found.bavail * found.bsize, totalBytes: found.blocks * found.bsize };
  }

  /** Adds or deletes one piece of the reserve, if that is due. Resolves to whether it has. */
  async #adjustReserve(): Promise<boolean> {
    const { reserve, clock, thresholds } = this.#options;
    // After another program has taken the last byte, the debts must be paid from these files, too.
    const debtBytes = Math.min(this.#debtBytes, thresholds.reserveBytes);
    const wantedBytes = (this.isDistrusted ? 3 : 1) * this.margins.reserveBytes + debtBytes;
    await this.#review(wantedBytes);
    if (reserve.bytes < wantedBytes) return this.#grow(wantedBytes);
    if (this.#distrustedMs !== null && clock.now() - this.#distrustedMs > distrustMs)
      this.#distrustedMs = null;
    // On a full disk, another program might take what is given up.
    const isTooLarge = reserve.bytes > 1.5 * Math.max(...this.#neededBytes);
    return isTooLarge && this.freeBytes >= reserve.bytes && this.#giveUp();
  }

  async #review(wantedBytes: number): Promise<void> {
    const { reserve, clock } = this.#options;
    const [earlier, present] = this.#neededBytes;
    this.#neededBytes = [earlier, Math.max(present, wantedBytes)];
    if (clock.now() - this.#reviewedMs < reviewMs) return;
    this.#reviewedMs = clock.now();
    this.#neededBytes = [present, wantedBytes];
    await reserve.load(true);
  }

  async #grow(wantedBytes: number): Promise<boolean> {
    const { reserve, thresholds } = this.#options;
    const { leastFileBytes, segmentBytes } = thresholds;
    // Otherwise the next write would give the piece up again.
    const leftBytes =
      this.#cushionBytes + this.margins.floorBytes + this.#promisedBytes + this.#writingBytes;
    const mostBytes = (this.isDistrusted ? this.#reportedBytes : this.freeBytes) - leftBytes;
    const usualBytes = Math.max(
      leastFileBytes,
      Math.min(wantedBytes / piecesOfReserve, segmentBytes),
    );
    const bytes = Math.floor(Math.min(usualBytes, mostBytes));
    if (bytes < usualBytes / 2) return false;
    const write = { bytes, isForTable: false };
    for (;;) {
      this.#writingBytes += bytes;
      try {
        await reserve.grow(bytes, (written) => {
          this.#freeBytes -= written;
        });
        return true;
      } catch (error) {
        if (!isDiskFull(error) || (await this.#isReallyFull(write))) return false;
      } finally {
        this.#writingBytes -= bytes;
      }
    }
  }
}
