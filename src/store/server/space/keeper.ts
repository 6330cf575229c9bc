/**
 * Gives space back when a disk is small or nearly full. Each look at the disk decides on the next step:
 *
 * 1. Files that a healing has set aside are deleted.
 * 2. A snapshot pays the debts, and releases old segments and the tables that were replaced.
 * 3. Thinning replaces tables by smaller ones, as many as fit. Then step 2 releases them, and makes room for more.
 */

import type { Clock } from '../../../replica/index.ts';
import type { LogUsage } from '../../../storage/segment-sizes.ts';
import type { Member } from '../member/member.ts';
import { collectGarbage, isCollecting } from '../state/garbage-collection.ts';
import type { MemberState } from '../state/member-state.ts';
import type { MemberSpace } from './member-space.ts';

export interface KeeperOptions {
  readonly member: Pick<Member, 'machine' | 'loop' | 'thresholds' | 'renewSnapshot'>;
  readonly space: MemberSpace;
  readonly state: Pick<MemberState, 'unwrittenBytes' | 'tables' | 'thin'>;
  readonly logUsage: () => LogUsage | null;
  /** Deletes the segments that the last snapshot covers. Followers still get their entries from memory. */
  readonly trimLog: () => void;
  /** Deletes what a healing has set aside, if the member may do without it. Resolves to whether there was any. */
  readonly deleteSetAside: () => Promise<boolean>;
  /** Whether the leader's entries or tables do not fit. */
  readonly lacksRoom: () => boolean;
  readonly clock: Clock;
}

/** A snapshot that has not come after this time is asked for again, and no write waits for it. In milliseconds. */
const snapshotMs = 5000;

/** The files that a step has released are gone within this time, in milliseconds. */
const removalMs = 300;

/** How often a member that is short of space looks for files that were set aside, in milliseconds. */
const setAsideMs = 5000;

export class SpaceKeeper {
  readonly #options: KeeperOptions;
  /** When the snapshot was asked for that has not come yet, first and last. */
  #asked: { readonly firstMs: number; readonly lastMs: number } | null = null;
  #lastAsk = { work: '', atMs: 0 };
  /** The steps under way, besides snapshots. */
  #steps = 0;
  #isResuming = false;
  #isCheckDue = false;
  /** The replaced tables that the last snapshot has kept at the last check. */
  #keptBytes = 0;
  #workedMs = Number.NEGATIVE_INFINITY;
  #setAsideMs = Number.NEGATIVE_INFINITY;
  /** Whether the collector has worked since the last thinning began. */
  #hasGarbage = false;
  /** `grownBytes` of the account when a step has last ended. */
  #thinnedAtBytes = 0;
  /** The collector waits when less is available. */
  #collectorFloorBytes = Number.POSITIVE_INFINITY;
  /** Set while the collector waits. */
  #goOnCollecting: (() => void) | null = null;

  constructor(options: KeeperOptions) {
    this.#options = options;
  }

  /** Whether space may come back in a moment. */
  get isFreeing(): boolean {
    const { clock, member, state } = this.#options;
    const nowMs = clock.now();
    if (this.#isResting) return false;
    if (this.#asked !== null) return nowMs - this.#asked.firstMs < snapshotMs;
    const mayCollect = isCollecting(member.machine) && !this.#isCollectorStuck;
    const isDue = this.#isCheckDue || this.#needsSnapshot || this.#needsThinning;
    const isWorking = this.#steps > 0 || state.tables?.isThinning === true;
    return isWorking || mayCollect || isDue || nowMs - this.#workedMs < removalMs;
  }

  /** Resolves when the garbage of the last compaction is collected, and no more space will come back. */
  async free(): Promise<void> {
    const { clock, space, member } = this.#options;
    const { machine, loop } = member;
    this.#retry();
    if (!machine.keyspace.isSizeExact) await collectGarbage(machine, loop);
    while (space.accounts.some(({ isTight }) => isTight) && this.isFreeing)
      await new Promise<void>((resolve) => clock.after(removalMs, resolve));
  }

  noteSnapshot(): void {
    const { space, clock } = this.#options;
    if (this.#asked !== null) this.#workedMs = clock.now();
    this.#asked = null;
    for (const account of space.accounts) account.lookSoon();
  }

  /** A compaction is applied. */
  noteCompaction(): void {
    this.#retry();
  }

  /** The collector has ended a pass. @param purge resolves to whether the garbage was enough for a purge */
  noteCollected(purge: Promise<boolean>): void {
    this.#step(async () => {
      if (!(await purge)) this.#noteGarbage();
    });
  }

  /** A person has asked for space, and may have stopped a rival before. */
  #retry(): void {
    for (const { rival } of this.#options.space.accounts) rival.retry();
  }

  get #isResting(): boolean {
    return this.#options.space.accounts.some(({ rival }) => rival.isThere);
  }

