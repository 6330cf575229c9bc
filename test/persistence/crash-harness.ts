/**
 * Crashes a log store at every possible point: before and after each disk operation, and after each written byte. When
 * reopened, the store must contain a prefix of the submitted changes that includes every acknowledged write. The same
 * must hold after a second crash during recovery.
 */

import assert from 'node:assert/strict';
import { mountDisk } from '../../src/lab/model/disk/mounted-disk.ts';
import {
  SimulatedDisk,
  type SimulatedDiskFaults,
} from '../../src/lab/model/disk/simulated-disk.ts';
import {
  nothingSurvives,
  randomSurvival,
  type Survival,
} from '../../src/lab/model/disk/survival.ts';
import { Rng } from '../../src/lab/model/rng.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { LogStoreModel } from '../../src/lab/simulate/raft/log-store-model.ts';
import type { Disk } from '../../src/persistence/disk/disk.ts';
import type { LogStore, StoredState, StoreWrite } from '../../src/persistence/log-store.ts';
import {
  asLogIndex,
  asNodeId,
  asTerm,
  type Entry,
  type SnapshotMeta,
} from '../../src/raft/index.ts';
import { allSurvives } from '../lab/model/disk/all-survives.ts';
import { type CrashPoint, type PendingWrite, recordDisk } from './recorded-disk.ts';

export type OpenStore = (disk: Disk) => LogStore<string>;

/** The store operations that a script can use. */
export interface StoreDriver {
  write(write: Partial<StoreWrite<string>>): void;
  saveSnapshot(meta: SnapshotMeta, data: Uint8Array): void;
  compact(index: number): void;
  /** Waits until no operation is pending. */
  waitUntilIdle(): Promise<void>;
}

export type StoreScript = (driver: StoreDriver) => Promise<void>;

/** A point at which the store may crash, and what it must hold then. */
export interface StoreCrashPoint extends CrashPoint {
  readonly model: LogStoreModel<string>;
}

const noFaults: SimulatedDiskFaults = {
  diskMs: 0,
  diskFailure: 0,
  syncFailure: 0,
  lostWrites: 0,
  looseSectors: 0.7,
};

const nothing: StoreWrite<string> = {
  hardState: null,
  snapshotChunk: null,
  truncateFrom: null,
  entries: [],
};

/** Runs a script on an empty disk, and returns all points at which it could have crashed. */
export async function recordScript(
  open: OpenStore,
  script: StoreScript,
): Promise<StoreCrashPoint[]> {
  const clock = new VirtualClock();
  // Writes that arrive while the disk is busy are batched.
  const faults = { ...noFaults, diskMs: 1 };
  const disk = new SimulatedDisk({ clock, rng: new Rng(1), faults });
  const model = new LogStoreModel<string>();
  const points: StoreCrashPoint[] = [];
  const store = open(recordDisk(disk, (point) => points.push({ ...point, model: model.copy() })));
  const waitUntilIdle = (): Promise<void> => clock.advance(1000);
  let isLoaded = false;
  void store.load().then(() => {
    isLoaded = true;
  });
  await waitUntilIdle();
  assert.ok(isLoaded, 'an empty disk can be loaded');
  const expect = (failure: Error | null, acknowledge: () => void): void => {
    assert.equal(failure, null);
    acknowledge();
  };
  await script({
    write(part) {
      const write = { ...nothing, ...part };
      model.write(write);
      store.write(write, (failure) => expect(failure, () => model.acknowledge()));
    },
    saveSnapshot(meta, data) {
      const acknowledge = model.saveSnapshot(meta, data);
      store.saveSnapshot(meta, data, (failure) => expect(failure, acknowledge));
    },
    compact: (index) => store.compact(asLogIndex(index)),
    waitUntilIdle,
  });
  await waitUntilIdle();
  points.push({ disk: disk.copy(), next: 'nothing', write: null, model: model.copy() });
  return points;
}

/** Loads the store after a crash and continues to use it. Returns a description of any problem, or null. */
async function problemAfter(
  open: OpenStore,
  model: LogStoreModel<string>,
  disk: SimulatedDisk,
  continuesWriting: boolean,
): Promise<string | null> {
  let loaded: StoredState<string>;
  const store = open(mountDisk(disk));
  try {
    loaded = await store.load();
  } catch (error) {
    return `the store fails to load: ${(error as Error).message}`;
  }
  const found = model.checkLoaded(loaded);
  if (found.kind === 'wrong') return found.problem;
  if (!continuesWriting) return null;
  const after = model.copy();
  after.restart(loaded, found.parts);
  return await problemAfterMoreWrites(open, store, after, loaded, disk);
}

