/** The data that a crash of a simulated disk may lose, and the data that it must keep. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mountDisk } from '../../../../src/lab/model/disk/mounted-disk.ts';
import {
  SimulatedDisk,
  type SimulatedDiskFaults,
} from '../../../../src/lab/model/disk/simulated-disk.ts';
import { nothingSurvives, type Survival } from '../../../../src/lab/model/disk/survival.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { settled, VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import type { Disk, DiskFile } from '../../../../src/persistence/disk/disk.ts';
import { allSurvives } from './all-survives.ts';

const noFaults: SimulatedDiskFaults = {
  diskMs: 0,
  diskFailure: 0,
  syncFailure: 0,
  lostWrites: 0,
  looseSectors: 0,
};

function create(faults: Partial<SimulatedDiskFaults> = {}, seed = 1) {
  const clock = new VirtualClock();
  const rng = new Rng(seed);
  const disk = new SimulatedDisk({ clock, rng, faults: { ...noFaults, ...faults } });
  return { clock, disk };
}

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** The contents of a file, or null if it does not exist. */
async function textOf(disk: SimulatedDisk, name: string): Promise<string | null> {
  const mounted = mountDisk(disk);
  if (!(await mounted.list()).includes(name)) return null;
  return new TextDecoder().decode(await mounted.read(name)).replaceAll('\0', '.');
}

/** Creates a file, and syncs its contents and its directory entry. */
async function durableFile(disk: Disk, name: string, text: string): Promise<DiskFile> {
  const file = await disk.open(name);
  await disk.syncNames();
  await file.write(bytes(text), 0);
  await file.sync();
  return file;
}

const firstBytes = (count: number): Survival => ({ ...nothingSurvives, bytes: () => count });

test('a simulated disk keeps synced data across a crash, and loses unsynced data', async () => {
  const { disk } = create();
  const file = await durableFile(mountDisk(disk), 'log', 'abc');
  await file.write(bytes('XYdef'), 1);
  assert.equal(await textOf(disk, 'log'), 'aXYdef', 'reads return unsynced data');
  disk.crash(nothingSurvives);
  assert.equal(await textOf(disk, 'log'), 'abc');
});

test('data on a simulated disk is durable once persist() completes, and may be durable earlier', async () => {
  const { disk, clock } = create({ diskMs: 10 });
  const mounted = mountDisk(disk);
  const opened = mounted.open('log');
  const named = mounted.syncNames();
  await clock.advance(20);
  await named;
  const completions: unknown[] = [];
  const file = await opened;
  file.persist(bytes('abc'), 0, (failure) => completions.push(failure));
  assert.deepEqual(completions, []);
  await clock.advance(20);
  assert.deepEqual(completions, [null]);
  disk.crash(nothingSurvives);
  assert.equal(await textOf(disk, 'log'), 'abc');
});

test('after a crash during a write, a simulated disk may hold any prefix of the written data', async () => {
  for (let count = 0; count <= 5; count++) {
    const { disk } = create();
    const file = await durableFile(mountDisk(disk), 'log', '.....');
    await file.write(bytes('ab'), 0);
    await file.write(bytes('cde'), 2);
    disk.crash(firstBytes(count));
    assert.equal(await textOf(disk, 'log'), 'abcde'.slice(0, count).padEnd(5, '.'));
  }
});

test('after a crash, each unsynced sector of a simulated disk may independently hold old or new data', async () => {
  const { disk } = create();
  const file = await durableFile(mountDisk(disk), 'log', '.'.repeat(1536));
  await file.write(bytes('a'.repeat(1536)), 0);
  await file.write(bytes('b'.repeat(1024)), 512);
  const kept = [1, 0, 2];
  disk.crash({ ...nothingSurvives, bytes: () => null, sector: () => kept.shift() ?? 0 });
  const text = await textOf(disk, 'log');
  assert.equal(text, 'a'.repeat(512) + '.'.repeat(512) + 'b'.repeat(512));
});

test('a new file survives a crash only if the directory was synced', async () => {
  const { disk } = create();
  const file = await mountDisk(disk).open('log');
  await file.write(bytes('abc'), 0);
  await file.sync();
  disk.crash(nothingSurvives);
  assert.equal(await textOf(disk, 'log'), null);
});

