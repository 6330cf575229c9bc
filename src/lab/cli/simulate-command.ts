/** `raftwright simulate`: runs clusters on virtual time and checks them. */

import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { exitStatus, orUsageError, UsageError } from '../../cli/exit-status.ts';
import { choiceFlag, integerFlag, numberFlag, parseFlags } from '../../cli/flags.ts';
import { FileSink, type TraceHeader, TraceWriter } from '../../observe/trace/index.ts';
import { noFaults } from '../simulate/raft/faults.ts';
import { drawPlan, maxNodes, type PlanChanges } from '../simulate/raft/plan.ts';
import { mergeChanges, PlanChangeError, parseChanges } from '../simulate/raft/plan-changes.ts';
import { runSeed, type SeedOptions, type SeedResult } from '../simulate/raft/run-seed.ts';
import { runPlan } from '../simulate/raft/simulate.ts';
import { soak } from '../simulate/raft/soak.ts';
import { simulationHeader } from '../simulate/raft/trace.ts';
import { allDetectors } from '../simulate/raft/violation.ts';
import { explainFailure } from '../simulate/shrinking/explain-failure.ts';
import type { RunPlan } from '../simulate/shrinking/shrink-plan.ts';
import { interruptible } from './interruptible.ts';
import { ensureResultsDirectory } from './results-directory.ts';
import { runRig } from './rigs.ts';
import { parseSeeds } from './seed-flags.ts';
import { runWithPages, writeSoakPages } from './simulation-pages.ts';
import { SimulationSummary } from './simulation-summary.ts';

export const simulateHelp: string = `Usage: raftwright simulate [--seed N | --seeds FROM..TO] [flags]

Runs a cluster of lin-kv nodes and its clients on virtual time, in one process, with random faults.
After every step it checks the invariants of the whole cluster. Then the faults stop: the cluster
must converge, and the history of the clients must be linearizable. The same seed gives the same
run on every machine.

      --seed N           one run; default: a random seed
      --seeds FROM..TO   many runs, on all cores; a single number N means 1..N
      --jobs N           parallel runs; default: the number of cores
      --nodes N          number of nodes, up to ${maxNodes}; default: derived from the seed
      --rate N           total operations per second; default: derived from the seed
      --time-limit S     simulated seconds of fault injection; default: derived from the seed
      --no-faults        run without faults
      --no-specification do not check each transition against the specification
      --net NAME         report only failures that this check finds; may be repeated: invariants,
                         specification, linearizability, machine, node, liveness
      --set NAME=VALUE   override a run parameter, such as faults.loss=0.1; may be repeated
      --max-failures N   stop after N failing seeds; default 10
      --no-pages         do not write report.html and diagram.html; see below
      --no-shrink        do not search for the shortest run with the same violation as the first
                         failing seed; see docs/testing/simulation-failures.md
      --trace FILE       write a trace of all events, for a single run: docs/testing/reports.md
      --json             print only the results, as one line of JSON; write no pages
      --store DIRECTORY  where failures and pages are written; default: store

In a clone of the repository, --identity, --library, and --store without a directory select
simulators that test raftwright itself. Each has its own --help.

A single run writes its pages to STORE/simulation/seed-N/: report.html, diagram.html, and
counterexample.html when the history is not linearizable. Many runs write
STORE/simulation/report.html, and the pages of the seeds that failed.

Exit status: 0 all valid, 1 a run was invalid, 2 a history check was inconclusive or the command
was interrupted before all seeds had run, 254 invalid flags.
`;

interface SimulateFlags {
  readonly from: number;
  readonly to: number;
  readonly jobs: number;
  readonly changes: PlanChanges;
  readonly options: SeedOptions;
  readonly maxFailures: number;
  readonly isShrinking: boolean;
  readonly isJson: boolean;
  readonly store: string;
  /** The path of the trace file, or null. Tracing requires a single seed. */
  readonly trace: string | null;
  readonly hasPages: boolean;
}

/**
 * Whether `--store` appears without a value, which selects the key-value store simulator. `--store DIRECTORY` only sets
 * the results directory.
 */
function isStoreSimulation(args: readonly string[]): boolean {
  return args.some((arg, at) => arg === '--store' && (args[at + 1]?.startsWith('-') ?? true));
}

export async function simulateCommand(args: readonly string[]): Promise<number> {
  if (args.includes('--identity')) return await runRig('simulate --identity', args);
  if (args.includes('--library')) return await runRig('simulate --library', args);
  if (isStoreSimulation(args)) return await runRig('simulate --store', args);
  const flags = parse(args);
  if (flags === null) {
    process.stdout.write(simulateHelp);
    return exitStatus.valid;
  }
  if (flags.hasPages) ensureResultsDirectory(flags.store);
  // Much of the CPU time is spent in the JIT compiler. With less inlining, code compiles faster and runs about as fast.
  setFlagsFromString('--max-inlined-bytecode-size-cumulative=300');
  // Make full garbage collections rare: each discards the machine code of functions that are not in use at that moment,
  // such as callbacks.
  setFlagsFromString('--heap-growing-percent=1000');
  const summary = new SimulationSummary(flags);
  if (flags.from === flags.to) summary.add(await runOne(flags));
  else {
    const onResult = (result: SeedResult): void => summary.add(result);
    // After SIGINT or SIGTERM, the simulations in progress finish, and no new ones start.
    await interruptible(
      () => {},
      (interrupt) => soak({ ...flags, onResult, interrupt }),
    );
  }
  const status = summary.finish();
  if (flags.hasPages && flags.from !== flags.to) await writeSoakPages(summary, flags, args);
  const [firstFailure] = summary.failures;
  if (flags.isShrinking && firstFailure !== undefined) await explain(firstFailure, flags);
  return status;
}

