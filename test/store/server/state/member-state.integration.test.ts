/** The state machine returns the same results on the storage engine as in memory, including after crashes. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { StateFiles } from '../../../../src/machine/machine.ts';
import { createRandom, nextInteger } from '../../../../src/raft/index.ts';
import { compactionRequest, deleteRangeRequest, putRequest } from '../../../../src/store/api/kv.ts';
import { leaseGrantRequest } from '../../../../src/store/api/lease.ts';
import { everything } from '../../../../src/store/mvcc/ordered-map.ts';
import { runSync, stepByStep } from '../../../../src/store/mvcc/steps.ts';
import { hasInlineValue } from '../../../../src/store/mvcc/values.ts';
import { bytesOf } from '../../../../src/store/mvcc/versions.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import { newestFormat } from '../../../../src/store/server/state/records.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';
import { MemoryDisk } from '../../../persistence/memory-disk.ts';
import { repositoryFile } from '../../../support/process.ts';
import { isDeep } from '../../../support/tiers.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { putOf } from '../../mvcc/requests.ts';
import { raiseLevelCommand } from '../raise-level.ts';
import { randomCommand, visibleState } from '../store-commands.ts';
import { levelFiveLog, levelZeroLog } from './level-5-log.ts';

const options = {
  memtableBytes: 20_000,
  tableBytes: 20_000,
  cacheBytes: 50_000,
  // Most deletions of a range are deferred.
  shortKeys: 2,
};

async function apply(machine: StoreMachine, commands: readonly Uint8Array[]): Promise<Buffer[]> {
  const results: Buffer[] = [];
  await machine.prepare();
  for (const command of commands) results.push(Buffer.from(await machine.applyInSteps(command)));
  return results;
}

interface SavedSnapshot {
  readonly disk: MemoryDisk;
  readonly state: Uint8Array;
  readonly files: StateFiles;
  /** The number of commands applied. */
  readonly applied: number;
}

/** Counts of events over all runs. */
const coverage = {
  deferred: 0,
  several: 0,
  rewritten: 0,
  snapshots: 0,
  restarts: 0,
  valuesApart: 0,
};

async function open(
  disk: MemoryDisk,
  saved: SavedSnapshot | null = null,
  cacheBytes = options.cacheBytes,
): Promise<[MemberState, StoreMachine]> {
  const state = new MemberState(disk, { ...options, cacheBytes });
  const { machine } = state;
  await state.open(saved?.files.manifest ?? null);
  if (saved !== null) machine.restore(saved.state);
  return [state, machine];
}

