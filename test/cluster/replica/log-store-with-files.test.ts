import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { headerBytes, headerOf, trailerOf } from '../../../src/cluster/replica/files-format.ts';
import { IncomingSnapshot } from '../../../src/cluster/replica/incoming-snapshot.ts';
import { StoreWithFiles } from '../../../src/cluster/replica/log-store-with-files.ts';
import type { MachineFiles, ReceivingFiles, StateFiles } from '../../../src/machine/machine.ts';
import type { LogStore, SnapshotPart, StoreWrite } from '../../../src/persistence/log-store.ts';
import { asLogIndex, type SnapshotMeta } from '../../../src/raft/index.ts';

type Done = (failure: Error | null) => void;

test('reading a file deleted by a newer snapshot is not treated as a disk failure', async () => {
  const manifest = Uint8Array.of(1, 2, 3);
  const reads: ((error: Error) => void)[] = [];
  const files: StateFiles = {
    manifest,
    files: [{ name: 'table', bytes: 100 }],
    read: () => new Promise((_, reject) => reads.push(reject)),
    release() {},
  } as Partial<StateFiles> as StateFiles;
  const inner = {
    saveSnapshot: (_meta: SnapshotMeta, _data: Uint8Array, done: Done) => done(null),
    write: (_write: StoreWrite<string>, done: Done) => done(null),
  } as Partial<LogStore<string>> as LogStore<string>;
  const store = new StoreWithFiles(inner, {
    save: async () => files,
  } as Partial<MachineFiles> as MachineFiles);
  const save = (index: number): Promise<Error | null> =>
    new Promise((resolve) =>
      store.saveSnapshot({ index } as SnapshotMeta, Uint8Array.of(7), resolve),
    );
  const read = (index: number): Promise<SnapshotPart | null> =>
    new Promise((resolve) => {
      const offset = headerBytes + 1 + trailerOf(manifest).length;
      store.readSnapshot(asLogIndex(index), offset, 50, resolve);
    });
  const write = (): Promise<Error | null> =>
    new Promise((resolve) => store.write({ snapshotChunk: null } as StoreWrite<string>, resolve));
  await save(1);
  const first = read(1);
  await save(2);
  reads[0]?.(new Error('ENOENT: no such file'));
  assert.equal(await first, null);
  assert.equal(await write(), null);
  const second = read(2);
  reads[1]?.(new Error('EIO: the disk has failed'));
  assert.equal(await second, null);
  assert.match(String(await write()), /EIO/);
});

test('the files of a snapshot whose save has failed are kept until the next save succeeds', async () => {
  const released: number[] = [];
  let index = 0;
  const inner: Partial<LogStore<string>> = {
    saveSnapshot: (_meta, _data, done) => done(index === 2 ? new Error('the sync failed') : null),
  };
  const filesAt = (at: number): Partial<StateFiles> => ({
    manifest: Uint8Array.of(at),
    release: () => void released.push(at),
  });
  const files: Partial<MachineFiles> = { save: async () => filesAt(index) as StateFiles };
  const store = new StoreWithFiles(inner as LogStore<string>, files as MachineFiles);
  for (const expected of [[], [], [1, 2]]) {
    const meta = { index: ++index } as SnapshotMeta;
    await new Promise((resolve) => store.saveSnapshot(meta, Uint8Array.of(7), resolve));
    assert.deepEqual(released, expected);
  }
});

