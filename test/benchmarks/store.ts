/**
 * Compares the store with etcd, where that is installed, and with two stores without keys: three
 * members each, in turns.
 */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { against, type Benchmark, figure, median, table } from './benchmark.ts';
import { ownStore, StoreCluster } from './store-cluster.ts';
import { type StoreWork, storeWorks } from './store-works.ts';

const rounds = 5;

const etcd = process.env['ETCD'] ?? 'etcd';
const emptyStore = [
  process.execPath,
  fileURLToPath(new URL('empty-store-child.js', import.meta.url)),
];

/** The figures of one store for one work. */
type Figures = Map<StoreWork, number[]>;

export const store: Benchmark = {
  name: 'store',
  title: 'The store',
  async measure(print) {
    const directory = mkdtempSync(join(tmpdir(), 'raftwright-store-'));
    const hasEtcd = spawnSync(etcd, ['--version']).status === 0;
    const programs = {
      own: ownStore,
      bare: [...emptyStore, '--replicated'],
      instant: emptyStore,
      ...(hasEtcd && { etcd: [etcd] }),
    };
    const clusters = new Map<string, StoreCluster>();
    const figures: { readonly [name: string]: Figures } = Object.fromEntries(
      Object.keys(programs).map((name) => [name, new Map()]),
    );
    try {
      for (const [name, program] of Object.entries(programs)) {
        clusters.set(name, await StoreCluster.start(program, join(directory, name), 3));
      }
      for (let round = 0; round <= rounds; round++) {
        for (const work of storeWorks) {
          for (const [name, cluster] of clusters) {
            const measured = await work.run(cluster);
            print(`${name}: ${figure(measured, work.isTime ? 2 : 0)}, ${work.name}`);
            // The first round warms up.
            if (round > 0) figures[name]?.set(work, [...(figures[name].get(work) ?? []), measured]);
          }
        }
      }
    } finally {
      for (const cluster of clusters.values()) await cluster.stop();
      rmSync(directory, { recursive: true, force: true });
    }
    const row = (work: StoreWork): string[] => {
      const of = (name: string): number => median(figures[name]?.get(work) ?? []);
      const shown = (value: number): string =>
        work.isTime ? `${figure(value, 2)} ms` : figure(value);
      const cells = [work.name, shown(of('own')), shown(of('bare')), shown(of('instant'))];
      if (!hasEtcd) return [...cells, 'not installed', '', '', ''];
      const ratio = of('own') / of('etcd');
      const isMet = work.isTime ? ratio <= work.target : ratio >= work.target;
      const target = `${work.isTime ? '≤' : '≥'} ${work.target}`;
      return [
        ...cells,
        shown(of('etcd')),
        against(isMet, figure(ratio, 2)),
        figure(of('bare') / of('etcd'), 2),
        target,
      ];
    };
    return `Three members on one machine, each write synced to disk, values of 256 bytes. 64 clients have 16 connections,
if nothing else is said. Medians of ${rounds} rounds in turns. \`ETCD\` is the path of etcd 3.6, if it is not in \`PATH\`.
Nothing is compacted, so later rounds include [large snapshots](store.md#state-on-disk), which slow puts down.

Two stores without keys show the bounds. Both use this project's gRPC server. The *bare* one sends the messages and
waits for the syncs that three members need, with a fixed leader and no Raft. The *instant* one answers at once.

${table([['', 'raftwright', 'bare', 'instant', 'etcd', 'ratio to etcd', 'bare to etcd', 'target'], ...storeWorks.map(row)])}`;
  },
};