async function run(seed: number, steps: number): Promise<void> {
  const random = createRandom(seed);
  const randomCacheBytes = (): number => [0, 50_000, 1e9][nextInteger(random, 0, 3)] as number;
  // The reference keeps values with their keys, and defers no deletion, as 0.7.0 does below feature level 5.
  const never = Number.POSITIVE_INFINITY;
  const plain = { ...defaultThresholds, apartBytes: never, shortKeys: never, shortBytes: never };
  const inMemory = new StoreMachine(() => keyspaceInMemory(plain));
  const log: Uint8Array[] = [raiseLevelCommand];
  let disk = new MemoryDisk();
  let saved: SavedSnapshot | null = null;
  let [state, machine] = await open(disk, null, randomCacheBytes());
  await apply(machine, log);
  const applyToBoth = async (commands: readonly Uint8Array[], step?: number): Promise<void> => {
    log.push(...commands);
    assert.deepEqual(
      await apply(machine, commands),
      await apply(inMemory, commands),
      `step ${step}`,
    );
  };
  const collect = async (): Promise<void> => {
    while (await stepByStep(machine.keyspace.collect(20), () => null));
    while (runSync(inMemory.keyspace.collect(20)));
  };
  for (let step = 0; step < steps; step++) {
    const batch = Array.from({ length: nextInteger(random, 1, 9) }, () =>
      randomCommand(random, inMemory),
    );
    await applyToBoth(batch, step);
    let event = nextInteger(random, 0, 40);
    if (event === 5) {
      const middle = `k${nextInteger(random, 2, 5)}`;
      const deletions = [
        { key: `k${nextInteger(random, 0, 200)}`, rangeEnd: middle },
        { key: middle, rangeEnd: `k${nextInteger(random, 5, 10)}` },
      ];
      await applyToBoth(
        deletions.map((it) => commandOf(commandKinds.delete, deleteRangeRequest.encode(it))),
      );
      await stepByStep(machine.keyspace.deferred.execute(nextInteger(random, 1, 9)), () => null);
    }
    if (!machine.keyspace.deferred.isEmpty) {
      coverage.deferred++;
      const { remaining } = machine.keyspace.deferred;
      if (remaining.length > 1) coverage.several++;
      for (const { rewritten } of remaining) coverage.rewritten += rewritten.count(everything);
      event %= 5;
    }
    if (event === 0) {
      const snapshot = machine.snapshot();
      const saving = state.save();
      const applied = log.length;
      // Commands continue while the snapshot is being taken.
      await applyToBoth([randomCommand(random, inMemory), randomCommand(random, inMemory)], step);
      const files = await saving;
      saved?.files.release();
      coverage.snapshots++;
      saved = { disk, state: snapshot, files, applied };
    } else if (event === 1) {
      // Simulate a crash. The commands after the last snapshot are replayed from the log.
      disk = disk.copy();
      coverage.restarts++;
      await state.close();
      [state, machine] = await open(disk, saved, randomCacheBytes());
      const rest = log.slice(saved?.applied ?? 0);
      for (let at = 0; at < rest.length; at += 50) await apply(machine, rest.slice(at, at + 50));
    } else if (event === 2) {
      await collect();
      const { live, old, values } = machine.keyspace.view();
      const versions = [
        ...(await live.read(everything, 1e9)),
        ...(await old.read(everything, 1e9)),
      ];
      const separateValues = versions.filter(([, version]) => !hasInlineValue(version)).length;
      assert.equal(await values.count(everything), separateValues, 'no value outlives its version');
      coverage.valuesApart += separateValues;
    } else if (event === 4) {
      // The keyspace becomes small. Commands continue while its space is reclaimed.
      const all = deleteRangeRequest.encode({ key: 'k10', rangeEnd: '\0', prevKv: false });
      await applyToBoth([commandOf(commandKinds.delete, all)]);
      const { revision } = inMemory.keyspace;
      await applyToBoth([commandOf(commandKinds.compact, compactionRequest.encode({ revision }))]);
      await collect();
      let isOver = false;
      const reclaiming = state.reclaim().finally(() => (isOver = true));
      for (let remainingPuts = 5; remainingPuts > 0 && !isOver; remainingPuts--) {
        const put = putRequest.encode(
          putOf(`k${remainingPuts}`, `${step}`.repeat(100 * remainingPuts)),
        );
        await applyToBoth([commandOf(commandKinds.put, put)]);
      }
      await reclaiming;
    } else if (event === 3) {
      const [found, expected] = [
        await visibleState(machine),
        await visibleState(inMemory),
      ] as object[];
      assert.deepEqual({ ...found, bytes: 0 }, { ...expected, bytes: 0 }, `step ${step}`);
      // Only the in-memory keyspace collects its garbage immediately.
      const [onDisk, reference] = [machine.keyspace, inMemory.keyspace];
      assert.ok(onDisk.databaseBytes >= reference.databaseBytes, `step ${step}`);
      // Skip this size check while a deletion is deferred, because its tombstones are counted only as they are written.
      if (onDisk.deferred.isEmpty) assert.ok(onDisk.bytes >= reference.bytes, `step ${step}`);
    }
  }
  await state.close();
  assert.equal(disk.openFiles, 0);
}

for (let seed = 1; seed <= (isDeep ? 40 : 6); seed++) {
  test(`a keyspace on disk returns the same results as one in memory, seed ${seed}`, () =>
    run(seed, 400));
}

