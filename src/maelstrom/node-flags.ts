/** The flags and environment variables of a node that serves a workload. */

import { writeSync } from 'node:fs';
import { exitStatus, UsageError } from '../cli/exit-status.ts';
import { choiceFlag, type FlagValues, integerFlag, parseFlags } from '../cli/flags.ts';
import { defaultTickMs } from '../replica/replica-options.ts';
import type { TraceConfig } from './watching/node-trace.ts';

export const flagsHelp: string = `A node keeps term, vote, log and snapshots in the temporary directory, without fsync. It recovers them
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
      --metrics-samples DIR record the node's state and metrics in DIR, every second or more often, for
                            \`raftwright report\`; off writes none. Default: node-metrics among the
                            results of Maelstrom or \`raftwright test\`, and otherwise off.
                            Also: the environment variable RAFTWRIGHT_METRICS_SAMPLES
      --metrics-targets DIR write DIR/raftwright-NODE.json with the node's address, for file_sd of
                            Prometheus. Use one DIR for each cluster. A restarted node replaces its
                            file. A node deletes it only when it exits by itself, so that Prometheus
                            reports a killed node as down.
                            Also: the environment variable RAFTWRIGHT_METRICS_TARGETS
      --request-timeout MS  answer every request within this time. Default: 950 for lin-kv, whose
                            clients wait 1000 ms in Maelstrom, or 10000 while a leader works on it;
                            4500 for all other workloads, whose clients wait 5000 ms
      --trace FILE          write a trace of the inputs and effects of the node's core. The node's
                            name goes before the extension: trace.jsonl becomes trace.n1.jsonl. Under
                            Maelstrom, a relative path is in the test's results directory. See
                            docs/testing/reports.md. Also: the environment variable RAFTWRIGHT_TRACE
      --trace-level LEVEL   full, the default; or roles: only role changes. Also: the environment
                            variable RAFTWRIGHT_TRACE_LEVEL
      --seed N              seed of the random election timeouts; default: random
      --snapshot-entries N  take a snapshot every N applied entries and keep the last N/10 entries
                            before it; followers that need older entries get the snapshot. Default
                            100000, which short runs do not reach; for tests with many snapshots, use 50

For experiments; see docs/learn/change-the-core.md. Give all nodes the same ones.

      --no-pre-vote         start an election without first asking whether it could be won
      --no-check-quorum     let a leader stay in office without contact with a quorum
      --no-relaying         do not route messages around broken links
      --election-timeout MS draw the timeout between MS and at most twice that, and never adapt it
      --stale-reads         answer reads from the node's own state. They are not linearizable
`;

/** The parts of Raft that a student can switch off. */
export interface Experiments {
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  readonly relaying: boolean;
  /** The fixed election timeout, or null for an adaptive one. */
  readonly electionTicks: number | null;
  readonly staleReads: boolean;
}

export interface NodeFlags {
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
  /** Null for a random one. */
  readonly seed: number | null;
  /** The number of entries between snapshots, or null for the default. */
  readonly snapshotEntries: number | null;
  readonly trace: TraceConfig | null;
  readonly experiments: Experiments;
}

export const flagOptions = {
  help: { type: 'boolean', short: 'h', default: false },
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
  'no-pre-vote': { type: 'boolean', default: false },
  'no-check-quorum': { type: 'boolean', default: false },
  'no-relaying': { type: 'boolean', default: false },
  'election-timeout': { type: 'string' },
  'stale-reads': { type: 'boolean', default: false },
} as const;

type Values = FlagValues<typeof flagOptions>;
type Env = { readonly [name: string]: string | undefined };

/** Like `parseNodeFlags`, but prints the help or a usage error, and exits. */
export function flagsOrExit(program: string, args: readonly string[], env: Env): NodeFlags {
  try {
    const flags = parseNodeFlags(args, env);
    if (flags !== null) return flags;
    // A `MaelstromNode` has redirected `process.stdout`.
    writeSync(1, `Usage: ${program} [flags]\n\n${flagsHelp}`);
    return process.exit(exitStatus.valid);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    writeSync(2, `${program}: ${error.message}\n`);
    return process.exit(exitStatus.usage);
  }
}

/**
 * Returns null for `--help`.
 *
 * @throws UsageError
 */
export function parseNodeFlags(args: readonly string[], env: Env): NodeFlags | null {
  const { values } = parseFlags({ args: [...args], options: flagOptions });
  if (values.help) return null;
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
    dataDir: dataDir === '' || isInMemory ? null : dataDir,
    isInMemory,
    leaseReads: values['lease-reads'],
    metricsPort: port === '' ? null : integerFlag('metrics-port', port, 0, 65_535),
    metricsSamples: samples === '' ? null : samples,
    metricsTargets: targets === '' ? null : targets,
    requestTimeoutMs:
      timeout === undefined ? null : integerFlag('request-timeout', timeout, 1, 3_600_000),
    seed: seed === undefined ? null : integerFlag('seed', seed, 0, 2 ** 32 - 1),
    snapshotEntries:
      entries === undefined ? null : integerFlag('snapshot-entries', entries, 1, 1_000_000_000),
    trace: parseTrace(values.trace, values['trace-level'], env),
    experiments: parseExperiments(values),
  };
}

function parseExperiments(values: Values): Experiments {
  const timeout = values['election-timeout'];
  const timeoutMs =
    timeout === undefined ? null : integerFlag('election-timeout', timeout, 20, 3_600_000);
  const conflict = (
    ['no-pre-vote', 'no-check-quorum', 'election-timeout', 'stale-reads'] as const
  ).find((name) => values[name]);
  if (values['lease-reads'] && conflict !== undefined) {
    const why =
      conflict === 'stale-reads'
        ? 'reads would ignore the lease'
        : 'a lease assumes that all nodes, also after a restart, keep the default rules for elections';
    throw new UsageError(`--lease-reads cannot be combined with --${conflict}: ${why}`);
  }
  return {
    preVote: !values['no-pre-vote'],
    checkQuorum: !values['no-check-quorum'],
    relaying: !values['no-relaying'],
    electionTicks: timeoutMs === null ? null : Math.ceil(timeoutMs / defaultTickMs),
    staleReads: values['stale-reads'],
  };
}

function parseTrace(
  flag: string | undefined,
  levelFlag: string | undefined,
  env: Env,
): TraceConfig | null {
  if (flag === '') throw new UsageError('--trace must name a file');
  const path = flag ?? env['RAFTWRIGHT_TRACE'] ?? '';
  const level = levelFlag ?? env['RAFTWRIGHT_TRACE_LEVEL'] ?? 'full';
  return path === '' ? null : { path, level: choiceFlag('trace-level', level, ['full', 'roles']) };
}
