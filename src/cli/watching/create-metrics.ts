/** Sets up the samples of a node, and with `--metrics-port` its metrics and pages. */

import { basename, join } from 'node:path';
import { messageOf } from '../../common/message-of.ts';
import { Sampler } from '../../maelstrom/metrics/sampler.ts';
import type { MaelstromNode, NodeObserver } from '../../maelstrom/node.ts';
import { findLauncher } from '../../maelstrom/quirks/launcher.ts';
import { resultsByLsof, resultsByProc } from '../../maelstrom/quirks/results-directory.ts';
import type { WorkloadObserver } from '../../maelstrom/serve-workload.ts';
import type { WalObserver } from '../../observe/instruments/wal.ts';
import { samplesFolder } from '../../observe/samples/sample.ts';
import { realClock } from '../../replica/index.ts';
import { joinHooks } from '../join-hooks.ts';
import type { NodeFlags } from '../node-flags.ts';
import type { TestRun } from './node-site.ts';
import { SampleFile } from './sample-file.ts';

/** The observers to create a node with. */
export interface Watching {
  readonly node: NodeObserver;
  readonly workload: WorkloadObserver;
  readonly wal: WalObserver;
  /** Call this when the replica has started. Returns at once, and logs failures. */
  start(node: MaelstromNode): void;
}

export async function watchNode(flags: NodeFlags): Promise<Watching> {
  const { metricsPort, metricsSamples } = flags;
  if (metricsPort === null && metricsSamples === 'off') {
    return { node: {}, workload: {}, wal: {}, start: () => {} };
  }
  const site =
    metricsPort === null ? null : new (await import('./node-site.ts')).NodeSite(flags, metricsPort);
  const file = new SampleFile();
  const sampler = new Sampler({
    clock: realClock,
    startedMs: performance.timeOrigin,
    onSample(sample) {
      const line = `${JSON.stringify(sample)}\n`;
      file.append(line);
      site?.keepSample(sample.atMs, line);
    },
  });
  const start = async (node: MaelstromNode): Promise<void> => {
    node.onEnd(() => sampler.stop());
    const run = await findRun(node, metricsSamples);
    if (run.samples === null) file.discard();
    else file.open(run.samples, node);
    if (site !== null) await site.listen(node, run);
    else if (run.samples === null) sampler.stop();
  };
  return {
    node: joinHooks(sampler.node, site?.node ?? {}),
    workload: joinHooks(sampler.workload, site?.workload ?? {}),
    wal: site?.wal ?? {},
    start(node) {
      start(node).catch((error) => {
        file.discard();
        node.log(`no metrics: ${messageOf(error)}`);
      });
    },
  };
}

async function findRun(node: MaelstromNode, wish: NodeFlags['metricsSamples']): Promise<TestRun> {
  const { pid, kind } = findLauncher() ?? { pid: process.ppid, kind: null };
  const named = wish === 'off' ? null : wish;
  const results = kind === 'maelstrom' ? (resultsByProc(pid) ?? (await resultsByLsof(pid))) : null;
  if (results !== null) {
    const samples = wish === null ? join(results, samplesFolder) : named;
    return { launcherPid: pid, name: basename(results), samples };
  }
  if (kind === 'maelstrom' && wish === null) {
    node.log("no samples: Maelstrom's results were not found. Use --metrics-samples DIR");
  }
  return { launcherPid: pid, name: process.env['RAFTWRIGHT_RUN'] ?? '', samples: named };
}