test('a stored record truncated inside a number is rejected', () => {
  assert.throws(() => newestFormat.decode('key', Uint8Array.of(0, 0x80)), /truncated/);
});

test('keys and values of any length survive a snapshot unchanged', async () => {
  const disk = new MemoryDisk();
  const [state, machine] = await open(disk);
  const textOf = (length: number): string =>
    Array.from({ length }, (_, at) => String.fromCharCode((length + at) % 256)).join('');
  // Cover lengths on both sides of the limits at which the encoder switches buffers.
  const lengths = [1, 40, 41, 63, 64, ...Array.from({ length: 30 }, (_, at) => 1000 + at), 70_000];
  const puts = [...lengths, ...lengths].map((length, at) =>
    commandOf(commandKinds.put, putRequest.encode(putOf(textOf(length), textOf(length + at)))),
  );
  await apply(machine, [raiseLevelCommand, ...puts]);
  const snapshot = machine.snapshot();
  const files = await state.save();
  const [again, loaded] = await open(disk.copy(), { disk, state: snapshot, files, applied: 0 });
  assert.deepEqual(await visibleState(loaded), await visibleState(machine));
  for (const each of [state, again]) await each.close();
});

test('pending local writes do not overwrite a snapshot installed from the leader', async () => {
  const disk = new MemoryDisk();
  const [state, machine] = await open(disk);
  // Use enough keys that their flush is still pending when the snapshot is installed.
  const put = (value: string): Promise<unknown> => {
    const puts = Array.from({ length: 9000 }, (_, at) => putRequest.encode(putOf(`k${at}`, value)));
    return apply(
      machine,
      puts.map((each) => commandOf(commandKinds.put, each)),
    );
  };
  await apply(machine, [raiseLevelCommand]);
  await put('of the leader');
  const files = await state.save();
  const snapshot = machine.snapshot();
  await put('before');
  const saving = state.save();
  await Promise.all([
    assert.rejects(saving),
    state.open(files.manifest).then(() => machine.restore(snapshot)),
  ]);
  const expected = await visibleState(machine);
  const next = await state.save();
  const saved = { disk, state: machine.snapshot(), files: next, applied: 0 };
  await state.close();
  const [later, restored] = await open(disk, saved);
  assert.deepEqual(await visibleState(restored), expected);
  await later.close();
});

test('a large deletion does not block later commands, even on its keys or after a restart', async () => {
  const disk = new MemoryDisk();
  const [state, machine] = await open(disk);
  const put = (key: string, lease = 0n): Uint8Array =>
    commandOf(commandKinds.put, putRequest.encode(putOf(key, 'v', { lease })));
  const grant = commandOf(commandKinds.leaseGrant, leaseGrantRequest.encode({ ID: 7n, TTL: 60 }));
  const puts = Array.from({ length: 2000 }, (_, at) => put(`k${1000 + at}`, at % 9 ? 0n : 7n));
  const deletion = deleteRangeRequest.encode({ key: 'k', rangeEnd: 'l' });
  const log = [raiseLevelCommand, grant, ...puts, commandOf(commandKinds.delete, deletion)];
  log.push(put('other'), put('k1200'), put('k1200a', 7n));
  const inMemory = new StoreMachine(keyspaceInMemory);
  for (const command of log) inMemory.apply(command);
  for (let at = 0; at < log.length; at += 50) await apply(machine, log.slice(at, at + 50));
  assert.deepEqual(machine.keyspace.deferred.remaining[0]?.rest, { from: 'k', to: 'l' });
  const saved = {
    disk,
    state: machine.snapshot(),
    files: await state.save(),
    applied: 0,
  } as SavedSnapshot;
  await state.close();
  inMemory.apply(put('k1600'));
  const expected = { ...((await visibleState(inMemory)) as object), bytes: 0 };
  const [later, restored] = await open(disk.copy(), saved);
  await apply(restored, [put('k1600')]);
  assert.equal(restored.keyspace.deferred.remaining[0]?.rest.from, 'k');
  assert.deepEqual({ ...((await visibleState(restored)) as object), bytes: 0 }, expected);
  await later.close();
});

