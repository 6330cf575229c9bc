/** The store's machine on the storage engine: it answers as one in memory does, also after crashes. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { StateFiles } from '../../../../src/machine/machine.ts';
import { createRandom, nextInteger } from '../../../../src/raft/index.ts';
import {
  compactionRequest,
  deleteRangeRequest,
  putRequest,
  txnRequest,
} from '../../../../src/store/api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../../../src/store/api/lease.ts';
import { everything } from '../../../../src/store/mvcc/ordered-map.ts';
import { atOnce, stepByStep } from '../../../../src/store/mvcc/steps.ts';
import { changesBetween } from '../../../../src/store/mvcc/tree-changes.ts';
import { isPair } from '../../../../src/store/mvcc/values.ts';
import { bytesOf } from '../../../../src/store/mvcc/versions.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import type { EngineVersions } from '../../../../src/store/server/state/engine-versions.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import { MemoryVersions, TrackedMap } from '../../../../src/store/server/state/memory-versions.ts';
import { newestFormat } from '../../../../src/store/server/state/records.ts';
import { repositoryFile } from '../../../process.ts';
import { MemoryDisk } from '../../../storage/memory-disk.ts';
import { deepTest, isDeep } from '../../../tiers.ts';
import { compareOf, operationOf, putOf, rangeOf, txnOf } from '../../mvcc/requests.ts';
import { allAreNew } from '../all-are-new.ts';
import { drawCommand, visible } from '../store-commands.ts';
import { levelFiveLog } from './level-5-log.ts';

const options = {
  memtableBytes: 20_000,
  tableBytes: 20_000,
  cacheBytes: 50_000,
  // Most deletions of a range are carried out in steps.
  shortKeys: 2,
};

async function apply(machine: StoreMachine, commands: readonly Uint8Array[]): Promise<Buffer[]> {
  const results: Buffer[] = [];
  await machine.prepare?.(commands);
  for (const [at, command] of commands.entries()) {
    const result = machine.applyInSteps?.(command) ?? machine.apply(command);
    results.push(Buffer.from(await result));
    if (result instanceof Promise) await machine.prepare?.(commands.slice(at + 1));
  }
  return results;
}

interface Saved {
  readonly disk: MemoryDisk;
  readonly state: Uint8Array;
  readonly files: StateFiles;
  /** How many commands it has. */
  readonly applied: number;
}

/** What has happened in all runs. */
const seen = {
  moves: 0,
  returns: 0,
  deferred: 0,
  several: 0,
  rewritten: 0,
  snapshots: 0,
  restarts: 0,
  valuesApart: 0,
};

/** @param keysBytes a larger store moves to the disk while it runs */
async function open(
  disk: MemoryDisk,
  saved: Saved | null,
  keysBytes: number,
): Promise<[MemberState, StoreMachine]> {
  const onMoved = (isOnDisk: boolean): void => void seen[isOnDisk ? 'moves' : 'returns']++;
  const state = new MemberState(disk, { ...options, keysBytes, onMoved });
  const machine = state.createMachine();
  await state.open(saved?.files.manifest ?? null);
  if (saved !== null) machine.restore(saved.state);
  return [state, machine];
}

