/**
 * Measures the fraction of servable requests that succeed, for each kind of fault.
 */

import { linKv } from '../../src/lab/check/workloads/lin-kv.ts';
import { type FaultKind, faultKinds } from '../../src/lab/model/faults/nemesis.ts';
import type { Latency } from '../../src/lab/model/network/latency.ts';
import type { HarnessResult } from '../../src/lab/run/harness/harness-options.ts';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, formatNumber, table } from './benchmark.ts';
import { runOnce } from './harness-run.ts';

interface Preset {
  readonly name: string;
  readonly nodeCount: number;
  readonly faults: readonly FaultKind[];
  readonly intervalSeconds: number;
  readonly rate: number;
  readonly latency: Latency;
  readonly seeds: readonly number[];
}

const timeLimitSeconds = 10;
const noLatency: Latency = { meanMs: 0, distribution: 'constant' };

/** The presets of maelstrom/run that have faults, and similar ones for three nodes, with more frequent faults. */
const presets: readonly Preset[] = [
  // These two seeds give every shape of partition that cuts off one of three nodes.
  { ...preset('partition3', 3, ['partition'], 3), seeds: [18, 20] },
  preset('partition5', 5, ['partition'], 3),
  preset('storm5', 5, ['partition'], 1),
  preset('kill3', 3, ['kill'], 2),
  preset('kill5', 5, ['kill'], 2),
  preset('pause3', 3, ['pause'], 2),
  preset('pause5', 5, ['pause'], 2),
  preset('chaos5', 5, faultKinds, 2),
  {
    ...preset('slow5', 5, ['partition'], 3),
    rate: 50,
    latency: { meanMs: 20, distribution: 'exponential' },
  },
];

function preset(
  name: string,
  nodeCount: number,
  faults: readonly FaultKind[],
  intervalSeconds: number,
): Preset {
  return { name, nodeCount, faults, intervalSeconds, rate: 100, latency: noLatency, seeds: [18] };
}

export const availability: Benchmark = {
  name: 'availability',
  title: 'Availability under faults',
  async measure(print) {
    const head = [
      'preset',
      'nodes',
      'faults',
      'verdict',
      'invoked',
      'answerable requests',
      'share answered',
      'longest outage',
      'messages per operation',
    ];
    const rows: string[][] = [];
    for (const each of presets) {
      const results: HarnessResult[] = [];
      for (const seed of each.seeds) {
        const result = await runPreset(each, seed);
        results.push(result);
        for (const line of describe(each, seed, result)) print(line);
        assertValidRun(each, seed, result);
      }
      rows.push(rowOf(each, results));
    }
    return `Real processes of \`bin/lin-kv\` get 100 operations per second for ${timeLimitSeconds} s. The first row has two runs. The last has 50
operations per second, and an exponential latency of 20 ms. The benchmark fails if a history is not linearizable.

A request is [answerable if an ideal protocol could serve it](testing/harness.md#servable-requests). That allows no
time for elections, so the share depends on the random fault schedule.

${table([head, ...rows])}`;
  },
};

function runPreset(
  { nodeCount, faults, intervalSeconds, rate, latency }: Preset,
  seed: number,
): Promise<HarnessResult> {
  return runOnce({
    workload: linKv,
    consistencyModels: [],
    bin: repositoryFile('bin/lin-kv'),
    args: (dataDirectory) => (faults.includes('kill') ? ['--data-dir', dataDirectory] : []),
    nodes: Array.from({ length: nodeCount }, (_, position) => `n${position}`),
    timeLimitSeconds,
    rate,
    latency,
    faults,
    nemesisIntervalSeconds: intervalSeconds,
    quietSeconds: 0,
    seed,
  });
}

/** @throws Error if the run violates safety, which makes its measurements meaningless */
function assertValidRun(
  { name }: Preset,
  seed: number,
  { verdict, reasons, bound }: HarnessResult,
) {
  const { answered } = bound.unattainable;
  const problems = verdict === 'invalid' ? [...reasons] : [];
  if (answered > 0)
    problems.push(
      `${answered} requests succeeded although no correct protocol could have served them`,
    );
  if (problems.length > 0) throw new Error(`${name}, seed ${seed}: ${problems.join('\n')}`);
}

/** Formats the result of a run, and the servable requests that failed. */
function describe({ name }: Preset, seed: number, { verdict, bound }: HarnessResult): string[] {
  const { attained, attainable, missed } = bound;
  return [
    `${name}, seed ${seed}: ${verdict}, ${attained} of ${attainable}`,
    ...missed.map(
      ({ node, fromMs, toMs, requests }) =>
        `  missed: ${requests} at ${node}, invoked from ${fromMs} to ${toMs} ms`,
    ),
  ];
}

function rowOf(
  { name, nodeCount, faults, intervalSeconds, latency }: Preset,
  results: readonly HarnessResult[],
): string[] {
  const sum = (of: (result: HarnessResult) => number): number =>
    results.reduce((total, result) => total + of(result), 0);
  const invoked = sum(({ statistics }) => statistics.all.invoked);
  const attainable = sum(({ bound }) => bound.attainable);
  const attained = sum(({ bound }) => bound.attained);
  const share = attained / attainable;
  const longestMs = Math.max(...results.map(({ statistics }) => statistics.longestWithoutOkMs));
  const servers = sum(({ statistics }) => statistics.messages.servers);
  const verdicts = new Set(results.map(({ verdict }) => verdict));
  return [
    name,
    String(nodeCount),
    `${faults.join(', ')} every ${intervalSeconds} s${latency.meanMs > 0 ? ', with latency' : ''}`,
    [...verdicts].join(', '),
    formatNumber(invoked),
    formatNumber(attainable),
    (Math.floor(1000 * share) / 1000).toFixed(3),
    `${formatNumber(longestMs)} ms`,
    formatNumber(servers / invoked, 1),
  ];
}
