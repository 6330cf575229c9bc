/** The simulated store: delays, failures, and data lost in crashes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import {
  type DiskFaults,
  SimulatedLogStore,
} from '../../../../src/lab/simulate/raft/simulated-log-store.ts';
import type { StoreWrite } from '../../../../src/persistence/log-store.ts';
import { asLogIndex, asNodeId, asTerm, type Entry } from '../../../../src/raft/index.ts';

const instantDisk: DiskFaults = { diskMs: 0, diskFailure: 0, lostWrites: 1 };

function entry(index: number): Entry<string> {
  const command = `c${index}`;
  return { kind: 'command', index: asLogIndex(index), term: asTerm(1), command, bytes: 1 };
}

function write(...indices: readonly number[]): StoreWrite<string> {
  const entries = indices.map(entry);
  return { hardState: null, snapshotChunk: null, truncateFrom: null, entries };
}

function open(faults: Partial<DiskFaults> = {}, seed = 1) {
  const clock = new VirtualClock();
  const durable: number[] = [];
  const store = new SimulatedLogStore<string>(
    clock,
    new Rng(seed),
    { ...instantDisk, ...faults },
    {
      onDurable: ({ entries }) => void durable.push(...entries.map(({ index }) => index)),
      onSnapshot() {},
    },
  );
  const acks: string[] = [];
  const save = (...indices: readonly number[]): void =>
    store.write(write(...indices), (failure) => {
      acks.push(`${indices.join(' ')}: ${failure?.message ?? 'durable'}`);
    });
  const loadIndices = async (): Promise<number[]> =>
    (await store.load()).entries.map(({ index }) => index);
  return { clock, store, save, kept: loadIndices, acks, durable };
}

test('SimulatedLogStore acknowledges writes synchronously if diskMs is 0', async () => {
  const { save, kept: loadIndices, acks, durable } = open();
  save(1, 2);
  assert.deepEqual(acks, ['1 2: durable']);
  assert.deepEqual(durable, [1, 2]);
  assert.deepEqual(await loadIndices(), [1, 2]);
});

test('a slow SimulatedLogStore acknowledges writes in order, with group commit', async () => {
  const { clock, save, acks, durable } = open({ diskMs: 10 });
  save(1);
  save(2);
  save(3);
  assert.deepEqual(acks, []);
  assert.deepEqual(durable, []);
  while (acks.length === 0) assert.ok(clock.runNext(100));
  assert.deepEqual(acks, ['1: durable']);
  while (acks.length === 1) assert.ok(clock.runNext(100));
  assert.deepEqual(acks, ['1: durable', '2: durable', '3: durable']);
  assert.deepEqual(durable, [1, 2, 3]);
});

test('a crash of SimulatedLogStore loses unsynced writes, and never calls their callbacks', async () => {
  const { clock, store, save, kept: loadIndices, acks } = open({ diskMs: 10 });
  save(1);
  while (acks.length === 0) assert.ok(clock.runNext(100));
  save(2);
  store.crash();
  await clock.advance(100);
  assert.deepEqual(acks, ['1: durable']);
  assert.deepEqual(await loadIndices(), [1]);
});

test('a crash of SimulatedLogStore may keep any prefix of the unsynced entries', async () => {
  const lengths = new Set<number>();
  for (let seed = 1; seed <= 60; seed++) {
    const { store, save, kept: loadIndices } = open({ diskMs: 10, lostWrites: 0 }, seed);
    save(1, 2);
    save(3, 4);
    store.crash();
    const entries = await loadIndices();
    assert.deepEqual(entries, [1, 2, 3, 4].slice(0, entries.length));
    lengths.add(entries.length);
  }
  assert.deepEqual([...lengths].sort(), [0, 1, 2, 3, 4]);
});

test('after a write failure, SimulatedLogStore fails all writes until the restart', async () => {
  const { clock, store, save, kept: loadIndices, acks } = open({ diskFailure: 1 });
  save(1);
  save(2);
  await clock.advance(100);
  assert.ok(
    acks.length >= 2 && acks.every((line) => line.endsWith('simulated disk write failure')),
  );
  store.crash();
  store.setFaults(instantDisk);
  assert.deepEqual(await loadIndices(), []);
  save(1);
  assert.equal(acks.at(-1), '1: durable');
});

test('a corrupted SimulatedLogStore fails to load', async () => {
  const { store, save } = open();
  save(1);
  store.corrupt();
  assert.equal(store.isCorrupted, true);
  await assert.rejects(store.load(), /the simulated disk is corrupted/);
});

test('a crash of SimulatedLogStore loses the snapshot that is being saved', async () => {
  const { clock, store } = open({ diskMs: 10 });
  const voters = [asNodeId('n1')];
  const membership = { index: asLogIndex(0), membership: { voters, outgoing: [], learners: [] } };
  const meta = { index: asLogIndex(3), term: asTerm(1), membership };
  let isSaved = false;
  const saveSnapshot = (): void =>
    store.saveSnapshot(meta, Uint8Array.of(1), (failure) => {
      isSaved = failure === null;
    });
  saveSnapshot();
  store.crash();
  await clock.advance(100);
  assert.equal(isSaved, false);
  assert.equal((await store.load()).snapshot, null);
  saveSnapshot();
  await clock.advance(100);
  assert.equal(isSaved, true);
  assert.deepEqual((await store.load()).snapshot?.meta, meta);
});
