/** Corrupts each kind of file in a running cluster in turn. The cluster must repair it without an operator. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { corruptionKinds, kindOf } from '../file-corruption.ts';
import { filesIn } from './corrupt-file.ts';
import { corruptAndWait } from './corruption.ts';
import { putOnce } from './gateway.ts';
import { reportsCorruption } from './member-logs.ts';
import { until } from './sleep.ts';
import { start, withFaults } from './small-cluster.ts';

const kinds = [
  'N.snapshot',
  'N.wal',
  'cluster.json',
  'lock',
  'members.json',
  'reserve/N-N',
  'state/N.table',
  'state/lock',
  'state/manifest',
  'store.json',
];

for (const corruptionKind of corruptionKinds) {
  test(`a running cluster repairs each kind of file after corruption of type "${corruptionKind}"`, (t) =>
    withFaults(1, async (context, recover) => {
      const { members, clock, injected } = context;
      /** Writes until a member has every kind of file. SSTables appear only with its first snapshot. */
      const fill = async (name: string): Promise<void> => {
        const hasAll = async (): Promise<boolean> => {
          await putOnce(members.endpointOf(name), 'key').catch(() => {});
          const present = filesIn(members.dataDirOf(name)).map(kindOf);
          return kinds.every((kind) => present.includes(kind));
        };
        await until(clock, hasAll, context.isStopped, 0);
      };
      await recover(start(context));
      for (const [at, kind] of kinds.entries()) {
        const name = members.names[(at + corruptionKinds.indexOf(corruptionKind)) % 3] ?? '';
        await recover(fill(name));
        const choose = (files: readonly string[]) =>
          [...files].sort().find((file) => kindOf(file) === kind);
        const logStart = members.logs.endOf(name);
        await recover(corruptAndWait(context, { name, corruptionKind, isStopped: false, choose }));
        const { text, fromMs, toMs } = injected[at] ?? assert.fail(`${name} has no ${kind}`);
        const reports = members.logs.linesOf(name, logStart).filter(reportsCorruption);
        for (const report of reports)
          assert.ok(report.includes(text.split(' ')[0] ?? ''), `${text}: ${report}`);
        t.diagnostic(`${((toMs - fromMs) / 1000).toFixed(1)} s: ${text}`);
      }
    }));
}
