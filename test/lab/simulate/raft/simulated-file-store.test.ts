/** The file store on a simulated disk: correct stores pass, and errors are reported. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { noFaults } from '../../../../src/lab/simulate/raft/faults.ts';
import { LogStoreModel } from '../../../../src/lab/simulate/raft/log-store-model.ts';
import type { FileFaults } from '../../../../src/lab/simulate/raft/node-log-store.ts';
import { SimulatedFileStore } from '../../../../src/lab/simulate/raft/simulated-file-store.ts';
import type { StoredState, StoreWrite } from '../../../../src/persistence/log-store.ts';
import { asLogIndex, asTerm, type Entry } from '../../../../src/raft/index.ts';
import { textFormat } from '../../../persistence/text-commands.ts';

function entry(index: number): Entry<string> {
  const command = `c${index}`;
  return { kind: 'command', index: asLogIndex(index), term: asTerm(1), command, bytes: 1 };
}

function write(...indices: readonly number[]): StoreWrite<string> {
  const entries = indices.map(entry);
  return { hardState: null, snapshotChunk: null, truncateFrom: null, entries };
}

const defaultFaults: FileFaults = { ...noFaults, files: 1, segmentBytes: 4096 };

function create(faults: Partial<FileFaults> = {}, seed = 1, onTurn = (): void => {}) {
  const clock = new VirtualClock();
  const durable: number[] = [];
  const events: string[] = [];
  const store = new SimulatedFileStore<string>({
    node: 'n1',
    clock,
    rng: new Rng(seed),
    faults: { ...defaultFaults, ...faults },
    format: textFormat,
    observer: {
      onDurable: ({ entries }) => durable.push(...entries.map(({ index }) => index)),
      onSnapshot() {},
    },
    onBroken: (rule, detail) => events.push(`${rule}: ${detail}`),
    onFailedStart: () => events.push('did not start'),
    onTurn,
  });
  /** Loads the store. Returns its entry indices, an error message, or null if loading never finishes. */
  const load = async (
    mayProceed = (): boolean => true,
  ): Promise<readonly number[] | string | null> => {
    let result: readonly number[] | string | null = null;
    void store.load(mayProceed).then(
      ({ entries }) => {
        result = entries.map(({ index }) => index);
      },
      (error: Error) => {
        result = error.message;
      },
    );
    await clock.advance(1000);
    return result;
  };
  const save = (...indices: readonly number[]): void =>
    store.write(write(...indices), (failure) => {
      events.push(`${indices.join(' ')}: ${failure?.message ?? 'durable'}`);
    });
  return { clock, store, load, save, durable, events };
}

test('SimulatedFileStore recovers acknowledged writes after a crash', async () => {
  const { clock, store, load, save, durable, events } = create();
  assert.deepEqual(await load(), []);
  save(1, 2);
  await clock.advance(1);
  assert.deepEqual(events, ['1 2: durable']);
  assert.deepEqual(durable, [1, 2]);
  store.crash();
  assert.deepEqual(await load(), [1, 2]);
  assert.deepEqual(durable, [1, 2]);
});

test('SimulatedFileStore lets promise callbacks run after each disk operation of a load', async () => {
  let turns = 0;
  const { load } = create({ diskMs: 10 }, 1, () => turns++);
  assert.deepEqual(await load(), []);
  assert.ok(turns > 3, `only ${turns} turns`);
});

test('after a crash, SimulatedFileStore reports surviving writes as durable even if they were never acknowledged', async () => {
  const kept = new Set<number>();
  for (let seed = 1; seed <= 60; seed++) {
    const { store, clock, load, save, durable, events } = create({ diskMs: 10 }, seed);
    await load();
    save(1, 2, 3);
    await clock.advance(0);
    store.crash();
    const found = await load();
    assert.deepEqual(durable, found);
    assert.deepEqual(events, [], 'a crashed incarnation gets no callbacks');
    kept.add(durable.length);
  }
  assert.ok(kept.has(0) && kept.has(3) && kept.size > 2, `${[...kept]}`);
});

