/** Runs the harness as a child process, with a separate results directory for each test file. */

import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type Ended, repositoryFile, run } from '../../../support/process.ts';

export const raftwright: string = programBeside('patient-raftwright');
export const linKv: string = repositoryFile('bin/lin-kv');
export const store: string = mkdtempSync(join(tmpdir(), 'raftwright-test-'));

after(() => rmSync(store, { recursive: true }));

function programBeside(name: string): string {
  const path = fileURLToPath(new URL(`${name}.js`, import.meta.url));
  chmodSync(path, 0o755);
  return path;
}

/** Returns the path of a node program in test/lab/nodes, and makes it executable. */
export function nodeProgram(name: string): string {
  return programBeside(`../../nodes/${name}`);
}

/** Whether a run produced the outcome that a test waits for. */
export type RunPredicate = (ended: Ended) => boolean;

/** Holds if the verdict is not unknown. */
const hasVerdict: RunPredicate = ({ status }) => status !== 2;

/** Returns a predicate that retries a run until its output matches `happened`. An invalid run is never retried. */
export function sound(happened: RegExp): RunPredicate {
  return ({ status, stdout }) => status === 1 || (status !== 2 && happened.test(stdout));
}

/** Returns a predicate that accepts a run whose output reports the expected bug. */
export function found(fault: RegExp): RunPredicate {
  return ({ status, stdout }) => status === 1 && fault.test(stdout);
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
  shows: RunPredicate = hasVerdict,
): Promise<Ended> {
  for (let times = 1; ; times *= 2) {
    const ended = await run(raftwright, [
      'test',
      ...['-w', 'lin-kv', '--bin', bin, '--store', store],
      ...prolonged(flags, times),
      ...(args.length > 0 ? ['--', ...args] : []),
    ]);
    if (shows(ended) || times === maxTimeFactor) return ended;
  }
}

function prolonged(flags: readonly string[], times: number): string[] {
  return flags.map((word, at) => {
    const isTime = ['--time-limit', '--quiet-time'].includes(flags[at - 1] ?? '');
    return isTime ? `${Number(word) * times}` : word;
  });
}

/** Extracts a run's results directory from its stdout. */
export function resultsOf({ stdout }: Ended): string {
  const report = /report: (\S+)/.exec(stdout)?.[1] ?? '';
  return join(process.cwd(), report, '..');
}
