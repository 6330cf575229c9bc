/** Compares the storage engine with LevelDB, and with bare files. */

import { execFileSync, fork } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createRandom, nextInteger } from '../../src/raft/index.ts';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, firstMessageOf, formatNumber, table } from './benchmark.ts';
import type { EngineResults } from './engine-child.ts';

/** `KEYS=10000000` measures a larger engine. */
const keys = Number(process.env['KEYS'] ?? 2_000_000);
const entryBytes = 100;
const cacheMebibytes = 64;

function runInChild<Result>(kind: string, directory: string, count: number): Promise<Result> {
  const path = fileURLToPath(new URL('engine-child.ts', import.meta.url));
  // The cache scales with the number of keys, to keep the hit rate constant.
  const cache = (cacheMebibytes * count) / keys;
  const args = [kind, directory, String(count), String(cache)];
  return firstMessageOf<Result>(fork(path, args), `the ${kind} engine`);
}

function installNative(): void {
  const manifest = repositoryFile('test/benchmarks/native-engine/package.json');
  if (existsSync(join(dirname(manifest), 'node_modules'))) return;
  // The package ships prebuilt binaries, so it needs no install script.
  const flags = ['ci', '--ignore-scripts', '--no-audit', '--no-fund'];
  execFileSync('npm', flags, { cwd: dirname(manifest), stdio: 'ignore' });
}

interface BaselineResults {
  readonly writesPerSecond: number;
  readonly readMicros: number;
}

/** The baseline: writes the same amount of data sequentially to one file, and reads random blocks. */
async function bareFile(path: string): Promise<BaselineResults> {
  const block = Buffer.alloc(256 * 1024, 'x');
  const bytes = keys * entryBytes;
  const file = await open(path, 'w+');
  try {
    const startMs = performance.now();
    for (let at = 0; at < bytes; at += block.length) await file.write(block, 0, block.length, at);
    await file.sync();
    const writtenMs = performance.now();
    const random = createRandom(1);
    const reads = 20_000;
    for (let read = 0; read < reads; read++) {
      await file.read(block, 0, 4096, 4096 * nextInteger(random, 0, Math.floor(bytes / 4096)));
    }
    return {
      writesPerSecond: (1000 * keys) / (writtenMs - startMs),
      readMicros: (1000 * (performance.now() - writtenMs)) / reads,
    };
  } finally {
    await file.close();
  }
}

const ratio = (one: number, other: number): string => formatNumber(one / other, 2);

/** Reads from the cache are synchronous in both engines. */
function comparison(raftwright: EngineResults, native: EngineResults): string {
  const row = (title: string, show: (results: EngineResults) => string): string[] => [
    title,
    show(raftwright),
    show(native),
  ];
  return table([
    ['', 'raftwright', 'LevelDB'],
    row('random writes per second', (it) => formatNumber(it.writesPerSecond)),
    row('CPU time of a write, all threads', (it) => `${formatNumber(it.microsPerWrite, 1)} µs`),
    row('read from the cache', (it) => `${formatNumber(it.cachedReadMicros, 1)} µs`),
    row('read from a file', (it) => `${formatNumber(it.coldReadMicros)} µs`),
    row('peak memory', (it) => `${formatNumber(it.maxMebibytes)} MiB`),
  ]);
}

export const engine: Benchmark = {
  name: 'engine',
  title: 'The storage engine',
  async measure(print) {
    installNative();
    const directory = mkdtempSync(join(tmpdir(), 'raftwright-engine-'));
    const run = async (kind: string, count: number): Promise<EngineResults> => {
      const results = await runInChild<EngineResults>(
        kind,
        join(directory, `${kind}-${count}`),
        count,
      );
      print(`${kind}, ${formatNumber(count)} keys: ${JSON.stringify(results)}`);
      return results;
    };
    try {
      const small = await run('own', keys / 10);
      const raftwright = await run('own', keys);
      const readyMs = await runInChild<number>('open', join(directory, `own-${keys}`), keys);
      rmSync(join(directory, `own-${keys}`), { recursive: true });
      const native = await run('native', keys);
      const bare = await bareFile(join(directory, 'bare'));
      const cachedGrowth = ratio(raftwright.cachedReadMicros, small.cachedReadMicros);
      const coldGrowth = ratio(raftwright.coldReadCpuMicros, small.coldReadCpuMicros);
      print(`a new process opens the engine and reads a key in ${formatNumber(readyMs)} ms`);
      print(
        `with ten times the keys, a read takes ${cachedGrowth} times the CPU time from the cache, and ${coldGrowth} times from a file`,
      );
      print(
        `a bare file: ${formatNumber(bare.writesPerSecond)} sequential entries per second, ${formatNumber(bare.readMicros)} µs per random read through the thread pool`,
      );
      return `${formatNumber(keys)} keys of 16 bytes with values of 84 bytes are written in random order, 100 at a time. Both engines have a
cache of 64 MiB and memtables of 16 MiB, and do not compress. LevelDB (\`classic-level\`) also writes a log, without
sync; this engine relies on Raft's. Most reads from a file hit the page cache.

${comparison(raftwright, native)}

For each byte of data, the engine writes ${formatNumber(raftwright.writeAmplification, 1)} bytes to the disk, and keeps ${formatNumber(raftwright.spaceAmplification, 2)}. It blocks the event loop for at
most ${formatNumber(raftwright.pauseMs, 1)} ms of CPU time.`;
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  },
};
