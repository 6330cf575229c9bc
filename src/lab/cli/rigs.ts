/** Runs the commands of the test rigs, which test raftwright itself. They are in test/rigs, which only a clone has. */

import { existsSync } from 'node:fs';
import { UsageError } from '../../cli/exit-status.ts';

export type RigCommand =
  'simulate --identity' | 'simulate --library' | 'simulate --store' | 'test -w store';

/** The exports of test/rigs/index.ts. */
interface Rigs {
  readonly commands: Record<RigCommand, (args: readonly string[]) => Promise<number>>;
  /** The rigs are not bundled, so they have their own copy of this class. */
  readonly UsageError: typeof UsageError;
}

const compiledRigs = new URL('../../../test/rigs/', import.meta.url);

/**
 * @returns the command's exit status
 * @throws UsageError in an installed package, or if the flags are invalid
 */
export async function runRig(command: RigCommand, args: readonly string[]): Promise<number> {
  const index = new URL('index.js', compiledRigs);
  if (!existsSync(index)) {
    throw new UsageError(
      `"${command}" tests raftwright itself, and needs a clone of its repository. In the clone, run: make build && bin/raftwright ${command}`,
    );
  }
  const rigs: Rigs = await import(index.href);
  try {
    return await rigs.commands[command](args);
  } catch (error) {
    throw error instanceof rigs.UsageError ? new UsageError(error.message) : error;
  }
}
