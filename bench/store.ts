/**
 * Compares the store with etcd, where that is installed: three members each, in turns, first without
 * and then with TLS and users.
 */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { segmentNumbers } from '../src/storage/segment-file.ts';
import { type Benchmark, figure, table } from './benchmark.ts';
import { settle } from './settle.ts';
import { ownStore, StoreCluster } from './store-cluster.ts';
import {
  type MeasuredRound,
  mainThreadTable,
  type Result,
  rateColumns,
  resultTable,
  summarize,
} from './store-figures.ts';
import { connectionCount, StoreSide } from './store-side.ts';
import { type Dataset, datasets, largestDataset, type StoreWorkload } from './store-workloads.ts';

const rounds = 3;

interface Settings {
  /** Draws keys and values. */
  readonly seed: number;
  /** Multiplies the numbers of keys. */
  readonly scale: number;
  readonly roundMs: number;
  /** This project's store, and then etcd if it is installed. */
  readonly programs: readonly Program[];
  readonly print: (line: string) => void;
}

export interface Program {
  readonly name: string;
  readonly command: readonly string[];
  /** Whether a path within a member's directory belongs to the Raft log. */
  readonly isLog: (path: string) => boolean;
}

const own: Program = {
  name: 'raftwright',
  command: ownStore,
  isLog: (path) => segmentNumbers([path]).length > 0,
};

interface Side {
  readonly program: Program;
  readonly store: StoreSide;
}

/** @throws Error when the variable of the environment is not a positive number */
function setting(name: string, usual: number): number {
  const value = Number(process.env[name] || usual);
  if (value > 0 && Number.isFinite(value)) return value;
  throw new Error(`${name} must be a positive number, not ${process.env[name]}`);
}

/** @throws Error when `ETCD` names something else than etcd */
export function findEtcd(): readonly Program[] {
  const given = process.env['ETCD'];
  const file = given || 'etcd';
  const { stdout } = spawnSync(file, ['--version'], { encoding: 'utf8' });
  const version = /etcd Version: (\S+)/.exec(stdout ?? '')?.[1];
  if (version !== undefined)
    return [
      { name: `etcd ${version}`, command: [file], isLog: (path) => path.startsWith('member/wal/') },
    ];
  if (given) throw new Error(`ETCD must be the path of etcd, but ${given} --version shows no etcd`);
  return [];
}

const keysOf = ({ keys }: Dataset, { scale }: Settings): number => Math.ceil(keys * scale);

/** Fills each store, and returns a row for each: how long it took, and the space of a member. */
async function fill(
  dataset: Dataset,
  sides: readonly Side[],
  settings: Settings,
): Promise<string[][]> {
  const rows: string[][] = [];
  for (const { program, store } of sides) {
    const startMs = performance.now();
    const bytes = await store.fill(settings.seed, keysOf(dataset, settings), dataset.sizes);
    const seconds = `${figure((performance.now() - startMs) / 1000, 1)} s`;
    const [all, log] = [store.cluster.diskBytes(), store.cluster.diskBytes(program.isLog)];
    const sizes = [bytes, all, all - log, store.cluster.memoryBytes];
    const row = [program.name, seconds, ...sizes.map((size) => `${figure(size / 1e6)} MB`)];
    settings.print(`filled: ${row.join('  ')}`);
    rows.push(row);
    await settle(store.cluster);
  }
  return rows;
}

const fillHead = [
  '',
  'written in',
  'keys and values',
  'directory',
  'without the Raft log',
  'memory',
];

/**
 * A turn ends when the members are idle again, so that a store's background work counts as its own
 * processor time, and does not slow the other store.
 */
async function takeTurns(
  workload: StoreWorkload,
  sides: readonly Side[],
  { roundMs, print }: Settings,
): Promise<Result> {
  const turns = sides.map((side) => ({ side, measured: [] as MeasuredRound[] }));
  for (let count = 0; count < rounds; count++) {
    for (const { side, measured } of turns) {
      const { cluster } = side.store;
      const { cpuMs: startCpuMs, mainThreadsMs: before } = cluster;
      const round = await workload.run(side.store, roundMs);
      const { memoryBytes } = cluster;
      const cpuMs = (await settle(cluster)) - startCpuMs;
      const mainThreadsMs = cluster.mainThreadsMs.map((ms, at) => ms - (before[at] as number));
      measured.push({ cpuMs, mainThreadsMs, memoryBytes, ...round });
      const done = `${round.waitsMs.length} in ${figure(round.elapsedMs)} ms, ${cpuMs} ms of processor time`;
      print(
        [`${workload.name}: ${side.program.name}: ${done}`, ...new Set(round.failures)].join('; '),
      );
    }
  }
  const [first, peer] = turns.map(({ measured }) => summarize(measured));
  assert.ok(first);
  return { name: workload.name, isPaced: workload.perSecond !== undefined, own: first, peer };
}

