/** Data that a file store refuses to use, although it can read some of it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mountDisk } from '../../src/lab/model/disk/mounted-disk.ts';
import { SimulatedDisk } from '../../src/lab/model/disk/simulated-disk.ts';
import { Rng } from '../../src/lab/model/rng.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { command } from '../../src/persistence/conformance/samples.ts';
import { FileStore } from '../../src/persistence/file-store.ts';
import { crc32c } from '../../src/persistence/integrity/crc32c.ts';
import type { FileStoreOptions } from '../../src/persistence/open-store.ts';
import { planRepair } from '../../src/persistence/repair/repair-plan.ts';
import { MemoryDisk } from './memory-disk.ts';
import { RecordingWriter, storeOn as storeInMemory } from './recording-writer.ts';
import { textFormat } from './text-commands.ts';

const faults = { diskMs: 0, diskFailure: 0, syncFailure: 0, lostWrites: 1, looseSectors: 0 };

function newDisk(): SimulatedDisk {
  return new SimulatedDisk({ clock: new VirtualClock(), rng: new Rng(1), faults });
}

function storeOn(
  disk: SimulatedDisk,
  options: Partial<FileStoreOptions<string>> = {},
): FileStore<string> {
  return new FileStore({
    disk: mountDisk(disk),
    node: 'n1',
    cluster: 'n1,n2,n3',
    format: textFormat,
    segmentBytes: 4096,
    createId: () => 'simulated',
    ...options,
  });
}

/** A disk on which commands were written, one after the other. */
async function diskWith(...commands: readonly string[]): Promise<SimulatedDisk> {
  const disk = newDisk();
  const store = storeOn(disk);
  await store.load();
  for (const [at, content] of commands.entries()) {
    const nothing = { hardState: null, snapshotChunk: null, truncateFrom: null };
    const entries = [command(at + 1, 1, content)];
    const failure = await new Promise((done) => store.write({ ...nothing, entries }, done));
    assert.equal(failure, null);
  }
  await store.close();
  return disk;
}

function contentOf(disk: SimulatedDisk, name: string): Buffer {
  const file = disk.files.get(name);
  assert.ok(file !== undefined, name);
  return Buffer.from(file.read(0, file.length));
}

function overwrite(disk: SimulatedDisk, name: string, content: Uint8Array): void {
  const file = disk.files.get(name);
  assert.ok(file !== undefined, name);
  file.write(content, 0);
  file.sync(file.writes);
}

test('a zeroed sector counts as corruption, not as a torn write, if later writes follow it', async () => {
  // A zeroed sector looks like one that a torn write did not reach.
  const disk = await diskWith('\0'.repeat(1100), 'the next');
  const at = contentOf(disk, '0000000001.wal').indexOf(Buffer.alloc(1100));
  disk.files.get('0000000001.wal')?.flip(8 * (at + 3));
  await assert.rejects(storeOn(disk).load(), {
    problem: 'damaged',
    message: /a record cannot be read, although it was durable when record \d+ was written/,
  });
});

test('the WAL checksum chain detects a segment copied from a diverged copy of the store', async () => {
  const commands = Array.from({ length: 30 }, (_, at) => `command ${at} ${'x'.repeat(250)}`);
  const disk = await diskWith(...commands);
  const [first = '', ...others] = commands;
  const other = await diskWith(first.replaceAll('x', 'y'), ...others);
  // Simulate restoring a segment from a backup. Its records have the same sequence numbers and contents.
  overwrite(disk, '0000000002.wal', contentOf(other, '0000000002.wal'));
  await assert.rejects(storeOn(disk).load(), {
    problem: 'damaged',
    message: /record \d+ does not follow record \d+/,
  });
});

test('FileStore rejects the directory of another node or cluster', async () => {
  const disk = await diskWith('a command');
  await assert.rejects(storeOn(disk, { node: 'n2' }).load(), { problem: 'otherNode' });
  await assert.rejects(storeOn(disk, { cluster: 'n1' }).load(), { problem: 'otherNode' });
  assert.equal((await storeOn(disk).load()).entries.length, 1);
});

test('FileStore rejects a directory written by a newer version', async () => {
  const disk = await diskWith('a command');
  const identity = JSON.parse(contentOf(disk, 'store.json').toString());
  const { store, node, cluster } = identity;
  const checksum = crc32c(Buffer.from(JSON.stringify([2, store, node, cluster])));
  const newer = { ...identity, format: 2, checksum: checksum.toString(16).padStart(8, '0') };
  overwrite(disk, 'store.json', Buffer.from(JSON.stringify(newer, null, 2)));
  await assert.rejects(storeOn(disk).load(), { problem: 'newerFormat' });
});

test('a store that has lost its identity file is not reinitialized', async () => {
  const disk = await diskWith('a command');
  disk.changeNames(['store.json', null]);
  await assert.rejects(storeOn(disk).load(), { problem: 'missing', message: /store\.json/ });
});

for (const code of ['EMFILE', 'EACCES']) {
  test(`a snapshot that fails to open with ${code} is neither reported as corrupt nor dropped by a repair`, async () => {
    const disk = new MemoryDisk();
    const writer = await RecordingWriter.begin(disk, 4096);
    await writer.entries(1, 3, 1);
    await writer.snapshot(2, 1);
    await writer.end();
    const openError = Object.assign(new Error(code), { code, syscall: 'open' });
    const read = disk.read.bind(disk);
    disk.read = (name, ...where) =>
      name.endsWith('.snapshot') ? Promise.reject(openError) : read(name, ...where);
    await assert.rejects(storeInMemory(disk).load(), openError);
    await assert.rejects(planRepair(disk), openError);
  });
}
