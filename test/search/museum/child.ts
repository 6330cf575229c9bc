/** Runs programs of a build in separate processes. */

import { type ChildProcess, type ExecFileException, execFile } from 'node:child_process';
import type { Build } from './detector.ts';

export interface ChildResult {
  readonly isSuccess: boolean;
  readonly stdout: string;
  readonly stderr: string;
  /** Why the process terminated abnormally, or null if it exited with a status. */
  readonly end: string | null;
}

export interface ChildOptions {
  readonly env?: { readonly [name: string]: string };
  /**
   * The CPU time limit. Set it far above the expected time, because exceeding it counts as an infinite loop. Unlike
   * wall-clock time, it does not depend on other load on the machine.
   */
  readonly cpuSeconds: number;
}

/** Limits the heap, so that a bug with unbounded growth cannot exhaust the machine's memory. */
const heapMiB = 1024;

/** The wall-clock time beyond its CPU time limit after which a process counts as hung. */
const hangTimeoutMs = 30 * 60_000;

const running = new Set<ChildProcess>();

/** Kills the child when this process exits, because the child may never terminate. */
function killOnExit(child: ChildProcess): void {
  running.add(child);
  child.once('close', () => running.delete(child));
}
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Runs a file of the build with Node.js. Rejects if another program kills it, which is not evidence of a bug. */
export function runNode(
  { directory }: Build,
  args: readonly string[],
  { env = {}, cpuSeconds }: ChildOptions,
): Promise<ChildResult> {
  // This process may itself be a test. The child must not report to its test runner.
  const { NODE_TEST_CONTEXT: _context, ...inherited } = process.env;
  const options = {
    cwd: directory,
    env: { ...inherited, ...env },
    maxBuffer: 64 * 1024 * 1024,
    timeout: cpuSeconds * 1000 + hangTimeoutMs,
    killSignal: 'SIGKILL',
  } as const;
  // At a soft limit the kernel sends SIGXCPU, which would write a core file.
  const limited = `ulimit -c 0; ulimit -S -t ${cpuSeconds}; exec "$0" "$@"`;
  // Node.js can hang at exit while it waits for its own threads.
  const flags = [`--max-old-space-size=${heapMiB}`, '--single-threaded'];
  const all = ['-c', limited, process.execPath, ...flags, ...args];
  return new Promise((resolve, reject) => {
    const child = execFile('/bin/sh', all, options, (error, stdout, stderr) => {
      if (isKilledFromOutside(error))
        reject(new Error(`${error?.signal} killed ${args.join(' ')}`));
      else resolve({ isSuccess: error === null, stdout, stderr, end: terminationOf(error) });
    });
    killOnExit(child);
  });
}

function isKilledFromOutside(error: ExecFileException | null): boolean {
  return error?.killed === false && ['SIGKILL', 'SIGTERM', 'SIGINT'].includes(error.signal ?? '');
}

function terminationOf(error: ExecFileException | null): string | null {
  const signal = error?.signal ?? null;
  if (signal === 'SIGKILL' || signal === 'SIGXCPU') return 'timed out';
  return signal === null ? null : `killed by ${signal}`;
}
