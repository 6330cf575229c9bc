/** Sets up periodic metric sampling for a node and, with `--metrics-port`, its HTTP server for metrics and pages. */

import { basename, join } from 'node:path';
import { messageOf } from '../../../common/message-of.ts';
import type { WalObserver } from '../../../observe/instruments/wal.ts';
import { samplesFolder } from '../../../observe/samples/sample.ts';
import { realClock } from '../../../replica/index.ts';
import { Sampler } from '../../metrics/sampler.ts';
import type { MaelstromNode, NodeObserver } from '../../node.ts';
import type { WorkloadObserver } from '../../observer.ts';
import { directoryOfProcess } from '../../quirks/run-data.ts';
import type { TestRun } from '../../quirks/test-run.ts';
import type { AnyWorkload } from '../../workload.ts';
import { joinHooks } from '../join-hooks.ts';
import type { NodeFlags } from '../node-flags.ts';
import type { SampledRun } from './node-site.ts';
import { SampleFile } from './sample-file.ts';

/** The observers that collect metrics from a node's message loop, workload and WAL. */
export interface Metrics {
  readonly node: NodeObserver;
  readonly workload: WorkloadObserver;
  readonly wal: WalObserver;
  /**
   * Starts the HTTP server and opens the sample file, in the background. Call it after the replica has started.
   * Failures are logged.
   */
  serve(node: MaelstromNode): void;
}

export async function createMetrics(
  flags: NodeFlags,
  workload: AnyWorkload,
  testRun: TestRun,
): Promise<Metrics> {
  const { metricsPort, metricsSamples } = flags;
  if (metricsPort === null && metricsSamples === 'off') {
    return { node: {}, workload: {}, wal: {}, serve: () => {} };
  }
  const site =
    metricsPort === null
      ? null
      : new (await import('./node-site.ts')).NodeSite(workload, flags, metricsPort);
  const file = new SampleFile();
  const sampler = new Sampler({
    clock: realClock,
    startedMs: performance.timeOrigin,
    onSample(sample) {
      const line = `${JSON.stringify(sample)}\n`;
      file.append(line);
      site?.recordSample(sample.atMs, line);
    },
  });
  const serve = async (node: MaelstromNode): Promise<void> => {
    node.onEnd(() => sampler.stop());
    const run = sampledRun(node, testRun, metricsSamples);
    if (run.samples === null) file.discard();
    else file.open(run.samples, node);
    if (site !== null) await site.listen(node, run);
    else if (run.samples === null) sampler.stop();
  };
  return {
    node: joinHooks(sampler.node, site?.node ?? {}),
    workload: joinHooks(sampler.workload, site?.workload ?? {}),
    wal: site?.wal ?? {},
    serve(node) {
      serve(node).catch((error) => {
        file.discard();
        node.log(`metrics are disabled: ${messageOf(error)}`);
      });
    },
  };
}

function sampledRun(
  node: MaelstromNode,
  run: TestRun,
  flag: NodeFlags['metricsSamples'],
): SampledRun {
  const { launcher, results } = run;
  const directory = run.directory ?? directoryOfProcess(process.ppid, 'ports');
  const samplesDirectory = flag === 'off' ? null : flag;
  if (results !== null) {
    const samples = flag === null ? join(results, samplesFolder) : samplesDirectory;
    return { directory, name: basename(results), samples };
  }
  if (launcher === 'maelstrom' && flag === null) {
    node.log(
      "metric samples are not recorded: Maelstrom's results were not found. Use --metrics-samples DIR",
    );
  }
  return { directory, name: process.env['RAFTWRIGHT_RUN'] ?? '', samples: samplesDirectory };
}
