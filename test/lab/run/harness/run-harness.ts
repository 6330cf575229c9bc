/** Runs the harness as a child process, with a separate results directory for each test file. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type ProcessResult, repositoryFile, run } from '../../../support/process.ts';

export const raftwright: string = programBeside('long-timeout-raftwright');
export const linKv: string = repositoryFile('bin/lin-kv');
export const store: string = mkdtempSync(join(tmpdir(), 'raftwright-test-'));

after(() => rmSync(store, { recursive: true }));

function programBeside(name: string): string {
  return fileURLToPath(new URL(`${name}.ts`, import.meta.url));
}

/** Returns the path of a node program in test/lab/nodes. */
export function nodeProgram(name: string): string {
  return programBeside(`../../nodes/${name}`);
}

/** Whether a run produced the outcome that a test waits for. */
export type RunPredicate = (ended: ProcessResult) => boolean;

/** Holds if the verdict is not unknown. */
const hasVerdict: RunPredicate = ({ status }) => status !== 2;

/** Returns a predicate that retries a run until its output matches `pattern`. An invalid run is never retried. */
export function exercised(pattern: RegExp): RunPredicate {
  return ({ status, stdout }) => status === 1 || (status !== 2 && pattern.test(stdout));
}

/** Returns a predicate that accepts a run whose output reports the expected bug. */
export function detected(pattern: RegExp): RunPredicate {
  return ({ status, stdout }) => status === 1 && pattern.test(stdout);
}

/** The maximum factor by which a run is extended on a slow machine. */
const maxTimeFactor = 32;

/**
 * Repeats a harness run until it produces the expected outcome. Progress depends on the machine's speed, so each
 * attempt doubles the time limit and the quiet time.
 */
export async function runHarnessUntil(
  bin: string,
  flags: readonly string[],
  args: readonly string[] = [],
  isAccepted: RunPredicate = hasVerdict,
): Promise<ProcessResult> {
  for (let factor = 1; ; factor *= 2) {
    const ended = await run(raftwright, [
      'test',
      ...['-w', 'lin-kv', '--bin', bin, '--store', store],
      ...scaleTimeFlags(flags, factor),
      ...(args.length > 0 ? ['--', ...args] : []),
    ]);
    if (isAccepted(ended) || factor === maxTimeFactor) return ended;
  }
}

function scaleTimeFlags(flags: readonly string[], factor: number): string[] {
  return flags.map((word, at) => {
    const isTime = ['--time-limit', '--quiet-time'].includes(flags[at - 1] ?? '');
    return isTime ? `${Number(word) * factor}` : word;
  });
}

/** Extracts a run's results directory from its stdout. */
export function resultsOf({ stdout }: ProcessResult): string {
  const report = /report: (\S+)/.exec(stdout)?.[1] ?? '';
  return join(process.cwd(), report, '..');
}
