/** The shared CLI of `simulate --identity` and `simulate --library`, which run their seeds sequentially. */

import { exitStatus } from '../../src/cli/exit-status.ts';
import { integerFlag, parseFlags } from '../../src/cli/flags.ts';
import { print } from '../../src/cli/print.ts';
import { parseSeeds } from '../../src/lab/cli/seed-flags.ts';

interface Violation {
  readonly rule: string;
  readonly detail: string;
}

export interface SeedLoop<Count extends string> {
  /** The flag that selects the simulator. */
  readonly flag: 'identity' | 'library';
  readonly description: string;
  run(seed: number): Promise<{
    readonly violation: Violation | null;
    readonly trace: readonly string[];
    /** Counters from this run, which are summed over all runs for the summary. */
    readonly counts: Record<Count, number>;
  }>;
  summarize(totals: Partial<Record<Count, number>>): string;
}

const flagsHelp = `      --seed N           one run; default: a random seed
      --seeds FROM..TO   many runs; a single number N means 1..N
      --max-failures N   stop after N failing seeds; default 10
      --json             print only the results, as one line of JSON

Exit status: 0 all valid, 1 a run was invalid, 254 invalid flags.`;

export async function runSeedLoop<Count extends string>(
  args: readonly string[],
  { flag, description, run, summarize }: SeedLoop<Count>,
): Promise<number> {
  const { values } = parseFlags({
    args: args.filter((arg) => arg !== `--${flag}`),
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      seed: { type: 'string' },
      seeds: { type: 'string' },
      'max-failures': { type: 'string', default: '10' },
      json: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    const usage = `Usage: raftwright simulate --${flag} [--seed N | --seeds FROM..TO] [flags]`;
    print([usage, description, flagsHelp].join('\n\n'));
    return exitStatus.valid;
  }
  const { from, to } = parseSeeds(values.seed, values.seeds);
  const maxFailures = integerFlag('max-failures', values['max-failures'], 1, 1_000_000);
  const failures: ({ readonly seed: number } & Violation)[] = [];
  const totals: Partial<Record<Count, number>> = {};
  for (let seed = from; seed <= to && failures.length < maxFailures; seed++) {
    const { violation, trace, counts } = await run(seed);
    for (const name in counts) totals[name] = (totals[name] ?? 0) + counts[name];
    if (violation !== null) failures.push({ seed, ...violation });
    if (values.json) continue;
    if (from === to) print(trace.join('\n'));
    if (violation !== null) print(`seed ${seed}: broken: ${violation.rule}: ${violation.detail}`);
  }
  const verdict = failures.length === 0 ? 'VALID' : 'INVALID';
  print(values.json ? JSON.stringify({ ...totals, failures }) : `${summarize(totals)}\n${verdict}`);
  return failures.length === 0 ? exitStatus.valid : exitStatus.invalid;
}
