/**
 * A member's state, kept in the storage engine. Each snapshot of this state is also a Raft snapshot. It consists of the
 * engine's tables, and a small part (revisions, leases, users, members) that the state machine writes. The state found
 * at startup therefore always corresponds to one log entry, and is never ahead of the log.
 */

import type { MachineFiles, ReceivingFiles, StateFiles } from '../../../machine/machine.ts';
import type { Disk } from '../../../persistence/disk/disk.ts';
import type { FileCorruption, ScrubStep } from '../../../persistence/integrity/file-corruption.ts';
import { type EventLoop, realLoop } from '../../../replica/event-loop.ts';
import { type Engine, EngineFault, MachineEngine, type Receiving } from '../../lsm/index.ts';
import { keyCopies } from '../../mvcc/copy-bytes.ts';
import { Keyspace } from '../../mvcc/keyspace.ts';
import { everything } from '../../mvcc/ordered-map.ts';
import { stepByStep } from '../../mvcc/steps.ts';
import { defaultThresholds, type Thresholds } from '../../tuning/thresholds.ts';
import type { EmitEvent } from '../machine/events.ts';
import { type KeyStorage, StoreMachine } from '../machine/store-machine.ts';
import { type Pace, pauses, sharedPauses } from '../pauses.ts';
import { EngineVersions } from './engine-versions.ts';
import { type StateSpace, type StateTables, unlimitedStateSpace } from './state-space.ts';

/**
 * Throttles the storage engine's background work while clients write. A write needs several event loop turns, and would
 * take several times as long if background work ran in each of them.
 */
const throttledPace: Pace = { workMs: 1, restMs: 9 };

/**
 * The pace of background work when no command has arrived for `quietMs`, when there is a backlog, or during a long
 * purge.
 */
const unthrottledPace: Pace = { workMs: 1, restMs: 0 };
const quietMs = 10;

/**
 * After this many milliseconds, purging garbage from SSTables is unthrottled, so that space is freed within a minute.
 */
const throttledPurgeMs = 5000;

/** The minimum time for which the old tables stay readable after a snapshot is installed, in milliseconds. */
const restoreGraceMs = 500;

/** The pace of background work when writes are waiting for that work, or soon will be. */
const urgentPace: Pace = { workMs: 4, restMs: 0 };

/** Omitted thresholds take their default values. */
export interface StateOptions extends Partial<Thresholds> {
  /** See `EngineOptions`. */
  readonly onDamage?: (corruption: FileCorruption) => void;
  readonly onReadFailure?: (error: Error) => void;
  readonly announce?: EmitEvent;
  readonly loop?: EventLoop;
  /** Default: unlimited space. */
  readonly space?: StateSpace;
}

export class MemberState implements KeyStorage, MachineFiles {
  readonly #files: MachineEngine;
  readonly #thresholds: Thresholds;
  readonly #loop: EventLoop;
  readonly #space: StateSpace;
  readonly files: this = this;
  readonly machine: StoreMachine;
  #versions: EngineVersions;
  /** The tables that are arriving from the leader. */
  #receiving: Receiving | null = null;
  #isOpening = false;
  #isClosed = false;
  /** Null until `open` has opened the storage engine for the first time. */
  #engine: Engine | null = null;
  /** Whether commands are waiting for the storage engine. */
  #areCommandsWaiting = false;
  #lastCommandMs = 0;
  #purgingSinceMs = Number.POSITIVE_INFINITY;
  /** Yields to the event loop when the commands being applied have used up their time slice. */
  #pauseCommands: () => Promise<void> | null;

