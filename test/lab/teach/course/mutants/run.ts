/**
 * Mutation-tests the grader: grades every mutant of the reference solutions, and fails unless the passing mutants are
 * exactly those listed as harmless. Run it with `make course-mutants`; README.md describes the flags.
 */

import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import { choiceFlag, integerFlag } from '../../../../../src/cli/flags.ts';
import { repositoryFile } from '../../../../support/process.ts';
import type { Verdict } from './grader-thread.ts';
import { listPathOf, readHarmlessMutants, unknownOrDuplicate } from './harmless.ts';
import type { Mutant } from './mutants.ts';
import { python } from './python.ts';
import { type Solution, sourceOf } from './solution.ts';
import { typescript } from './typescript.ts';

const { values } = parseArgs({
  options: {
    solution: { type: 'string' },
    lines: { type: 'string', default: '1..9999' },
    survivors: { type: 'boolean', default: false },
    unlisted: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
    jobs: { type: 'string', default: '1' },
  },
});

const solutions = [typescript, python];
const files = solutions.map(({ file }) => file);
const chosen =
  values.solution === undefined ? files : [choiceFlag('solution', values.solution, files)];
const jobs = integerFlag('jobs', values.jobs, 1, 64);
const [from = '', to = from] = values.lines.split('..');
const firstLine = integerFlag('lines', from, 1, 9999);
const lastLine = integerFlag('lines', to, firstLine, 9999);

/** Grades the mutants in `jobs` threads. */
async function grade(
  { file }: Solution,
  mutants: readonly Mutant[],
  onVerdict: (mutant: Mutant, verdict: Verdict) => void,
): Promise<void> {
  const rest = mutants.values();
  const work = async (): Promise<void> => {
    const thread = new Worker(new URL('grader-thread.ts', import.meta.url), { workerData: file });
    for (const mutant of rest) {
      thread.postMessage(mutant.source);
      const [verdict] = await once(thread, 'message').catch((cause) => {
        throw new Error(`the grader crashed on mutant ${file}:${mutant.line} ${mutant.name}`, {
          cause,
        });
      });
      onVerdict(mutant, verdict);
    }
    await thread.terminate();
  };
  await Promise.all(Array.from({ length: Math.min(jobs, mutants.length) }, work));
}

async function search(solution: Solution): Promise<void> {
  const all = solution.mutants(sourceOf(solution));
  const listed = readHarmlessMutants(solution);
  const reportFailure = (what: string, name: string): void => {
    console.log(`${what}\n  ${name}`);
    process.exitCode = 1;
  };
  for (const name of unknownOrDuplicate(listed, all)) {
    reportFailure(`${listPathOf(solution)} lists a duplicate or unknown mutant:`, name);
  }

  const survivorsFile = repositoryFile(`store/course-mutants/${solution.file}.json`);
  const survivors = new Set(
    existsSync(survivorsFile) ? JSON.parse(readFileSync(survivorsFile, 'utf8')) : listed,
  );
  const mutants = all
    .filter(({ line }) => line >= firstLine && line <= lastLine)
    .filter(({ name }) => !values.survivors || survivors.has(name))
    .filter(({ name }) => !values.unlisted || !listed.includes(name));
  const caught = new Map(solution.stages.map(({ number }) => [number, 0]));
  let harmlessCount = 0;
  mkdirSync(dirname(survivorsFile), { recursive: true });
  await grade(solution, mutants, ({ name, line }, verdict) => {
    const location = `course/${solution.file}:${line}`;
    const result =
      verdict === null ? 'survives' : `fails stage ${verdict.stage}, ${verdict.why.split('\n')[0]}`;
    const isListed = listed.includes(name);
    if (isListed !== (verdict === null)) {
      reportFailure(
        `${location} is ${isListed ? '' : 'not '}listed as harmless, but ${result}`,
        name,
      );
    } else if (values.verbose) console.log(`${location} ${result}\n  ${name}`);
    if (verdict === null) {
      survivors.add(name);
      if (isListed) harmlessCount++;
    } else {
      survivors.delete(name);
      caught.set(verdict.stage, (caught.get(verdict.stage) ?? 0) + 1);
    }
    writeFileSync(survivorsFile, JSON.stringify([...survivors]));
  });

  const caughtCount = [...caught.values()].reduce((sum, count) => sum + count);
  const unlistedCount = mutants.length - caughtCount - harmlessCount;
  console.log(
    `${solution.file}: ${mutants.length} mutants, ${caughtCount} caught, ${harmlessCount} harmless, ${unlistedCount} other survivors`,
  );
  console.log(`  caught by stage: ${[...caught].map((pair) => pair.join(': ')).join(', ')}`);
}

for (const solution of solutions) if (chosen.includes(solution.file)) await search(solution);