/** Runs one seed in this thread, where its events can be traced. */
async function runOne(flags: SimulateFlags): Promise<SeedResult> {
  const { from: seed, changes, options, trace, hasPages, store } = flags;
  const task = { seed, changes, options };
  const run = async (writer: TraceWriter | null): Promise<SeedResult> => {
    if (!hasPages) return runSeed(task, writer ? (event) => writer.write(event) : undefined);
    const { result, links } = await runWithPages(task, store, writer);
    for (const { label, href } of links) print(`${label}: ${join(store, 'simulation', href)}`);
    return result;
  };
  if (trace === null) return await run(null);
  return await withTraceWriter(trace, simulationHeader(drawPlan(seed, changes)), run);
}

/** Shrinks a failing run, and prints the shortest reproduction found. */
async function explain(
  { seed }: SeedResult,
  { changes, options, store }: SimulateFlags,
): Promise<void> {
  print(`\nShrinking seed ${seed}; this may take a minute.`);
  const run: RunPlan = (plan, more) => runPlan(plan, { ...options, ...more });
  const report = await explainFailure(drawPlan(seed, changes), run);
  const { command, script, trace, runs, scriptRuns } = report;
  print(
    `Shrinking took ${runs} simulation runs and ${scriptRuns} scenario script runs. To reproduce the shrunk failure:\n\n${command}\n`,
  );
  print(trace);
  if (script === null) return;
  const file = join(store, 'simulation', `seed-${seed}.txt`);
  writeFileSync(file, script);
  print(`raftwright scenario ${file}`);
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function parse(args: readonly string[]): SimulateFlags | null {
  const { values } = parseFlags({
    args: [...args],
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      seed: { type: 'string' },
      seeds: { type: 'string' },
      jobs: { type: 'string', default: String(availableParallelism()) },
      nodes: { type: 'string' },
      rate: { type: 'string' },
      'time-limit': { type: 'string' },
      'no-faults': { type: 'boolean', default: false },
      'no-specification': { type: 'boolean', default: false },
      net: { type: 'string', multiple: true },
      set: { type: 'string', multiple: true, default: [] },
      'max-failures': { type: 'string', default: '10' },
      'no-shrink': { type: 'boolean', default: false },
      'no-pages': { type: 'boolean', default: false },
      json: { type: 'boolean', default: false },
      store: { type: 'string', default: 'store' },
      trace: { type: 'string' },
    },
  });
  if (values.help) return null;
  const { nodes, rate } = values;
  const timeLimit = values['time-limit'];
  const seeds = parseSeeds(values.seed, values.seeds);
  return {
    ...seeds,
    jobs: integerFlag('jobs', values.jobs, 1, 256),
    maxFailures: integerFlag('max-failures', values['max-failures'], 1, 1_000_000),
    options: {
      hasSpecification: !values['no-specification'],
      nets: values.net?.map((name) => choiceFlag('net', name, allDetectors)) ?? allDetectors,
    },
    isShrinking: !values['no-shrink'] && !values.json,
    isJson: values.json,
    store: values.store,
    trace: parseTrace(values.trace, seeds),
    hasPages: !values['no-pages'] && !values.json,
    changes: mergeChanges(
      {
        ...(nodes === undefined ? {} : { nodes: integerFlag('nodes', nodes, 1, maxNodes) }),
        ...(rate === undefined ? {} : { rate: numberFlag('rate', rate, 1, 100_000) }),
        ...(timeLimit === undefined
          ? {}
          : { faultyMs: 1000 * numberFlag('time-limit', timeLimit, 0.1, 100_000) }),
        ...(values['no-faults'] ? { faults: noFaults } : {}),
      },
      parseSetFlags(values.set),
    ),
  };
}

function parseTrace(
  path: string | undefined,
  { from, to }: { readonly from: number; readonly to: number },
): string | null {
  if (path === undefined) return null;
  if (path === '') throw new UsageError('--trace requires a file path');
  if (from !== to) throw new UsageError('--trace needs a single run: use --seed');
  return path;
}

function parseSetFlags(texts: readonly string[]): PlanChanges {
  try {
    return parseChanges(texts);
  } catch (error) {
    if (!(error instanceof PlanChangeError)) throw error;
    throw new UsageError(`--set ${error.message}`);
  }
}

/**
 * Calls `run` with a writer for the trace file, and closes the file however `run` ends.
 *
 * @throws UsageError when the file cannot be opened or written
 */
export async function withTraceWriter<T>(
  path: string,
  header: TraceHeader,
  run: (writer: TraceWriter) => T | Promise<T>,
): Promise<T> {
  const file = orUsageError('cannot write the trace', () => new FileSink(path));
  const writer = new TraceWriter({
    write: (lines) => orUsageError(`cannot write the trace to ${path}`, () => file.write(lines)),
  });
  try {
    writer.writeHeader(header);
    return await run(writer);
  } finally {
    try {
      writer.flush();
    } finally {
      file.close();
    }
  }
}