  constructor(
    disk: Disk,
    {
      onDamage = () => {},
      onReadFailure = () => {},
      announce,
      loop = realLoop,
      space = unlimitedStateSpace,
      ...overrides
    }: StateOptions,
  ) {
    const thresholds = { ...defaultThresholds, ...overrides };
    const { memtableBytes, tableBytes, cacheBytes } = thresholds;
    const pauseBackground = pauses(loop, () => this.#pace);
    const pauseShared = sharedPauses(loop);
    this.#files = new MachineEngine(disk, {
      memtableBytes,
      tableBytes,
      cacheBytes,
      pause: async () => void (await pauseBackground()),
      pauseRead: async () => void (await pauseShared()),
      onDamage,
      onReadFailure,
      space,
    });
    this.#space = space;
    this.#thresholds = thresholds;
    this.#loop = loop;
    this.#versions = new EngineVersions(this.#files, thresholds, loop);
    this.#pauseCommands = pauses(loop);
    const createKeyspace = (): Keyspace => new Keyspace(this.#versions, thresholds, space);
    this.machine = new StoreMachine(createKeyspace, this, announce);
  }

  get #pace(): Pace {
    if (this.#areCommandsWaiting || this.#engine?.isLagging) return urgentPace;
    const nowMs = this.#loop.now();
    const isQuiet = nowMs - this.#lastCommandMs >= quietMs;
    const isDue = this.#engine?.hasBacklog || nowMs - this.#purgingSinceMs > throttledPurgeMs;
    return isQuiet || isDue ? unthrottledPace : throttledPace;
  }

