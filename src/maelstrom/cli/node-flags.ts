/** Parses the flags of the Maelstrom node executables: `raft-node` (any workload) and `lin-kv` (one workload). */

import { randomInt } from 'node:crypto';
import { exitStatus, UsageError } from '../../cli/exit-status.ts';
import { choiceFlag, integerFlag, parseFlags } from '../../cli/flags.ts';
import { version } from '../../common/version.ts';
import { workloadNames as names } from '../workloads/index.ts';
import type { TraceConfig } from './node-trace.ts';

/** The name of the executable. `lin-kv` always runs the lin-kv state machine; `raft-node` needs `--machine`. */
export type NodeProgram = 'raft-node' | 'lin-kv';

const raftNodeHelp = `Usage: raft-node --machine NAME [flags]

A node for one of Maelstrom's workloads: reads requests from stdin, writes replies to stdout, and
replicates a state machine with Raft. It is normally started by Maelstrom or \`raftwright test\`.

      --machine NAME        the workload to serve; the same on all nodes. One of
                            ${names.slice(0, 5).join(', ')},
                            ${names.slice(5).join(', ')}
`;

const linKvHelp = `Usage: lin-kv [flags]

A node for Maelstrom's lin-kv workload: reads requests from stdin, writes replies to stdout, and
replicates with Raft. It is normally started by Maelstrom or \`raftwright test\`. It is short for
\`raft-node --machine lin-kv\`; raft-node also serves other workloads.

`;

const flagsHelp = `A node keeps term, vote, log and snapshots in the temporary directory, without fsync. It recovers them
when it is restarted within a run: a test of Maelstrom or \`raftwright test\`, or the run that the
environment variable RAFTWRIGHT_RUN names. Outside a run, it refuses init if it finds earlier writes.
A node that reads a terminal, a file or the output of printf starts empty, and keeps nothing.

      --data-dir DIR        store the Raft state in DIR/NODE, fsync every write, and never delete it.
                            Under \`raftwright test\` and Maelstrom, it is DIR/RUN/NODE,
                            so that runs do not mix.
                            Also: the environment variable RAFTWRIGHT_DATA_DIR
      --in-memory           keep the Raft state in memory only. A kill can lose acknowledged writes
      --lease-reads         let the leader answer reads under its lease, without asking the others.
                            Reads are linearizable only while the clock speeds of all nodes differ
                            by less than an eighth. Set it on all nodes or on none
      --metrics-port BASE   serve a live page, metrics and health over HTTP on 127.0.0.1. The port
                            is BASE + the node's position in the cluster, or any free port if that
                            one is taken or BASE is 0. The cluster's page is at /, the node's own
                            at /node, its state as JSON at /status, metrics at /metrics, health at
                            /livez, /readyz and /health.
                            Also: the environment variable RAFTWRIGHT_METRICS_PORT
      --metrics-samples DIR append samples of the main metrics to DIR/NODE.jsonl, twice a second, for
                            \`raftwright report\`; off writes none. Default: node-metrics among the
                            results of Maelstrom or \`raftwright test\`, and otherwise off.
                            Also: the environment variable RAFTWRIGHT_METRICS_SAMPLES
      --metrics-targets DIR write DIR/raftwright-NODE.json with the node's address, for file_sd of
                            Prometheus. Use one DIR for each cluster. A restarted node replaces its
                            file. A node deletes it only when it exits by itself, so that Prometheus
                            reports a killed node as down.
                            Also: the environment variable RAFTWRIGHT_METRICS_TARGETS
      --request-timeout MS  answer every request within this time. Default: 950 for lin-kv, whose
                            clients wait 1000 ms in Maelstrom, and up to 9000 as the latency grows;
                            4500 for all other workloads, whose clients wait 5000 ms
      --trace FILE          write a trace of the inputs and effects of the node's core. The node's
                            name goes before the extension: trace.jsonl becomes trace.n1.jsonl. See
                            docs/testing/reports.md. Also: the environment variable RAFTWRIGHT_TRACE
      --trace-level LEVEL   full, the default; or roles: only role changes. Also: the environment
                            variable RAFTWRIGHT_TRACE_LEVEL
      --seed N              seed of the random election timeouts; default: random
      --snapshot-entries N  take a snapshot every N applied entries and keep the last N/10 entries
                            before it; followers that need older entries get the snapshot. Default
                            100000, which short runs do not reach; for tests with many snapshots, use 50
      --version
`;

export interface NodeFlags {
  /** The name of the workload to serve. */
  readonly machine: string;
  /** The data directory, or null if none was specified. */
  readonly dataDir: string | null;
  readonly isInMemory: boolean;
  readonly leaseReads: boolean;
  readonly metricsPort: number | null;
  /** The directory to write metric samples to, `off` to write none, or null for the default. */
  readonly metricsSamples: string | null;
  /** The directory to write this node's Prometheus `file_sd` target file to, or null to write none. */
  readonly metricsTargets: string | null;
  /** The request timeout, or null for the default. */
  readonly requestTimeoutMs: number | null;
  readonly seed: number;
  /** The number of entries between snapshots, or null for the default. */
  readonly snapshotEntries: number | null;
  readonly trace: TraceConfig | null;
}