  #noteGarbage(): void {
    this.#hasGarbage = true;
    this.#options.space.data.lookSoon();
  }

  /** The collector writes tombstones, which need space before they free any. So it takes turns with the steps. */
  holdCollector(): Promise<void> | null {
    const { space, member } = this.#options;
    const { availableBytes, margins } = space.data;
    const floorBytes = Math.min(this.#collectorFloorBytes, margins.collectorFloorBytes);
    if (availableBytes >= floorBytes && !this.#isResting) return null;
    member.thresholds.onMode?.('the collector waits for space');
    this.#noteGarbage();
    return new Promise((goOn) => {
      this.#goOnCollecting = goOn;
    });
  }

  /** Begins the step that is due. */
  check(): void {
    const { state, trimLog } = this.#options;
    this.#isCheckDue = false;
    this.#keptBytes = state.tables?.replacedInSnapshotsBytes ?? 0;
    if (this.#isResting) return;
    if (this.#isLacking) this.#deleteSetAside();
    else this.#collectorFloorBytes = Number.POSITIVE_INFINITY;
    if (this.#needsSnapshot) {
      trimLog();
      this.#askForSnapshot();
    } else this.#asked = null;
    if (this.#steps > 0) return;
    if (this.#needsThinning) this.#thin();
    else if (state.tables?.waitsForSpace && !this.#isResuming) this.#resume();
    if (this.#steps === 0 && this.#asked === null) this.#releaseCollector();
  }

  /** Whether writes are refused, or soon will be. */
  get #isLacking(): boolean {
    const { space, lacksRoom } = this.#options;
    return lacksRoom() || space.accounts.some((it) => it.spareBytes < it.margins.reserveBytes / 2);
  }

  get #needsSnapshot(): boolean {
    const { space, state, logUsage } = this.#options;
    const { data, log } = space;
    const { segments = 0, bytes = 0 } = logUsage() ?? {};
    // The current segment and the next one always stay.
    const oldBytes = segments > 2 ? (bytes * (segments - 2)) / segments : 0;
    const keptBytes = this.#keptBytes;
    if (this.#isLacking && oldBytes + keptBytes > 0) return true;
    if (state.tables?.waitsForSpace && data.isTight && keptBytes > 0) return true;
    return space.accounts.some((account) => {
      const ofData = account === data ? keptBytes + state.unwrittenBytes : 0;
      const looseBytes = ofData + (account === log ? oldBytes : 0);
      if (this.#isLacking) return looseBytes >= account.fileBytes / 4;
      return looseBytes >= (account.isTight ? account.fileBytes : account.margins.shareBytes / 16);
    });
  }

  get #needsThinning(): boolean {
    const { space, member } = this.#options;
    const { fileBytes, grownBytes, isTight, availableBytes, margins } = space.data;
    if (!this.#isLacking)
      return isTight && this.#hasGarbage && member.machine.keyspace.collectedBytes >= fileBytes;
    // Puts and deletions leave garbage, too, which merges would have removed.
    const isNearFloor = availableBytes < margins.deletionFloorBytes + fileBytes;
    const worthBytes = isNearFloor ? fileBytes / 2 : 4 * fileBytes;
    return this.#hasGarbage || grownBytes - this.#thinnedAtBytes >= worthBytes;
  }

  #askForSnapshot(): void {
    const { member, clock } = this.#options;
    const nowMs = clock.now();
    if (this.#asked !== null && nowMs - this.#asked.lastMs < snapshotMs) return;
    // Without new writes or steps, another snapshot at once would only follow its own empty entry.
    const work = `${member.machine.keyspace.revision} ${this.#thinnedAtBytes}`;
    if (work === this.#lastAsk.work && nowMs - this.#lastAsk.atMs < removalMs) return;
    this.#lastAsk = { work, atMs: nowMs };
    this.#asked = { firstMs: this.#asked?.firstMs ?? nowMs, lastMs: nowMs };
    member.thresholds.onMode?.('little space causes a snapshot');
    member.renewSnapshot(true);
  }

  #deleteSetAside(): void {
    const { clock, deleteSetAside } = this.#options;
    if (clock.now() - this.#setAsideMs < setAsideMs) return;
    this.#setAsideMs = clock.now();
    this.#step(async () => {
      if (await deleteSetAside()) this.#workedMs = clock.now();
    });
  }

  /** Merges may take long, and no write waits for them. */
  #resume(): void {
    const { space, state } = this.#options;
    const { grownBytes } = space.data;
    this.#isResuming = true;
    const end = (): void => {
      this.#isResuming = false;
      if (space.data.grownBytes === grownBytes) return;
      this.#isCheckDue = true;
      space.data.lookSoon();
    };
    state.tables?.compacted().then(end, end);
  }

  #thin(): void {
    const { member, state, space } = this.#options;
    member.thresholds.onMode?.('tables are thinned');
    this.#hasGarbage = false;
    member.machine.keyspace.collectedBytes = 0;
    this.#step(async () => {
      await state.thin().finally(() => {
        this.#thinnedAtBytes = space.data.grownBytes;
      });
    });
  }

  /** A step counts until the next check, which sees what it has replaced. */
  #step(work: () => Promise<void>): void {
    const end = (): void => {
      this.#steps--;
      this.#isCheckDue = true;
      for (const account of this.#options.space.accounts) account.lookSoon();
    };
    this.#steps++;
    // The engine reports its failures to the next command.
    work().then(end, end);
  }

  get #isCollectorStuck(): boolean {
    const { availableBytes, margins } = this.#options.space.data;
    return this.#goOnCollecting !== null && availableBytes < 2 * margins.floorBytes;
  }

  /** It may use half of what is left, however little that is. */
  #releaseCollector(): void {
    const { space, clock, state } = this.#options;
    const isSettled = !state.tables?.isThinning && clock.now() - this.#workedMs >= removalMs;
    if (this.#goOnCollecting === null || !isSettled || this.#isCollectorStuck) return;
    const { availableBytes, margins } = space.data;
    // A view keeps replaced tables. Thinning waits until they are gone, and then needs the space that is left.
    if (availableBytes < margins.collectorFloorBytes && space.data.replacedBytes() > 0) return;
    this.#collectorFloorBytes = availableBytes / 2;
    this.#goOnCollecting();
    this.#goOnCollecting = null;
  }
}