  /** The number of keys. Undefined while counting would need a scan. */
  get keyCount(): number | undefined {
    const { keyspace } = this.machine;
    if (!keyspace.deferred.isEmpty || !this.#isCurrent(keyspace)) return undefined;
    if (!this.#versions.live.counts.isComplete) return undefined;
    const { live, release } = this.#versions.view();
    const count = live.count(everything) as number;
    release();
    return count;
  }

  /** The size of the engine's files. */
  get diskBytes(): number {
    return this.#engine?.diskBytes ?? 0;
  }

  /** The size of replaced SSTables that are still on disk: see `Engine.replacedBytes`. */
  get replacedBytes(): number {
    return this.#engine?.replacedBytes ?? 0;
  }

  get tableCount(): number {
    return this.#engine?.tableCount ?? 0;
  }

  /** The engine's table sizes and background work. Null until the engine is open. */
  get tables(): StateTables | null {
    return this.#engine;
  }

  /** The size of the changes that are not flushed yet. */
  get unwrittenBytes(): number {
    return this.#engine?.unwrittenBytes ?? 0;
  }

  /**
   * An upper bound on the bytes written if all leases expired. Deleting a key copies it to the history, with its value
   * if that is small.
   */
  get leasedBytes(): number {
    const { leases, databaseBytes } = this.machine.keyspace;
    const valueBytes = leases.keyCount * this.#thresholds.apartBytes;
    return Math.min(databaseBytes, valueBytes) + keyCopies * leases.keysBytes;
  }

  /** All tables of the snapshot that is arriving from the leader. */
  get arrivingTables(): Receiving['files'] {
    return this.#receiving?.files ?? [];
  }

  /** The size of the leader's tables that have not arrived yet. */
  get missingBytes(): number {
    const missing = this.#receiving?.missing ?? [];
    return missing.reduce((sum, { bytes, from }) => sum + bytes - from, 0);
  }

  /** Forgets the snapshot transfer in progress, because the leader has begun to send a different snapshot. */
  forgetReceiving(): void {
    this.#receiving = null;
  }

  async open(manifest: Uint8Array | null): Promise<StateFiles> {
    // Readers use the previous state until the state machine's part of the snapshot is restored.
    const release = this.#engine === null ? null : this.#versions.end();
    this.#isOpening = true;
    this.#receiving = null;
    const snapshot = await this.#files.open(manifest);
    this.#engine = this.#files.engine;
    // On the first open, keep the `EngineVersions` that the state machine was constructed with.
    if (release !== null)
      this.#versions = new EngineVersions(this.#files, this.#thresholds, this.#loop);
    await stepByStep(this.#versions.begin(), pauses(this.#loop));
    this.#isOpening = false;
    if (release !== null) this.#afterRestore(release);
    return snapshot;
  }

  /** Calls `action` a grace period after a snapshot was installed, when operations on the old keyspace have ended. */
  #afterRestore(action: () => void, isRestored = false): void {
    if (this.#isClosed) return;
    if (isRestored) return action();
    const hasNew = this.#isCurrent(this.machine.keyspace);
    this.#loop.after(restoreGraceMs, () => this.#afterRestore(action, hasNew));
  }

  save(): Promise<StateFiles> {
    return this.#files.save();
  }

  /** Backpressure: makes commands wait until the engine can accept more writes. See `Engine.room`. */
  #awaitCapacity(): Promise<void> | null {
    const { engine } = this.#files;
    const writeStall = engine.room();
    if (writeStall === null) return null;
    this.#thresholds.onMode?.('commands wait for the engine');
    this.#areCommandsWaiting = true;
    // Retry a failed flush once. It failed earlier in the background, and the disk may have recovered since.
    const retry = async (error: unknown): Promise<void> => {
      if (!(error instanceof EngineFault && error.problem === 'failed')) throw error;
      await engine.flush();
      await engine.room();
    };
    return writeStall.catch(retry).finally(() => {
      this.#areCommandsWaiting = false;
    });
  }

  async receive(manifest: Uint8Array): Promise<ReceivingFiles> {
    this.#receiving = await this.#files.receive(manifest);
    return this.#receiving;
  }

  prepare(): Promise<void> | null {
    this.#lastCommandMs = this.#loop.now();
    this.#pauseCommands = pauses(this.#loop);
    return this.#awaitCapacity();
  }

  pause(): Promise<void> | null {
    return this.#awaitCapacity() ?? this.#pauseCommands();
  }

  /**
   * Purges garbage-collected versions from the tables. A purge rewrites all live data, so it runs only when the garbage
   * is at least as large as both the live data and one memtable. If disk space is limited, garbage of a quarter of the
   * live data's size is enough.
   *
   * @returns whether the versions were removed. The next snapshot then frees their space
   */
  async reclaim(): Promise<boolean> {
    const { keyspace } = this.machine;
    const { collectedBytes, bytes } = keyspace;
    const { memtableBytes, plentyBytes } = this.#thresholds;
    const dueBytes = this.#space.availableBytesFor('merges') < plentyBytes ? bytes / 4 : bytes;
    if (collectedBytes < Math.max(memtableBytes, dueBytes)) return false;
    if (!this.#isCurrent(keyspace)) return false;
    keyspace.collectedBytes = 0;
    this.#purgingSinceMs = Math.min(this.#purgingSinceMs, this.#loop.now());
    try {
      this.#thresholds.onMode?.('tables are purged');
      await this.#files.engine.purge();
    } catch (error) {
      keyspace.collectedBytes += collectedBytes;
      if (this.#isCurrent(keyspace)) throw error;
    } finally {
      this.#purgingSinceMs = Number.POSITIVE_INFINITY;
    }
    return this.#isCurrent(keyspace);
  }

  /** Frees disk space by rewriting SSTables one at a time without their garbage: see `Engine.thin`. */
  async reclaimSpace(): Promise<void> {
    this.machine.keyspace.collectedBytes = 0;
    if (!this.#isOpening) await this.#files.engine.thin();
    this.#versions.dirtyBytes = 0;
  }

  get dirtyBytes(): number {
    return this.#versions.dirtyBytes;
  }

  /** False once a snapshot from the leader has begun to replace this keyspace. */
  #isCurrent({ versions }: Keyspace): boolean {
    return !this.#isOpening && versions === this.#versions;
  }

  /** Checks the SSTables for corruption: see `Engine.scrub`. */
  scrub(stepBytes: number): AsyncIterable<ScrubStep> {
    return this.#files.engine.scrub(stepBytes);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#files.close();
  }
}