test('a snapshot with files is received intact, wherever the previous transfer was interrupted', async () => {
  let written: number[] = [];
  const receive = async (manifest: Uint8Array): Promise<ReceivingFiles> => {
    const files = [{ name: 'table', bytes: manifest[0] ?? 0 }];
    const write = async (_name: string, offset: number, data: Uint8Array): Promise<void> => {
      written = [...written.slice(0, offset), ...data];
    };
    return { files, missing: files, write, keep: async () => manifest, close: async () => {} };
  };
  const dataOf = (state: string, table: Uint8Array): Buffer =>
    Buffer.concat([Buffer.from(state), trailerOf(Uint8Array.of(table.length))]);
  const sentOf = (data: Buffer, table: Uint8Array): Buffer =>
    Buffer.concat([headerOf(data.length), data, table]);
  const [table, nextTable] = [Uint8Array.of(1, 2, 3, 4), Uint8Array.of(5, 6, 7)];
  const old = sentOf(dataOf('old', table), table);
  const next = dataOf('newer', nextTable);
  const snapshot = {} as SnapshotMeta;
  for (let stop = 1; stop < old.length; stop++) {
    const incoming = new IncomingSnapshot({ receive } as Partial<MachineFiles> as MachineFiles);
    await incoming.receiveChunk({
      snapshot,
      offset: 0,
      data: old.subarray(0, stop),
      isLast: false,
    });
    const data = sentOf(next, nextTable);
    const stored = await incoming.receiveChunk({ snapshot, offset: 0, data, isLast: true });
    assert.deepEqual(stored?.data, next, `after ${stop} bytes`);
    assert.deepEqual(written, [...nextTable], `after ${stop} bytes`);
  }
});

test('a snapshot transfer may skip files that the receiver has, but not files that it lacks', async () => {
  const files = ['known', 'also known', 'new', 'last'].map((name) => ({ name, bytes: 10 }));
  const data = trailerOf(Uint8Array.of(1));
  const start = headerBytes + data.length;
  const sent = Buffer.concat([headerOf(data.length), data, Buffer.alloc(40)]);
  const receiveFrom = async (offset: number): Promise<readonly string[]> => {
    const written: string[] = [];
    const receive = async (manifest: Uint8Array): Promise<ReceivingFiles> => ({
      files,
      missing: files.slice(2, 3),
      keep: async () => manifest,
      close: async () => {},
      write: async (name, at, { length }) => void written.push(`${name} ${at} ${length}`),
    });
    const incoming = new IncomingSnapshot({ receive } as Partial<MachineFiles> as MachineFiles);
    const take = (from: number, to: number): Promise<unknown> => {
      const part = { offset: from, data: sent.subarray(from, to), isLast: to === sent.length };
      return incoming.receiveChunk({ snapshot: {} as SnapshotMeta, ...part });
    };
    await take(0, start + 3);
    assert.equal(incoming.known?.to, start + 20);
    await take(start + offset, start + 30);
    assert.equal(incoming.known, null);
    assert.notEqual(await take(start + 30, start + 40), null);
    return written;
  };
  for (const offset of [3, 20]) assert.deepEqual(await receiveFrom(offset), ['new 0 10']);
  await assert.rejects(receiveFrom(25), /is missing/);
});

test('a partly received snapshot is discarded once a local snapshot covers its index', async (t) => {
  const discard = t.mock.fn(async () => {});
  const files = [{ name: 'table', bytes: 10 }];
  const receiving = { files, missing: files, close: async () => {}, discard };
  const machine = { receive: async () => receiving, save: async () => null };
  const inner = {
    saveSnapshot: (_meta: SnapshotMeta, _data: Uint8Array, done: Done) => done(null),
    write: (_write: StoreWrite<string>, done: Done) => done(null),
  } as Partial<LogStore<string>> as LogStore<string>;
  const store = new StoreWithFiles(inner, machine as unknown as MachineFiles);
  const tail = trailerOf(Uint8Array.of(1));
  const data = Buffer.concat([headerOf(tail.length), tail]);
  const snapshotChunk = { snapshot: { index: 5 }, offset: 0, data, isLast: false };
  await new Promise((done) =>
    store.write({ snapshotChunk } as unknown as StoreWrite<string>, done),
  );
  for (const index of [4, 5]) {
    await new Promise((done) => store.saveSnapshot({ index } as SnapshotMeta, data, done));
    await setImmediate();
    assert.equal(discard.mock.callCount(), index - 4);
  }
});
