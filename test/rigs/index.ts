/** The commands of the rigs. `raftwright` loads this file at run time: see src/lab/cli/rigs.ts. */

import type { RigCommand } from '../../src/lab/cli/rigs.ts';
import { identityCommand } from './identity-simulator/command.ts';
import { libraryCommand } from './library-simulator/command.ts';
import { storeSimulationCommand } from './store-simulator/command.ts';
import { storeTestCommand } from './store-test/command.ts';

export const commands: Record<RigCommand, (args: readonly string[]) => Promise<number>> = {
  'simulate --identity': identityCommand,
  'simulate --library': libraryCommand,
  'simulate --store': storeSimulationCommand,
  'test -w store': storeTestCommand,
};
