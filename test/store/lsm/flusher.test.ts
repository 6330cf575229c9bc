import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Engine } from '../../../src/store/lsm/index.ts';
import { MemoryDisk } from '../../persistence/memory-disk.ts';
import { countRetained } from '../../support/garbage-collection.ts';

/** Writes a key, and returns a reference to the memory of the memtable that holds it. */
function writeKey(engine: Engine, key: Buffer): WeakRef<object> {
  engine.write([[key, key]]);
  return new WeakRef((engine.get(key) as Uint8Array).buffer);
}

test('a flushed memtable is freed while the next one is being flushed', async () => {
  const retained: number[] = [];
  const memtables: WeakRef<object>[] = [];
  const pause = async (): Promise<void> => void retained.push(await countRetained(memtables));
  const engine = await Engine.open(new MemoryDisk(), { pause });
  const flushes = ['c', 'b', 'a'].map((key) => {
    memtables.push(writeKey(engine, Buffer.from(key)));
    return engine.flush();
  });
  await Promise.all(flushes);
  assert.deepEqual(retained, [3, 2, 1]);
  await engine.close();
});
