/** Starts child processes for tests, and collects their output. */

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';

/** A timeout that only a hang can reach, however slow the machine is. */
export const hangMs: number = 20 * 60_000;

/** Node flags that keep requests from timing out when the machine stalls. */
export const longTimeoutFlags: readonly string[] = ['--request-timeout', `${hangMs}`];

/** The environment of a Maelstrom node that shares no data with the nodes of earlier tests. */
export const newRun = (): Record<string, string> => ({ RAFTWRIGHT_RUN: randomUUID() });

/** Resolves a path relative to the repository root. */
export function repositoryFile(path: string): string {
  return fileURLToPath(new URL(`../../${path}`, import.meta.url));
}

export interface ProcessResult {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

export class Child {
  readonly process: ChildProcessWithoutNullStreams;
  stdout = '';
  stderr = '';
  readonly ended: Promise<ProcessResult>;
  #onOutput: () => void = () => {};

  constructor(file: string, args: readonly string[] = [], env: Record<string, string> = {}) {
    this.process = spawn(file, args, { stdio: 'pipe', env: { ...process.env, ...env } });
    this.process.stdin.on('error', () => {});
    this.process.stdout.on('data', (chunk: Buffer) => {
      this.stdout += chunk.toString();
      this.#onOutput();
    });
    this.process.stderr.on('data', (chunk: Buffer) => {
      this.stderr += chunk.toString();
      this.#onOutput();
    });
    this.ended = new Promise((resolve) => {
      this.process.on('close', (status, signal) => {
        this.#onOutput();
        resolve({ status, signal, stdout: this.stdout, stderr: this.stderr });
      });
    });
  }

  write(text: string | Buffer): void {
    this.process.stdin.write(text);
  }

  /** Resolves when the output satisfies `condition`. Rejects if the process exits first. */
  async until(condition: (child: Child) => boolean): Promise<void> {
    while (!condition(this)) {
      if (this.process.exitCode !== null || this.process.signalCode !== null) {
        throw new Error(`the process exited early. Its output:\n${this.stdout}\n${this.stderr}`);
      }
      await new Promise<void>((resolve) => {
        this.#onOutput = resolve;
      });
    }
  }

  /** The complete lines of stdout. */
  get lines(): string[] {
    return this.stdout.split('\n').slice(0, -1);
  }
}

/** Runs a program to completion. */
export function run(
  file: string,
  args: readonly string[],
  env: Record<string, string> = {},
): Promise<ProcessResult> {
  const child = new Child(file, args, env);
  child.process.stdin.end();
  return child.ended;
}
