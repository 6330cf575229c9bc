/** Prints the progress and the result of simulating a range of seeds. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { exitStatus } from '../../cli/exit-status.ts';
import { makeDirectories } from '../../persistence/disk/make-directories.ts';
import { realClock } from '../../replica/index.ts';
import { plural } from '../model/counts.ts';
import type { SoakInput } from '../show/pages/soak/soak.ts';
import { drawPlan, type PlanChanges } from '../simulate/raft/plan.ts';
import { describePlan } from '../simulate/raft/plan-changes.ts';
import type { SeedResult } from '../simulate/raft/run-seed.ts';
import { TraceHash } from '../simulate/raft/trace-hash.ts';

export interface SummaryOptions {
  readonly from: number;
  readonly to: number;
  readonly isJson: boolean;
  /** Where failures are written. */
  readonly store: string;
  /** Command-line overrides for the simulation parameters that are otherwise derived from each seed. */
  readonly changes: PlanChanges;
}

/** The interval between progress lines. */
const progressIntervalMs = 2000;

export class SimulationSummary {
  readonly #options: SummaryOptions;
  readonly #startMs = realClock.now();
  readonly #startCpu = process.cpuUsage();
  #lastProgressMs = this.#startMs;
  readonly #failures: SeedResult[] = [];
  readonly #inconclusiveSeeds: number[] = [];
  #seeds = 0;
  #simulatedMs = 0;
  readonly #counts = new Map<string, number>();
  /** The trace hash of each seed. */
  readonly #traceHashes = new Map<number, string>();

  constructor(options: SummaryOptions) {
    this.#options = options;
  }

  add(result: SeedResult): void {
    this.#seeds++;
    this.#simulatedMs += result.simulatedMs;
    this.#traceHashes.set(result.seed, result.traceHash);
    for (const [name, count] of Object.entries(result.counts)) {
      this.#counts.set(name, (this.#counts.get(name) ?? 0) + count);
    }
    if (result.verdict === 'unknown') this.#inconclusiveSeeds.push(result.seed);
    if (result.verdict === 'invalid') this.#recordFailure(result);
    const nowMs = realClock.now();
    if (nowMs - this.#lastProgressMs < progressIntervalMs) return;
    this.#lastProgressMs = nowMs;
    const { from, to } = this.#options;
    this.#print(`${this.#seeds} of ${to - from + 1} seeds; ${this.#formatSpeed()}`);
  }

  /** The failed runs, sorted by seed. */
  get failures(): readonly SeedResult[] {
    return [...this.#failures].sort((a, b) => a.seed - b.seed);
  }

  /** Returns the data for the HTML summary of all seeds. The caller adds the failures and links to their reports. */
  pageData(): Omit<SoakInput, 'failures' | 'command'> {
    const { from, to } = this.#options;
    return {
      verdict: this.#verdict,
      from,
      to,
      seeds: this.#seeds,
      undecided: [...this.#inconclusiveSeeds].sort((a, b) => a - b),
      counts: [...this.#counts],
      simulatedSeconds: this.#simulatedMs / 1000,
      seconds: (realClock.now() - this.#startMs) / 1000,
      cpuSeconds: this.#cpuSeconds(),
      traceHash: this.#traceHash(),
    };
  }

  get #verdict(): SoakInput['verdict'] {
    if (this.#failures.length > 0) return 'invalid';
    return this.#inconclusiveSeeds.length > 0 || this.#skippedSeeds > 0 ? 'unknown' : 'valid';
  }

  /** How many seeds did not run, because of a signal or too many failures. */
  get #skippedSeeds(): number {
    const { from, to } = this.#options;
    return to - from + 1 - this.#seeds;
  }

  /** Prints the summary, and returns the exit status. */
  finish(): number {
    const { failures } = this;
    if (this.#options.isJson) this.#printJson(failures);
    const seeds = this.#seeds === 1 ? `seed ${this.#options.from}` : `${this.#seeds} seeds`;
    const counts = Array.from(this.#counts, ([name, count]) => `${count} ${name}`).join(', ');
    this.#print(`${seeds}: ${counts}`);
    this.#print(`trace hash ${this.#traceHash()}`);
    this.#print(this.#formatSpeed());
    if (this.#inconclusiveSeeds.length > 0) {
      this.#print(`inconclusive: seeds ${this.#inconclusiveSeeds.slice(0, 20).join(' ')}`);
    }
    this.#print('');
    const missing =
      this.#skippedSeeds > 0 ? ` ${plural(this.#skippedSeeds, 'more seed')} did not run.` : '';
    this.#print(`${this.#verdict.toUpperCase()}: ${this.#conclusion}${missing}`);
    return exitStatus[this.#verdict];
  }

  get #conclusion(): string {
    if (this.#verdict === 'valid') return 'every rule held, and every history is linearizable.';
    if (this.#verdict === 'unknown') return 'no violation was found, but the check is incomplete.';
    return `${this.#failures.length} of ${this.#seeds} seeds failed; see above.`;
  }

  #recordFailure(result: SeedResult): void {
    this.#failures.push(result);
    const { seed, violation } = result;
    if (violation === null) return;
    const { net, rule, node, timeMs, detail, stack } = violation;
    const where = `${node === null ? '' : `${node}, `}${(timeMs / 1000).toFixed(3)} s`;
    const [firstLine = ''] = detail.split('\n');
    this.#print(`seed ${seed} INVALID: ${net}: ${rule} (${where}) ${firstLine.slice(0, 300)}`);
    for (const frame of stack?.match(/^ +at .*/gm) ?? []) this.#print(frame);
    const directory = join(this.#options.store, 'simulation');
    makeDirectories(directory);
    const file = join(directory, `seed-${seed}.json`);
    writeFileSync(file, `${JSON.stringify(result, null, 2)}\n`);
    this.#print(`  ${describePlan(drawPlan(seed, this.#options.changes))}; ${file}`);
  }

  #printJson(failures: readonly SeedResult[]): void {
    const { from, to } = this.#options;
    const summary = {
      verdict: this.#verdict,
      from,
      to,
      seeds: this.#seeds,
      failures: failures.map(({ seed, violation }) => ({ seed, ...violation })),
      undecided: this.#inconclusiveSeeds,
      counts: Object.fromEntries(this.#counts),
      simulatedSeconds: this.#simulatedMs / 1000,
      cpuSeconds: this.#cpuSeconds(),
      traceHash: this.#traceHash(),
    };
    process.stdout.write(`${JSON.stringify(summary)}\n`);
  }

  /** The seed's trace hash, or a combined hash for several seeds. It is the same on every machine. */
  #traceHash(): string {
    const hashes = [...this.#traceHashes].sort(([a], [b]) => a - b).map(([, hash]) => hash);
    const [only = ''] = hashes;
    if (hashes.length === 1) return only;
    const all = new TraceHash();
    for (const hash of hashes) all.addText(hash);
    return all.digest;
  }

  #formatSpeed(): string {
    const seconds = (realClock.now() - this.#startMs) / 1000;
    const perCpuSecond = this.#simulatedMs / 1000 / this.#cpuSeconds();
    return [
      `${seconds.toFixed(1)} s`,
      `${(this.#seeds / seconds).toFixed(1)} seeds per second`,
      `${perCpuSecond.toFixed(0)} simulated seconds per CPU second`,
      `${this.#failures.length} failures`,
    ].join('; ');
  }

  #cpuSeconds(): number {
    const { user, system } = process.cpuUsage(this.#startCpu);
    return (user + system) / 1e6;
  }

  #print(line: string): void {
    if (!this.#options.isJson) process.stdout.write(`${line}\n`);
  }
}
