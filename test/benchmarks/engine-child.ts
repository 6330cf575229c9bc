/**
 * Fills an engine with keys, reads them, and sends the results to the parent. It runs as a child process to isolate its
 * memory use. Arguments: `own`, `native` or `open`, the directory, the number of keys, and the cache size in MiB.
 */

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Disk } from '../../src/persistence/disk/disk.ts';
import { createRandom, nextInteger } from '../../src/raft/index.ts';
import { type Change, Engine, nodeDisk } from '../../src/store/lsm/index.ts';
import { repositoryFile } from '../support/process.ts';

export interface EngineResults {
  readonly writesPerSecond: number;
  /** CPU time per write on all threads, including compactions. */
  readonly microsPerWrite: number;
  /** CPU time per cached read, which involves no I/O. */
  readonly cachedReadMicros: number;
  readonly coldReadMicros: number;
  /** CPU time per uncached read, on all threads. */
  readonly coldReadCpuMicros: number;
  readonly maxMebibytes: number;
  /** The longest event loop stall, in milliseconds of CPU time. */
  readonly pauseMs: number;
  /** Bytes written to the disk, and used on it, for each byte of keys and values. */
  readonly writeAmplification: number;
  readonly spaceAmplification: number;
}

const keyBytes = 16;
const valueBytes = 84;
const memtableMebibytes = 16;
const batchKeys = 100;
const hotKeys = 1000;
const cachedReads = 500_000;
const coldReads = 100_000;

/** The common interface of both engines. */
interface EngineUnderTest {
  write(changes: readonly Change[], index: number): Promise<void> | null;
  /** Reads a key that is in the cache. */
  getCached(key: Uint8Array): unknown;
  get(key: Uint8Array): unknown;
  settle(): Promise<void>;
  close(): Promise<void>;
}

const [kind = '', directory = '', keys = '', cacheMebibytes = ''] = process.argv.slice(2);
const count = Number(keys);
const cacheBytes = Number(cacheMebibytes) * 2 ** 20;
let bytesWritten = 0;

/** Generates deterministic keys in pseudo-random order. */
function keyOf(number: number): Buffer {
  const key = Buffer.allocUnsafe(keyBytes);
  key.write('key:', 'latin1');
  key.writeUInt32BE(Math.imul(number, 0x9e3779b1) >>> 0, 4);
  key.writeUInt32BE(Math.imul(number, 0x85ebca6b) >>> 0, 8);
  key.writeUInt32BE(number, 12);
  return key;
}

function withWriteCounting(disk: Disk): Disk {
  const open: Disk['open'] = async (name) => {
    const file = await disk.open(name);
    return {
      persist: (...write) => file.persist(...write),
      write(data, position) {
        bytesWritten += data.length;
        return file.write(data, position);
      },
      sync: () => file.sync(),
      close: () => file.close(),
    };
  };
  return { ...disk, open };
}

async function openRaftwrightEngine(): Promise<EngineUnderTest> {
  const options = { cacheBytes, memtableBytes: memtableMebibytes * 2 ** 20 };
  const engine = await Engine.open(withWriteCounting(nodeDisk(directory)), options);
  const metadata = new Uint8Array(0);
  return {
    write(changes, index) {
      engine.write(changes, { index, metadata });
      return engine.room();
    },
    getCached: (key) => engine.get(key),
    get: (key) => engine.get(key),
    async settle() {
      await engine.flush();
      await engine.compacted();
    },
    close: () => engine.close(),
  };
}

/** The part of classic-level that is used here. */
interface NativeEngine {
  open(): Promise<void>;
  batch(operations: readonly object[]): Promise<void>;
  get(key: Uint8Array): Promise<unknown>;
  getSync(key: Uint8Array): unknown;
  close(): Promise<void>;
}

async function openNative(): Promise<EngineUnderTest> {
  const path = repositoryFile('test/benchmarks/native-engine/package.json');
  const { ClassicLevel } = createRequire(path)('classic-level') as {
    ClassicLevel: new (directory: string, options: object) => NativeEngine;
  };
  const engine = new ClassicLevel(directory, {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    compression: false,
    cacheSize: cacheBytes,
    writeBufferSize: memtableMebibytes * 2 ** 20,
  });
  await engine.open();
  return {
    write: (changes) => engine.batch(changes.map(([key, value]) => ({ type: 'put', key, value }))),
    getCached: (key) => engine.getSync(key),
    get: (key) => engine.get(key),
    settle: async () => {},
    close: () => engine.close(),
  };
}

