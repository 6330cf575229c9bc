/** Measures the cost of sampling in a saturated cluster. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, formatNumber, median, table } from './benchmark.ts';
import { DrivenCluster, type LoadPlan, type LoadResults } from './driven-cluster.ts';

const nodeCount = 3;
const pairs = 20;
const load: LoadPlan = { mix: 'mixed', rate: Infinity, concurrency: 60, seconds: 8 };

type Pair = readonly [sampled: LoadResults, plain: LoadResults];

const nodesUs = ({ nodeCpuUs }: LoadResults): number => nodeCpuUs.reduce((a, b) => a + b);

export const samples: Benchmark = {
  name: 'samples',
  title: 'Metrics sampling overhead',
  async measure(print) {
    const measured: Pair[] = [];
    for (let pair = 1; pair <= pairs; pair++) {
      const results = await measurePair(pair % 2 === 0);
      print(results.map((it) => `${formatNumber(it.operationsPerSecond)}/s`).join(' against '));
      measured.push(results);
    }
    const row = (name: string, read: (results: LoadResults) => number): string[] => {
      const ratios = measured.map(([sampled, plain]) => read(sampled) / read(plain));
      const range = [Math.min(...ratios), Math.max(...ratios)].map((it) => formatNumber(it, 3));
      return [name, formatNumber(median(ratios), 3), range.join(' to ')];
    };
    const rows = [
      ['ratio of sampling on to off', 'median', 'range'],
      row('operations per second', (it) => it.operationsPerSecond),
      row('CPU time for an operation: nodes', nodesUs),
      // One process drives both clusters.
      row('the same with clients and network', (it) => nodesUs(it) + it.harnessCpuUs / 2),
    ];
    return `Two warm clusters of ${nodeCount} nodes run at the same time for ${load.seconds} s, one with \`--metrics-samples off\`. Each has ${load.concurrency} lin-kv
clients that never pause. The ratios are of ${pairs} such pairs.

${table(rows)}`;
  },
};

/** Both clusters run at once, so that other work on the machine slows them alike. */
async function measurePair(isSampledFirst: boolean): Promise<Pair> {
  const folder = mkdtempSync(join(tmpdir(), 'raftwright-samples-'));
  const clusterWith = (destination: string, run: string): DrivenCluster =>
    new DrivenCluster({
      nodeCount,
      bin: repositoryFile('bin/lin-kv'),
      args: ['--metrics-samples', destination],
      env: { RAFTWRIGHT_RUN: `${run}-${folder.slice(-6)}` },
    });
  const sampled = clusterWith(folder, 'sampled');
  const plain = clusterWith('off', 'plain');
  try {
    for (const cluster of isSampledFirst ? [sampled, plain] : [plain, sampled])
      await cluster.start();
    const runBoth = (): Promise<Pair> => Promise.all([sampled.run(load), plain.run(load)]);
    await runBoth();
    return await runBoth();
  } finally {
    await Promise.all([sampled.stop(), plain.stop()]);
    rmSync(folder, { recursive: true });
  }
}
