/** Runs test files, each in a process of its own, and prints the report. */

import { setMaxListeners } from 'node:events';
import { availableParallelism } from 'node:os';
import { relative } from 'node:path';
import { run } from 'node:test';
import type { TestEvent } from 'node:test/reporters';
import { killDescendants } from './descendants.ts';
import { report } from './reporter.ts';

export interface RunOptions {
  /** The timeout per test file. When it expires, the run is aborted and all its processes are killed. */
  readonly limitSeconds: number;
  /** Whether a skip reason is acceptable. A test that is skipped for any other reason fails the run. */
  readonly maySkip: (reason: string) => boolean;
}

export interface FileTime {
  readonly file: string;
  readonly seconds: number;
}

/**
 * Runs the test files and prints the report. Sets the process's exit code if a test fails.
 *
 * @param batches absolute paths. Only files of the same batch run at the same time
 */
export async function runFiles(
  batches: readonly (readonly string[])[],
  options: RunOptions,
): Promise<readonly FileTime[]> {
  const hang = new AbortController();
  // Raise the listener limit: each test file listens to the abort signal, and Node.js warns beyond ten listeners.
  setMaxListeners(Number.POSITIVE_INFINITY, hang.signal);
  const times: FileTime[] = [];
  async function* events(): AsyncGenerator<TestEvent> {
    for (const files of batches) yield* runBatch(files, options.limitSeconds, hang, times);
  }
  for await (const text of report(events(), options.maySkip)) process.stdout.write(text);
  if (hang.signal.aborted) console.log(`\nThe run was stopped. ${hang.signal.reason.message}`);
  return times;
}

/** Aborts `hang` if a file times out, and adds each file's duration to `times`. */
function runBatch(
  files: readonly string[],
  limitSeconds: number,
  hang: AbortController,
  times: FileTime[],
): AsyncIterable<TestEvent> {
  // Many tests wait for their child processes, so one more file runs than there are CPUs.
  const events = run({ files, concurrency: availableParallelism() + 1, signal: hang.signal });

  // The `timeout` option is not enough: since Node.js 24 it limits each test, so it misses an endless loop.
  const timers = new Map<string, NodeJS.Timeout>();
  events.on('test:dequeue', ({ name, file }) => {
    if (name !== file) return;
    const reason = `${relative('', file)} hangs: it has not ended after ${limitSeconds} s`;
    const timer = setTimeout(() => {
      // Aborting alone would end only the test files, and orphan their child processes.
      killDescendants();
      hang.abort(new Error(reason));
    }, limitSeconds * 1000);
    timers.set(file, timer.unref());
  });
  events.on('test:complete', ({ name, details }) => {
    if (!timers.has(name)) return;
    clearTimeout(timers.get(name));
    times.push({ file: relative('', name), seconds: details.duration_ms / 1000 });
  });
  return events;
}