/** Calls `serve` with the parsed flags, or prints the help, the version or a usage error. */
export async function runWithFlags(
  program: NodeProgram,
  args: readonly string[],
  serve: (flags: NodeFlags) => Promise<void>,
): Promise<void> {
  try {
    const flags = parseNodeFlags(program, args, process.env);
    if (typeof flags === 'string') process.stdout.write(flags);
    else await serve(flags);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.stderr.write(`${program}: ${error.message}\n`);
    process.exitCode = exitStatus.usage;
  }
}

/**
 * Returns the flags, or the text to print for `--help` or `--version`.
 *
 * @throws UsageError
 */
export function parseNodeFlags(
  program: NodeProgram,
  args: readonly string[],
  env: { readonly [name: string]: string | undefined },
): NodeFlags | string {
  const { values } = parseFlags({
    args: [...args],
    options: {
      machine: { type: 'string' },
      help: { type: 'boolean', short: 'h', default: false },
      version: { type: 'boolean', default: false },
      'data-dir': { type: 'string' },
      'in-memory': { type: 'boolean', default: false },
      'lease-reads': { type: 'boolean', default: false },
      'metrics-port': { type: 'string' },
      'metrics-samples': { type: 'string' },
      'metrics-targets': { type: 'string' },
      'request-timeout': { type: 'string' },
      seed: { type: 'string' },
      'snapshot-entries': { type: 'string' },
      trace: { type: 'string' },
      'trace-level': { type: 'string' },
    },
  });
  if (values.help || values.version) {
    const help = program === 'raft-node' ? raftNodeHelp : linKvHelp;
    return values.help ? help + flagsHelp : `${program} of raftwright ${version}\n`;
  }
  const machine = machineOf(program, values.machine);
  const port = values['metrics-port'] ?? env['RAFTWRIGHT_METRICS_PORT'] ?? '';
  const targets = values['metrics-targets'] ?? env['RAFTWRIGHT_METRICS_TARGETS'] ?? '';
  if (values['metrics-targets'] === '')
    throw new UsageError('--metrics-targets must name a directory');
  if (targets !== '' && port === '')
    throw new UsageError('--metrics-targets requires --metrics-port');
  const samples = values['metrics-samples'] ?? env['RAFTWRIGHT_METRICS_SAMPLES'] ?? '';
  if (values['metrics-samples'] === '') {
    throw new UsageError('--metrics-samples must name a directory, or be off');
  }
  const { seed, 'request-timeout': timeout, 'snapshot-entries': entries } = values;
  const dataDir = values['data-dir'] ?? env['RAFTWRIGHT_DATA_DIR'] ?? '';
  if (values['data-dir'] === '') throw new UsageError('--data-dir must name a directory');
  const isInMemory = values['in-memory'];
  if (isInMemory && values['data-dir'] !== undefined) {
    throw new UsageError('--in-memory and --data-dir are mutually exclusive');
  }
  return {
    machine,
    dataDir: dataDir === '' || isInMemory ? null : dataDir,
    isInMemory,
    leaseReads: values['lease-reads'],
    metricsPort: port === '' ? null : integerFlag('metrics-port', port, 0, 65_535),
    metricsSamples: samples === '' ? null : samples,
    metricsTargets: targets === '' ? null : targets,
    requestTimeoutMs:
      timeout === undefined ? null : integerFlag('request-timeout', timeout, 1, 3_600_000),
    seed: seed === undefined ? randomInt(2 ** 32) : integerFlag('seed', seed, 0, 2 ** 32 - 1),
    snapshotEntries:
      entries === undefined ? null : integerFlag('snapshot-entries', entries, 1, 1_000_000_000),
    trace: parseTrace(values.trace, values['trace-level'], env),
  };
}

function machineOf(program: NodeProgram, machineFlag: string | undefined): string {
  if (program === 'lin-kv' && machineFlag !== undefined) {
    throw new UsageError('--machine is only supported by raft-node, not by lin-kv');
  }
  const name = program === 'lin-kv' ? program : machineFlag;
  if (name === undefined) throw new UsageError(`--machine is required: one of ${names.join(', ')}`);
  if (names.includes(name)) return name;
  throw new UsageError(`--machine must be one of ${names.join(', ')}; not ${JSON.stringify(name)}`);
}

function parseTrace(
  flag: string | undefined,
  levelFlag: string | undefined,
  env: { readonly [name: string]: string | undefined },
): TraceConfig | null {
  if (flag === '') throw new UsageError('--trace must name a file');
  const path = flag ?? env['RAFTWRIGHT_TRACE'] ?? '';
  const level = levelFlag ?? env['RAFTWRIGHT_TRACE_LEVEL'] ?? 'full';
  return path === '' ? null : { path, level: choiceFlag('trace-level', level, ['full', 'roles']) };
}