test('the database size stays correct when a long command runs while a deferred deletion is being garbage-collected', async () => {
  const [state, machine] = await open(new MemoryDisk());
  const { keyspace } = machine;
  const puts = Array.from({ length: 50 }, (_, at) =>
    commandOf(commandKinds.put, putRequest.encode(putOf(`k${at}`, 'v'))),
  );
  const deletion = deleteRangeRequest.encode({ key: 'k', rangeEnd: 'l' });
  await apply(machine, [raiseLevelCommand, ...puts, commandOf(commandKinds.delete, deletion)]);
  await apply(machine, [commandOf(commandKinds.put, putRequest.encode(putOf('other')))]);
  keyspace.compact(keyspace.revision);
  const collect = async (): Promise<void> => {
    while (await stepByStep(keyspace.collect(20), () => null));
  };
  await stepByStep(keyspace.delete({ key: 'x', rangeEnd: 'y', prevKv: false }), collect);
  assert.equal(keyspace.bytes, bytesOf({ key: 'other', value: '' }));
  await state.close();
});

test('a snapshot in the original format of feature level 5 still opens', async () => {
  const directory = repositoryFile('test/store/server/state/level-5');
  const files = readdirSync(directory).map(
    (name) => [name, readFileSync(join(directory, name))] as const,
  );
  const inMemory = new StoreMachine(keyspaceInMemory);
  for (const command of levelFiveLog) inMemory.apply(command);
  // The first snapshot was written by a release that did not store the database size.
  for (const name of ['snapshot', 'snapshot-with-size']) {
    const disk = new MemoryDisk(files);
    const state = new MemberState(disk, {});
    const { machine } = state;
    await state.open(await disk.read('snapshot-manifest'));
    machine.restore(await disk.read(name));
    assert.equal(machine.keyspace.sizes.isMeasured, name !== 'snapshot');
    while (await stepByStep(machine.keyspace.collect(), () => null));
    assert.deepEqual(await visibleState(machine), await visibleState(inMemory));
    await state.close();
  }
});

test('a 0.3.0 snapshot with inline keys (feature level 0) is migrated to tables', async () => {
  const disk = new MemoryDisk();
  const [state, machine] = await open(disk);
  machine.restore(readFileSync(repositoryFile('test/store/server/state/level-0-snapshot')));
  const inMemory = new StoreMachine(keyspaceInMemory);
  for (const command of levelZeroLog) inMemory.apply(command);
  const saved = { disk, state: machine.snapshot(), files: await state.save(), applied: 0 };
  const [later, restored] = await open(disk.copy(), saved);
  for (const each of [machine, restored]) {
    while (await stepByStep(each.keyspace.collect(), () => null));
    assert.deepEqual(await visibleState(each), await visibleState(inMemory));
  }
  for (const each of [state, later]) await each.close();
});

test('a compaction in progress does not delete data from a newly installed snapshot', async () => {
  const [state, machine] = await open(new MemoryDisk());
  await apply(machine, [raiseLevelCommand]);
  for (let at = 0; at < 300; at++) {
    const put = putRequest.encode(putOf(`k${at % 50}`, `${at}`));
    await apply(machine, [commandOf(commandKinds.put, put)]);
  }
  const files = await state.save();
  const [snapshot, expected] = [machine.snapshot(), await visibleState(machine)];
  const { keyspace } = machine;
  keyspace.compact(keyspace.revision);
  let restoring: Promise<void> | null = null;
  while (
    await stepByStep(keyspace.collect(20), () => {
      restoring ??= state.open(files.manifest).then(() => machine.restore(snapshot));
      return restoring;
    })
  );
  assert.ok(restoring !== null);
  // Wait for the next event loop turn, because reads in the same turn share one view of the storage engine.
  await setImmediate();
  assert.deepEqual(await visibleState(machine), expected);
  await state.close();
});

after(() => {
  for (const [what, count] of Object.entries(coverage)) assert.ok(count >= 5, `${count} ${what}`);
});
