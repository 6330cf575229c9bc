/** Runs a command in this process, because starting processes would take most of the time. */

import assert from 'node:assert/strict';
import { exitStatus, UsageError } from '../../src/cli/exit-status.ts';

/** Like `runInProcess`, but returns the result in the form of a finished process. */
export function runLikeProcess(...run: Parameters<typeof runInProcess>): {
  readonly status: number;
  readonly out: string;
  readonly err: string;
} {
  const { status, output } = runInProcess(...run);
  const isUsageError = status === exitStatus.usage;
  return { status, out: isUsageError ? '' : output, err: isUsageError ? output : '' };
}

/** Returns the command's output, or the message of its error. */
export function runInProcess(
  command: (args: readonly string[]) => number | Promise<number>,
  ...args: readonly string[]
): { readonly status: number; readonly output: string } {
  const { write } = process.stdout;
  let output = '';
  process.stdout.write = (text: string | Uint8Array): boolean => {
    output += String(text);
    return true;
  };
  try {
    const status = command(args);
    assert.ok(typeof status === 'number', 'an asynchronous command needs a process of its own');
    return { status, output };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return { status: exitStatus.usage, output: error.message };
  } finally {
    process.stdout.write = write;
  }
}
