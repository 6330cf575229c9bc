/** A snapshot of one engine replaces the contents of another one, file by file. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Rng } from '../../../src/lab/model/rng.ts';
import {
  Engine,
  type EngineOptions,
  type Receiving,
  type Snapshot,
  type SnapshotFile,
} from '../../../src/store/lsm/index.ts';
import { MemoryDisk } from '../../persistence/memory-disk.ts';
import { randomChanges } from './random-operations.ts';
import { bytesOf, ReferenceEngine, toChanges, toStrings } from './reference-engine.ts';

const options: EngineOptions = { memtableBytes: 8000, tableBytes: 8000 };
const everything = { from: new Uint8Array(0), to: null };
const metadata = bytesOf('term 7');

async function fill(
  engine: Engine,
  reference: ReferenceEngine,
  seed: number,
  last: number,
): Promise<void> {
  const rng = new Rng(seed);
  while (reference.log.length < last) {
    const changes = randomChanges(rng);
    reference.write(changes);
    engine.write(toChanges(changes), { index: reference.log.length, metadata });
    await engine.room();
  }
}

async function contentsOf(engine: Pick<Engine, 'read'>): Promise<unknown> {
  return toStrings(await engine.read(everything, Number.POSITIVE_INFINITY));
}

const contents = (reference: ReferenceEngine): unknown =>
  reference.read({ from: '', to: null }, 1e9);

/** Sends the missing files, and stops after `bytes` bytes. */
async function send(snapshot: Snapshot, receiving: Receiving, bytes: number): Promise<void> {
  let remaining = bytes;
  for (const { name, from, bytes: length } of receiving.missing) {
    for (let at = from; at < length && remaining > 0;) {
      const part = await snapshot.read(name, at, 1000);
      await receiving.write(name, at, part);
      at += part.length;
      remaining -= part.length;
    }
  }
}

test('a chunked engine snapshot transfer resumes after the receiver restarts', async () => {
  const [leaderReference, followerReference] = [new ReferenceEngine(), new ReferenceEngine()];
  const leader = await Engine.open(new MemoryDisk(), options);
  await fill(leader, leaderReference, 1, 300);
  const snapshot = await leader.snapshot();
  const sent = contents(leaderReference);
  assert.ok(snapshot.files.length > 4, `${snapshot.files.length} files`);
  // The snapshot is unaffected by the leader's later writes.
  await fill(leader, leaderReference, 2, 600);
  await leader.compacted();

  const disk = new MemoryDisk();
  let follower = await Engine.open(disk, options);
  await fill(follower, followerReference, 3, 100);
  const total = snapshot.files.reduce((sum, { bytes }) => sum + bytes, 0);
  const first = await follower.receive(snapshot.manifest);
  await send(snapshot, first, total / 2);
  await assert.rejects(first.finish(), /is not complete/);
  const { length } = first.missing;
  assert.ok(length > 0 && length < snapshot.files.length);
  await first.close();
  await follower.flush();
  await follower.close();

  follower = await Engine.open(disk, options);
  assert.deepEqual(await contentsOf(follower), contents(followerReference));
  const second = await follower.receive(snapshot.manifest);
  assert.equal(second.missing.length, length, 'complete files are not sent again');
  await send(snapshot, second, total);
  const before = follower.view();
  await second.finish();
  assert.deepEqual(await contentsOf(follower), sent);
  assert.deepEqual(
    await contentsOf(before),
    contents(followerReference),
    'an open view is unchanged',
  );
  before.release();
  assert.deepEqual(follower.position, { index: 300, metadata });
  follower.write([[bytesOf('new'), bytesOf('value')]], { index: 301, metadata });
  await follower.flush();
  await follower.close();

  follower = await Engine.open(disk, options);
  assert.equal(follower.position.index, 301);
  assert.equal(((await contentsOf(follower)) as unknown[]).length, (sent as unknown[]).length + 1);
  const remaining = [...disk.files.keys()].filter((name) => !/^(manifest|\d+\.table)$/.test(name));
  assert.deepEqual(remaining, []);
  await follower.close();
  snapshot.release();
  await leader.close();
});

test('SSTables shared with an earlier snapshot are not transferred again, and are verified only once', async (t) => {
  const reference = new ReferenceEngine();
  const leader = await Engine.open(new MemoryDisk(), options);
  await fill(leader, reference, 1, 300);
  await leader.flush();
  await leader.compacted();
  const snapshot = await leader.snapshot();
  const disk = new MemoryDisk();
  let follower = await Engine.open(disk, options);
  const first = await follower.receive(snapshot.manifest);
  await send(snapshot, first, Number.POSITIVE_INFINITY);
  const kept = await first.keep();
  const early = await follower.receive(snapshot.manifest);
  assert.deepEqual(early.missing, [], 'received files are reused even before they are restored');
  await early.discard();
  assert.ok(![...disk.files.keys()].some((name) => name.endsWith('.part')));
  (await follower.restore(kept)).release();
  const opened = t.mock.method(disk, 'openToRead');
  assert.deepEqual((await follower.receive(snapshot.manifest)).missing, []);
  assert.equal(opened.mock.callCount(), 0);
  await follower.close();

  // After a restart, the received files are verified again.
  const [part = ''] = [...disk.files.keys()].filter((name) => name.endsWith('.part'));
  disk.files.set(part, Buffer.alloc(disk.files.get(part)?.length ?? 0));
  follower = await Engine.open(disk, options);
  const last = await follower.receive(snapshot.manifest);
  assert.equal(last.missing.length, 1);
  await send(snapshot, last, Number.POSITIVE_INFINITY);
  await last.finish();
  assert.deepEqual(await contentsOf(follower), contents(reference));
});

