/** Computes the curves of a cluster's metrics over time. */

import {
  bucketEndMs,
  type Durations,
  type NodeSample,
  type SamplesByNode,
  sampleIntervalMs,
} from '../../samples/sample.ts';
import type { Unit } from '../format.ts';
import { outcomeOfReply, outcomeStyles } from '../outcomes.ts';
import { quantileOf } from '../quantile.ts';
import { type Curve, type Span, seriesColour } from '../timeline.ts';
import { stepsOf } from './steps.ts';

export interface Graphs {
  /** The time spans of the graphs. Each curve has one value per span. */
  readonly stretches: readonly Span[];
  /** Graphs of client requests, as the nodes measured them. The HTML report plots the client history instead. */
  readonly ofClients: readonly Graph[];
  readonly ofNodes: readonly Graph[];
}

export interface Graph {
  readonly title: string;
  readonly unit: Unit;
  readonly curves: readonly Curve[];
}

export const noGraphs: Graphs = { stretches: [], ofClients: [], ofNodes: [] };

const maxSpans = 300;

/** Two consecutive samples of one process. */
type Pair = readonly [before: NodeSample, after: NodeSample];

type Read = (sample: NodeSample) => number;

/**
 * Computes the plotted value for one time span. `pairs` holds each pair of consecutive samples whose first sample lies
 * in the span, and is never empty.
 */
type Measure = (pairs: readonly Pair[], step: number) => number | null;

export function graphsOf(samples: SamplesByNode, zeroMs: number, shown: Span): Graphs {
  const intervals = (shown.toMs - shown.fromMs) / sampleIntervalMs;
  const { spans, stepOf } = stepsOf(zeroMs, shown, Math.ceil(intervals / maxSpans) || 1);
  const byNode = [...samples.values()].map((nodeData) => {
    const pairs = spans.map((): Pair[] => []);
    for (const pair of pairsOf(nodeData)) pairs[stepOf(pair[0].atMs)]?.push(pair);
    return pairs;
  });
  const allPairs = spans.map((_, step) => byNode.flatMap((nodeData) => nodeData[step] ?? []));
  const clusterCurve = (name: string, colour: string, measure: Measure): Curve => ({
    name,
    colour,
    values: valuesOf(allPairs, measure),
  });
  const perNodeGraph = (title: string, unit: Unit, measure: Measure): Graph => ({
    title,
    unit,
    curves: [...samples.keys()].map((name, node) => ({
      name,
      colour: seriesColour(node),
      values: valuesOf(byNode[node] ?? [], measure),
    })),
  });
  const latency = (title: string, read: (sample: NodeSample) => readonly Durations[]): Graph => ({
    title,
    unit: 'seconds',
    curves: [
      clusterCurve('p99', 'candidate', quantile(read, 0.99)),
      clusterCurve('median', 'accent', quantile(read, 0.5)),
    ],
  });
  const changes = (...reasons: string[]): Measure =>
    increase((it) => reasons.reduce((sum, reason) => sum + (it.roleChanges[reason] ?? 0), 0));
  const elections = [
    clusterCurve('pre-votes started', 'pre-candidate', changes('electionTimeout')),
    clusterCurve('elections started', 'candidate', changes('preVoteWon', 'preVoteSkipped')),
    clusterCurve('elections won', 'leader', changes('electionWon')),
  ];
  const replies = Object.entries(outcomeStyles).map(([outcome, { name, colour }]) => {
    const measure = rate((sample) => countReplies(sample, outcome));
    return clusterCurve(name, colour, (_, step) =>
      sumOf(byNode, (nodeData) => measure(nodeData[step] ?? [])),
    );
  });
  const commitIndex = first((it) => it.commitIndex);
  const lag: Measure = (pairs, step) =>
    Math.max(...byNode.map((nodeData) => commitIndex(nodeData[step] ?? []))) - commitIndex(pairs);
  return {
    stretches: spans,
    ofClients: [
      { title: 'Replies to clients', unit: 'perSecond', curves: replies },
      latency('Request latency', (it) => Object.values(it.requests)),
    ],
    ofNodes: [
      perNodeGraph('Commit index', 'count', commitIndex),
      perNodeGraph('Lag: entries behind the highest commit index', 'count', lag),
      { title: 'Elections', unit: 'count', curves: elections },
      perNodeGraph(
        'Messages to other nodes',
        'perSecond',
        rate((it) => it.lines),
      ),
      latency('Commit latency', (it) => [it.commits]),
      perNodeGraph(
        'CPU usage (% of one core)',
        'percent',
        rate((it) => 100 * it.processorSeconds),
      ),
      perNodeGraph(
        'Resident memory',
        'bytes',
        first((it) => it.residentBytes),
      ),
    ],
  };
}

