/**
 * Tests the engine under power loss at any byte, bit rot and a full disk. It must either have all writes up to its
 * reported position, or fail with the name of the corrupt file.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mountDisk } from '../../../src/lab/model/disk/mounted-disk.ts';
import { SimulatedDisk } from '../../../src/lab/model/disk/simulated-disk.ts';
import { nothingSurvives } from '../../../src/lab/model/disk/survival.ts';
import { Rng } from '../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import {
  Engine,
  EngineFault,
  type EngineOptions,
  type Position,
  type Snapshot,
} from '../../../src/store/lsm/index.ts';
import { disksAfter } from '../../persistence/crash-harness.ts';
import { type CrashPoint, recordDisk } from '../../persistence/recorded-disk.ts';
import { isDeep } from '../../support/tiers.ts';
import { randomChanges } from './random-operations.ts';
import { bytesOf, ReferenceEngine, textOf, toChanges, toStrings } from './reference-engine.ts';

const faults = { diskMs: 0, diskFailure: 0, syncFailure: 0, lostWrites: 0, looseSectors: 0.7 };

const options: EngineOptions = {
  memtableBytes: 1000,
  tableBytes: 4000,
  // Every read goes to the disk.
  cacheBytes: 0,
  pause: () => Promise.resolve(),
};

const everything = { from: new Uint8Array(0), to: null };
const positionAt = (index: number): Position => ({ index, metadata: Uint8Array.of(index, 1) });

function createDisk(): SimulatedDisk {
  return new SimulatedDisk({ clock: new VirtualClock(), rng: new Rng(1), faults });
}

interface EngineCrashPoint extends CrashPoint {
  /** The log positions that were known to be durable, and that had been written, at this point. */
  readonly durable: number;
  readonly written: number;
}

/** Writes until there are tables in three levels, and returns all points at which it could crash. */
async function recordPoints(
  reference: ReferenceEngine,
  writes: number,
): Promise<EngineCrashPoint[]> {
  const disk = createDisk();
  const points: EngineCrashPoint[] = [];
  const position = { durable: 0, written: 0 };
  const recorded = recordDisk(disk, (point) => points.push({ ...point, ...position }));
  const engine = await Engine.open(recorded, options);
  const rng = new Rng(7);
  for (let index = 1; index <= writes; index++) {
    const changes = randomChanges(rng).map(([key, value]) => [key, value?.slice(0, 40)] as const);
    reference.write(changes);
    position.written = index;
    engine.write(toChanges(changes), positionAt(index));
    await engine.room();
    if (index % 9 === 0) await engine.flush();
    position.durable = engine.durablePosition.index;
  }
  await engine.flush();
  await engine.compacted();
  position.durable = engine.durablePosition.index;
  // Closing waits for the background deletion of obsolete tables.
  await engine.close();
  points.push({ disk: disk.copy(), next: 'nothing', write: null, ...position });
  return points;
}

const readAll = async (engine: Engine): Promise<unknown> =>
  toStrings(await engine.read(everything, Number.POSITIVE_INFINITY));

/** Opens the engine, and compares its contents with the reference at the same position. */
async function check(disk: SimulatedDisk, reference: ReferenceEngine): Promise<number> {
  const engine = await Engine.open(mountDisk(disk), options);
  try {
    const { index } = engine.position;
    if (index > 0) assert.deepEqual(engine.position, positionAt(index));
    const expected = reference.at(index).read({ from: '', to: null }, 1e9);
    for (let at = index % 9; at < expected.length; at += 9) {
      const [key, value] = expected[at] ?? ['', ''];
      assert.equal(textOf((await engine.get(bytesOf(key))) ?? bytesOf('')), value);
    }
    assert.deepEqual(await readAll(engine), expected);
    return index;
  } finally {
    await engine.close();
  }
}

test('after a crash at any byte, the engine has all writes up to its reported position', async () => {
  const reference = new ReferenceEngine();
  const points = await recordPoints(reference, isDeep ? 60 : 25);
  const rng = new Rng(3);
  let crashes = 0;
  for (const point of points) {
    for (const { disk, what } of disksAfter(point, rng, isDeep ? 61 : 607)) {
      crashes++;
      const index = await check(disk, reference).catch((error) => {
        throw new Error(`a crash before "${what}"`, { cause: error });
      });
      assert.ok(index >= point.durable, `"${what}": at ${index}, durable ${point.durable}`);
      assert.ok(index <= point.written, `"${what}": at ${index}, written ${point.written}`);
      const leftovers = [...disk.files.keys()].filter((name) => name.endsWith('.tmp'));
      assert.deepEqual(leftovers, [], `leftovers after "${what}"`);
    }
  }
  assert.ok(crashes > 1000, `${crashes} crashes`);
});

/** The snapshot that a member's log refers to, and its expected contents. */
interface RetainedSnapshot {
  readonly manifest: Uint8Array | null;
  readonly entries: unknown;
}

