/** `raftwright simulate --store`: whole clusters of the store on virtual time. */

import { availableParallelism } from 'node:os';
import { exitStatus, UsageError } from '../../../src/cli/exit-status.ts';
import { choiceFlag, integerFlag, parseFlags } from '../../../src/cli/flags.ts';
import { print } from '../../../src/cli/print.ts';
import { ProgressLine } from '../../../src/cli/progress.ts';
import { interruptible } from '../../../src/lab/cli/interruptible.ts';
import { parseSeeds } from '../../../src/lab/cli/seed-flags.ts';
import { realClock } from '../../../src/replica/index.ts';
import { type Exemption, exemptions } from './exemptions.ts';
import { drawPlan, type Selection } from './plan.ts';
import { type StoreResult, simulateStore } from './run.ts';
import { shrinkRun } from './shrink-run.ts';
import { soakStore } from './soak.ts';
import { randomizedNames } from './thresholds.ts';
import { allModes, type Violation } from './world.ts';

const help = `Usage: raftwright simulate --store [--seed N | --seeds FROM..TO] [flags]

Runs a cluster of the store and its clients on virtual time, in one process. The members run the code of
\`raftwright serve\` without sockets, each with its own small thresholds. They crash, pause, lose their
disks and are partitioned. Every response, watch event and size must match a reference model.

Every fifth seed uses high-latency, low-bandwidth or lossy links, on which the cluster must make progress
without needless elections or retransmissions. Every third seed corrupts files, which the members must
repair. Every fourth has small disks, which clients fill. Half of the seeds inject transient faults and
rolling replacements, from which the cluster must recover without an operator.

The same seed gives the same run. A single run prints its trace; multiple runs print progress on stderr.
The summary counts the modes (situations of interest) that were reached, and the checkers' exemptions.

      --seed N           one run; default: a random seed
      --seeds FROM..TO   many runs, on all cores; a single number N means 1..N
      --jobs N           parallel runs; default: the number of cores
      --max-failures N   stop after N failing seeds; default 10
      --no-shrink        do not minimize the steps, thresholds and links of the first failing seed
      --steps LIST       for one run: execute only these steps, such as 3,17,40
      --thresholds LIST  for one run: randomize only these thresholds, such as cacheBytes,countedKeys
      --links LIST       for one run: randomize only these links, such as n1-n2,n2-n3
      --json             print only the results, as one line of JSON

Exit status: 0 all valid, 1 a run was invalid, 2 interrupted before all seeds had run,
254 invalid flags.
`;

