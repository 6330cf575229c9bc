import { ownLevel } from '../../../src/store/server/config/version.ts';
import { commandKinds, commandOf } from '../../../src/store/server/machine/commands.ts';

/** The command after which a store may use all that this version knows: see levels.ts. */
export const allAreNew: Uint8Array = commandOf(
  commandKinds.level,
  Buffer.from(JSON.stringify({ level: ownLevel, members: [] })),
);
