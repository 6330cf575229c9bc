/**
 * Compares the store with etcd, where that is installed, and with a store without keys: three
 * members each, in turns.
 */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Benchmark, figure, median, table } from './benchmark.ts';
import { ownStore, StoreCluster } from './store-cluster.ts';
import { compact, roundMs, type StoreWork, storeWorks } from './store-works.ts';

const rounds = 3;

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
    const { stdout } = spawnSync(etcd, ['--version'], { encoding: 'utf8' });
    const etcdVersion = /etcd Version: (\S+)/.exec(stdout ?? '')?.[1];
    const hasEtcd = etcdVersion !== undefined;
    const programs = {
      own: ownStore,
      bare: emptyStore,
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
            await compact(cluster);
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
    const others = Object.keys(programs).filter((name) => name !== 'own');
    const row = (work: StoreWork): string[] => {
      const of = (name: string): number => median(figures[name]?.get(work) ?? []);
      const shown = (value: number): string =>
        work.isTime ? `${figure(value, 2)} ms` : figure(value);
      const beside = (name: string): string[] => [shown(of(name)), figure(of('own') / of(name), 2)];
      return [work.name, shown(of('own')), ...others.flatMap(beside)];
    };
    const head = ['', 'raftwright', ...others.flatMap((name) => [name, `raftwright ÷ ${name}`])];
    return `Three members run on one machine, and sync each write to disk. 64 clients share 16 connections to all members. Figures
are medians of ${rounds} rounds of ${roundMs / 1000} s, after one round to warm up. The stores take turns, and are compacted after each turn.

- A *watched transaction* updates an object as Kubernetes does: it compares the key's revision and puts 4 KiB. A watcher
  at each member gets each change with the previous value.
- Puts and gets have values of 256 bytes. Gets are linearizable.
- The bound is a *bare* store without keys, on this project's gRPC server. It sends the messages and waits for the syncs
  that three members need, with a fixed leader and no Raft.
- The peer is etcd${hasEtcd ? ` ${etcdVersion}` : ', which was not installed'}. Put it into \`PATH\`, or its path into \`ETCD\`.

${table([head, ...storeWorks.map(row)])}`;
  },
};
