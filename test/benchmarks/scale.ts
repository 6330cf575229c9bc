/**
 * Measures how the cost of an operation grows with the number of nodes, keys, log entries and
 * bytes.
 */

import { parseJson } from '../../src/machine/json.ts';
import { KeyValueMachine } from '../../src/machine/key-value.ts';
import { keyValueSnapshotFormat } from '../../src/machine/key-value-wire.ts';
import {
  asLogIndex,
  asNodeId,
  asTerm,
  type Entry,
  membershipOf,
  Raft,
} from '../../src/raft/index.ts';
import { type Benchmark, formatNumber, median, summaryTable, table } from './benchmark.ts';
import { LineCluster } from './line-cluster.ts';

/** The CPU time of this process, in microseconds. */
function cpuMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

interface Cost {
  /** CPU time of all nodes for one operation, in microseconds. */
  readonly micros: number;
  /** The longest event loop stall, in milliseconds. */
  readonly stallMs: number;
}

/** Writes at all nodes in turn, with `concurrency` writes in flight. */
async function measureWrites(
  cluster: LineCluster,
  count: number,
  concurrency: number,
  write: (number: number) => { readonly key: number; readonly value: number | string },
): Promise<Cost> {
  let started = 0;
  let stallMs = 0;
  let lastTurnMs = performance.now();
  let isOver = false;
  const watch = (): void => {
    const nowMs = performance.now();
    stallMs = Math.max(stallMs, nowMs - lastTurnMs);
    lastTurnMs = nowMs;
    if (!isOver) setImmediate(watch);
  };
  const client = async (name: string): Promise<void> => {
    while (started < count) {
      const { key, value } = write(started++);
      await cluster.call(name, { type: 'write', key, value });
    }
  };
  const before = cpuMicros();
  watch();
  await Promise.all(
    Array.from({ length: concurrency }, (_, number) =>
      client(cluster.names[number % cluster.names.length] ?? ''),
    ),
  );
  isOver = true;
  return { micros: (cpuMicros() - before) / count, stallMs };
}

const rounds = 3;

async function withCluster<T>(size: number, use: (cluster: LineCluster) => Promise<T>): Promise<T> {
  const cluster = await LineCluster.start(size);
  const result = await use(cluster);
  cluster.stop();
  return result;
}

/** The leader sends each entry to every other node, so the cost grows with their number. */
async function byNodes(): Promise<string> {
  const rows: string[][] = [['nodes', 'µs of CPU for a write, all nodes']];
  for (const size of [3, 5, 9]) {
    const costs = await withCluster(size, async (cluster) => {
      await measureWrites(cluster, 3000, 256, (number) => ({ key: number % 100, value: number }));
      const measured: number[] = [];
      for (let round = 0; round < rounds; round++) {
        const cost = await measureWrites(cluster, 8000, 256, (n) => ({ key: n % 100, value: n }));
        measured.push(cost.micros);
      }
      return measured;
    });
    const micros = median(costs);
    rows.push([String(size), formatNumber(micros, 1)]);
  }
  return table(rows);
}

/** An `apply` looks up one key in a hash table, but more keys mean more CPU cache misses. */
async function byKeys(): Promise<string> {
  const rows = [['keys', 'µs for an `apply`', 'snapshot, ms', 'restore, ms']];
  for (const keys of [1e3, 1e6]) {
    const machine = new KeyValueMachine();
    const fill = (): void => {
      for (let key = 0; key < keys; key++) machine.apply({ kind: 'write', key, value: key % 5 });
    };
    fill();
    const count = 200_000;
    const applies: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const before = cpuMicros();
      for (let number = 0; number < count; number++) {
        machine.apply({ kind: 'write', key: (number * 7919) % keys, value: number % 5 });
      }
      applies.push((cpuMicros() - before) / count);
    }
    let startMs = performance.now();
    const bytes = keyValueSnapshotFormat.encode(machine.snapshot());
    const snapshotMs = performance.now() - startMs;
    startMs = performance.now();
    new KeyValueMachine().restore(keyValueSnapshotFormat.decode(bytes));
    const restoreMs = performance.now() - startMs;
    rows.push([
      formatNumber(keys),
      formatNumber(median(applies), 2),
      formatNumber(snapshotMs, 1),
      formatNumber(restoreMs, 1),
    ]);
  }
  return table(rows);
}

/**
 * With more keys than entries between two snapshots, each write pays for more than one key. A
 * snapshot is written in parts between other work. Only the list of items and the garbage collection
 * block the process in proportion to the keys.
 */
async function byStoredKeys(): Promise<string> {
  const rows = [['keys', 'µs of CPU for a write, three nodes', 'longest stall of all three, ms']];
  for (const keys of [1e3, 5e5]) {
    const { micros, stallMs } = await withCluster(3, async (cluster) => {
      await measureWrites(cluster, keys, 1024, (number) => ({ key: number, value: number % 5 }));
      return await measureWrites(cluster, 150_000, 1024, (n) => ({
        key: (n * 7919) % keys,
        value: n % 5,
      }));
    });
    rows.push([formatNumber(keys), formatNumber(micros, 1), formatNumber(stallMs)]);
  }
  return table(rows);
}