test('a snapshot file that is corrupted in transit is requested again', async () => {
  const reference = new ReferenceEngine();
  const disk = new MemoryDisk();
  const leader = await Engine.open(disk, options);
  await fill(leader, reference, 1, 100);
  const snapshot = await leader.snapshot();
  const follower = await Engine.open(new MemoryDisk(), options);
  const receiving = await follower.receive(snapshot.manifest);
  const [file] = receiving.missing;
  assert.ok(file !== undefined);
  const bytes = Buffer.from(await snapshot.read(file.name, 0, file.bytes));
  bytes[100] = (bytes[100] as number) ^ 1;
  await assert.rejects(receiving.write(file.name, 0, bytes), /received file failed verification/);
  assert.deepEqual(receiving.missing[0], file);
  const stored = disk.files.get(file.name) as Buffer;
  disk.files.set(file.name, bytes);
  await assert.rejects(snapshot.read(file.name, 0, 10), /checksum/, 'a damaged file is not sent');
  disk.files.set(file.name, stored);
  await send(snapshot, receiving, Number.POSITIVE_INFINITY);
  await receiving.finish();
  assert.deepEqual(await contentsOf(follower), contents(reference));
  await follower.close();
  await leader.close();
});

for (const [when, sentBytes] of [
  ['while it arrives', 1],
  ['after it has arrived', Number.POSITIVE_INFINITY],
] as const) {
  test(`a received snapshot file that is deleted ${when} is reported as damaged`, async () => {
    const leader = await Engine.open(new MemoryDisk(), options);
    await fill(leader, new ReferenceEngine(), 1, 200);
    const snapshot = await leader.snapshot();
    const disk = new MemoryDisk();
    const follower = await Engine.open(disk, options);
    const receiving = await follower.receive(snapshot.manifest);
    await send(snapshot, receiving, sentBytes);
    await disk.remove((await disk.list()).find((name) => name.endsWith('.part')) ?? '');
    const rest = send(snapshot, receiving, Number.POSITIVE_INFINITY).then(() => receiving.keep());
    await assert.rejects(rest, /\.part is damaged: the file is missing/);
    await follower.close();
    await leader.close();
  });
}

test('a snapshot that is released during a read keeps the file until the read ends', async (t) => {
  const disk = new MemoryDisk();
  const onDamage = t.mock.fn();
  const engine = await Engine.open(disk, { ...options, onDamage });
  await fill(engine, new ReferenceEngine(), 1, 200);
  const snapshot = await engine.snapshot();
  (await engine.restore(null)).release();
  const [{ name, bytes }] = snapshot.files as [SnapshotFile];
  const slowDisk = Promise.withResolvers<void>();
  const read = disk.read.bind(disk);
  t.mock.method(disk, 'read', async (...where: Parameters<typeof read>) => {
    await slowDisk.promise;
    return read(...where);
  });
  const reading = snapshot.read(name, 0, bytes);
  snapshot.release();
  await setImmediate();
  slowDisk.resolve();
  assert.equal((await reading).length, bytes);
  await assert.rejects(snapshot.read(name, 0, bytes), /has been released/);
  await engine.close();
  assert.equal(onDamage.mock.callCount(), 0);
  assert.deepEqual(await disk.list(), ['manifest']);
});

test('an engine snapshot has the contents at the time of the call, and openAt restores them', async () => {
  const disk = new MemoryDisk();
  let engine = await Engine.open(disk, options);
  const reference = new ReferenceEngine();
  await fill(engine, reference, 1, 200);
  const taking = engine.snapshot();
  const expected = contents(reference);
  // Memtables become full while the snapshot is still being taken.
  await fill(engine, reference, 2, 600);
  const snapshot = await taking;
  assert.equal(snapshot.position.index, 200);
  await engine.compacted();
  const { manifest } = snapshot;
  await engine.close();

  for (let time = 0; time < 2; time++) {
    const opened = await Engine.openAt(disk, manifest, options);
    engine = opened.engine;
    assert.deepEqual(await contentsOf(engine), expected);
    assert.deepEqual(opened.snapshot.files, snapshot.files);
    const again = reference.at(200);
    await fill(engine, again, 3, 700);
    await engine.compacted();
    assert.deepEqual(await contentsOf(engine), contents(again));
    await engine.close();
  }
  const { engine: empty } = await Engine.openAt(disk, null, options);
  assert.deepEqual(await contentsOf(empty), []);
  await empty.close();
  assert.deepEqual([...disk.files.keys()], ['manifest']);
  await assert.rejects(Engine.openAt(disk, manifest, options), /is missing/);
});

