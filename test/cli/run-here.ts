/** Runs a command in this process, because starting processes would take most of the time. */

import { exitStatus, UsageError } from '../../src/cli/exit-status.ts';

/** Like `runHere`, but returns the result in the form of a finished process. */
export function ranHere(...run: Parameters<typeof runHere>): {
  readonly status: number;
  readonly out: string;
  readonly err: string;
} {
  const { status, said } = runHere(...run);
  const isRefused = status === exitStatus.usage;
  return { status, out: isRefused ? '' : said, err: isRefused ? said : '' };
}

/** Returns the command's output, or the message of its error. */
export function runHere(
  command: (args: readonly string[]) => number,
  ...args: readonly string[]
): { readonly status: number; readonly said: string } {
  const { write } = process.stdout;
  let said = '';
  process.stdout.write = (text: string | Uint8Array): boolean => {
    said += String(text);
    return true;
  };
  try {
    const status = command(args);
    return { status, said };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return { status: exitStatus.usage, said: error.message };
  } finally {
    process.stdout.write = write;
  }
}
