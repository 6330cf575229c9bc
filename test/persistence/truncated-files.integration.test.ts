/** How recovery handles files that were truncated, emptied or deleted. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { corruptionOf } from '../../src/persistence/integrity/file-corruption.ts';
import { examineStore } from '../../src/persistence/repair/examine.ts';
import { repairStore } from '../../src/persistence/repair/repair.ts';
import { planRepair } from '../../src/persistence/repair/repair-plan.ts';
import { MemoryDisk } from './memory-disk.ts';
import { RecordingWriter, storeOn, vote } from './recording-writer.ts';
import { systemError } from './scrub-helpers.ts';

async function writeStore(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const writer = await RecordingWriter.begin(disk, 600);
  await writer.write({ hardState: vote(1, 'n1') });
  await writer.entries(1, 14, 1);
  await writer.end();
  return disk;
}

/** The damaged file's name, or null if the store opens with all entries. */
async function findCorruptFile(disk: MemoryDisk): Promise<string | null> {
  try {
    assert.equal((await storeOn(disk.copy(), 600).load()).entries.length, 14);
    return null;
  } catch (error) {
    const corruption = corruptionOf(error);
    if (corruption === null) throw error;
    return /([^/,]+)(, byte \d+)?$/.exec(corruption.where)?.[1] ?? '';
  }
}

test('a truncated or missing segment never loses entries silently, and a repair recovers the rest', async () => {
  const whole = await writeStore();
  const segments = [...whole.files].filter(([name]) => name.endsWith('.wal'));
  assert.ok(segments.length >= 3);
  for (const [name, bytes] of segments) {
    for (let length = -1; length < bytes.length; length++) {
      const disk = whole.copy();
      if (length < 0) disk.files.delete(name);
      else disk.files.set(name, bytes.subarray(0, length));
      const damaged = await findCorruptFile(disk);
      if (damaged === null) continue;
      assert.equal(damaged, name, `cut at ${length}`);
      if (length % 10 > 0) continue;
      const plan = await planRepair(disk);
      if (plan.kind !== 'possible')
        assert.ok(name === '0000000001.wal' && length < 250, `${name} cut at ${length}`);
      else await repairStore(disk, plan.repairSteps).then(() => storeOn(disk, 600).load());
    }
  }
});

test('the first record of a segment stores the length of its file', async () => {
  const starts: unknown[] = [];
  await examineStore(await writeStore(), (record) => {
    if (record.kind === 'segmentStart') starts.push(record.start.fileBytes);
  });
  assert.deepEqual(new Set(starts), new Set([600]));
});

test('if the only WAL segment with data is missing, the error names it, not the preallocated one', async () => {
  const disk = new MemoryDisk();
  await (await RecordingWriter.begin(disk, 600)).end();
  disk.files.delete('0000000001.wal');
  assert.equal(await findCorruptFile(disk), '0000000001.wal');
});

test('a read error names the file and is not reported as corruption', async () => {
  for (const file of ['store.json', '0000000002.wal']) {
    const disk = await writeStore();
    const read = disk.read.bind(disk);
    disk.read = (name, ...part) =>
      name === file ? Promise.reject(systemError('EIO')) : read(name, ...part);
    await assert.rejects(storeOn(disk).load(), { code: 'EIO', path: `/data/n1/${file}` });
  }
});