async function run(seed: number, steps: number): Promise<void> {
  const random = createRandom(seed);
  const drawMemory = (): number => [0, 50_000, 100_000, 1e9][nextInteger(random, 0, 4)] as number;
  const inMemory = new StoreMachine();
  const log: Uint8Array[] = [allAreNew];
  let disk = new MemoryDisk();
  let saved: Saved | null = null;
  let [state, machine] = await open(disk, null, drawMemory());
  // `inMemory` stays at level 0, so it keeps each value with its key.
  await apply(machine, log);
  const both = async (commands: readonly Uint8Array[], step?: number): Promise<void> => {
    log.push(...commands);
    assert.deepEqual(
      await apply(machine, commands),
      await apply(inMemory, commands),
      `step ${step}`,
    );
  };
  const collect = async (): Promise<void> => {
    while (await stepByStep(machine.keyspace.collectInSteps(20), () => null));
    while (atOnce(inMemory.keyspace.collectInSteps(20)));
  };
  for (let step = 0; step < steps; step++) {
    const batch = Array.from({ length: nextInteger(random, 1, 9) }, () =>
      drawCommand(random, inMemory),
    );
    await both(batch, step);
    let event = nextInteger(random, 0, 40);
    if (event === 5) {
      const middle = `k${nextInteger(random, 2, 5)}`;
      const deletions = [
        { key: `k${nextInteger(random, 0, 200)}`, rangeEnd: middle },
        { key: middle, rangeEnd: `k${nextInteger(random, 5, 10)}` },
      ];
      await both(
        deletions.map((it) => commandOf(commandKinds.delete, deleteRangeRequest.encode(it))),
      );
      await stepByStep(machine.keyspace.deferred.carryOut(nextInteger(random, 1, 9)), () => null);
    }
    if (!machine.keyspace.deferred.isEmpty) {
      seen.deferred++;
      const { remaining } = machine.keyspace.deferred;
      if (remaining.length > 1) seen.several++;
      for (const { rewritten } of remaining) seen.rewritten += rewritten.count(everything);
      event %= 5;
    }
    if (event === 0) {
      const taken = machine.snapshot();
      const saving = state.save();
      const applied = log.length;
      // Commands go on while the snapshot is being taken.
      await both([drawCommand(random, inMemory), drawCommand(random, inMemory)], step);
      const files = await saving;
      assert.ok(files !== null);
      saved?.files.release();
      seen.snapshots++;
      saved = { disk, state: taken, files, applied };
    } else if (event === 1) {
      // A crash: what was not in a snapshot comes from the log again.
      disk = disk.copy();
      seen.restarts++;
      await state.close();
      [state, machine] = await open(disk, saved, drawMemory());
      const rest = log.slice(saved?.applied ?? 0);
      for (let at = 0; at < rest.length; at += 50) await apply(machine, rest.slice(at, at + 50));
    } else if (event === 2) {
      await collect();
      const { live, old, values } = machine.keyspace.view();
      const versions = [
        ...(await live.read(everything, 1e9)),
        ...(await old.read(everything, 1e9)),
      ];
      const apart = versions.filter(([, version]) => !isPair(version)).length;
      assert.equal(await values.count(everything), apart, 'no value outlives its version');
      seen.valuesApart += apart;
    } else if (event === 4) {
      // The keyspace becomes small. Commands go on while its space is reclaimed, and it returns to memory.
      const all = deleteRangeRequest.encode({ key: 'k10', rangeEnd: '\0', prevKv: false });
      await both([commandOf(commandKinds.delete, all)]);
      const { revision } = inMemory.keyspace;
      await both([commandOf(commandKinds.compact, compactionRequest.encode({ revision }))]);
      await collect();
      let isOver = false;
      const reclaiming = state.reclaim(machine.keyspace).finally(() => (isOver = true));
      for (let left = 5; left > 0 && !isOver; left--) {
        const put = putRequest.encode(putOf(`k${left}`, `${step}`.repeat(100 * left)));
        await both([commandOf(commandKinds.put, put)]);
      }
      await reclaiming;
    } else if (event === 3) {
      const [found, expected] = [await visible(machine), await visible(inMemory)] as object[];
      assert.deepEqual({ ...found, bytes: 0 }, { ...expected, bytes: 0 }, `step ${step}`);
      // Only the keyspace in memory collects its garbage at once.
      const [own, least] = [machine.keyspace, inMemory.keyspace];
      assert.ok(own.databaseBytes >= least.databaseBytes, `step ${step}`);
      // A deferred deletion needs memory for its tombstones as it writes them.
      if (own.deferred.isEmpty) assert.ok(own.bytes >= least.bytes, `step ${step}`);
    }
  }
  await state.close();
  assert.equal(disk.openFiles, 0);
}

for (let seed = 1; seed <= (isDeep ? 40 : 6); seed++) {
  test(`a keyspace on disk answers as one in memory does, seed ${seed}`, () => run(seed, 400));
}

