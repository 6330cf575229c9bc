/** Runs Maelstrom or the test harness as a child process, and reads its output. */

import type { Readable } from 'node:stream';
import { type Command, readLines, Subprocess } from '../../run/process/subprocess.ts';
import { type LogFindings, LogReader, stackFrame } from './log-warnings.ts';

/** The number of trailing output lines, excluding stack traces, to print if the run aborts. */
const tailLines = 40;

/** Maelstrom's warnings quote whole lines of a node's output. */
const maxLineBytes = 64 * 1024 * 1024;

export interface ChildResult {
  /** The exit status, or null if the process was killed by a signal or failed to start. */
  readonly status: number | null;
  readonly tail: readonly string[];
  readonly findings: LogFindings;
}

/** Forwards Ctrl-C to the current run; a second Ctrl-C kills it. */
export class InterruptForwarder {
  #process: Subprocess | null = null;
  #signalCount = 0;

  get isRaised(): boolean {
    return this.#signalCount > 0;
  }

  raise(): void {
    // First signal only the child, so that it can stop its nodes.
    if (++this.#signalCount === 1) this.#process?.child.kill('SIGINT');
    else this.#process?.kill();
  }

  watch(process: Subprocess): void {
    this.#process = process;
  }
}

export async function runChild(
  command: Command,
  interrupt: InterruptForwarder,
  onLine: (line: string) => void,
): Promise<ChildResult> {
  const process = new Subprocess(command);
  interrupt.watch(process);
  process.pipes.stdin.end();
  const tail: string[] = [];
  const read = (stream: Readable): LogReader => {
    const log = new LogReader();
    readLines(stream, maxLineBytes, ({ text }) => {
      const line = text.replace(/\r$/, '');
      log.push(line);
      if (!stackFrame.test(line)) tail.push(line);
      if (tail.length > tailLines) tail.shift();
      onLine(line);
    });
    return log;
  };
  const logs = [read(process.pipes.stdout), read(process.pipes.stderr)];
  const { status, description } = await process.closed;
  if (status === null) tail.push(`${command.file} ${description}`);
  const findings = logs.map((log) => log.findings());
  return {
    status,
    tail,
    findings: {
      nodeWarnings: findings.flatMap(({ nodeWarnings }) => nodeWarnings),
      otherWarnings: findings.flatMap(({ otherWarnings }) => otherWarnings),
    },
  };
}