export async function storeSimulationCommand(args: readonly string[]): Promise<number> {
  const { values } = parseFlags({
    args: [...args],
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      store: { type: 'boolean' },
      seed: { type: 'string' },
      seeds: { type: 'string' },
      jobs: { type: 'string', default: String(availableParallelism()) },
      'max-failures': { type: 'string', default: '10' },
      'no-shrink': { type: 'boolean', default: false },
      steps: { type: 'string' },
      thresholds: { type: 'string' },
      links: { type: 'string' },
      json: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return exitStatus.valid;
  }
  const { from, to } = parseSeeds(values.seed, values.seeds);
  const jobs = integerFlag('jobs', values.jobs, 1, 1024);
  const maxFailures = integerFlag('max-failures', values['max-failures'], 1, 1_000_000);
  const selection = selectionOf(values, from);
  const isFullPlan = Object.keys(selection).length === 0;
  if (!isFullPlan && from !== to)
    throw new UsageError('--steps, --thresholds and --links require a single --seed');
  const tally = new Tally(values.json ? () => {} : print);
  if (from === to) tally.add(await simulateStore(from, selection));
  else {
    const progress = new Progress(tally, to - from + 1);
    const onResult = (result: StoreResult): void => {
      progress.line.clear();
      tally.add(result);
      progress.show();
    };
    progress.show();
    await interruptible(
      () => {},
      (interrupt) => soakStore({ from, to, jobs, maxFailures, onResult, interrupt }),
    ).finally(() => progress.line.clear());
  }
  const [failed] = tally.failures.toSorted((a, b) => a.seed - b.seed);
  if (values.json) print(tally.json());
  else {
    tally.printSummary();
    if (failed !== undefined && isFullPlan && !values['no-shrink']) await printReduced(failed.seed);
  }
  if (failed !== undefined) return exitStatus.invalid;
  return tally.runs > to - from ? exitStatus.valid : exitStatus.unknown;
}

function selectionOf(
  values: { readonly steps?: string; readonly thresholds?: string; readonly links?: string },
  seed: number,
): Selection {
  const items = (list: string): string[] => list.split(',').filter(Boolean);
  const { steps, thresholds, links } = values;
  const randomizedLinks = [...drawPlan(seed).network.links.keys()];
  if (links && randomizedLinks.length === 0)
    throw new UsageError(`--links: seed ${seed} has no randomized links`);
  return {
    ...(steps !== undefined && {
      steps: items(steps).map((step) => integerFlag('steps', step, 1, drawPlan(seed).steps.length)),
    }),
    ...(thresholds !== undefined && {
      thresholds: items(thresholds).map((name) => choiceFlag('thresholds', name, randomizedNames)),
    }),
    ...(links !== undefined && {
      links: items(links).map((name) => choiceFlag('links', name, randomizedLinks)),
    }),
  };
}

/** The minimum interval between progress lines when stderr is not a terminal. */
const progressIntervalMs = 10_000;

class Progress {
  readonly line = new ProgressLine(process.stderr);
  readonly #tally: Tally;
  readonly #total: number;
  readonly #startMs = realClock.now();
  #lastPrintedMs = Number.NEGATIVE_INFINITY;

  constructor(tally: Tally, total: number) {
    this.#tally = tally;
    this.#total = total;
  }

  show(): void {
    const { runs, failures } = this.#tally;
    const nowMs = realClock.now();
    const minutes = Math.ceil(((nowMs - this.#startMs) * (this.#total - runs)) / runs / 60_000);
    const left = runs === 0 ? '' : `, about ${minutes} min left`;
    const text = `${runs} of ${this.#total} seeds, ${failures.length} failed${left}`;
    this.line.show(text, 0, 0);
    if (process.stderr.isTTY || nowMs - this.#lastPrintedMs < progressIntervalMs) return;
    this.#lastPrintedMs = nowMs;
    process.stderr.write(`${text}\n`);
  }
}

/**
 * Counts how often something occurred, and in how many runs. The names are either modes (situations that the
 * simulation is meant to reach) or checker exemptions.
 */
type Counts<Name> = ReadonlyMap<Name, { times: number; runs: number }>;

const zeroCounts = <Name>(names: readonly Name[]): Counts<Name> =>
  new Map(names.map((name) => [name, { times: 0, runs: 0 }]));

function addRun<Name>(all: Counts<Name>, runCounts: ReadonlyMap<Name, number>): void {
  for (const [name, counts] of all) {
    counts.times += runCounts.get(name) ?? 0;
    if (runCounts.has(name)) counts.runs++;
  }
}

class Tally {
  runs = 0;
  readonly failures: ({ readonly seed: number } & Violation)[] = [];
  #revisions = 0;
  readonly #modes = zeroCounts(allModes);
  readonly #exemptions = zeroCounts(Object.keys(exemptions) as Exemption[]);
  readonly #print: (line: string) => void;

  constructor(printLine: (line: string) => void) {
    this.#print = printLine;
  }

  add({ seed, violation, trace, reached, exempted, revisions }: StoreResult): void {
    this.runs++;
    this.#revisions += revisions;
    addRun(this.#modes, reached);
    addRun(this.#exemptions, exempted);
    if (trace.length > 0) this.#print(trace.join('\n'));
    if (violation === null) return;
    this.failures.push({ seed, ...violation });
    this.#print(`seed ${seed}: broken: ${violation.rule}: ${violation.detail}`);
  }

  json(): string {
    const { runs, failures } = this;
    return JSON.stringify({
      runs,
      revisions: this.#revisions,
      modes: Object.fromEntries(this.#modes),
      exemptions: Object.fromEntries(this.#exemptions),
      failures,
    });
  }

  #printCounts<Name>(heading: string, counts: Counts<Name>, textOf: (name: Name) => string): void {
    this.#print(`\n     times    runs  ${heading}`);
    for (const [name, { times, runs }] of counts)
      this.#print(`${String(times).padStart(10)}${String(runs).padStart(8)}  ${textOf(name)}`);
  }

  printSummary(): void {
    this.#printCounts('mode', this.#modes, (mode) => mode);
    this.#printCounts('exemption', this.#exemptions, (name) => exemptions[name]);
    this.#print(`\n${this.runs} ${this.runs === 1 ? 'run' : 'runs'}, ${this.#revisions} revisions`);
    this.#print(this.failures.length === 0 ? 'VALID' : 'INVALID');
  }
}

async function printReduced(seed: number): Promise<void> {
  print(`\nReducing seed ${seed}, which may take a minute.`);
  const { selection, result } = await shrinkRun(await simulateStore(seed));
  print(result.trace.join('\n'));
  print(`broken: ${result.violation?.rule}: ${result.violation?.detail}`);
  const flags = `--steps=${selection.steps} --thresholds=${selection.thresholds} --links=${selection.links}`;
  print(`\nTo repeat it: raftwright simulate --store --seed ${seed} ${flags}`);
}
