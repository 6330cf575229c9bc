/**
 * A child process together with the processes that it starts. The harness, the course's grader, the Maelstrom presets
 * and the store test all run their programs through it.
 *
 * The child leads a process group of its own. A signal therefore also reaches a program that a wrapper script or
 * `go run` has started, and Ctrl-C in the terminal does not. The owner must call `kill` before this process exits.
 */

import { type ChildProcess, type StdioOptions, spawn, spawnSync } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { isWindows } from '../../../common/is-windows.ts';
import { type Line, LineReader } from '../../../maelstrom/lines.ts';

/** How to start a program. */
export interface Command {
  readonly file: string;
  readonly args: readonly string[];
  /** Whether `file` is a shell command line. */
  readonly shell?: boolean;
  readonly cwd?: string;
  /** The whole environment. Default: that of this process. */
  readonly env?: { readonly [name: string]: string | undefined };
}

export interface Exit {
  /** The exit status, or null if the process was killed by a signal or could not be started. */
  readonly status: number | null;
  /** The rest of a sentence about the process, such as `exited with status 3`. */
  readonly description: string;
}

export interface Pipes {
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
}

export class Subprocess {
  readonly child: ChildProcess;
  /** Resolves when the child has exited. The rest of its process group is then killed. */
  readonly exited: Promise<Exit>;
  /** Resolves after `exited`, when all output has been read. */
  readonly closed: Promise<Exit>;
  #isRunning = true;

  constructor({ file, args, ...options }: Command, stdio: StdioOptions = 'pipe') {
    // On Windows, `detached` would open a window.
    const child = spawn(file, args, { ...options, stdio, detached: !isWindows() });
    this.child = child;
    child.stdin?.on('error', () => {}); // a write fails only if the program has ended or closed its stdin
    this.exited = new Promise((resolve) => {
      const end = (status: number | null, description: string): void => {
        this.signal('SIGKILL');
        this.#isRunning = false;
        resolve({ status, description });
      };
      child.on('error', ({ message }) => end(null, `could not be started (${message})`));
      child.on('exit', (status, signal) =>
        end(status, signal === null ? `exited with status ${status}` : `was killed by ${signal}`),
      );
    });
    this.closed = new Promise((resolve) => child.on('close', () => resolve(this.exited)));
  }

  /** False once the child has exited, or has failed to start. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** @throws Error if the child was started with other `stdio` than three pipes */
  get pipes(): Pipes {
    const { stdin, stdout, stderr } = this.child;
    if (stdin === null || stdout === null || stderr === null)
      throw new Error('the process was started without pipes');
    return { stdin, stdout, stderr };
  }

  /** Sends a signal to the process group. On Windows, which has no groups, it reaches only the child. */
  signal(signal: NodeJS.Signals): void {
    const { pid } = this.child;
    // The PID of a process that has exited may have been reused.
    if (pid === undefined || !this.#isRunning) return;
    if (isWindows()) return void this.child.kill(signal);
    try {
      process.kill(-pid, signal);
    } catch {
      // All processes of the group have exited.
    }
  }

  /** Kills the child and its descendants, even if they are paused. This is slow on Windows. */
  kill(): void {
    const { pid, killed } = this.child;
    if (isWindows() && this.#isRunning && pid !== undefined && !killed)
      spawnSync('taskkill', ['/pid', `${pid}`, '/t', '/f']);
    this.signal('SIGKILL');
  }
}

/** Calls `onLine` for each line of a stream, including a last one without a newline. */
export function readLines(stream: Readable, maxBytes: number, onLine: (line: Line) => void): void {
  const lines = new LineReader(maxBytes, onLine);
  stream.on('data', (chunk: Buffer) => lines.push(chunk)).on('end', () => lines.end());
}