/** Writes more to the recovered store, and checks that it retains all of the old and new data. */
async function problemAfterMoreWrites(
  open: OpenStore,
  store: LogStore<string>,
  model: LogStoreModel<string>,
  loaded: StoredState<string>,
  disk: SimulatedDisk,
): Promise<string | null> {
  const last = Math.max(loaded.snapshot?.meta.index ?? 0, loaded.entries.at(-1)?.index ?? 0);
  const lastTerm = loaded.entries.at(-1)?.term ?? loaded.snapshot?.meta.term ?? 1;
  const term = asTerm(Math.max(loaded.hardState.currentTerm, lastTerm) + 1);
  const entry = (index: number): Entry<string> => ({
    kind: 'command',
    index: asLogIndex(index),
    term,
    command: `after the crash ${index}`,
    bytes: 1,
  });
  const shouldTruncate = last > (loaded.snapshot?.meta.index ?? 0);
  const from = shouldTruncate ? last : last + 1;
  const writes: StoreWrite<string>[] = [
    { ...nothing, hardState: { currentTerm: term, votedFor: asNodeId('n2') } },
    {
      ...nothing,
      truncateFrom: shouldTruncate ? asLogIndex(last) : null,
      entries: [entry(from), entry(from + 1)],
    },
  ];
  for (const write of writes) {
    model.write(write);
    const failure = await new Promise<Error | null>((done) => store.write(write, done));
    if (failure !== null) return `a write after recovery fails: ${failure.message}`;
    model.acknowledge();
  }
  disk.crash(nothingSurvives);
  try {
    const found = model.checkLoaded(await open(mountDisk(disk)).load());
    return found.kind === 'held' ? null : `after further writes, ${found.problem}`;
  } catch (error) {
    return `after further writes, the store fails to load: ${(error as Error).message}`;
  }
}

/** Yields each disk state that a crash at this point can leave, with a description. */
export function* disksAfter(
  { disk, next, write }: CrashPoint,
  rng: Rng,
  everyBytes = 1,
): Generator<{ readonly disk: SimulatedDisk; readonly what: string }> {
  const crashed = (survival: Survival, bytes: number): SimulatedDisk => {
    const copy = disk.copy();
    copy.faults = noFaults;
    if (write !== null) writeTo(copy, write, bytes);
    copy.crash(survival);
    return copy;
  };
  const length = write?.data.length ?? 0;
  yield { disk: crashed(nothingSurvives, length), what: `${next}: only what is durable` };
  for (const bytes of tornLengthsOf(disk, write, everyBytes)) {
    yield { disk: crashed(allSurvives, bytes), what: `${next}: ${bytes} bytes of it` };
  }
  const { pendingNameChanges } = disk;
  for (let names = 0; names <= pendingNameChanges; names++) {
    for (const survival of [allSurvives, nothingSurvives]) {
      const what = `${next}: ${names} names of ${pendingNameChanges}`;
      yield { disk: crashed({ ...survival, names: () => names }, length), what };
    }
  }
  for (let sample = 0; sample < (length === 0 ? 2 : 12); sample++) {
    const survival = randomSurvival(rng, noFaults);
    yield { disk: crashed(survival, length), what: `${next}: sample ${sample}` };
  }
}

function writeTo(disk: SimulatedDisk, { file, data, position }: PendingWrite, bytes: number): void {
  disk.files.get(file)?.write(data.subarray(0, bytes), position);
}

/**
 * The lengths at which to tear a write. For all-zero writes, only a few lengths are tried, because such writes mostly
 * overwrite other zeros or just change the file's length.
 */
function tornLengthsOf(
  disk: SimulatedDisk,
  write: PendingWrite | null,
  everyBytes: number,
): number[] {
  if (write === null) return [0];
  const { file, data, position } = write;
  const { length } = data;
  const lengths = Array.from({ length: length + 1 }, (_, bytes) => bytes);
  if (data.some((byte) => byte !== 0)) return lengths.filter((bytes) => bytes % everyBytes === 0);
  const isAtEnd = (disk.files.get(file)?.length ?? 0) <= position;
  if (isAtEnd) return [0, 1, length >> 1, length];
  return lengths.filter((bytes) => bytes < 100 || bytes % 101 === 0);
}

/** Expensive checks run for only some crash points. Each field sets the sampling interval for one check. */
export interface CrashSampling {
  /** The step, in bytes, between the lengths at which a write is torn. */
  readonly everyBytes: number;
  /** How often to write more, crash again and reopen. */
  readonly continueEvery: number;
  /** How often to crash again during recovery, at each point and in each write. */
  readonly crashesAgainEvery: number;
}

