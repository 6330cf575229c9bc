/**
 * The machine registry holds each node's machine version. It is derived only from the log, so it is the same on every
 * node. Snapshots include it.
 */

import { isInternalCommand, parseInternalCommand } from './internal-commands.ts';
import { type Text, versionOf } from './text.ts';

export interface MachineRegistry {
  /** The latest version that each node has reported. */
  readonly versions: ReadonlyMap<string, number>;
  /** The highest state machine version of any command so far, or the version of the restored backup. */
  readonly usedVersion: number;
  /** True until the cluster has applied its first client command. */
  readonly isNew: boolean;
}

export const emptyRegistry: MachineRegistry = {
  versions: new Map(),
  usedVersion: 0,
  isNew: true,
};

/** Returns the registry after applying a client command or an internal command. */
export function withCommand(registry: MachineRegistry, command: Text): MachineRegistry {
  if (isInternalCommand(command)) {
    const internal = parseInternalCommand(command);
    if (internal.kind !== 'version') return registry;
    const versions = new Map(registry.versions).set(internal.node, internal.version);
    return { ...registry, versions };
  }
  const usedVersion = Math.max(registry.usedVersion, versionOf(command));
  const isUnchanged = usedVersion === registry.usedVersion && !registry.isNew;
  return isUnchanged ? registry : { ...registry, usedVersion, isNew: false };
}