test('deleted values leave the memory before the next snapshot', () => {
  const map = new TrackedMap<string>(({ length }) => length);
  map.set('written', 'value');
  map.noteWritten(map.share());
  map.set('later', 'value');
  for (const key of ['written', 'later']) map.delete(key);
  assert.deepEqual(map.written.values, [null]);
  assert.deepEqual(
    [...changesBetween(map.written, map.share())],
    [{ keys: ['written'], values: [undefined] }],
  );
});

test('a value that replaces another counts as a change', () => {
  const versions = new MemoryVersions();
  const kv = { key: 'a', value: '', createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  versions.live.set('a', kv);
  const first = versions.unwrittenBytes;
  versions.live.set('a', { ...kv, value: 'x'.repeat(1000) });
  assert.equal(versions.unwrittenBytes, 2 * first + 1000);
});

test('a record that ends within a number is refused', () => {
  assert.throws(() => newestFormat.decode('key', Uint8Array.of(0, 0x80)), /cut off/);
});

test('keys and values of any length are in a snapshot as they were', async () => {
  const disk = new MemoryDisk();
  const [state, machine] = await open(disk, null, 1e9);
  const textOf = (length: number): string =>
    Array.from({ length }, (_, at) => String.fromCharCode((length + at) % 256)).join('');
  // Short ones share their memory on the way to the engine, and long ones do not.
  const lengths = [1, 40, 41, 63, 64, ...Array.from({ length: 30 }, (_, at) => 1000 + at), 70_000];
  const puts = [...lengths, ...lengths].map((length, at) =>
    commandOf(commandKinds.put, putRequest.encode(putOf(textOf(length), textOf(length + at)))),
  );
  await apply(machine, [allAreNew, ...puts]);
  const taken = machine.snapshot();
  const files = await state.save();
  assert.ok(files !== null);
  const [again, loaded] = await open(disk.copy(), { disk, state: taken, files, applied: 0 }, 1e9);
  assert.deepEqual(await visible(loaded), await visible(machine));
  for (const each of [state, again]) await each.close();
});

test('changes that the disk has refused are written later, in their order', async () => {
  const disk = new MemoryDisk();
  const [state, machine] = await open(disk, null, 1e9);
  const put = (value: string): Promise<unknown> =>
    apply(machine, [commandOf(commandKinds.put, putRequest.encode(putOf('key', value)))]);
  await apply(machine, [allAreNew]);
  disk.onChange = () => {
    throw new Error('EIO: i/o error');
  };
  await put('1');
  const first = state.save();
  await put('2');
  const second = state.save();
  await assert.rejects(first, /EIO/);
  await assert.rejects(second, /EIO/);
  disk.onChange = () => {};
  const files = await state.save();
  assert.ok(files !== null);
  const saved = { disk, state: machine.snapshot(), files, applied: 0 };
  const expected = await visible(machine);
  await state.close();
  const [later, restored] = await open(disk, saved, 1e9);
  assert.deepEqual(await visible(restored), expected);
  await later.close();
});

test('a snapshot ends soon, however fast clients write', async () => {
  const [state, machine] = await open(new MemoryDisk(), null, 1e9);
  await apply(machine, [allAreNew]);
  let puts = 0;
  const write = async (until: () => boolean): Promise<number> => {
    const before = puts;
    for (; !until(); puts++) {
      const put = putRequest.encode(putOf(`k${puts % 5000}`, 'v'));
      machine.apply(commandOf(commandKinds.put, put));
      if (puts % 50 === 0) await setImmediate();
    }
    return puts - before;
  };
  const first = await write(() => puts === 10_000);
  let isSaved = false;
  const saving = state.save().finally(() => {
    isSaved = true;
  });
  const later = await write(() => isSaved);
  // After a crash, a start applies them all again.
  assert.ok(later < 0.8 * first, `${later} puts during a snapshot of ${first}`);
  (await saving)?.release();
  await state.close();
});

test('changes from before a snapshot of the leader are not written over it', async () => {
  const disk = new MemoryDisk();
  const [state, machine] = await open(disk, null, 1e9);
  // Enough keys that the snapshot is complete before they are written.
  const put = (value: string): Promise<unknown> => {
    const puts = Array.from({ length: 9000 }, (_, at) => putRequest.encode(putOf(`k${at}`, value)));
    return apply(
      machine,
      puts.map((each) => commandOf(commandKinds.put, each)),
    );
  };
  await apply(machine, [allAreNew]);
  await put('of the leader');
  const files = await state.save();
  const taken = machine.snapshot();
  assert.ok(files !== null);
  await put('before');
  const saving = state.save();
  await Promise.all([
    assert.rejects(saving),
    state.open(files.manifest).then(() => machine.restore(taken)),
  ]);
  const expected = await visible(machine);
  const next = await state.save();
  assert.ok(next !== null);
  const saved = { disk, state: machine.snapshot(), files: next, applied: 0 };
  await state.close();
  const [later, restored] = await open(disk, saved, 1e9);
  assert.deepEqual(await visible(restored), expected);
  await later.close();
});

test('commands do not wait for a large deletion, also for its keys and after a restart', async () => {
  const disk = new MemoryDisk();
  const [state, machine] = await open(disk, null, 0);
  const put = (key: string, lease = 0n): Uint8Array =>
    commandOf(commandKinds.put, putRequest.encode(putOf(key, 'v', { lease })));
  const grant = commandOf(commandKinds.leaseGrant, leaseGrantRequest.encode({ ID: 7n, TTL: 60 }));
  const puts = Array.from({ length: 2000 }, (_, at) => put(`k${1000 + at}`, at % 9 ? 0n : 7n));
  const deletion = deleteRangeRequest.encode({ key: 'k', rangeEnd: 'l' });
  const log = [allAreNew, grant, ...puts, commandOf(commandKinds.delete, deletion)];
  log.push(put('other'), put('k1200'), put('k1200a', 7n));
  const inMemory = new StoreMachine();
  for (const command of log) inMemory.apply(command);
  for (let at = 0; at < log.length; at += 50) await apply(machine, log.slice(at, at + 50));
  assert.deepEqual(machine.keyspace.deferred.remaining[0]?.rest, { from: 'k', to: 'l' });
  const saved = { disk, state: machine.snapshot(), files: await state.save(), applied: 0 } as Saved;
  await state.close();
  inMemory.apply(put('k1600'));
  const expected = { ...((await visible(inMemory)) as object), bytes: 0 };
  for (const keysBytes of [0, 1e9]) {
    const [later, restored] = await open(disk.copy(), saved, keysBytes);
    await apply(restored, [put('k1600')]);
    assert.equal(restored.keyspace.deferred.remaining[0]?.rest.from, keysBytes ? undefined : 'k');
    assert.deepEqual({ ...((await visible(restored)) as object), bytes: 0 }, expected);
    await later.close();
  }
});

test('a return to memory is given up if a deletion waits for its compaction', async (t) => {
  const [state, machine] = await open(new MemoryDisk(), null, 50_000);
  const { keyspace } = machine;
  const put = (key: string, value = 'v'): Promise<unknown> =>
    apply(machine, [commandOf(commandKinds.put, putRequest.encode(putOf(key, value)))]);
  await apply(machine, [allAreNew]);
  while (!keyspace.isOnDisk) await put('history', 'v'.repeat(900));
  for (const key of ['k1', 'k2', 'k3']) await put(key);
  keyspace.compact(keyspace.revision);
  t.mock.method(keyspace.deferred, 'shouldAwait', () => true);
  const deletion = deleteRangeRequest.encode({ key: 'k', rangeEnd: 'l' });
  await apply(machine, [commandOf(commandKinds.delete, deletion)]);
  while (await stepByStep(keyspace.collectInSteps(), () => null));
  await state.reclaim(keyspace);
  const isCopying = (): boolean => (keyspace.versions as EngineVersions).live.onWritten !== null;
  assert.ok(isCopying());
  await put('later');
  assert.deepEqual([isCopying(), keyspace.isOnDisk], [false, true]);
  await state.close();
});

test('a long command during a compacted deletion leaves the size right', async () => {
  const [state, machine] = await open(new MemoryDisk(), null, 0);
  const { keyspace } = machine;
  const puts = Array.from({ length: 50 }, (_, at) =>
    commandOf(commandKinds.put, putRequest.encode(putOf(`k${at}`, 'v'))),
  );
  const deletion = deleteRangeRequest.encode({ key: 'k', rangeEnd: 'l' });
  await apply(machine, [allAreNew, ...puts, commandOf(commandKinds.delete, deletion)]);
  await apply(machine, [commandOf(commandKinds.put, putRequest.encode(putOf('other')))]);
  assert.throws(() => keyspace.versions.live.get('other'), /not loaded/, 'it would keep memtables');
  keyspace.compact(keyspace.revision);
  const collect = async (): Promise<void> => {
    while (await stepByStep(keyspace.collectInSteps(20), () => null));
  };
  await keyspace.inSteps(
    (function* () {
      yield collect();
    })(),
    () => null,
  );
  assert.equal(keyspace.bytes, bytesOf({ key: 'other', value: '' }));
  await state.close();
});

test('a snapshot of level 5, as its first version wrote it, opens in memory and on disk', async () => {
  const directory = repositoryFile('test/store/server/state/level-5');
  const files = readdirSync(directory).map(
    (name) => [name, readFileSync(join(directory, name))] as const,
  );
  const inMemory = new StoreMachine();
  for (const command of levelFiveLog) inMemory.apply(command);
  // The first snapshot is of a release that stores no database size.
  const cases = ['snapshot', 'snapshot-with-size'].flatMap((name) =>
    [0, 1e9].map((keysBytes) => ({ name, keysBytes })),
  );
  for (const { name, keysBytes } of cases) {
    const disk = new MemoryDisk(files);
    const state = new MemberState(disk, { keysBytes });
    const machine = state.createMachine();
    await state.open(await disk.read('snapshot-manifest'));
    machine.restore(await disk.read(name));
    assert.equal(machine.keyspace.sizes.isMeasured, name !== 'snapshot');
    while (await stepByStep(machine.keyspace.collectInSteps(), () => null));
    assert.deepEqual(await visible(machine), await visible(inMemory));
    await state.close();
  }
});

test('a compaction that is under way deletes nothing that a snapshot restores', async () => {
  const [state, machine] = await open(new MemoryDisk(), null, 0);
  await apply(machine, [allAreNew]);
  for (let at = 0; at < 300; at++) {
    const put = putRequest.encode(putOf(`k${at % 50}`, `${at}`));
    await apply(machine, [commandOf(commandKinds.put, put)]);
  }
  const files = await state.save();
  assert.ok(files !== null);
  const [taken, expected] = [machine.snapshot(), await visible(machine)];
  const { keyspace } = machine;
  keyspace.compact(keyspace.revision);
  let restoring: Promise<void> | null = null;
  while (
    await stepByStep(keyspace.collectInSteps(20), () => {
      restoring ??= state.open(files.manifest).then(() => machine.restore(taken));
      return restoring;
    })
  );
  assert.ok(restoring !== null);
  // Reads of one turn share a view.
  await setImmediate();
  assert.deepEqual(await visible(machine), expected);
  await state.close();
});

deepTest('a large store that a whole snapshot has restored is the same on disk', async () => {
  const inMemory = new StoreMachine();
  const grant = leaseGrantRequest.encode({ ID: 7n, TTL: 60 });
  await apply(inMemory, [allAreNew, commandOf(commandKinds.leaseGrant, grant)]);
  // Enough keys to be written and read in several parts. The first ones have two versions.
  for (let at = 0; at < 52_000; at++) {
    const put = putRequest.encode(putOf(`k${at % 51_000}`, `${at}`, { lease: 7n }));
    inMemory.apply(commandOf(commandKinds.put, put));
  }
  const disk = new MemoryDisk();
  const [state, machine] = await open(disk, null, 1e9);
  machine.restore(inMemory.snapshot());
  const files = await state.save();
  assert.ok(files !== null);
  const saved = { disk, state: machine.snapshot(), files, applied: 0 };
  await state.close();
  const [later, restored] = await open(disk, saved, 0);
  const { bytes, ...seen } = (await visible(restored)) as Record<string, unknown>;
  const { bytes: _, ...expected } = (await visible(inMemory)) as typeof seen;
  assert.deepEqual(seen, expected);
  await later.close();
});

test('a store moves to the disk also while it gets many keys at once', async () => {
  const [state, machine] = await open(new MemoryDisk(), null, 100_000);
  await apply(machine, [allAreNew]);
  const keysOf = (from: number) => Array.from({ length: 1000 }, (_, at) => `k${from + at}`);
  let keys = 0;
  for (; !machine.keyspace.isOnDisk; keys += 1000) {
    assert.ok(keys < 100_000, 'it never moves');
    const success = keysOf(keys).map((key) => operationOf({ requestPut: putOf(key, 'v') }));
    await apply(machine, [
      commandOf(commandKinds.txn, txnRequest.encode(txnOf({ success }) as never)),
    ]);
  }
  const { count } = await machine.keyspace.view().live;
  assert.equal(await count({ from: '', to: null }), keys);
  await state.close();
});

test('commands go on while a few large values move to the disk', async () => {
  const keysBytes = 10_000_000;
  const [state, machine] = await open(new MemoryDisk(), null, keysBytes);
  await apply(machine, [allAreNew]);
  const value = 'v'.repeat(100_000);
  for (let at = 0; !machine.keyspace.isOnDisk; at++) {
    assert.ok(machine.keyspace.bytes < 2 * keysBytes, 'it never moves');
    const put = putRequest.encode(putOf(`k${at}`, value));
    await apply(machine, [commandOf(commandKinds.put, put)]);
  }
  assert.ok(machine.keyspace.bytes > 1.1 * keysBytes, 'they have waited for the whole move');
  await state.close();
});

for (const keysBytes of [0, 1e9]) {
  const place = keysBytes === 0 ? 'disk' : 'memory';
  test(`many keys in ${place} are deleted in steps, and reads see all of them or none`, async () => {
    const [state, machine] = await open(new MemoryDisk(), null, keysBytes);
    const inMemory = new StoreMachine();
    const both = async (commands: readonly Uint8Array[]): Promise<void> => {
      assert.deepEqual(await apply(machine, commands), await apply(inMemory, commands));
    };
    const grant = leaseGrantRequest.encode({ ID: 7n, TTL: 60 });
    await both([allAreNew, commandOf(commandKinds.leaseGrant, grant)]);
    const keys = Array.from({ length: 1500 }, (_, at) => `k${String(at).padStart(4, '0')}`);
    const puts = keys.map((key) =>
      commandOf(commandKinds.put, putRequest.encode(putOf(key, 'v', { lease: 7n }))),
    );
    const range = { key: 'k', rangeEnd: 'l', prevKv: true };
    const txn = txnOf({
      success: [
        operationOf({ requestPut: putOf('k', 'new') }),
        operationOf({ requestDeleteRange: range }),
        operationOf({ requestRange: rangeOf('a', 'z') }),
        operationOf({ requestPut: putOf('k', 'newer') }),
      ],
    });
    for (const deletion of [
      commandOf(commandKinds.delete, deleteRangeRequest.encode(range)),
      commandOf(commandKinds.txn, txnRequest.encode(txn as never)),
      commandOf(commandKinds.leaseRevoke, leaseRequest.encode({ ID: 7n })),
    ]) {
      for (let at = 0; at < puts.length; at += 50) await both(puts.slice(at, at + 50));
      const before = await visible(machine);
      await machine.prepare?.([deletion]);
      const deleting = machine.applyInSteps?.(deletion);
      assert.ok(deleting instanceof Promise);
      let reads = 0;
      let isOver = false;
      void deleting.finally(() => {
        isOver = true;
      });
      for (; !isOver; reads++) {
        await setImmediate();
        const { bytes, leases, ...seen } = (await visible(machine)) as Record<string, unknown>;
        const { bytes: _, leases: __, ...expected } = before as typeof seen;
        if (!isOver) assert.deepEqual(seen, expected);
      }
      assert.ok(reads > 0);
      assert.deepEqual(Buffer.from(await deleting), (await apply(inMemory, [deletion]))[0]);
      const [found, expected] = [await visible(machine), await visible(inMemory)];
      assert.deepEqual({ ...(found as object), bytes: 0 }, { ...(expected as object), bytes: 0 });
    }
    await state.close();
  });

  test(`a transaction reads many keys in ${place} in steps`, async () => {
    const [state, machine] = await open(new MemoryDisk(), null, keysBytes);
    const inMemory = new StoreMachine();
    const both = async (commands: readonly Uint8Array[]): Promise<void> => {
      assert.deepEqual(await apply(machine, commands), await apply(inMemory, commands));
    };
    const puts = Array.from({ length: 3000 }, (_, at) =>
      commandOf(commandKinds.put, putRequest.encode(putOf(`k${at}`, 'v'))),
    );
    await both([allAreNew]);
    for (let at = 0; at < puts.length; at += 50) await both(puts.slice(at, at + 50));
    const all = { rangeEnd: 'l', target: 0, version: 1 };
    for (const [rangeEnd, more, compare] of [
      ['l', {}, []],
      ['l', { limit: 1 }, []],
      ['l', { countOnly: true }, []],
      ['l', { revision: 1000 }, []],
      ['', {}, [compareOf('k', all)]],
    ] as const) {
      const txn = txnOf({
        compare,
        success: [
          operationOf({ requestPut: putOf('k', 'new') }),
          operationOf({ requestRange: rangeOf('k', rangeEnd, more) }),
          operationOf({ requestRange: rangeOf('k') }),
          operationOf({ requestDeleteRange: { key: 'k', rangeEnd: '', prevKv: true } }),
        ],
      });
      const command = commandOf(commandKinds.txn, txnRequest.encode(txn as never));
      await machine.prepare?.([command]);
      const result = machine.applyInSteps?.(command);
      assert.ok(result instanceof Promise);
      assert.deepEqual(Buffer.from(await result), (await apply(inMemory, [command]))[0]);
    }
    await state.close();
  });
}

after(() => {
  for (const [what, count] of Object.entries(seen)) assert.ok(count >= 5, `${count} ${what}`);
});

test('commands that read more than the cache holds are applied without loading it all', async () => {
  const state = new MemberState(new MemoryDisk(), { ...options, shortKeys: 1000, keysBytes: 0 });
  const [machine, plain] = [state.createMachine(), new StoreMachine()];
  await state.open(null);
  const applyAll = async (commands: readonly Uint8Array[]): Promise<void> => {
    const expected = commands.map((command) => Buffer.from(plain.apply(command)));
    assert.deepEqual(await apply(machine, commands), expected);
  };
  const put = (key: string, value: string, prevKv = false): Uint8Array =>
    commandOf(commandKinds.put, putRequest.encode({ key, value, prevKv }));
  const keys = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
  await applyAll([allAreNew]);
  const random = createRandom(1);
  const noise = (length: number): string =>
    Array.from({ length }, () => String.fromCharCode(nextInteger(random, 0, 256))).join('');
  for (const key of keys) await applyAll([put(key, noise(key === 'g' ? 60_000 : 30_000))]);
  await state.save();
  const small = ['a', 'b', 'c'].map((key) => put(key, 'small', true));
  await machine.prepare?.(small);
  assert.equal(state.isUnprepared, true);
  await applyAll(small);
  await applyAll([put('g', 'small', true)]);
  const deletion = commandOf(
    commandKinds.delete,
    deleteRangeRequest.encode({ key: 'd', rangeEnd: 'g', prevKv: true }),
  );
  await machine.prepare?.([deletion]);
  const result = machine.applyInSteps?.(deletion);
  assert.ok(result instanceof Promise);
  assert.deepEqual(await result, plain.apply(deletion));
});
