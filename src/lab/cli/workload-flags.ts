/** Parses the flags that depend on the workload, and prints the statistics of its checker. */

import { UsageError } from '../../cli/exit-status.ts';
import { choiceFlag, type FlagValues, integerFlag, numberFlag } from '../../cli/flags.ts';
import type { Json } from '../../machine/json.ts';
import { findWorkload, workloads } from '../check/workloads/index.ts';
import { topologyNames } from '../check/workloads/topology.ts';
import {
  defaultWorkloadOptions,
  type WorkloadDefinition,
} from '../check/workloads/workload-definition.ts';
import type { Availability, HarnessOptions } from '../run/harness/harness-options.ts';

export const workloadFlagDefinitions = {
  workload: { type: 'string', short: 'w', default: 'lin-kv' },
  concurrency: { type: 'string' },
  availability: { type: 'string' },
  'consistency-models': { type: 'string' },
  'key-count': { type: 'string' },
  'max-txn-length': { type: 'string' },
  'max-writes-per-key': { type: 'string' },
  topology: { type: 'string' },
  'quiet-time': { type: 'string', default: '10' },
} as const;

type WorkloadFlags = Pick<
  HarnessOptions,
  | 'workload'
  | 'workloadOptions'
  | 'concurrency'
  | 'availability'
  | 'consistencyModels'
  | 'quietSeconds'
>;

/** @throws UsageError */
export function parseWorkloadFlags(
  values: FlagValues<typeof workloadFlagDefinitions>,
  nodeCount: number,
  workload: WorkloadDefinition = parseWorkload(values.workload),
): WorkloadFlags {
  const defaults = defaultWorkloadOptions;
  const count = (name: 'key-count' | 'max-txn-length' | 'max-writes-per-key', fallback: number) => {
    const text = values[name];
    return text === undefined ? fallback : integerFlag(name, text, 1, 1_000_000);
  };
  return {
    workload,
    workloadOptions: {
      keyCount: count('key-count', defaults.keyCount),
      maxTxnLength: count('max-txn-length', defaults.maxTxnLength),
      maxWritesPerKey: count('max-writes-per-key', defaults.maxWritesPerKey),
      topology: choiceFlag('topology', values.topology ?? defaults.topology, topologyNames),
    },
    concurrency: parseConcurrency(values.concurrency, workload, nodeCount),
    availability: parseAvailability(values.availability),
    consistencyModels: parseConsistencyModels(values['consistency-models'], workload),
    quietSeconds: numberFlag('quiet-time', values['quiet-time'], 0, 100_000),
  };
}

/**
 * Looks up a workload by name. Also accepts Elle's names for transactional workloads, such as `list-append`.
 *
 * @throws UsageError if the name is unknown
 */
export function parseWorkload(name: string): WorkloadDefinition {
  const normalized = name.toLowerCase();
  const workload = findWorkload(normalized) ?? findWorkload(`txn-${normalized}`);
  if (workload !== undefined) return workload;
  const known = workloads.map((it) => it.name).join(', ');
  throw new UsageError(`--workload must be one of ${known}, or a .ts or .js file: ${name}`);
}

/** Defaults to the smallest concurrency that the workload supports and that gives every node a client. */
function parseConcurrency(
  text: string | undefined,
  { name, concurrencyUnit }: WorkloadDefinition,
  nodeCount: number,
): number {
  const unit = concurrencyUnit(nodeCount);
  if (text === undefined) return unit * Math.ceil(nodeCount / unit);
  const match = /^([0-9]+)(n?)$/.exec(text);
  const concurrency = Number(match?.[1] ?? 0) * (match?.[2] === 'n' ? nodeCount : 1);
  if (concurrency > 0 && concurrency % unit === 0 && concurrency <= 100_000) return concurrency;
  if (unit === 1) {
    throw new UsageError(
      `--concurrency must be a number from 1 to 100000, or a multiple of the node count such as 2n: ${text}`,
    );
  }
  const nodesText = nodeCount === 1 ? '1 node' : `${nodeCount} nodes`;
  const what = unit === 2 * nodeCount ? `2n, which is ${unit} for ${nodesText}` : `${unit}`;
  throw new UsageError(
    `--concurrency must be a positive multiple of ${what}${name === 'lin-kv' ? '' : ` for ${name}`}: ${text}`,
  );
}

function parseAvailability(text: string | undefined): Availability | null {
  if (text === undefined) return null;
  if (text === 'total') return text;
  const share = Number(text);
  if (text.trim() !== '' && share >= 0 && share <= 1) return share;
  throw new UsageError(`--availability must be total, or a number from 0 to 1: ${text}`);
}

/** Parses --consistency-models. Throws a UsageError if the workload does not support one of the models. */
export function parseConsistencyModels(
  text: string | undefined,
  { name, consistencyModels: known }: WorkloadDefinition,
): readonly string[] {
  if (text === undefined) return [];
  const requested = text.split(',').map((model) => {
    const normalized = model.trim().replace(/^:/, '').toLowerCase();
    return known.find((it) => it.toLowerCase() === normalized) ?? model.trim();
  });
  const unknown = requested.find((model) => !known.includes(model));
  if (unknown === undefined) return [...new Set(requested)];
  const what =
    known.length === 0
      ? `${name} supports no consistency models`
      : `${name} supports ${known.join(', ')}`;
  throw new UsageError(`--consistency-models: unsupported model "${unknown}"; ${what}`);
}

/** The checker's statistics, wrapped into lines. Empty when there are none. */
export function formatStatistics(statistics: { readonly [name: string]: Json }): readonly string[] {
  const lines: string[] = [];
  for (const [name, value] of Object.entries(statistics)) {
    const item = `${name}: ${typeof value === 'string' ? value : JSON.stringify(value)}`;
    const longer = `${lines.at(-1)}; ${item}`;
    if (lines.length > 0 && longer.length <= 100) lines[lines.length - 1] = longer;
    else lines.push(item);
  }
  return lines;
}
