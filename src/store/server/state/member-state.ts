/**
 * The state of a member in the storage engine. Its snapshots are Raft's snapshots: the engine's tables, and a small
 * remainder (revisions, leases, users, members) that the machine writes. So the state found at startup always
 * corresponds to one log entry, and is never ahead of the log.
 *
 * A small keyspace stays in memory, and writes its changes to the engine only for a snapshot. When it outgrows its
 * limit, it moves to the engine while the member runs. It returns when compactions have made it small again.
 */

import {
  type Disk,
  type Engine,
  EngineFault,
  type FileDamage,
  MachineEngine,
  type Receiving,
  type ScrubStep,
} from '../../../lsm/index.ts';
import type { MachineFiles, ReceivingFiles, StateFiles } from '../../../machine/machine.ts';
import { type EventLoop, realLoop } from '../../../replica/event-loop.ts';
import { Keyspace } from '../../mvcc/keyspace.ts';
import { singleKeysOf } from '../../mvcc/needs.ts';
import { stepByStep } from '../../mvcc/steps.ts';
import { defaultThresholds, type Thresholds } from '../../tuning/thresholds.ts';
import { commandsIn } from '../machine/batch.ts';
import type { KeyStorage } from '../machine/key-storage.ts';
import { StoreMachine } from '../machine/store-machine.ts';
import { type Pace, pauses } from '../pauses.ts';
import { EngineVersions } from './engine-versions.ts';
import { MemoryCopy } from './memory-copy.ts';
import { entryBytes, MemoryVersions } from './memory-versions.ts';
import { outlineOf } from './outline.ts';
import { Prefetch } from './prefetch.ts';
import { endlessStateSpace, type StateSpace, type StateTables } from './state-space.ts';
import { storedChanges } from './stored-changes.ts';

/** Changes on their way from memory to the engine. */
interface Writing {
  readonly done: Promise<unknown>;
  readonly bytes: number;
  /** `changedBytes` of the versions in memory when it began. */
  readonly sinceBytes: number;
  /** The changed and the copied bytes when commands began to be throttled. They do not make up for the time before. */
  throttledAt?: readonly [changedBytes: number, copiedBytes: number];
}

/**
 * A client's write needs several turns of the event loop. If background work ran in every turn, the write would take
 * several times as long.
 */
const inBackground: Pace = { workMs: 1, restMs: 3 };

/** The pace when no command has come for `quietMs`, and for a long purge. */
const withoutRests: Pace = { workMs: 1, restMs: 0 };
const quietMs = 10;

/** A purge stops resting after this time, so that the space is back within a minute. In milliseconds. */
const restingPurgeMs = 5000;

/** How long the tables from before a received snapshot stay readable at least, in milliseconds. */
const restoreGraceMs = 500;

/** The pace when writes wait for the background work, or soon will. */
const whileOthersWait: Pace = { workMs: 4, restMs: 0 };

/** Thresholds that are left out have their defaults. */
export interface StateOptions extends Partial<Thresholds> {
  /** Called when the keyspace has moved between memory and the disk. */
  readonly onMoved?: (isOnDisk: boolean) => void;
  /** See `EngineOptions`. */
  readonly onDamage?: (damage: FileDamage) => void;
  readonly loop?: EventLoop;
  /** Default: there is always enough. */
  readonly space?: StateSpace;
}

export class MemberState implements KeyStorage, MachineFiles {
  readonly #files: MachineEngine;
  readonly #thresholds: Thresholds;
  readonly #loop: EventLoop;
  readonly #space: StateSpace;
  readonly #onMoved: StateOptions['onMoved'];
  readonly #prefetch: Prefetch;
  readonly files: this = this;
  #machine: StoreMachine | null = null;
  /** The versions in the engine; null before it is open. */
  #versions: EngineVersions | null = null;
  /** Null when the keyspace has moved to the engine. */
  #memory: MemoryVersions | null = new MemoryVersions();
  /** After a move to the disk has failed, the next attempt waits until the keyspace has this size. */
  #retryBytes = 0;
  /** The tables that are arriving from the leader. */
  #receiving: Receiving | null = null;
  /** Set while the keyspace is on its way back to memory. */
  #copy: MemoryCopy | null = null;
  /** The most recent write from memory to the engine, while it is in progress. */
  #writing: Writing | null = null;
  #hasFailed = false;
  #isOpening = false;
  #isClosed = false;
  /** Whether commands wait for the engine. */
  #isLate = false;
  #lastCommandMs = 0;
  #purgingSinceMs = Number.POSITIVE_INFINITY;
  /** How many bytes the engine has taken since `#writing` began. */
  #copiedBytes = 0;
  /** Set while commands wait for `#copiedBytes` to reach `untilBytes`. */
  #held: { readonly untilBytes: number; readonly goOn: () => void } | null = null;

