/**
 * Writes the samples of a run as OpenMetrics 1.0 with timestamps, for `promtool tsdb create-blocks-from openmetrics`.
 * The format requires all points of a series together, in order.
 */

import { baseName } from '../../../observe/metrics/definition.ts';
import { labelPairs, sampleLine } from '../../../observe/metrics/exposition.ts';
import { canonicalNumber } from '../../../observe/metrics/openmetrics-format.ts';
import {
  bucketEndMs,
  type Durations,
  type NodeSample,
  type SamplesByNode,
} from '../../../observe/samples/sample.ts';
import type { Scrape } from '../../../observe/samples/scrape.ts';
import { type Reading, type SampleFamily, sampleFamilies } from './sample-families.ts';
import { scrapesAsOpenMetrics } from './scrapes-openmetrics.ts';

/** The `reason` of the synthetic sample that marks a process's exit. */
const exitReason = 'ended';

/** The `up` metric, which Prometheus would generate itself when scraping a live node. */
const up: SampleFamily = {
  name: 'up',
  type: 'gauge',
  labels: [],
  read: ({ reason }) => [[[], Number(reason !== exitReason)]],
};

/**
 * Yields a run's samples as chunks of OpenMetrics text. Each run gets its own `job` label, because the dashboard treats
 * a job as one cluster.
 */
export function* samplesAsOpenMetrics(
  samples: SamplesByNode,
  run: string,
  scrapesOf: (node: string) => readonly Scrape[] = () => [],
): Generator<string> {
  const nodes = [...samples].map(([node, nodeSamples]) => ({
    target: labelPairs(
      ['job', 'test_run', 'instance', 'node'],
      [`raftwright-${run}`, run, node, node],
    ),
    samples: withExitSamples(nodeSamples),
    scrapes: scrapesOf(node),
  }));
  for (const family of [up, ...sampleFamilies]) {
    const { name, type } = family;
    yield `# TYPE ${type === 'counter' ? baseName(name) : name} ${type}\n`;
    for (const node of nodes) yield* seriesOf(family, node.samples, node.target);
  }
  // Samples have only the main metrics, but they also show what happens between two scrapes.
  yield* scrapesAsOpenMetrics(nodes, new Set(sampleFamilies.map(({ name }) => name)));
  yield '# EOF\n';
}

/** Appends an exit sample for each process. Otherwise Prometheus would show a killed leader for five more minutes. */
function withExitSamples(samples: readonly NodeSample[]): NodeSample[] {
  return samples.flatMap((sample, position): NodeSample[] => {
    if (sample.startedMs === samples[position + 1]?.startedMs) return [sample];
    const end = {
      atMs: sample.atMs + 1,
      role: 'stopped',
      leader: null,
      reason: exitReason,
    } as const;
    return [sample, { ...sample, ...end, matchIndex: {} }];
  });
}

function* seriesOf(
  family: SampleFamily,
  samples: readonly NodeSample[],
  target: readonly string[],
): Generator<string> {
  /**
   * Formats a metric family's series. Each series gets a point at every sample time, even before it first appears, so
   * that Prometheus sees a counter's first increase.
   */
  function* formatSeries<Value>(
    read: (sample: NodeSample) => readonly Reading<Value>[],
    absent: Value,
    linesOf: (pairs: readonly string[], value: Value) => string[],
  ): Generator<string> {
    const keyOf = (labels: readonly string[]): string =>
      [...target, ...labelPairs(family.labels, labels)].join();
    const points = samples.map((sample) => ({
      seconds: (sample.atMs / 1000).toFixed(3),
      values: new Map(read(sample).map(([labels, value]) => [keyOf(labels), value])),
    }));
    for (const key of new Set(points.flatMap(({ values }) => [...values.keys()]))) {
      const lines = points.flatMap(({ seconds, values }) =>
        linesOf([key], values.get(key) ?? absent).map((line) => `${line} ${seconds}\n`),
      );
      yield lines.join('');
    }
  }
  if (family.type === 'histogram') {
    yield* formatSeries(family.read, { buckets: [], sumMs: 0 }, (pairs, durations) =>
      histogramLines(family.name, family.bounds, pairs, durations),
    );
  } else {
    // OpenMetrics has no staleness marker, so write NaN for a missing gauge, which also leaves a gap in graphs.
    const absent = family.type === 'counter' ? 0 : Number.NaN;
    yield* formatSeries(family.read, absent, (pairs, value) => [
      sampleLine(family.name, pairs, value),
    ]);
  }
}

function histogramLines(
  name: string,
  bounds: number,
  pairs: readonly string[],
  { buckets, sumMs }: Durations,
): string[] {
  const upTo = (last: number): number => buckets.slice(0, last + 1).reduce((a, b) => a + b, 0);
  const bucketLine = (bucket: number): string => {
    const bound = `le="${canonicalNumber(bucketEndMs(bucket) / 1000)}"`;
    return sampleLine(`${name}_bucket`, [...pairs, bound], upTo(bucket));
  };
  return [
    ...Array.from({ length: bounds }, (_, bucket) => bucketLine(bucket)),
    bucketLine(Infinity),
    sampleLine(`${name}_count`, pairs, upTo(Infinity)),
    sampleLine(`${name}_sum`, pairs, sumMs / 1000),
  ];
}