test('a removed file reappears after a crash unless the directory was synced', async () => {
  for (const isSynced of [false, true]) {
    const { disk } = create();
    const mounted = mountDisk(disk);
    await durableFile(mounted, 'log', 'abc');
    await mounted.remove('log');
    if (isSynced) await mounted.syncNames();
    assert.equal(await textOf(disk, 'log'), null);
    disk.crash(nothingSurvives);
    assert.equal(await textOf(disk, 'log'), isSynced ? null : 'abc');
  }
});

test('renames are atomic across a crash, and directory changes become durable in order', async () => {
  const left: unknown[] = [];
  for (const names of [0, 1, 2]) {
    const { disk } = create();
    const mounted = mountDisk(disk);
    await durableFile(mounted, 'new', 'new');
    await durableFile(mounted, 'current', 'old');
    await mounted.rename('new', 'current');
    await mounted.remove('current');
    disk.crash({ ...nothingSurvives, names: () => names });
    left.push([await textOf(disk, 'new'), await textOf(disk, 'current')]);
  }
  assert.deepEqual(left, [
    ['new', 'old'],
    [null, 'new'],
    [null, null],
  ]);
});

test('after a crash, pending disk operations never complete and nothing more is written', async () => {
  const { disk, clock } = create({ diskMs: 10 });
  const mounted = mountDisk(disk);
  const opening = mounted.open('log');
  const naming = mounted.syncNames();
  await clock.advance(20);
  await naming;
  const file = await opening;
  const completions: string[] = [];
  file.persist(bytes('abc'), 0, () => completions.push('persisted'));
  void file.sync().then(() => completions.push('synced'));
  disk.crash(nothingSurvives);
  file.persist(bytes('def'), 0, () => completions.push('persisted after the crash'));
  void file.write(bytes('def'), 0).then(() => completions.push('written after the crash'));
  void mounted.remove('log').then(() => completions.push('removed after the crash'));
  await clock.advance(100);
  await settled();
  assert.deepEqual(completions, []);
  assert.equal(await textOf(disk, 'log'), '');
});

test('a process has exclusive use of the disk until it releases it or crashes', async () => {
  const { disk } = create();
  const first = mountDisk(disk);
  await first.acquire();
  await assert.rejects(mountDisk(disk).acquire(), /used by another process/);
  await first.release();
  await mountDisk(disk).acquire();
  disk.crash(nothingSurvives);
  await mountDisk(disk).acquire();
});

test('on a full simulated disk, an append fails and may be partly stored, but an overwrite succeeds', async () => {
  const texts = new Set<string | null>();
  for (let seed = 1; seed <= 40; seed++) {
    const { disk } = create({}, seed);
    disk.capacityBytes = 6;
    const file = await durableFile(mountDisk(disk), 'log', 'abcd');
    await assert.rejects(file.write(bytes('efgh'), 4), /ENOSPC/);
    assert.ok(disk.hasFailed);
    texts.add(await textOf(disk, 'log'));
    await file.write(bytes('ABCD'), 0);
  }
  assert.deepEqual([...texts].sort(), ['abcd', 'abcde', 'abcdef']);
});

test('a failed write to a simulated disk may still store part of its data', async () => {
  const texts = new Set<string | null>();
  for (let seed = 1; seed <= 40; seed++) {
    const { disk } = create({}, seed);
    const file = await durableFile(mountDisk(disk), 'log', '...');
    disk.faults = { ...noFaults, diskFailure: 1 };
    await assert.rejects(file.write(bytes('abc'), 0), /EIO/);
    disk.crash(allSurvives);
    texts.add(await textOf(disk, 'log'));
  }
  assert.deepEqual([...texts].sort(), ['...', 'a..', 'ab.']);
});

test('a successful fsync does not make the data of an earlier failed fsync durable', async () => {
  const texts = new Set<string | null>();
  for (let seed = 1; seed <= 60; seed++) {
    const { disk } = create({}, seed);
    const file = await durableFile(mountDisk(disk), 'log', '.....');
    disk.faults = { ...noFaults, syncFailure: 1 };
    await file.write(bytes('abc'), 0);
    await assert.rejects(file.sync(), /EIO/);
    disk.faults = noFaults;
    await file.write(bytes('de'), 3);
    await file.sync();
    assert.equal(await textOf(disk, 'log'), 'abcde', 'before the crash, reads return all data');
    disk.crash(allSurvives);
    texts.add(await textOf(disk, 'log'));
  }
  assert.deepEqual([...texts].sort(), ['...de', 'a..de', 'ab.de', 'abcde']);
});