/** The time over which `replyRateAt` averages. */
const replyRateWindowMs = 3000;

/** The cluster's replies per second just before a moment, with any outcome. Null if no samples cover that time. */
export function replyRateAt(
  { stretches, ofClients: [replies] }: Graphs,
  atMs: number,
): number | null {
  const rates = stretches.flatMap(({ fromMs, toMs }, step) => {
    const values = replies?.curves.flatMap((curve) => curve.values[step] ?? []) ?? [];
    const isRecent = toMs > atMs - replyRateWindowMs && fromMs < atMs;
    return isRecent && values.length > 0 ? sumOf(values, (value) => value) : [];
  });
  return rates.length === 0 ? null : sumOf(rates, (value) => value) / rates.length;
}

/** The number of requests that a process has answered with this outcome. */
export function countReplies({ requests }: NodeSample, outcome: string): number {
  return sumOf(Object.entries(requests), ([type, { codes }]) =>
    sumOf(Object.entries(codes), ([code, count]) =>
      outcomeOfReply(type, code) === outcome ? count : 0,
    ),
  );
}

function pairsOf(samples: readonly NodeSample[]): Pair[] {
  return samples.flatMap((before, position): Pair[] => {
    const after = samples[position + 1];
    return after?.startedMs === before.startedMs ? [[before, after]] : [];
  });
}

/** Computes one value per time span. Non-integers are rounded to four digits to keep the HTML report small. */
function valuesOf(pairsByStep: readonly (readonly Pair[])[], measure: Measure): (number | null)[] {
  return pairsByStep.map((pairs, step) => {
    const value = pairs.length === 0 ? null : measure(pairs, step);
    return value === null || Number.isInteger(value) ? value : Number(value.toPrecision(4));
  });
}

/** A gauge's value at the beginning of the time span. */
function first(read: Read): (pairs: readonly Pair[]) => number {
  return ([pair]) => (pair === undefined ? 0 : read(pair[0]));
}

function increase(read: Read): (pairs: readonly Pair[]) => number {
  return (pairs) => sumOf(pairs, ([before, after]) => read(after) - read(before));
}

/** Returns a function that computes the per-second rate of one node's counter. */
function rate(read: Read): (pairs: readonly Pair[]) => number {
  const elapsedMs = increase(({ atMs }) => atMs);
  // Put a lower bound on the elapsed time. Samples taken at role changes can be only milliseconds apart, which would
  // give a meaningless rate.
  return (pairs) =>
    (1000 * increase(read)(pairs)) / Math.max(sampleIntervalMs / 2, elapsedMs(pairs));
}

/** Measures a latency quantile, in seconds. */
function quantile(read: (sample: NodeSample) => readonly Durations[], fraction: number): Measure {
  return (pairs) => {
    const counts: number[] = [];
    const add = (sample: NodeSample, sign: number): void => {
      for (const { buckets } of read(sample)) {
        for (const [at, count] of buckets.entries()) counts[at] = (counts[at] ?? 0) + sign * count;
      }
    };
    for (const [before, after] of pairs) {
      add(after, 1);
      add(before, -1);
    }
    const upTo = (bucket: number): number => sumOf(counts.slice(0, bucket + 1), (count) => count);
    return quantileOf(
      counts.map((_, bucket) => [bucketEndMs(bucket) / 1000, upTo(bucket)]),
      fraction,
    );
  };
}

function sumOf<Item>(items: readonly Item[], read: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + read(item), 0);
}