/** Runs all workloads on one cluster of each program. Returns their results, and the table of space. */
async function compare(
  settings: Settings,
  hasTls: boolean,
): Promise<{ readonly results: readonly Result[]; readonly space: string }> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-store-'));
  const sides: Side[] = [];
  try {
    for (const [at, program] of settings.programs.entries()) {
      const command = [...program.command, '--quota-backend-bytes', String(2 ** 36)];
      const cluster = await StoreCluster.start(command, join(directory, `${at}`), 3, hasTls);
      const store = new StoreSide(cluster);
      sides.push({ program, store });
      await store.open();
    }
    const results: Result[] = [];
    let space = '';
    for (const dataset of datasets) {
      const rows = await fill(dataset, sides, settings);
      if (dataset === largestDataset) space = table([fillHead, ...rows]);
      for (const workload of dataset.workloads)
        results.push(await takeTurns(workload, sides, settings));
      for (const { store } of sides) {
        await store.empty();
        await settle(store.cluster);
      }
    }
    return { results, space };
  } finally {
    for (const { store } of sides) {
      store.close();
      await store.cluster.stop();
    }
    rmSync(directory, { recursive: true, force: true });
  }
}

function workloadTable(settings: Settings): string {
  const rows = datasets.flatMap((dataset) => {
    const sizes = dataset.sizes.map((size) => figure(size)).join(' to ');
    const keys =
      dataset.keys === 0 ? 'none' : `${figure(keysOf(dataset, settings))} of ${sizes} bytes`;
    return dataset.workloads.map(({ name, operation, clients }) => [
      name,
      operation,
      clients,
      keys,
    ]);
  });
  return table([['workload', 'one operation', 'clients', 'values at the start'], ...rows]);
}

export const store: Benchmark = {
  name: 'store',
  title: 'The store',
  async measure(print) {
    const [etcd] = findEtcd();
    const settings: Settings = {
      seed: setting('SEED', 1),
      scale: setting('SCALE', 1),
      roundMs: setting('ROUND_MS', 3000),
      programs: [own, ...(etcd ? [etcd] : [])],
      print,
    };
    const plain = await compare(settings, false);
    const secured = await compare(settings, true);
    print(resultTable(secured.results));
    const peer = etcd
      ? `The peer is ${etcd.name}. A pair of figures is raftwright / etcd. A ratio above 1 means that raftwright is better.`
      : 'The peer is etcd, which was not installed.';
    return `Each store has three members, which sync each write to disk. Members and clients share the processors. Clients
share ${connectionCount} connections to all members, and their reads are linearizable. Values compress about as well as Kubernetes'
objects.

${workloadTable(settings)}

The workloads run in this order. In each, the stores take turns for ${rounds} rounds of ${figure(settings.roundMs / 1000, 1)} s.

- Figures are medians of the rounds. The longest wait and the memory of a member are maxima.
- Processor time is that of all members for one operation. It includes background work until the members are idle,
  and in *steady*, *update* and *blob* a compaction after each round.
- The speed of *steady* is its 99th percentile, measured from the moment when an operation was due.

${peer}

${resultTable(plain.results)}

The clients' own work limits the ratio of speed, so processor time is the better guide.

### The main thread

A member does nearly all its work in one thread. So the busiest such thread bounds the rate of
members that have machines to themselves. At a higher rate more operations share a batch, and each takes less time.

${mainThreadTable(plain.results)}

### With TLS and users

All connections use mutual TLS. The clients log in with a password, as a user who may read and write one prefix.

${resultTable(secured.results, rateColumns)}

### Space

One member without TLS, right after the ${figure(keysOf(largestDataset, settings))} objects of *list* and *read* were written. The directory includes
what earlier workloads have left, and the newest writes may be only in the Raft log.

${plain.space}

To repeat this section, put etcd into \`PATH\`, or its path into \`ETCD\`. The settings were
\`SEED=${settings.seed} SCALE=${settings.scale} ROUND_MS=${settings.roundMs}\`; the scale multiplies the number of values at the start.`;
  },
};