  constructor(
    disk: Disk,
    {
      onMoved,
      onDamage = () => {},
      loop = realLoop,
      space = endlessStateSpace,
      ...given
    }: StateOptions,
  ) {
    const thresholds = { ...defaultThresholds, ...given };
    const { memtableBytes, tableBytes, cacheBytes } = thresholds;
    const rest = pauses(loop, () => this.#pace);
    const pause = async (): Promise<void> => void (await rest());
    this.#files = new MachineEngine(disk, {
      memtableBytes,
      tableBytes,
      cacheBytes,
      pause,
      onDamage,
      space,
    });
    this.#space = space;
    this.#thresholds = thresholds;
    this.#loop = loop;
    this.#onMoved = onMoved;
    this.#prefetch = new Prefetch(thresholds, loop);
  }

  createMachine(): StoreMachine {
    const createKeyspace = (): Keyspace => {
      const keyspace = new Keyspace(this.#memory ?? this.#opened, this.#thresholds);
      keyspace.deferred.disk = this.#space;
      return keyspace;
    };
    this.#machine = new StoreMachine(createKeyspace, this);
    return this.#machine;
  }

  /**
   * Whether all members understand snapshots with files. Until then, snapshots include all keys: see cluster/levels.ts.
   */
  get #isShared(): boolean {
    return (this.#machine?.roster.level ?? 0) > 0;
  }

  get #opened(): EngineVersions {
    if (this.#versions === null) throw new Error('the state is not open yet');
    return this.#versions;
  }

  /**
   * Whether changes arrive faster than a snapshot writes the earlier ones. A restart would have to apply them all
   * again, and the next snapshot would take even longer.
   */
  get #isOvertaken(): boolean {
    if (this.#writing === null || this.#memory === null) return false;
    return this.#memory.changedBytes - this.#writing.sinceBytes > this.#writing.bytes / 2;
  }

  get #pace(): Pace {
    const isUrgent =
      this.#isLate ||
      this.#isOvertaken ||
      this.#held !== null ||
      (this.#versions !== null && this.#files.engine.isLagging);
    if (isUrgent) return whileOthersWait;
    const nowMs = this.#loop.now();
    const isQuiet = nowMs - this.#lastCommandMs >= quietMs;
    return isQuiet || nowMs - this.#purgingSinceMs > restingPurgeMs ? withoutRests : inBackground;
  }

  /**
   * Keys are in memory up to this size. There, one deletion can copy them all, and the next snapshot must write that at
   * once. So the disk must have that much space. If it cannot even take the present changes, only memory can hold them.
   */
  get #memoryBytes(): number {
    const { keysBytes } = this.#thresholds;
    const { spareBytes } = this.#space;
    if (spareBytes >= keysBytes || this.#space.availableBytes < 0) return keysBytes;
    return Math.max(0, spareBytes);
  }

  /** A keyspace on disk returns to memory below this size. */
  get #returnBytes(): number {
    const { keysBytes, returnDivisor } = this.#thresholds;
    return Math.min(keysBytes, this.#space.spareBytes) / returnDivisor;
  }

  /** Null before it is open. */
  get #engine(): Engine | null {
    return this.#versions === null ? null : this.#files.engine;
  }

  /** The size of the engine's files. */
  get diskBytes(): number {
    return this.#engine?.diskBytes ?? 0;
  }

  /** See `Engine.replacedBytes`. A state in memory is small, so its replaced tables do not count. */
  get replacedBytes(): number {
    return this.#memory === null ? this.#files.engine.replacedBytes : 0;
  }

  get tableCount(): number {
    return this.#engine?.tableCount ?? 0;
  }

  /** What the engine has on its disk, and does there. Null before it is open. */
  get tables(): StateTables | null {
    return this.#engine;
  }

  /** The size of the changes that are in no table yet. */
  get unwrittenBytes(): number {
    return this.unwrittenInMemoryBytes + (this.#engine?.unwrittenBytes ?? 0);
  }

  /** The part of them that belongs to keys in memory. It may be much too high, because it counts each write. */
  get unwrittenInMemoryBytes(): number {
    return this.#memory?.unwrittenBytes ?? 0;
  }

  /** The most that the deletion of all keys with leases writes. It copies each, with its value if that is small. */
  get leasedBytes(): number {
    const { keyCount = 0, keysBytes = 0 } = this.#machine?.keyspace.leases ?? {};
    return Math.min(this.diskBytes, keyCount * this.#thresholds.apartBytes) + 3 * keysBytes;
  }

  /** See `DeferredDeletion.copyBytes`. */
  get copyBytes(): number {
    return this.#machine?.keyspace.deferred.copyBytes ?? 0;
  }

  /** The size of the leader's tables that have not arrived yet. */
  get missingBytes(): number {
    const missing = this.#receiving?.missing ?? [];
    return missing.reduce((sum, { bytes, from }) => sum + bytes - from, 0);
  }

  /** Another snapshot begins to arrive. */
  forgetReceiving(): void {
    this.#receiving = null;
  }

  async open(manifest: Uint8Array | null): Promise<StateFiles> {
    const isFirst = this.#versions === null;
    // Readers use the previous state until the machine's part of the snapshot is restored.
    const release = this.#versions?.end();
    this.#isOpening = true;
    this.#copy = null;
    this.#receiving = null;
    const snapshot = await this.#files.open(manifest);
    const { engine } = this.#files;
    const versions = new EngineVersions(engine, this.#thresholds, this.#loop);
    this.#versions = versions;
    this.#writing = null;
    // On the first call, reuse the empty versions with which the machine was created.
    const memory = isFirst && this.#memory !== null ? this.#memory : new MemoryVersions();
    const expectedBytes = engine.diskBytes + entryBytes * snapshot.entries;
    const { keysBytes, onMode } = this.#thresholds;
    await this.#space.look();
    const isSmall = expectedBytes <= this.#memoryBytes && (await memory.fill(versions, keysBytes));
    if (snapshot.entries > 0)
      onMode?.(isSmall ? 'a state opens in memory' : 'a state opens on the disk');
    this.#memory = isSmall ? memory : null;
    if (!isSmall) {
      await versions.begin();
      versions.live.counts.begin();
    }
    this.#prefetch.release();
    this.#isOpening = false;
    if (release !== undefined) this.#afterRestore(release);
    return snapshot;
  }

  /** Calls `action` when the machine has had its new keyspace for a while, so that steps on the old one have ended. */
  #afterRestore(action: () => void, isRestored = false): void {
    if (this.#isClosed) return;
    if (isRestored) return action();
    const hasNew = this.#machine !== null && this.#has(this.#machine.keyspace);
    this.#loop.after(restoreGraceMs, () => this.#afterRestore(action, hasNew));
  }

  save(): Promise<StateFiles | null> {
    if (!this.#isShared) return Promise.resolve(null);
    if (this.#memory === null) return this.#files.save();
    return this.#write(this.#memory, () => this.#files.save());
  }

  /**
   * Writes the changes up to now to the engine, and then calls `then`. The next write waits until that has finished.
   */
  async #write<Result>(memory: MemoryVersions, then: () => Promise<Result>): Promise<Result> {
    const { engine } = this.#files;
    const versions = this.#opened;
    const before = this.#writing?.done;
    const frozen = memory.freeze();
    const done = (async () => {
      await before;
      // After a failure, the engine accepts new changes only once it has flushed the earlier ones.
      if (this.#hasFailed) await engine.flush();
      this.#hasFailed = false;
      const changes = memory.changesFor(versions, frozen);
      await versions.writeSorted(storedChanges(changes, this.#noteCopied));
      memory.noteWritten(frozen);
      this.#retryBytes = 0;
      if (this.#versions !== versions) throw new Error('a snapshot has replaced the state');
      return then();
    })();
    this.#writing = { done, bytes: memory.unwrittenBytes, sinceBytes: frozen.changedBytes };
    this.#copiedBytes = 0;
    try {
      return await done;
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    } finally {
      if (this.#writing?.done === done) this.#writing = null;
      // Deferred, so that `#move` handles a failure before the waiting commands go on.
      this.#loop.nextTurn(() => this.#release());
    }
  }

  readonly #noteCopied = (bytes: number): void => {
    // The size of these changes is known only roughly before, and they can stay in memory.
    if (this.#space.isAtFloor) throw new Error('ENOSPC: the log needs the last space of the disk');
    this.#copiedBytes += entryBytes + bytes;
    if (this.#held !== null && this.#copiedBytes >= this.#held.untilBytes) this.#release();
  };

  #release(): void {
    this.#held?.goOn();
    this.#held = null;
  }

  /** Makes commands wait until the engine has room: see `Engine.room`. */
  #room(): Promise<void> | null {
    const { engine } = this.#files;
    const room = engine.room();
    if (room === null) return null;
    this.#thresholds.onMode?.('commands wait for the engine');
    this.#isLate = true;
    // Tables are written in the background, so the disk may work again by now.
    const retry = async (error: unknown): Promise<void> => {
      if (!(error instanceof EngineFault && error.problem === 'failed')) throw error;
      await engine.flush();
      await engine.room();
    };
    return room.catch(retry).finally(() => {
      this.#isLate = false;
    });
  }

  async receive(manifest: Uint8Array): Promise<ReceivingFiles> {
    const receiving = await this.#files.receive(manifest);
    // It has removed what was left of other snapshots.
    await this.#space.look();
    this.#receiving = receiving;
    return receiving;
  }

  prepare(keyspace: Keyspace, commands: readonly Uint8Array[]): Promise<void> | null {
    this.#lastCommandMs = this.#loop.now();
    if (this.#copy?.isFilled) this.#moveBack(keyspace, this.#copy);
    if (this.#memory !== null) {
      const mayStay = keyspace.bytes <= Math.max(this.#memoryBytes, this.#retryBytes);
      if (mayStay || !this.#isShared) return null;
      if (!this.#move(keyspace, this.#memory))
        return this.#slowDown(keyspace, this.#memory, commands);
    }
    const waiting = keyspace.deferred.isEmpty ? this.#room() : this.#makeWay(keyspace, commands);
    if (waiting === null) return this.#prefetch.prepare(keyspace, commands);
    return waiting.then(() => this.#prefetch.prepare(keyspace, commands) ?? undefined);
  }

  async #makeWay(keyspace: Keyspace, commands: readonly Uint8Array[]): Promise<void> {
    const keys = singleKeysOf(commands.flatMap(commandsIn).map(outlineOf));
    await this.#room();
    await stepByStep(keyspace.deferred.makeWay(keys), () => this.pause());
  }

  /**
   * Throttles commands, because the move never ends unless it is faster than they are. Commands may change half as many
   * bytes as are copied meanwhile, and fewer as the keyspace grows. Near the end, they wait until all is written.
   */
  #slowDown(
    keyspace: Keyspace,
    memory: MemoryVersions,
    commands: readonly Uint8Array[],
  ): Promise<void> | null {
    if (this.#writing === null) return null;
    this.#writing.throttledAt ??= [memory.changedBytes, this.#copiedBytes];
    const { bytes, throttledAt } = this.#writing;
    // A put changes the newest version, and keeps the one before.
    const coming = commands.reduce((sum, { length }) => sum + 2 * length, 0);
    const changed = memory.changedBytes - throttledAt[0] + coming;
    const { keysBytes, moveEndBytes } = this.#thresholds;
    const excess = keyspace.bytes / Math.max(keysBytes, this.#retryBytes);
    // Below their limit, the keys move for lack of space. A deletion must then not come first.
    const untilBytes =
      bytes > moveEndBytes && excess > 1
        ? throttledAt[1] + 2 * changed * excess ** 2
        : Number.POSITIVE_INFINITY;
    if (this.#copiedBytes >= untilBytes) return null;
    this.#thresholds.onMode?.('the move to the disk slows commands down');
    return new Promise<void>((goOn) => {
      this.#held = { untilBytes, goOn };
    }).then(() => this.prepare(keyspace, commands) ?? undefined);
  }

  /**
   * Moves a keyspace to the engine. If many changes are unwritten, it starts writing them in the background, and the
   * keyspace stays in memory for now.
   *
   * @returns whether the keyspace has moved
   */
  #move(keyspace: Keyspace, memory: MemoryVersions): boolean {
    if (this.#writing !== null) return false;
    const versions = this.#opened;
    // If the write fails, the keyspace stays in memory. The move is retried after 10% of growth.
    const refuse = (): void => {
      this.#retryBytes = 1.1 * keyspace.bytes;
    };
    if (memory.unwrittenBytes > this.#thresholds.moveAtOnceBytes || this.#hasFailed) {
      this.#write(memory, async () => {}).catch(refuse);
      return false;
    }
    try {
      const changes = memory.changesFor(versions, memory.freeze());
      for (const change of storedChanges(changes)) versions.write([change]);
    } catch {
      refuse();
      return false;
    }
    keyspace.moveTo(versions);
    versions.live.counts.begin();
    this.#memory = null;
    this.#thresholds.onMode?.('keys move to the disk');
    this.#onMoved?.(true);
    return true;
  }

  /**
   * Removes collected versions from the tables. That writes the others again, so it waits until the garbage has a
   * quarter of their size, and that of a memtable.
   *
   * @returns whether it has done so. The space is then back with the next snapshot
   */
  async reclaim(keyspace: Keyspace): Promise<boolean> {
    const { collectedBytes, bytes } = keyspace;
    if (collectedBytes < Math.max(this.#thresholds.memtableBytes, bytes / 4)) return false;
    if (!this.#has(keyspace)) return false;
    keyspace.collectedBytes = 0;
    this.#purgingSinceMs = Math.min(this.#purgingSinceMs, this.#loop.now());
    try {
      if (this.#memory !== null && this.#isShared) await this.#write(this.#memory, async () => {});
      this.#thresholds.onMode?.('tables are purged');
      await this.#files.engine.purge();
      if (keyspace.isOnDisk && keyspace.bytes < this.#returnBytes) await this.#copyBack(keyspace);
    } catch (error) {
      keyspace.collectedBytes += collectedBytes;
      if (this.#has(keyspace)) throw error;
    } finally {
      this.#purgingSinceMs = Number.POSITIVE_INFINITY;
    }
    return this.#has(keyspace);
  }

  /** See `Engine.thin`. */
  async thin(): Promise<void> {
    // The keys in memory may still be those that a snapshot of the leader replaces.
    if (this.#isOpening) return;
    if (this.#memory !== null && this.#isShared) await this.#write(this.#memory, async () => {});
    await this.#files.engine.thin();
  }

  /** False once a snapshot of the leader has begun to replace this keyspace. */
  #has({ versions }: Keyspace): boolean {
    return !this.#isOpening && versions === (this.#memory ?? this.#versions);
  }

  async #copyBack(keyspace: Keyspace): Promise<void> {
    if (this.#copy !== null || !this.#has(keyspace)) return;
    const copy = new MemoryCopy(this.#opened);
    this.#copy = copy;
    await copy.fill(2 * this.#returnBytes).finally(() => {
      if (copy.isFilled) return;
      copy.cancel();
      if (this.#copy === copy) this.#copy = null;
    });
  }

  #moveBack(keyspace: Keyspace, copy: MemoryCopy): void {
    if (keyspace.deferred.isDue) return;
    this.#copy = null;
    // A deletion may wait for hours, and the copy would keep every write until then.
    if (!keyspace.deferred.isEmpty) return copy.cancel();
    this.#memory = copy.finish();
    // The current versions have counted their keys, and these counts would miss the writes from memory.
    this.#versions = new EngineVersions(this.#files.engine, this.#thresholds, this.#loop);
    this.#prefetch.release();
    keyspace.moveTo(this.#memory);
    this.#thresholds.onMode?.('keys move back to memory');
    this.#onMoved?.(false);
  }

  get isUnprepared(): boolean {
    return this.#memory === null && this.#prefetch.isUnprepared;
  }

  enter(): void {
    this.#prefetch.enter();
  }

  leave(): void {
    this.#prefetch.leave();
  }

  beginLong(keyspace: Keyspace, command: Uint8Array): boolean {
    return this.#prefetch.beginLong(keyspace, command);
  }

  pause(): Promise<void> | null {
    return (this.#memory === null ? this.#room() : null) ?? this.#prefetch.pause();
  }

  /** See `Engine.scrub`. */
  scrub(stepBytes: number): AsyncIterable<ScrubStep> {
    return this.#files.engine.scrub(stepBytes);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#files.close();
  }
}
