import { maxSupportedLevel } from '../../../src/store/server/config/version.ts';
import { commandKinds, commandOf } from '../../../src/store/server/machine/commands.ts';

/** The command that raises the feature level to this version's maximum: see levels.ts. */
export const raiseLevelCommand: Uint8Array = commandOf(
  commandKinds.level,
  Buffer.from(JSON.stringify({ level: maxSupportedLevel, members: [] })),
);
