/** Measures how long one member of three is unavailable when it restarts. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Benchmark, formatNumber, formatRange, table } from './benchmark.ts';
import { findEtcd } from './go-programs.ts';
import { settle } from './settle.ts';
import { raftwrightCommand, StoreCluster } from './store-cluster.ts';
import { StoreLoad } from './store-load.ts';

const runs = 3;

const situations = [
  { signal: 'SIGTERM', keys: 10, sizes: [30, 600] },
  { signal: 'SIGTERM', keys: 50_000, sizes: [30, 600] },
  { signal: 'SIGKILL', keys: 50_000, sizes: [30, 600] },
  { signal: 'SIGTERM', keys: 300, sizes: [30_000, 900_000] },
] as const;

interface Times {
  readonly stopMs: number;
  readonly startMs: number;
}

async function msOf(action: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await action();
  return performance.now() - startMs;
}

async function restartOnce(
  command: readonly string[],
  { signal, keys, sizes }: (typeof situations)[number],
): Promise<Times> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-restart-'));
  const cluster = await StoreCluster.start(command, directory, 3);
  try {
    const load = new StoreLoad(cluster);
    await load.run({ name: 'fill', seed: 1, keys, sizes }).finally(() => load.close());
    await settle(cluster);
    const stopMs = await msOf(() => cluster.stop(signal, 1));
    return { stopMs, startMs: await msOf(() => cluster.run()) };
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
}

export const restart: Benchmark = {
  name: 'restart',
  title: 'A restart',
  async measure(print) {
    const programs = [{ name: 'raftwright', command: raftwrightCommand }, findEtcd()];
    const rows = [
      ['values', 'signal', ...programs.flatMap(({ name }) => [`${name} stops`, 'starts'])],
    ];
    for (const situation of situations) {
      const turns = programs.map(({ command }) => ({ command, times: [] as Times[] }));
      for (let run = 0; run < runs; run++)
        for (const { command, times } of turns) times.push(await restartOnce(command, situation));
      const row = [
        `${formatNumber(situation.keys)} of ${formatRange(situation.sizes)} bytes`,
        situation.signal,
        ...turns.flatMap(({ times }) => [
          formatRange(times.map(({ stopMs }) => stopMs)),
          formatRange(times.map(({ startMs }) => startMs)),
        ]),
      ];
      print(row.join('  '));
      rows.push(row);
    }
    return `A new three-member cluster is filled with values. Then one member, which may be the leader, is restarted. Its startup
ends when \`/health\` succeeds at all three. Times are in milliseconds, as the range of ${runs} runs.

${table(rows)}

The only member of a cluster waits half a second after it has opened its files, in case its data is outdated and other members connect to it.`;
  },
};