test('SimulatedFileStore fails to start if the disk fails during loading, and succeeds on the next start', async () => {
  const { store, load, events } = create({ diskFailure: 1 });
  assert.equal(await load(), null);
  assert.deepEqual(events, ['did not start']);
  store.crash();
  store.setFaults(defaultFaults);
  assert.deepEqual(await load(), []);
});

test('a full simulated disk fails the write, and keeps all acknowledged entries', async () => {
  const { clock, store, load, save, durable, events } = create({
    segmentBytes: 700,
    diskRoomBytes: 3000,
  });
  while ((await load()) === null) store.crash();
  for (let index = 1; events.at(-1)?.endsWith('durable') !== false; index++) {
    save(index);
    await clock.advance(1);
  }
  assert.match(events.at(-1) ?? '', /simulated disk write failure/);
  const acknowledged = [...durable];
  store.crash();
  store.setFaults(defaultFaults);
  assert.deepEqual(((await load()) ?? []).slice(0, acknowledged.length), acknowledged);
});

test('SimulatedFileStore recovers from a crash between any two disk operations', async () => {
  let isPastLastOperation = false;
  for (let actions = 0; !isPastLastOperation; actions++) {
    const { clock, store, load, save, durable, events } = create();
    let remaining = actions;
    const mayProceed = (): boolean => {
      if (remaining-- > 0) return true;
      store.crash();
      return false;
    };
    await load(mayProceed);
    if (remaining >= 0) save(1);
    await clock.advance(1);
    isPastLastOperation = remaining > 0;
    store.crash();
    assert.deepEqual(await load(), durable, `crash after ${actions} disk operations`);
    assert.ok(events.every((event) => event === '1: durable'));
  }
});

test('after a bit flip, SimulatedFileStore either fails to load or loses no data', async () => {
  let loadFailures = 0;
  for (let seed = 1; seed <= 100; seed++) {
    const { clock, store, load, save, events } = create({ segmentBytes: 700 }, seed);
    await load();
    for (let index = 1; index <= 20; index++) save(index);
    await clock.advance(1);
    store.crash();
    store.corrupt();
    assert.ok(store.isCorrupted);
    const found = await load();
    if (typeof found === 'string') loadFailures++;
    assert.equal(store.isLost, typeof found === 'string');
    assert.ok(events.every((event) => event.endsWith(': durable')));
  }
  assert.ok(loadFailures > 30, `${loadFailures} of 100`);
});

const empty: StoredState<string> = {
  hardState: { currentTerm: asTerm(0), votedFor: null },
  snapshot: null,
  entries: [],
};

test('LogStoreModel detects lost entries, extra entries, and truncated entries that reappear', () => {
  const model = new LogStoreModel<string>();
  model.write(write(1, 2, 3));
  model.acknowledge();
  model.write({ ...write(2), truncateFrom: asLogIndex(2) });
  const checkIndices = (...indices: readonly number[]) =>
    model.checkLoaded({ ...empty, entries: indices.map(entry) }).kind;
  assert.equal(checkIndices(1, 2, 3), 'held');
  assert.equal(checkIndices(1), 'held', 'only the truncation of the second write is durable');
  assert.equal(checkIndices(1, 2), 'held');
  assert.equal(checkIndices(), 'wrong');
  assert.equal(checkIndices(1, 2, 3, 4), 'wrong');
  assert.equal(checkIndices(2, 3), 'wrong');
  model.acknowledge();
  assert.equal(checkIndices(1, 2), 'held');
  assert.equal(checkIndices(1, 2, 3), 'wrong', 'truncated entries must not reappear');
  assert.equal(checkIndices(1), 'wrong');
  const voted = { currentTerm: asTerm(1), votedFor: null };
  const entries = [entry(1), entry(2)];
  assert.equal(model.checkLoaded({ ...empty, entries, hardState: voted }).kind, 'wrong');
});