test('a successful directory sync does not make the changes of an earlier failed one durable', async () => {
  const found = new Set<boolean>();
  for (let seed = 1; seed <= 40; seed++) {
    const { disk } = create({}, seed);
    const mounted = mountDisk(disk);
    await mounted.open('log');
    disk.faults = { ...noFaults, syncFailure: 1 };
    await assert.rejects(mounted.syncNames(), /EIO/);
    disk.faults = noFaults;
    await mounted.syncNames();
    disk.crash(allSurvives);
    found.add((await textOf(disk, 'log')) !== null);
  }
  assert.equal(found.size, 2);
});

test('simulated bit rot flips exactly one bit, in a file that the filter accepts', async () => {
  const { disk } = create();
  const mounted = mountDisk(disk);
  await durableFile(mounted, 'log', 'abcd');
  await durableFile(mounted, 'snapshot', 'abcd');
  assert.equal(
    disk.flipRandomBit((name) => name === 'snapshot'),
    'snapshot',
  );
  assert.equal(await textOf(disk, 'log'), 'abcd');
  const before = bytes('abcd');
  const after = await mounted.read('snapshot');
  const bits = [...after].map((byte, at) => (byte ^ (before[at] ?? 0)).toString(2));
  assert.equal(bits.join('').replaceAll('0', ''), '1');
  assert.equal(
    disk.flipRandomBit(() => false),
    null,
  );
});

test('persisted data survives any crash of the simulated disk', async () => {
  for (let seed = 1; seed <= 300; seed++) {
    const rng = new Rng(seed);
    const { disk, clock } = create({ diskMs: seed % 2, looseSectors: 0.5, lostWrites: 0.3 }, seed);
    const mounted = mountDisk(disk);
    const opening = mounted.open('log');
    const naming = mounted.syncNames();
    await clock.advance(4);
    await naming;
    const file = await opening;
    const known = new Uint8Array(3000);
    let uncertain = [0, 0];
    for (let left = rng.integer(1, 8); left > 0; left--) {
      const data = new Uint8Array(rng.integer(1, 1200)).fill(rng.integer(1, 256));
      const position = rng.below(known.length - data.length);
      uncertain = [position, position + data.length];
      file.persist(data, position, () => {
        known.set(data, position);
        uncertain = [0, 0];
      });
      if (left === 1 && rng.chance(0.7)) break;
      await clock.advance(4);
    }
    disk.crash();
    const found = new Uint8Array(known.length);
    found.set(await mountDisk(disk).read('log'));
    const [from = 0, to = 0] = uncertain;
    assert.deepEqual(found.subarray(0, from), known.subarray(0, from), `seed ${seed}`);
    assert.deepEqual(found.subarray(to), known.subarray(to), `seed ${seed}`);
  }
});

test('a copy of a simulated disk has the same contents, and is independent of the original', async () => {
  const { disk } = create();
  const mounted = mountDisk(disk);
  const file = await durableFile(mounted, 'log', 'abc');
  await file.write(bytes('def'), 3);
  await mounted.rename('log', 'wal');
  const copy = disk.copy();
  await file.sync();
  await mounted.syncNames();
  copy.crash(nothingSurvives);
  disk.crash(nothingSurvives);
  assert.equal(await textOf(copy, 'log'), 'abc');
  assert.equal(await textOf(disk, 'wal'), 'abcdef');
});

test('unsynced data on a simulated disk survives when only the process is killed', async () => {
  const { disk } = create();
  const mounted = mountDisk(disk);
  const file = await durableFile(mounted, 'log', 'abc');
  await mounted.acquire();
  await file.write(bytes('def'), 3);
  await mounted.rename('log', 'wal');
  disk.kill();
  const next = mountDisk(disk);
  await next.acquire();
  assert.equal(await textOf(disk, 'wal'), 'abcdef');
  disk.crash(nothingSurvives);
  assert.equal(await textOf(disk, 'log'), 'abc');
});

test('after a process kill, data whose sync failed is still readable, but a later sync does not make it durable', async () => {
  const { disk } = create({ lostWrites: 1 });
  const file = await durableFile(mountDisk(disk), 'log', 'abc');
  disk.faults = { ...noFaults, syncFailure: 1, lostWrites: 1 };
  await file.write(bytes('def'), 3);
  await assert.rejects(file.sync(), /EIO/);
  disk.faults = noFaults;
  disk.kill();
  assert.equal(await textOf(disk, 'log'), 'abcdef');
  await (await mountDisk(disk).open('log')).sync();
  disk.crash(allSurvives);
  assert.equal(await textOf(disk, 'log'), 'abc');
});
