/** Runs programs of a build in separate processes. */

import { type ChildProcess, type ExecFileException, execFile } from 'node:child_process';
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

/** A program counts as hung if it still runs this long after its limit of processor time, in milliseconds. */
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

/** Runs a file of the build with Node.js. Rejects if another program kills it, because that shows no defect. */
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
    timeout: processorSeconds * 1000 + patienceMs,
    killSignal: 'SIGKILL',
  } as const;
  // At a soft limit the kernel sends SIGXCPU, which would write a core file.
  const limited = `ulimit -c 0; ulimit -S -t ${processorSeconds}; exec "$0" "$@"`;
  // Node.js 20 sometimes waits for ever for its own threads when a process is done.
  const flags = [`--max-old-space-size=${heapMiB}`, '--single-threaded'];
  const all = ['-c', limited, process.execPath, ...flags, ...args];
  return new Promise((resolve, reject) => {
    const child = execFile('/bin/sh', all, options, (error, stdout, stderr) => {
      if (isKilledFromOutside(error)) reject(new Error(`${error?.signal} ended ${args.join(' ')}`));
      else resolve({ isSuccess: error === null, stdout, stderr, end: endOf(error) });
    });
    endWithThisProcess(child);
  });
}

function isKilledFromOutside(error: ExecFileException | null): boolean {
  return error?.killed === false && ['SIGKILL', 'SIGTERM', 'SIGINT'].includes(error.signal ?? '');
}

function endOf(error: ExecFileException | null): string | null {
  const signal = error?.signal ?? null;
  if (signal === 'SIGKILL' || signal === 'SIGXCPU') return 'it never ends';
  return signal === null ? null : `ended by ${signal}`;
}
