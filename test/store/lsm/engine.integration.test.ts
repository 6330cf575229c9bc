/** Compares the engine with a reference sorted map under random operations, including reopening. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rng } from '../../../src/lab/model/rng.ts';
import {
  type Change,
  Engine,
  type EngineOptions,
  nodeDisk,
  type Position,
  type Snapshot,
  type View,
} from '../../../src/store/lsm/index.ts';
import { decodeManifest } from '../../../src/store/lsm/manifest.ts';
import { MemoryDisk } from '../../persistence/memory-disk.ts';
import { isDeep } from '../../support/tiers.ts';
import { randomChanges, randomKey, randomRange } from './random-operations.ts';
import {
  bytesOf,
  ReferenceEngine,
  textOf,
  toChanges,
  toRange,
  toStrings,
} from './reference-engine.ts';

/** So small that a few writes fill memtables, tables, levels and the cache. */
const small: EngineOptions = { memtableBytes: 16_384, tableBytes: 12_000, cacheBytes: 30_000 };
/** With these sizes, the same data needs one more level. */
const smaller: EngineOptions = { memtableBytes: 4096, tableBytes: 5000, cacheBytes: 10_000 };

const metadata = new Uint8Array(0);
const positionAt = (index: number): Position => ({
  index,
  metadata: bytesOf(index === 0 ? '' : `entry ${index}`),
});

interface OpenView {
  readonly view: View;
  readonly reference: ReferenceEngine;
}

class RandomWorkload {
  readonly #disk = new MemoryDisk();
  readonly #rng: Rng;
  readonly #options: EngineOptions;
  #reference = new ReferenceEngine();
  #views: OpenView[] = [];
  #snapshot: Snapshot | null = null;
  #engine!: Engine;

  constructor(seed: number) {
    this.#rng = new Rng(seed);
    this.#options = seed % 2 === 0 ? small : smaller;
  }

  async run(steps: number): Promise<void> {
    await this.#open();
    for (let step = 0; step < steps; step++) await this.#step();
    for (let times = 0; times < 5; times++) await this.#fillDisk();
    while (this.#views.length > 0) await this.#endView();
    await this.#check(this.#engine, this.#reference);
    await this.#end();
  }

  /** Checks that no unreferenced files remain. */
  async #end(): Promise<void> {
    this.#snapshot?.release();
    await this.#engine.flush();
    await this.#engine.compacted();
    const snapshot = await this.#engine.snapshot();
    snapshot.release();
    await this.#engine.close();
    const needed = ['manifest', ...snapshot.files.map(({ name }) => name)];
    assert.deepEqual(await this.#disk.list(), needed.sort());
    assert.equal(this.#disk.openFiles, 0);
  }

  /** Replays the log from the engine's position. */
  async #open(): Promise<void> {
    const { manifest = null } = this.#snapshot ?? {};
    if (manifest === null) this.#engine = await Engine.open(this.#disk, this.#options);
    else {
      const opened = await Engine.openAt(this.#disk, manifest, this.#options);
      this.#engine = opened.engine;
      this.#snapshot = opened.snapshot;
    }
    const { index } = this.#engine.position;
    assert.deepEqual(this.#engine.position, positionAt(index));
    for (const [at, changes] of this.#reference.log.entries()) {
      if (at >= index) this.#engine.write(toChanges(changes), positionAt(at + 1));
    }
  }

  async #step(): Promise<void> {
    const kind = this.#rng.below(102);
    if (kind < 67) await this.#write();
    else if (kind < 70) await this.#writeSorted();
    else if (kind < 80) await this.#check(this.#engine, this.#reference);
    else if (kind < 86) await this.#load();
    else if (kind < 90) {
      const reference = this.#reference.at(this.#reference.log.length);
      this.#views.push({ view: this.#engine.view(), reference });
    } else if (kind < 94) await this.#endView();
    else if (kind < 95) await this.#engine.flush();
    else if (kind < 96) await this.#engine.compacted();
    else if (kind < 97) await this.#takeSnapshot();
    else if (kind < 98) await this.#restore();
    else if (kind < 100) {
      this.#views = [];
      await this.#engine.close();
      await this.#open();
    } else await this.#fillDisk();
  }

  /** Injects a disk write failure. The next flush must persist the data that could not be written. */
  async #fillDisk(): Promise<void> {
    let remaining = this.#rng.below(6);
    this.#disk.onChange = (what) => {
      if (what === 'write' && remaining-- <= 0) throw new Error('ENOSPC: no space left on device');
    };
    await this.#write().catch(() => {});
    await this.#engine.flush().catch(() => {});
    await this.#engine.compacted().catch(() => {});
    this.#disk.onChange = () => {};
    await this.#engine.flush();
  }

