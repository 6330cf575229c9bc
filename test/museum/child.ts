/** Runs programs of a build in separate processes. */

import { type ChildProcess, execFile } from 'node:child_process';
import type { Build } from './net.ts';

export interface Ended {
  readonly isSuccess: boolean;
  readonly stdout: string;
  readonly stderr: string;
  /** Why it has not ended by itself with an exit status, or null. */
  readonly end: string | null;
}

export interface ChildOptions {
  readonly env?: { readonly [name: string]: string };
  /**
   * How much processor time it may take, by far more than it needs: what takes longer never ends.
   * Other load on the machine does not count.
   */
  readonly processorSeconds: number;
}

/** A program in which a defect has made something grow without end must not take the machine. */
const heapMiB = 1024;

/** What waits for so long, and uses no processor time, waits for ever. */
const patienceMs = 30 * 60_000;

const running = new Set<ChildProcess>();

/** Ends the child when this process ends, because the child may run for ever. */
function endWithThisProcess(child: ChildProcess): void {
  running.add(child);
  child.once('close', () => running.delete(child));
}
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Runs a file of the build with Node.js. */
export function runNode(
  { directory }: Build,
  args: readonly string[],
  { env = {}, processorSeconds }: ChildOptions,
): Promise<Ended> {
  // What runs this is perhaps a test itself; what it runs is not a part of that.
  const { NODE_TEST_CONTEXT: _context, ...inherited } = process.env;
  const options = {
    cwd: directory,
    env: { ...inherited, ...env },
    maxBuffer: 64 * 1024 * 1024,
    timeout: patienceMs,
    killSignal: 'SIGKILL',
  } as const;
  const limited = `ulimit -t ${processorSeconds}; exec "$0" "$@"`;
  // Node.js 20 sometimes waits for ever for its own threads when a process is done.
  const flags = [`--max-old-space-size=${heapMiB}`, '--single-threaded'];
  const all = ['-c', limited, process.execPath, ...flags, ...args];
  return new Promise((resolve) => {
    const child = execFile('/bin/sh', all, options, (error, stdout, stderr) => {
      resolve({ isSuccess: error === null, stdout, stderr, end: endOf(error) });
    });
    endWithThisProcess(child);
  });
}

function endOf(error: { readonly signal?: string | null | undefined } | null): string | null {
  const signal = error?.signal ?? null;
  // The kernel ends it so when its processor time is over.
  if (signal === 'SIGKILL' || signal === 'SIGXCPU') return 'it never ends';
  return signal === null ? null : `ended by ${signal}`;
}
