/**
 * Runs each mistake of stages 1 to 11 under the bench with partitions, and counts how many the bench
 * finds. The unchanged short Raft is the control. `make course-comparison` runs this.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { buildSync } from 'esbuild';
import { exitStatus } from '../../../../src/cli/exit-status.ts';
import { integerFlag } from '../../../../src/cli/flags.ts';
import { inParallel } from '../../../search/museum/parallel.ts';
import { repositoryFile } from '../../../support/process.ts';
import { mistakes as allMistakes } from './mistakes/index.ts';
import type { ClassicMistake } from './mistakes/mistake.ts';
import { type Replacement, shortRaftSource } from './short-raft.ts';

type Variant = Pick<ClassicMistake, 'name' | 'replacements'>;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '60' },
    jobs: { type: 'string', default: '4' },
    /** A regular expression for the names of mistakes. */
    only: { type: 'string', default: '' },
  },
});

const flags = `-w lin-kv --node-count 5 --time-limit ${values.seconds} --rate 30 --concurrency 4n --nemesis partition --nemesis-interval 5 --seed 1`;

/** Gives a real process the `emit` that short-raft.ts gives to a program in the test's process. */
const withEmit: Replacement = [
  'new Raft(wire)',
  'new Raft({ ...wire, emit: (message) => console.log(JSON.stringify(message)) })',
];

/** The bench's verdict, as a name of `exitStatus`. */
async function bench({ replacements }: Variant): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'course-comparison-'));
  const outfile = join(directory, 'node.mjs');
  try {
    const contents = `#!/usr/bin/env node\n${shortRaftSource([...replacements, withEmit])}`;
    const stdin = { contents, loader: 'ts', resolveDir: repositoryFile('course') } as const;
    buildSync({ stdin, outfile, bundle: true, format: 'esm', platform: 'node', logLevel: 'error' });
    chmodSync(outfile, 0o755);
    const args = ['test', '--bin', outfile, '--store', directory, ...flags.split(' ')];
    const child = spawn(repositoryFile('bin/raftwright'), args, { stdio: 'ignore' });
    const [status] = await once(child, 'exit');
    return Object.entries(exitStatus).find(([, it]) => it === status)?.[0] ?? 'killed';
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
  const verdict = await bench(it);
  verdicts.set(it, verdict);
  console.log(`${verdict.padEnd(8)} ${it.name}`);
});
const count = (verdict: string): number =>
  mistakes.filter((it) => verdicts.get(it) === verdict).length;
console.log(
  `Of ${mistakes.length} mistakes, the bench finds ${count('invalid')} invalid, ${count('crashed')} crash, ` +
    `${count('unknown')} stay undecided, and ${count('valid')} pass as valid.`,
);
process.exitCode = verdicts.get(control) === 'valid' ? 0 : 1;
