/** The commands of the rigs. `raftwright` loads this file at run time: see src/lab/cli/rigs.ts. */

import { identityCommand } from '../../src/lab/cli/identity-command.ts';
import { libraryCommand } from '../../src/lab/cli/library-command.ts';
import type { RigCommand } from '../../src/lab/cli/rigs.ts';
import { storeSimulationCommand } from '../../src/lab/cli/store-simulation-command.ts';
import { storeTestCommand } from '../../src/lab/cli/store-test-command.ts';

export { UsageError } from '../../src/cli/exit-status.ts';

export const commands: Record<RigCommand, (args: readonly string[]) => Promise<number>> = {
  'simulate --identity': identityCommand,
  'simulate --library': libraryCommand,
  'simulate --store': storeSimulationCommand,
  'test -w store': storeTestCommand,
};
