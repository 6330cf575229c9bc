/**
 * Runs each seeded mistake of stages 1 to 11 under `raftwright test` with partitions, and counts how many are detected.
 * The unmodified reference solution is the control. Run it with `make course-comparison`.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { exitStatus } from '../../../../src/cli/exit-status.ts';
import { integerFlag } from '../../../../src/cli/flags.ts';
import { inParallel } from '../../../search/museum/parallel.ts';
import { repositoryFile, run } from '../../../support/process.ts';
import { buildShortRaft } from './executable.ts';
import { mistakes as allMistakes } from './mistakes/index.ts';
import type { ClassicMistake } from './mistakes/mistake.ts';

type Variant = Pick<ClassicMistake, 'name' | 'replacements'>;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '60' },
    jobs: { type: 'string', default: '4' },
    /** Runs only the seeded mistakes whose names match this regular expression. */
    only: { type: 'string', default: '' },
  },
});

const flags = `-w lin-kv --node-count 5 --time-limit ${values.seconds} --rate 30 --concurrency 4n --nemesis partition --nemesis-interval 5 --seed 1`;

/** Runs a program under the test harness. Returns the verdict, noting whether a Raft invariant was violated. */
async function runHarness({ replacements }: Variant): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'course-comparison-'));
  const outfile = join(directory, 'node.mjs');
  try {
    buildShortRaft(outfile, replacements);
    const args = ['test', '--bin', outfile, '--store', directory, ...flags.split(' ')];
    const { status, stdout } = await run(repositoryFile('bin/raftwright'), args);
    const verdict = Object.entries(exitStatus).find(([, it]) => it === status)?.[0] ?? 'killed';
    return stdout.includes('Violation of') ? `${verdict}, with a violation` : verdict;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

const mistakes = allMistakes.filter(
  ({ name, stage }) => stage <= 11 && new RegExp(values.only).test(name),
);
const control: Variant = { name: 'the short Raft, unchanged', replacements: [] };
const verdicts = new Map<Variant, string>();
console.log(`raftwright test ${flags}`);
await inParallel([control, ...mistakes], integerFlag('jobs', values.jobs, 1, 64), async (it) => {
  const verdict = await runHarness(it);
  verdicts.set(it, verdict);
  console.log(`${verdict.padEnd(26)} ${it.name}`);
});
const outcomes = mistakes.map((it) => verdicts.get(it));
console.log(`Of ${mistakes.length} mistakes:`);
for (const outcome of new Set(outcomes.toSorted())) {
  console.log(`  ${outcomes.filter((it) => it === outcome).length} ${outcome}`);
}
process.exitCode = verdicts.get(control) === 'valid' ? 0 : 1;