/** @returns the number of crashes tested */
export async function crashAtEveryByte(
  open: OpenStore,
  points: readonly StoreCrashPoint[],
  { everyBytes, continueEvery, crashesAgainEvery }: CrashSampling,
): Promise<number> {
  const rng = new Rng(2);
  let crashes = 0;
  for (const point of points) {
    for (const { disk, what } of disksAfter(point, rng, everyBytes)) {
      crashes++;
      const copy = crashes % crashesAgainEvery === 0 ? disk.copy() : null;
      const problem = await problemAfter(open, point.model, disk, crashes % continueEvery === 0);
      assert.equal(problem, null, `a crash before "${what}"`);
      if (copy !== null) crashes += await crashAgain(open, point.model, copy, what);
    }
  }
  return crashes;
}

/** Crashes during crash recovery, which is recorded like any other script. */
async function crashAgain(
  open: OpenStore,
  model: LogStoreModel<string>,
  disk: SimulatedDisk,
  before: string,
): Promise<number> {
  const rng = new Rng(3);
  const points: CrashPoint[] = [];
  await open(recordDisk(disk, (point) => points.push(point))).load();
  let crashes = 0;
  for (const point of points) {
    for (const { disk: crashed, what } of disksAfter(point, rng, 61)) {
      const problem = await problemAfter(open, model, crashed, crashes % 5 === 0);
      assert.equal(problem, null, `a crash before "${before}", and one before "${what}"`);
      crashes++;
    }
  }
  return crashes;
}

/**
 * Kills the process, but not the OS, at every point. Unsynced data is still in the page cache, where the next process
 * reads it. That process may act on the data, so it must then survive a power failure.
 *
 * @returns the number of kills tested
 */
export async function killAtEveryPoint(
  open: OpenStore,
  points: readonly StoreCrashPoint[],
): Promise<number> {
  let kills = 0;
  for (const { disk, next, write, model } of points) {
    const length = write?.data.length ?? 0;
    for (const bytes of new Set([0, length >> 1, length])) {
      const crashedDisk = disk.copy();
      crashedDisk.faults = noFaults;
      if (write !== null) writeTo(crashedDisk, write, bytes);
      const problem =
        (await problemAfter(open, model, crashedDisk.copy(), true)) ??
        (await problemDuringRestart(open, model, crashedDisk.copy())) ??
        (await problemAfterPowerLoss(open, model, crashedDisk));
      assert.equal(problem, null, `a kill before "${next}: ${bytes} bytes of it"`);
      kills++;
    }
  }
  return kills;
}

/** Checks the store after a process kill, followed by a power failure during the next startup. */
async function problemDuringRestart(
  open: OpenStore,
  model: LogStoreModel<string>,
  disk: SimulatedDisk,
): Promise<string | null> {
  const points: CrashPoint[] = [];
  await open(recordDisk(disk, (point) => points.push(point))).load();
  for (const { disk: crashedDisk, next } of points) {
    crashedDisk.crash(nothingSurvives);
    const problem = await problemAfter(open, model, crashedDisk, false);
    if (problem !== null) return `a power failure before "${next}": ${problem}`;
  }
  return null;
}

/** Checks the store after a process kill, a complete restart, and a power failure before any new write. */
async function problemAfterPowerLoss(
  open: OpenStore,
  model: LogStoreModel<string>,
  disk: SimulatedDisk,
): Promise<string | null> {
  const loaded = await open(mountDisk(disk)).load();
  const found = model.checkLoaded(loaded);
  if (found.kind === 'wrong') return found.problem;
  const read = model.copy();
  read.restart(loaded, found.parts);
  disk.crash(nothingSurvives);
  return await problemAfter(open, read, disk, false);
}

/** The outcome of opening a store whose disk was corrupted after its last write. */
export type CorruptionOutcome = 'refused' | 'unharmed' | 'forgetful' | 'wrong';

/**
 * Corrupts the disk and classifies the outcome. `forgetful` means that the store silently returned an earlier state.
 */
export async function corruptAndLoad(
  open: OpenStore,
  points: readonly StoreCrashPoint[],
  change: (disk: SimulatedDisk) => void,
): Promise<CorruptionOutcome> {
  const disk = lastDisk(points);
  change(disk);
  let loaded: StoredState<string>;
  try {
    loaded = await open(mountDisk(disk)).load();
  } catch {
    return 'refused';
  }
  const matches = (point: StoreCrashPoint | undefined): boolean =>
    point?.model.checkLoaded(loaded).kind === 'held';
  if (matches(points.at(-1))) return 'unharmed';
  return points.some(matches) ? 'forgetful' : 'wrong';
}

/** The disk after all writes are durable. */
export function lastDisk(points: readonly StoreCrashPoint[]): SimulatedDisk {
  const disk = points.at(-1)?.disk.copy();
  assert.ok(disk !== undefined);
  disk.faults = noFaults;
  disk.crash(nothingSurvives);
  return disk;
}