/** The CPU time of this thread in milliseconds, or wall-clock time if that is unavailable. */
function threadMs(): number {
  try {
    return Number(readFileSync('/proc/thread-self/schedstat', 'latin1').split(' ')[0]) / 1e6;
  } catch {
    return performance.now();
  }
}

/** Measures the longest turn of the event loop. */
function watchPauses(): () => number {
  let longestMs = 0;
  let lastMs = threadMs();
  let isOver = false;
  const turn = (): void => {
    const nowMs = threadMs();
    longestMs = Math.max(longestMs, nowMs - lastMs);
    lastMs = nowMs;
    if (!isOver) setImmediate(turn);
  };
  setImmediate(turn);
  return () => {
    isOver = true;
    return longestMs;
  };
}

const cpuMicros = (): number => {
  const { user, system } = process.cpuUsage();
  return user + system;
};

async function write(subject: EngineUnderTest): Promise<void> {
  const value = Buffer.alloc(valueBytes, 'value ');
  for (let first = 0; first < count; first += batchKeys) {
    const changes: Change[] = [];
    for (let number = first; number < first + batchKeys; number++) {
      const valueCopy = Buffer.from(value);
      valueCopy.writeUInt32BE(number);
      changes.push([keyOf(number), valueCopy]);
    }
    await subject.write(changes, 1 + first / batchKeys);
    // Yield to the event loop between batches, as a server does between requests.
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Reads random keys among the first `keyCount`, and returns the mean microseconds per read. */
async function read(get: EngineUnderTest['get'], reads: number, keyCount: number): Promise<number> {
  const random = createRandom(1);
  const startMs = performance.now();
  for (let read = 0; read < reads; read++) {
    const found = get(keyOf(nextInteger(random, 0, keyCount)));
    const value = found instanceof Promise ? await found : found;
    if (value === undefined) throw new Error('a written key was not found');
  }
  return (1000 * (performance.now() - startMs)) / reads;
}

async function measure(subject: EngineUnderTest): Promise<EngineResults> {
  const startMicros = cpuMicros();
  const startMs = performance.now();
  const endPauses = watchPauses();
  await write(subject);
  const writesPerSecond = (1000 * count) / (performance.now() - startMs);
  await subject.settle();
  const pauseMs = endPauses();
  const microsPerWrite = (cpuMicros() - startMicros) / count;
  const dataBytes = count * (keyBytes + valueBytes);
  const files = readdirSync(directory).map((name) => statSync(join(directory, name)).size);
  const usedBytes = files.reduce((sum, size) => sum + size, 0);
  const beforeMicros = cpuMicros();
  const coldReadMicros = await read(subject.get, coldReads, count);
  const coldReadCpuMicros = (cpuMicros() - beforeMicros) / coldReads;
  // The first reads fill the cache.
  await read(subject.get, 10 * hotKeys, hotKeys);
  const beforeMs = threadMs();
  await read(subject.getCached, cachedReads, hotKeys);
  const cachedReadMicros = (1000 * (threadMs() - beforeMs)) / cachedReads;
  await subject.close();
  return {
    writesPerSecond,
    microsPerWrite,
    cachedReadMicros,
    coldReadMicros,
    coldReadCpuMicros,
    maxMebibytes: process.resourceUsage().maxRSS / 1024,
    pauseMs,
    writeAmplification: bytesWritten / dataBytes,
    spaceAmplification: usedBytes / dataBytes,
  };
}

/** The time to open an engine in a new process and to read a key, in milliseconds. */
async function restart(): Promise<number> {
  const startMs = performance.now();
  const subject = await openRaftwrightEngine();
  await subject.get(keyOf(count - 1));
  const readyMs = performance.now() - startMs;
  await subject.close();
  return readyMs;
}

if (kind === 'open') process.send?.(await restart());
else process.send?.(await measure(await (kind === 'own' ? openRaftwrightEngine() : openNative())));
process.disconnect?.();