/** Takes snapshots, receives one as if it came from another engine, and opens again at the last one. */
async function recordSnapshots(): Promise<(CrashPoint & { readonly kept: RetainedSnapshot })[]> {
  const points: (CrashPoint & { readonly kept: RetainedSnapshot })[] = [];
  let kept: RetainedSnapshot = { manifest: null, entries: [] };
  const disk = recordDisk(createDisk(), (point) => points.push({ ...point, kept }));
  let { engine, snapshot } = await Engine.openAt(disk, null, options);
  const rng = new Rng(9);
  let index = 0;
  const write = (): void => {
    for (let writes = 0; writes < 3; writes++) {
      const changes = randomChanges(rng).map(([key, value]) => [key, value?.slice(0, 40)] as const);
      engine.write(toChanges(changes), positionAt(++index));
    }
  };
  const keep = async (next: Snapshot): Promise<void> => {
    kept = { manifest: next.manifest, entries: await readAll(engine) };
    snapshot.release();
    snapshot = next;
  };
  for (let round = 0; round < 5; round++) {
    write();
    await keep(await engine.snapshot());
    if (round === 1) {
      write();
      const receiving = await engine.receive(snapshot.manifest);
      for (const { name, bytes } of snapshot.files) {
        await receiving.write(name, 0, await snapshot.read(name, 0, bytes));
      }
      kept = { ...kept, manifest: await receiving.keep() };
      await keep(await engine.restore(kept.manifest));
    }
    if (round === 3) {
      write();
      await engine.flush();
      await engine.close();
      ({ engine, snapshot } = await Engine.openAt(disk, kept.manifest, options));
    }
  }
  await engine.close();
  return points;
}

test('after a crash at any byte, the engine opens at its last snapshot', async () => {
  const rng = new Rng(4);
  for (const point of await recordSnapshots()) {
    for (const { disk, what } of disksAfter(point, rng, isDeep ? 199 : 1999)) {
      const { manifest, entries } = point.kept;
      const fail = (error: unknown): never => {
        throw new Error(`a crash before "${what}"`, { cause: error });
      };
      // Opened without a snapshot, the engine must still have a consistent earlier state.
      await (await Engine.open(mountDisk(disk.copy()), options).catch(fail)).close();
      const { engine } = await Engine.openAt(mountDisk(disk), manifest, options).catch(fail);
      assert.deepEqual(await readAll(engine), entries, what);
      await engine.close();
    }
  }
});

function lastDisk(points: readonly EngineCrashPoint[]): SimulatedDisk {
  const disk = (points.at(-1) as EngineCrashPoint).disk.copy();
  // Sync the directory, because the engine does not fsync the deletion of obsolete tables.
  disk.syncNames(disk.nameChanges);
  disk.crash(nothingSurvives);
  return disk;
}

/** Whether the engine rejects a corrupt disk, with an error that names the corrupt file. */
async function isRefused(
  disk: SimulatedDisk,
  reference: ReferenceEngine,
  name: string,
): Promise<boolean> {
  try {
    assert.equal(await check(disk, reference), reference.log.length);
    return false;
  } catch (error) {
    assert.ok(error instanceof EngineFault, String(error));
    assert.ok(error.message.includes(name), error.message);
    // The lock is free, so an operator can try again after a repair.
    await mountDisk(disk).acquire();
    return true;
  }
}

test('the engine reports a missing, bit-flipped or truncated file by name', async () => {
  const reference = new ReferenceEngine();
  const intact = lastDisk(await recordPoints(reference, 60));
  assert.ok(intact.files.size >= 3, `${intact.files.size} files`);
  for (const [name, { length }] of intact.files) {
    const without = intact.copy();
    await mountDisk(without).remove(name);
    assert.ok(await isRefused(without, reference, name), `${name} is missing`);
    for (let bit = 0; bit < 8 * length; bit += isDeep ? 13 : 131) {
      const disk = intact.copy();
      disk.files.get(name)?.flip(bit);
      assert.ok(await isRefused(disk, reference, name), `bit ${bit} of ${name}`);
    }
    for (let end = 0; end < length; end += isDeep ? 5 : 59) {
      const disk = intact.copy();
      disk.files.get(name)?.truncate(end);
      assert.ok(await isRefused(disk, reference, name), `${name} ends at byte ${end}`);
    }
  }
});

test('the engine rejects writes on a full disk, and accepts them again once space is freed', async () => {
  const disk = createDisk();
  const reference = new ReferenceEngine();
  const engine = await Engine.open(mountDisk(disk), options);
  const rng = new Rng(5);
  let failures = 0;
  for (let index = 1; index <= 300; index++) {
    if (index % 30 === 0) disk.limitFreeSpace(1500);
    const changes = randomChanges(rng);
    const write = (): void => engine.write(toChanges(changes), positionAt(index));
    try {
      write();
      await engine.room();
    } catch (error) {
      failures++;
      assert.match((error as Error).message, /ENOSPC: no space left/);
      const durable = engine.durablePosition.index;
      assert.equal(await check(disk.copy(), reference), durable);
      disk.capacityBytes = Number.POSITIVE_INFINITY;
      await engine.flush();
      if (engine.position.index < index) write();
    }
    reference.write(changes);
  }
  assert.ok(failures > 3, `${failures} failures`);
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  await engine.flush();
  await engine.close();
  assert.equal(await check(disk, reference), 300);
});

test('an open engine holds an exclusive lock on its directory', async () => {
  const disk = createDisk();
  const engine = await Engine.open(mountDisk(disk), options);
  await assert.rejects(Engine.open(mountDisk(disk), options), /used by another process/);
  await engine.close();
  await (await Engine.open(mountDisk(disk), options)).close();
});
