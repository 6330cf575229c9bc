/** Runs the commands of the test rigs, which test raftwright itself. They are in test/rigs, which only a clone has. */

import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { UsageError } from '../../cli/exit-status.ts';
import { packageFile } from '../../common/package-file.ts';

export type RigCommand =
  'simulate --identity' | 'simulate --library' | 'simulate --store' | 'test -w store';

/** The exports of test/rigs/index.ts. */
interface Rigs {
  readonly commands: Record<RigCommand, (args: readonly string[]) => Promise<number>>;
}

/**
 * @returns the command's exit status
 * @throws UsageError in an installed package, or if the flags are invalid
 */
export async function runRig(command: RigCommand, args: readonly string[]): Promise<number> {
  const index = pathToFileURL(packageFile('test/rigs/index.ts'));
  if (!existsSync(index)) {
    throw new UsageError(
      `"${command}" tests raftwright itself, and needs a clone of its repository. In the clone, run: bin/raftwright ${command}`,
    );
  }
  const rigs: Rigs = await import(index.href);
  return rigs.commands[command](args);
}
