/**
 * `raftwright test`: runs the harness. It takes the flags of `maelstrom test`, so that the same
 * command line works with both.
 */

import { randomInt } from 'node:crypto';
import { accessSync, constants, realpathSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { exitStatus, orUsageError, UsageError } from '../../cli/exit-status.ts';
import { choiceFlag, integerFlag, numberFlag, parseFlags } from '../../cli/flags.ts';
import { print } from '../../cli/print.ts';
import { shellQuote } from '../../common/shell-quote.ts';
import { importWorkload, isModulePath } from '../../maelstrom/workload-module.ts';
import { FileSink } from '../../observe/trace/index.ts';
import { workloads } from '../check/workloads/index.ts';
import { topologyNames } from '../check/workloads/topology.ts';
import type { WorkloadDefinition } from '../check/workloads/workload-definition.ts';
import { type FaultKind, faultKinds } from '../model/faults/nemesis.ts';
import { latencyDistributions } from '../model/network/latency.ts';
import { customDefinition } from '../run/custom/definition.ts';
import { AbortedRun, runHarness } from '../run/harness/harness.ts';
import type { HarnessOptions } from '../run/harness/harness-options.ts';
import { maxDrawnNodes } from '../show/runs/traced-cluster.ts';
import { findProgram, splitCommandLine } from './find-program.ts';
import { interruptible } from './interruptible.ts';
import { ensureResultsDirectory } from './results-directory.ts';
import { runRig } from './rigs.ts';
import { describeRun, printResult, reportAbortedRun } from './test-summary.ts';
import { parseWorkloadFlags, workloadFlagDefinitions } from './workload-flags.ts';

export const testHelp: string = `Usage: raftwright test --bin FILE [flags] [-- ARGUMENTS OF THE NODE PROGRAM]

Runs a cluster of node programs on a simulated network, as Maelstrom does, and checks the replies to
its clients against the guarantees of the workload; for lin-kv, linearizability. Results go to
store/<workload>/<time>/, and store/latest links to them. docs/testing/harness.md says what is checked for
each workload.

  -w, --workload NAME         one of these; default lin-kv
${workloadList()}
  -w, --workload FILE         a .ts or .js module with your own: docs/maelstrom/machines.md
      --bin FILE              the node program: a path, or a name in PATH
      --node-count N          number of nodes, named n0 … n<N-1>; default: n1 … n5
      --nodes NAMES           names of the nodes, separated by commas
      --time-limit SECONDS    how long clients send requests; default 60
      --rate N                operations per second, all clients together; default 5
      --concurrency N         number of clients; 4n means 4 for each node. For lin-kv it must be a
                              multiple of 2n; default 2n. Otherwise any number; default n
      --latency MS            mean latency between servers; default 0
      --latency-dist NAME     constant (the default), uniform or exponential
      --message-cost MS       extra CPU time per message. About 0.25 matches Maelstrom;
                              default 0
      --nemesis FAULTS        any of these, separated by commas; each starts and ends independently:
                                partition  messages between some nodes are lost
                                kill       SIGKILL; later the node is restarted, with a new init
                                pause      SIGSTOP; later SIGCONT
      --nemesis-interval S    average seconds from the start of a fault to its end, and from its
                              end to the next start; default 10
      --isolate-leader        force a failover before those faults: isolate the leader until another
                              node is elected. Needs three nodes or more, and a node program that
                              uses the message format of the course or of Maelstrom's tutorial,
                              or traces its roles as lin-kv does
      --play                  inject faults and send requests yourself, from a page on 127.0.0.1. For
                              lin-kv. --time-limit then defaults to 1800. See docs/learn/play.md
      --quiet-time S          seconds from the end of all faults to the final reads, for workloads
                              with final reads; default 10
      --availability SHARE    fraction of operations that must succeed, 0 to 1, or "total" for all
      --consistency-models NAMES  also check these models: linearizable for sets and counters;
                              linearizable,contiguous-offsets for kafka
      --topology NAME         the topology sent to broadcast nodes: ${topologyNames.join(', ')};
                              default grid
      --key-count N, --max-txn-length N, --max-writes-per-key N
                              for transactions: keys in use at a time, default 10; maximum
                              micro-operations in a transaction, default 4; writes to a key before a
                              new key replaces it, default 16
      --trace FILE            write a trace of all events, also those inside the nodes if the node
                              program supports it: docs/testing/reports.md. With --test-count, the trace is
                              of the last run
      --log-stderr            show what nodes write to stderr
      --log-net-send          show messages as they are sent
      --log-net-recv          show messages as they are received
      --test-count N          number of runs; stops at the first that is not valid; default 1
      --seed N                seed of the random load, faults and latency; default: random
      --store DIRECTORY       default: store

In a clone of the repository, -w store tests raftwright's own store instead. It has its own --help.

Flags of Maelstrom that the workload does not use are accepted and ignored. As under Maelstrom, a
positional argument is passed to the node program, as if it came after --.

Exit status: 0 valid, 1 invalid, 2 unknown, 254 usage error, 255 a node or the harness failed.
`;

/** Formats the workload names as indented, wrapped lines for the help text. */
function workloadList(): string {
  const indent = ' '.repeat(30);
  const lines = [''];
  for (const { name } of workloads) {
    const last = lines.at(-1) ?? '';
    const longer = last === '' ? name : `${last}, ${name}`;
    if (longer.length <= 68) lines[lines.length - 1] = longer;
    else lines.push(name);
  }
  return lines.map((line) => indent + line).join('\n');
}

/** Whether the arguments select `-w store`, which tests the networked store instead of a Maelstrom node program. */
const isStoreTest = (args: readonly string[]): boolean =>
  args.some(
    (arg, at) =>
      /^(-w|--workload)=?store$/.test(arg) ||
      (/^(-w|--workload)$/.test(arg) && args[at + 1] === 'store'),
  );

export async function testCommand(args: readonly string[]): Promise<number> {
  if (isStoreTest(args)) return runRig('test -w store', args);
  const { options, testCount, isHelp } = parseTestFlags(
    args,
    print,
    await loadCustomWorkload(args),
  );
  if (isHelp) {
    process.stdout.write(testHelp);
    return exitStatus.valid;
  }
  if (options.play === true) checkPlayFlags(options, testCount);
  if (options.trace !== null) requireWritable(options.trace);
  ensureResultsDirectory(options.store);
  for (let run = 0; ; run++) {
    const status = await runOnce({ ...options, seed: options.seed + run });
    if (status !== exitStatus.valid || run + 1 === testCount) return status;
  }
}

/** Returns undefined unless `--workload` names a file. */
async function loadCustomWorkload(
  args: readonly string[],
): Promise<WorkloadDefinition | undefined> {
  const { workload: path } = parseOwnFlags(ownArgsOf(args)).values;
  if (!isModulePath(path)) return undefined;
  const custom = await importWorkload(resolve(path));
  if (typeof custom.generate !== 'function')
    throw new UsageError(`the workload in ${path} has no function "generate", which a test needs`);
  return customDefinition(custom);
}

const ownArgsOf = (args: readonly string[]): readonly string[] =>
  args.includes('--') ? args.slice(0, args.indexOf('--')) : args;

function checkPlayFlags(
  { workload, faults, isolateLeader, nodes }: HarnessOptions,
  testCount: number,
): void {
  if (workload.name !== 'lin-kv') throw new UsageError('--play supports only the workload lin-kv');
  if (faults.length > 0 || isolateLeader === true) {
    throw new UsageError(
      '--play cannot be combined with --nemesis or --isolate-leader: you inject the faults',
    );
  }
  if (testCount > 1) throw new UsageError('--play cannot be combined with --test-count');
  if (nodes.length > maxDrawnNodes)
    throw new UsageError(`--play supports at most ${maxDrawnNodes} nodes`);
}

async function runOnce(options: HarnessOptions): Promise<number> {
  return interruptible(print, async (interrupt) => {
    print(describeRun(options));
    try {
      const result = await runHarness({ ...options, interrupt });
      printResult(result, options);
      return exitStatus[result.verdict];
    } catch (error) {
      if (!(error instanceof AbortedRun)) throw error;
      print(`\nThe run was aborted: ${error.message}`);
      reportAbortedRun(error.directory);
      return exitStatus.crashed;
    }
  });
}

const flagDefinitions = {
  help: { type: 'boolean', short: 'h', default: false },
  ...workloadFlagDefinitions,
  bin: { type: 'string' },
  'node-count': { type: 'string' },
  nodes: { type: 'string' },
  'time-limit': { type: 'string' },
  rate: { type: 'string', default: '5' },
  latency: { type: 'string', default: '0' },
  'latency-dist': { type: 'string', default: 'constant' },
  'message-cost': { type: 'string', default: '0' },
  nemesis: { type: 'string', default: '' },
  'nemesis-interval': { type: 'string', default: '10' },
  'isolate-leader': { type: 'boolean', default: false },
  play: { type: 'boolean', default: false },
  trace: { type: 'string' },
  'log-stderr': { type: 'boolean', default: false },
  'log-net-send': { type: 'boolean', default: false },
  'log-net-recv': { type: 'boolean', default: false },
  'test-count': { type: 'string', default: '1' },
  seed: { type: 'string' },
  store: { type: 'string', default: 'store' },
} as const;

/** @throws UsageError */
export function parseTestFlags(
  args: readonly string[],
  print: (line: string) => void,
  custom?: WorkloadDefinition,
): { options: HarnessOptions; testCount: number; isHelp: boolean } {
  const ownArgs = ownArgsOf(args);
  const { values, positionals } = parseOwnFlags(ownArgs);
  if (positionals.length > 0) {
    const words = positionals.join(' ');
    print(
      `these arguments do not begin with "--", so they are passed to the node program: ${words}`,
    );
  }
  const nodes = parseNodes(values['node-count'], values.nodes);
  if (values['isolate-leader'] && nodes.length < 3) {
    throw new UsageError(
      '--isolate-leader needs at least 3 nodes, so that the others have a quorum',
    );
  }
  return {
    isHelp: values.help,
    testCount: integerFlag('test-count', values['test-count'], 1, 1_000_000),
    options: {
      ...parseWorkloadFlags(values, nodes.length, custom),
      bin: values.help ? '' : parseBin(values.bin),
      args: [...positionals, ...args.slice(ownArgs.length + 1)],
      nodes,
      timeLimitSeconds: numberFlag(
        'time-limit',
        values['time-limit'] ?? (values.play ? '1800' : '60'),
        0.1,
        1_000_000,
      ),
      rate: numberFlag('rate', values.rate, 0, 1_000_000),
      latency: {
        meanMs: numberFlag('latency', values.latency, 0, 1_000_000),
        distribution: choiceFlag('latency-dist', values['latency-dist'], latencyDistributions),
      },
      messageCostMs: numberFlag('message-cost', values['message-cost'], 0, 10),
      faults: parseFaults(values.nemesis),
      isolateLeader: values['isolate-leader'],
      play: values.play,
      nemesisIntervalSeconds: numberFlag(
        'nemesis-interval',
        values['nemesis-interval'],
        0.001,
        1_000_000,
      ),
      seed: values.seed === undefined ? randomInt(2 ** 31) : parseSeed(values.seed),
      store: values.store,
      trace: values.trace ?? null,
      logStderr: values['log-stderr'],
      logNetSend: values['log-net-send'],
      logNetRecv: values['log-net-recv'],
      print,
    },
  };
}

function parseOwnFlags(args: readonly string[]) {
  try {
    return parseFlags({ args: [...args], options: flagDefinitions, allowPositionals: true });
  } catch (error) {
    if (!(error instanceof UsageError) || !error.message.startsWith('Unknown')) throw error;
    throw new UsageError(
      `${error.message}. Flags of the node program come last, after "--", as in: --bin bin/lin-kv -- --metrics-port 9500`,
    );
  }
}

/** Fails before the run, not after it, when the trace file cannot be written. */
function requireWritable(path: string): void {
  orUsageError('cannot write the --trace file', () => new FileSink(path).close());
}

function parseSeed(text: string): number {
  return integerFlag('seed', text, 0, 2 ** 32 - 1);
}

/** Matches invalid node names: client and service names, and names with a slash, which cannot name a log file. */
const reservedNodeNames = /^(c\d+|lin-kv|seq-kv|lww-kv|lin-tso)$|\//;

/** Returns the node names. As in Maelstrom, --node-count gives n0, n1, …, and the default is n1 … n5. */
function parseNodes(count: string | undefined, names: string | undefined): string[] {
  if (count !== undefined) {
    const size = integerFlag('node-count', count, 1, 1000);
    return Array.from({ length: size }, (_, position) => `n${position}`);
  }
  if (names === undefined) return ['n1', 'n2', 'n3', 'n4', 'n5'];
  const nodes = names.split(',').map((name) => name.trim());
  if (nodes.includes('') || new Set(nodes).size !== nodes.length) {
    throw new UsageError(`--nodes must be distinct names, separated by commas: ${names}`);
  }
  const invalidName = nodes.find((name) => reservedNodeNames.test(name));
  if (invalidName !== undefined) {
    throw new UsageError(
      `--nodes: a node name must not contain "/" or be the name of a client or service: ${invalidName}`,
    );
  }
  return nodes;
}

function parseBin(bin: string | undefined): string {
  if (bin === undefined) throw new UsageError('--bin is required: the node program to run');
  const command = splitCommandLine(bin);
  if (command !== null) {
    throw new UsageError(
      `--bin takes a program without arguments. Put its arguments last, after "--": --bin ${shellQuote(command.program)} -- ${command.args}\n` +
        'Nodes run in the temporary directory, so paths in their arguments must be absolute.',
    );
  }
  try {
    const path = realpathSync(findProgram(bin));
    if (!statSync(path).isFile()) throw new UsageError(`--bin is not a file: ${bin}`);
    accessSync(path, constants.X_OK);
    return path;
  } catch (error) {
    if (error instanceof UsageError) throw error;
    const { code } = error as NodeJS.ErrnoException;
    const what = code === 'EACCES' ? 'is not executable' : 'does not exist';
    throw new UsageError(`--bin ${what}: ${bin}`);
  }
}

/** Returns the fault kinds without duplicates, in the order of `faultKinds`. */
function parseFaults(text: string): FaultKind[] {
  const faults = text.split(',').map((fault) => fault.trim());
  const requested = faults
    .filter((fault) => fault !== '' && fault !== 'none')
    .map((fault) => choiceFlag('nemesis', fault, faultKinds));
  return faultKinds.filter((kind) => requested.includes(kind));
}
