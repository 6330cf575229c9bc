/** Runs Maelstrom or the test harness as a child process, and reads its output. */

import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { Command } from './command.ts';
import { type LogFindings, LogReader, stackFrame } from './log-warnings.ts';

/** The number of trailing output lines, excluding stack traces, to print if the run aborts. */
const tailLines = 40;

export interface ChildResult {
  /** The exit status, or null if the process was killed by a signal or failed to start. */
  readonly status: number | null;
  readonly tail: readonly string[];
  readonly findings: LogFindings;
}

/**
 * Forwards Ctrl-C to the current run; a second Ctrl-C kills it. The child has its own process group, so that it does
 * not also receive the signal from the terminal.
 */
export class InterruptForwarder {
  #child: ChildProcess | null = null;
  #signalCount = 0;

  get isRaised(): boolean {
    return this.#signalCount > 0;
  }

  raise(): void {
    this.#signalCount++;
    const pid = this.#child?.pid;
    if (pid === undefined) return;
    try {
      // First signal only the child, so that it can stop its nodes. The second time, kill its process group.
      if (this.#signalCount === 1) process.kill(pid, 'SIGINT');
      else process.kill(-pid, 'SIGKILL');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }

  watch(child: ChildProcess | null): void {
    this.#child = child;
  }
}

export function runChild(
  command: Command,
  interrupt: InterruptForwarder,
  onLine: (line: string) => void,
): Promise<ChildResult> {
  const child = spawn(command.file, command.args, {
    env: command.env,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  interrupt.watch(child);
  const tail: string[] = [];
  const stdout = new LogReader();
  const stderr = new LogReader();
  const read = (stream: Readable, log: LogReader): void => {
    createInterface({ input: stream, crlfDelay: Number.POSITIVE_INFINITY }).on('line', (line) => {
      log.push(line);
      if (!stackFrame.test(line)) tail.push(line);
      if (tail.length > tailLines) tail.shift();
      onLine(line);
    });
  };
  read(child.stdout, stdout);
  read(child.stderr, stderr);
  return new Promise((resolve) => {
    const end = (status: number | null): void => {
      interrupt.watch(null);
      const [out, err] = [stdout.findings(), stderr.findings()];
      resolve({
        status,
        tail,
        findings: {
          nodeWarnings: [...out.nodeWarnings, ...err.nodeWarnings],
          otherWarnings: [...out.otherWarnings, ...err.otherWarnings],
        },
      });
    };
    child.once('error', (error) => {
      tail.push(`cannot start ${command.file}: ${error.message}`);
      end(null);
    });
    child.once('close', end);
  });
}