/** Startup reads all entries once. The cost of a commit does not depend on earlier entries. */
function byLog(): string {
  const rows = [['entries in the log', 'start, ms', 'µs for a commit']];
  for (const length of [1e3, 1e6]) {
    const entries: Entry<number>[] = Array.from({ length }, (_, position) => ({
      kind: 'command',
      index: asLogIndex(position + 1),
      term: asTerm(1),
      command: position,
      bytes: 8,
    }));
    const id = asNodeId('n1');
    const start = (): Raft<number> =>
      Raft.create({
        id,
        membership: membershipOf([id]),
        seed: 1,
        hardState: { currentTerm: asTerm(1), votedFor: id },
        entries,
      });
    const startsMs: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const startMs = performance.now();
      start();
      startsMs.push(performance.now() - startMs);
    }
    rows.push([
      formatNumber(length),
      formatNumber(median(startsMs), 1),
      formatNumber(commitMicros(start()), 2),
    ]);
  }
  return table(rows);
}

function commitMicros(core: Raft<number>): number {
  const drain = (): void => {
    for (const effect of core.drain()) {
      if (effect.kind === 'persist') core.step({ kind: 'persisted', token: effect.token });
      const last = effect.kind === 'apply' ? effect.entries.at(-1) : undefined;
      if (last !== undefined) core.step({ kind: 'applied', index: last.index });
    }
  };
  for (let tick = 0; tick < 100; tick++) {
    core.step({ kind: 'tick' });
    drain();
  }
  const count = 20_000;
  const measured: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const before = cpuMicros();
    for (let command = 0; command < count; command++) {
      core.step({ kind: 'propose', requestId: command as never, command, bytes: 8 });
      drain();
      drain();
      drain();
    }
    measured.push((cpuMicros() - before) / count);
  }
  return median(measured);
}

/**
 * Up to a kilobyte, the fixed cost of a command dominates: some messages, an entry, a response.
 * Beyond that, its bytes do. They are encoded or decoded as JSON six to eight times: in the client's
 * request, when it is forwarded (from two of three nodes), and in two appends. "Of bare JSON", which
 * is only printed, compares with a program that only encodes and decodes them three times.
 */
async function byValue(print: (line: string) => void): Promise<string> {
  const summaryColumns = [
    'bytes of the value',
    'µs of CPU for a write, three nodes',
    'MB a second',
  ];
  const rows = [[...summaryColumns, 'of bare JSON']];
  for (const bytes of [10, 1e3, 1e6]) {
    const value = 'x'.repeat(bytes);
    const count = Math.max(60, Math.min(8000, Math.round(2e7 / bytes)));
    const concurrency = Math.max(8, Math.min(256, Math.round(1e7 / bytes)));
    const { micros, bare } = await withCluster(3, async (cluster) => {
      const write = (number: number): { key: number; value: string } => ({
        key: number % 10,
        value,
      });
      await measureWrites(cluster, Math.ceil(count / 4), concurrency, write);
      const costs: number[] = [];
      const bares: number[] = [];
      for (let round = 0; round < rounds; round++) {
        costs.push((await measureWrites(cluster, count, concurrency, write)).micros);
        bares.push(bareMicros(value, count));
      }
      return { micros: median(costs), bare: median(bares) };
    });
    rows.push([
      formatNumber(bytes),
      formatNumber(micros, 1),
      formatNumber(bytes / micros, 1),
      formatNumber(bare / micros, 2),
    ]);
  }
  return summaryTable(rows, summaryColumns, print);
}

/** The baseline: encodes and decodes each write three times, once for the client and once for each follower. */
function bareMicros(value: string, count: number): number {
  const before = cpuMicros();
  let length = 0;
  for (let line = 0; line < 3 * count; line++) {
    const text = JSON.stringify({ src: 'n1', dest: 'n2', body: { type: 'write', key: 1, value } });
    length += Object.keys(parseJson(text) as object).length;
  }
  if (length === 0) throw new Error('the baseline parsed no messages');
  return (cpuMicros() - before) / count;
}

const byNodesText =
  'All nodes run in one process and exchange lines of JSON, with 256 writes open at once:';
const byKeysText = 'The key-value machine alone:';
const byStoredKeysText =
  'Three nodes get 150,000 writes, 1,024 open at once, and take a snapshot after each 100,000 entries:';
const byLogText = 'One core with its log in memory:';
const byValueText = 'Three nodes in one process, and values of growing size:';

export const scale: Benchmark = {
  name: 'scale',
  title: 'As work grows',
  async measure(print) {
    const parts: string[] = [];
    const add = async (what: string, measured: Promise<string> | string): Promise<void> => {
      parts.push(`${what}\n\n${await measured}`);
      print(parts.at(-1) ?? '');
    };
    await add(byNodesText, byNodes());
    await add(byKeysText, byKeys());
    await add(byStoredKeysText, byStoredKeys());
    await add(byLogText, byLog());
    await add(byValueText, byValue(print));
    return parts.join('\n\n');
  },
};