test('an engine that has filled the disk reopens by deleting its unreferenced files', async () => {
  const leader = await Engine.open(new MemoryDisk(), options);
  await fill(leader, new ReferenceEngine(), 1, 300);
  const sent = await leader.snapshot();
  const disk = new MemoryDisk();
  const { engine } = await Engine.openAt(disk, null, options);
  const reference = new ReferenceEngine();
  await fill(engine, reference, 2, 100);
  const { manifest } = await engine.snapshot();
  const expected = contents(reference);
  await engine.compacted();
  const used = (): number => [...disk.files.values()].reduce((sum, { length }) => sum + length, 0);
  const capacityBytes = used() + 3500;
  disk.onChange = (what) => {
    if (what === 'write' && used() >= capacityBytes)
      throw new Error('ENOSPC: no space left on device');
  };
  const receiving = await engine.receive(sent.manifest);
  await assert.rejects(send(sent, receiving, Number.POSITIVE_INFINITY), /ENOSPC/);
  await engine.close();

  const { engine: again } = await Engine.openAt(disk, manifest, options);
  assert.deepEqual(await contentsOf(again), expected);
  await again.close();
  await leader.close();
});

test('an engine snapshot taken after a disk-full error has the contents at the time of the call', async () => {
  const disk = new MemoryDisk();
  const engine = await Engine.open(disk, options);
  engine.write([[bytesOf('key'), bytesOf('first')]], { index: 1, metadata });
  disk.onChange = () => {
    throw new Error('ENOSPC: no space left on device');
  };
  await assert.rejects(engine.flush(), /ENOSPC/);
  disk.onChange = () => {};
  const taking = engine.snapshot();
  const writeNext = (): boolean => {
    try {
      engine.write([[bytesOf('key'), bytesOf('second')]], { index: 2, metadata });
      return true;
    } catch {
      return false;
    }
  };
  while (!writeNext()) await setImmediate();
  assert.equal((await taking).position.index, 1);
  await engine.close();
});

test('a snapshot stored with Receiving.keep can be installed later, even after a restart', async () => {
  const [leaderReference, reference] = [new ReferenceEngine(), new ReferenceEngine()];
  const leader = await Engine.open(new MemoryDisk(), options);
  await fill(leader, leaderReference, 1, 300);
  const sent = await leader.snapshot();
  const disk = new MemoryDisk();
  const follower = await Engine.open(disk, options);
  await fill(follower, reference, 2, 100);
  const receiving = await follower.receive(sent.manifest);
  await send(sent, receiving, Number.POSITIVE_INFINITY);
  const manifest = await receiving.keep();
  await follower.flush();
  follower.write([], { index: 101, metadata });
  let remaining = 1;
  disk.onChange = (what) => {
    if (what === 'write' && remaining-- <= 0) throw new Error('ENOSPC: no space left on device');
  };
  const flushed = follower.flush();
  await assert.rejects(follower.restore(manifest), /ENOSPC/);
  await flushed;
  disk.onChange = () => {};
  assert.deepEqual(await contentsOf(follower), contents(reference));
  assert.equal(follower.position.index, 101);
  const killed = disk.copy();
  const snapshot = await follower.restore(manifest);
  assert.deepEqual(await contentsOf(follower), contents(leaderReference));
  assert.deepEqual(snapshot.position, sent.position);
  await follower.close();
  await assert.rejects(follower.restore(null), /the engine is closed/);
  const { engine } = await Engine.openAt(killed, manifest, options);
  assert.deepEqual(await contentsOf(engine), contents(leaderReference));
  await engine.close();
  await leader.close();
});

for (const call of ['snapshot', 'flush'] as const) {
  test(`${call}() is rejected while a snapshot is being installed, so old data cannot reappear`, async () => {
    let resume = (): void => {};
    let pausing = Promise.resolve();
    const engine = await Engine.open(new MemoryDisk(), { ...options, pause: () => pausing });
    engine.write([[bytesOf('key'), bytesOf('first')]]);
    const { manifest } = await engine.snapshot();
    engine.write([[bytesOf('key'), bytesOf('second')]]);
    pausing = new Promise((resolve) => {
      resume = resolve;
    });
    const restoring = engine.restore(manifest);
    const refused = assert.rejects(engine[call](), /a snapshot is replacing the contents/);
    await restoring;
    resume();
    await refused;
    assert.deepEqual(await contentsOf(engine), [['key', 'first']]);
    await engine.close();
  });
}