  async #takeSnapshot(): Promise<void> {
    this.#snapshot?.release();
    this.#snapshot = await this.#engine.snapshot();
    assert.deepEqual(this.#snapshot.position, positionAt(this.#reference.log.length));
  }

  /** Installs an earlier snapshot as if another engine had sent it. Open views must keep their newer contents. */
  async #restore(): Promise<void> {
    if (this.#snapshot === null) return;
    const { manifest, position, files } = this.#snapshot;
    const receiving = await this.#engine.receive(manifest);
    for (const { name, bytes } of files) {
      await receiving.write(name, 0, await this.#snapshot.read(name, 0, bytes));
    }
    this.#snapshot.release();
    this.#snapshot = await this.#engine.restore(await receiving.keep());
    this.#reference = this.#reference.at(position.index);
  }

  async #write(): Promise<void> {
    const changes = randomChanges(this.#rng);
    this.#reference.write(changes);
    const parts = this.#rng.below(changes.length + 1);
    if (parts > 0) this.#engine.write(toChanges(changes.slice(0, parts)), null);
    const position = positionAt(this.#reference.log.length);
    this.#engine.write(toChanges(changes.slice(parts)), position);
    if (this.#rng.below(3) === 0) await this.#engine.room();
  }

  /** Later writes must take precedence over a bulk load, even if they are made before it completes. */
  async #writeSorted(): Promise<void> {
    const changes = randomChanges(this.#rng);
    this.#reference.write(changes);
    const sorted = [...new Map(changes)].sort(([one], [other]) => (one < other ? -1 : 1));
    const writing = this.#engine.writeSorted(toChanges(sorted));
    this.#engine.write([], positionAt(this.#reference.log.length));
    for (let writes = this.#rng.below(30); writes > 0; writes--) await this.#write();
    await writing;
  }

  async #endView(): Promise<void> {
    const [open] = this.#views.splice(this.#rng.below(this.#views.length + 1), 1);
    if (open === undefined) return;
    await this.#check(open.view, open.reference);
    const range = randomRange(this.#rng);
    assert.equal(await open.view.count(toRange(range)), open.reference.read(range, 1000).length);
    open.view.release();
  }

  async #check(engine: Pick<View, 'get' | 'read'>, reference: ReferenceEngine): Promise<void> {
    for (let at = 0; at < 5; at++) {
      const key = randomKey(this.#rng);
      const value = await engine.get(bytesOf(key));
      assert.equal(value && textOf(value), reference.get(key), JSON.stringify(key));
    }
    const range = randomRange(this.#rng);
    const limit = this.#rng.below(2) === 0 ? 1000 : this.#rng.below(9);
    for (const isReverse of [false, true]) {
      const entries = toStrings(await engine.read(toRange(range), limit, isReverse));
      assert.deepEqual(entries, reference.read(range, limit, isReverse), JSON.stringify(range));
    }
  }

  /** Loaded keys must be readable synchronously, and reflect the writes since the load. */
  async #load(): Promise<void> {
    const keys = [randomKey(this.#rng), randomKey(this.#rng)];
    const range = randomRange(this.#rng);
    const needs = { keys: keys.map(bytesOf), ranges: [toRange(range)] };
    const loaded = await this.#engine.load(needs);
    for (let writes = this.#rng.below(30); writes > 0; writes--) await this.#write();
    for (const key of keys) {
      const value = loaded.get(bytesOf(key));
      assert.equal(value && textOf(value), this.#reference.get(key), JSON.stringify(key));
    }
    for (const isReverse of [false, true]) {
      for (const limit of [3, 1000]) {
        const entries = toStrings(loaded.read(toRange(range), limit, isReverse));
        assert.deepEqual(entries, this.#reference.read(range, limit, isReverse));
      }
    }
    assert.equal(loaded.count(toRange(range)), this.#reference.read(range, 1000).length);
    loaded.release();
  }
}

for (let seed = 1; seed <= (isDeep ? 80 : 8); seed++) {
  test(`the engine matches a reference sorted map under rng operations, seed ${seed}`, () =>
    new RandomWorkload(seed).run(400));
}

test('writeSorted rejects unsorted changes, and the engine accepts writes again after a flush', async () => {
  const engine = await Engine.open(new MemoryDisk());
  engine.write(toChanges([['b', 'before']]));
  for (const keys of ['ba', 'bb']) {
    const changes = toChanges([...keys].map((key) => [key, 'new']));
    await assert.rejects(engine.writeSorted(changes), /the changes are not sorted/);
    assert.throws(() => engine.write([]), /No write is accepted until/);
    await engine.flush();
  }
  assert.equal(textOf((await engine.get(bytesOf('b'))) ?? bytesOf('')), 'before');
  await engine.writeSorted(
    toChanges([
      ['', 'new'],
      ['b', undefined],
    ]),
  );
  const entries = await engine.read({ from: bytesOf(''), to: null }, 10);
  assert.deepEqual(toStrings(entries), [['', 'new']]);
  await engine.close();
});

test('writeSorted allows the caller to reuse one buffer for all changes', async () => {
  const engine = await Engine.open(new MemoryDisk());
  const bytes = Buffer.alloc(1);
  await engine.writeSorted(
    (function* () {
      for (const text of 'abc') yield [bytes.fill(text), bytes] as const;
    })(),
  );
  // Check the key bounds in the manifest too, because compactions use them to choose tables.
  const snapshot = await engine.snapshot();
  const tables = decodeManifest(snapshot.manifest).levels.flat();
  const bounds = tables.map(({ smallest, largest }) => [smallest, largest].map(textOf));
  assert.deepEqual(bounds, [['a', 'c']]);
  snapshot.release();
  await engine.close();
});

test('stalled writers do not wait forever after a compaction has failed', async () => {
  const disk = new MemoryDisk();
  const openToRead = disk.openToRead.bind(disk);
  let fail = (_: Error): void => {};
  let merging: Promise<void> | null = new Promise((_, reject) => {
    fail = reject;
  });
  disk.openToRead = async (name) => {
    const file = await openToRead(name);
    const read: typeof file.read = async (offset, ...rest) => {
      // Only a compaction reads from offset 0, so this blocks compactions and no other reads.
      if (offset === 0) await merging;
      return file.read(offset, ...rest);
    };
    return { ...file, read };
  };
  const engine = await Engine.open(disk);
  let stall: Promise<void> | null = null;
  for (let index = 1; stall === null; index++) {
    engine.write(toChanges([['key', `value ${index}`]]), { index, metadata });
    await engine.flush();
    stall = engine.room();
  }
  fail(new Error('EIO: i/o error'));
  merging = null;
  await assert.rejects(stall, /EIO/);
  await engine.flush();
  await engine.room();
  await engine.close();
});

test('writers that outpace a flush are unblocked incrementally, and memtable memory stays bounded', async () => {
  const engine = await Engine.open(new MemoryDisk(), { memtableBytes: 1_000_000 });
  /** For each write stall, whether a flush completed during the stall. */
  const waits: boolean[] = [];
  for (let index = 1; index <= 6000; index++) {
    engine.write([[Buffer.from(`key ${index}`), new Uint8Array(1000)]], { index, metadata });
    const durable = engine.durablePosition.index;
    assert.ok(index - durable <= 3000, `${index - durable} entries are in memory`);
    const stall = engine.room();
    if (stall === null) continue;
    await stall;
    waits.push(engine.durablePosition.index > durable);
  }
  const long = waits.filter((hasEnded) => hasEnded).length;
  assert.ok(waits.length > 5 * long && long > 0, `${long} of ${waits.length} waits`);
  await engine.close();
});

test('a lookup of an absent key that sorts before a single-entry block does not return that entry', async () => {
  const engine = await Engine.open(new MemoryDisk());
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
  // The first block has a single entry. The many other entries cause false positives in the Bloom filter.
  const changes: Change[] = [[bytes('a9999'), new Uint8Array(10_000)]];
  for (let number = 1000; number < 3000; number++) changes.push([bytes(`b${number}`), bytes('')]);
  engine.write(changes, { index: 1, metadata });
  await engine.flush();
  assert.equal((await engine.get(bytes('a9999')))?.length, 10_000);
  for (let number = 1000; number < 9999; number++) {
    assert.equal(await engine.get(bytes(`a${number}`)), undefined, `a${number}`);
  }
  await engine.close();
});

test('a value read from an SSTable is not overwritten by later reads', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-engine-'));
  try {
    const engine = await Engine.open(nodeDisk(directory), { ...small, cacheBytes: 20_000 });
    const contentOf = (number: number): Buffer => Buffer.alloc(100, `value ${number} `);
    const keyOf = (number: number): Buffer => Buffer.from(`key ${(number * 7919) % 5000}`);
    for (let number = 0; number < 5000; number++) {
      engine.write([[keyOf(number), contentOf(number)]], { index: number + 1, metadata });
      await engine.room();
    }
    await engine.flush();
    const read: (Uint8Array | undefined)[] = [];
    for (let first = 0; first < 5000; first += 50) {
      const numbers = Array.from({ length: 50 }, (_, at) => first + at);
      read.push(...(await Promise.all(numbers.map((number) => engine.get(keyOf(number))))));
    }
    for (const [number, value] of read.entries()) {
      assert.equal(Buffer.from(value ?? []).toString(), contentOf(number).toString());
    }
    await engine.close();
  } finally {
    rmSync(directory, { recursive: true });
  }
});
