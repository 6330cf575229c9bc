/** Registers a node's metrics, records them in files and, with `--metrics-port`, serves them and the pages over HTTP. */

import { basename, join } from 'node:path';
import { messageOf } from '../../common/message-of.ts';
import { version } from '../../common/version.ts';
import { registerWalMetrics } from '../../observe/instruments/wal.ts';
import { Registry } from '../../observe/metrics/registry.ts';
import { samplesFolder } from '../../observe/samples/sample.ts';
import { scrapesSuffix } from '../../observe/samples/scrape.ts';
import { realClock } from '../../replica/clock.ts';
import { joinHooks } from '../join-hooks.ts';
import { Sampler } from '../metrics/sampler.ts';
import { recordScrapes } from '../metrics/scrapes.ts';
import type { MaelstromNode } from '../node.ts';
import type { NodeFlags } from '../node-flags.ts';
import { registerNodeMetrics } from '../node-metrics.ts';
import type { Watchers } from '../observer.ts';
import { directoryOfProcess } from '../quirks/run-data.ts';
import type { TestRun } from '../quirks/test-run.ts';
import type { AnyWorkload } from '../workload.ts';
import type { SampledRun } from './node-site.ts';
import { SampleFile } from './sample-file.ts';

interface Options {
  readonly workload: AnyWorkload;
  readonly flags: NodeFlags;
  readonly run: TestRun;
}

/** The server and the files start with the replica, in the background. Their failures are logged. */
export async function startMetrics(node: MaelstromNode, options: Options): Promise<Watchers> {
  const { workload, flags } = options;
  const run = sampledRun(options.run, flags.metricsSamples);
  const registry = new Registry();
  const metrics = registerNodeMetrics(registry, workload, version, () => node.bufferedBytes);
  const site =
    flags.metricsPort === null
      ? null
      : new (await import('./node-site.ts')).NodeSite(registry, flags, flags.metricsPort);
  const samples = new SampleFile();
  const sampler = new Sampler({
    clock: realClock,
    startedMs: performance.timeOrigin,
    onSample(sample) {
      const line = `${JSON.stringify(sample)}\n`;
      samples.append(line);
      site?.recordSample(sample.atMs, line);
    },
  });
  const onStart = (): void => {
    node.onEnd(() => sampler.stop());
    if (run.samples === null) samples.discard();
    else {
      samples.open(run.samples, node);
      const scrapes = new SampleFile(scrapesSuffix);
      scrapes.open(run.samples, node);
      node.onEnd(recordScrapes(registry, node.nodeIds.length, (line) => scrapes.append(line)));
    }
    site?.listen(node, run).catch((error) => node.log(`metrics are disabled: ${messageOf(error)}`));
  };
  if (run.samples === null && flags.metricsSamples === null && options.run.launcher === 'maelstrom')
    node.log(
      "metric samples are not recorded: Maelstrom's results were not found. Use --metrics-samples DIR",
    );
  node.observe(joinHooks(sampler.node, metrics.node));
  const observer = joinHooks(sampler.workload, site?.observe(metrics.workload) ?? metrics.workload);
  const wal = flags.dataDir === null ? {} : registerWalMetrics(registry);
  return { observer: joinHooks(observer, { onStart }), wal };
}

function sampledRun(run: TestRun, flag: NodeFlags['metricsSamples']): SampledRun {
  const { results } = run;
  const directory = run.directory ?? directoryOfProcess(process.ppid, 'ports');
  const samplesDirectory = flag === 'off' ? null : flag;
  if (results !== null) {
    const samples = flag === null ? join(results, samplesFolder) : samplesDirectory;
    return { directory, name: basename(results), samples };
  }
  return { directory, name: process.env['RAFTWRIGHT_RUN'] ?? '', samples: samplesDirectory };
}
