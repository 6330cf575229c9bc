/**
 * The machine registry holds each node's machine version, and the latest comparison of the nodes' states. It is derived
 * only from the log, so it is the same on every node. Snapshots include it.
 */

import {
  type InternalCommand,
  isInternalCommand,
  parseInternalCommand,
  type StateHash,
} from './internal-commands.ts';
import { type Text, versionOf } from './text.ts';

/** The voters' states at one index of the log. */
export interface Comparison {
  readonly index: number;
  readonly voters: readonly string[];
  /** The states of the nodes that have reported theirs. */
  readonly states: ReadonlyMap<string, StateHash>;
}

export interface MachineRegistry {
  /** The latest version that each node has reported. */
  readonly versions: ReadonlyMap<string, number>;
  /** The highest version that any command was written for, or that of the restored backup. */
  readonly usedVersion: number;
  /** True until the first command of a client in this cluster. */
  readonly isNew: boolean;
  readonly comparison: Comparison | null;
}

export const emptyRegistry: MachineRegistry = {
  versions: new Map(),
  usedVersion: 0,
  isNew: true,
  comparison: null,
};

/** Returns the registry after applying the client command or internal command at `index`. */
export function withCommand(
  registry: MachineRegistry,
  command: Text,
  index: number,
): MachineRegistry {
  if (isInternalCommand(command))
    return withInternalCommand(registry, parseInternalCommand(command), index);
  const usedVersion = Math.max(registry.usedVersion, versionOf(command));
  const isUnchanged = usedVersion === registry.usedVersion && !registry.isNew;
  return isUnchanged ? registry : { ...registry, usedVersion, isNew: false };
}

/** @param index the log index of the internal command */
export function withInternalCommand(
  registry: MachineRegistry,
  internal: InternalCommand,
  index: number,
): MachineRegistry {
  switch (internal.kind) {
    case 'version':
      return {
        ...registry,
        versions: new Map(registry.versions).set(internal.node, internal.version),
      };
    case 'compare':
      return { ...registry, comparison: { index, voters: internal.voters, states: new Map() } };
    case 'state': {
      const { comparison } = registry;
      const { node, version, hash, state, results, isRestored } = internal;
      if (comparison?.index !== internal.index || !comparison.voters.includes(node))
        return registry;
      const states = new Map(comparison.states).set(node, {
        version,
        hash,
        state,
        results,
        isRestored,
      });
      return { ...registry, comparison: { ...comparison, states } };
    }
  }
}

/**
 * Returns a report whose version and `field` are shared by a majority of the voters, or null if there is none yet.
 * Prefers a report whose `isRestored` is false.
 */
export function majorityState(
  { voters, states }: Comparison,
  field: 'hash' | 'state' | 'results',
): StateHash | null {
  const all = [...states.values()].filter((report) => report[field]);
  const keyOf = (report: StateHash): string => `${report.version} ${report[field]}`;
  const isMajority = (report: StateHash): boolean =>
    2 * all.filter((other) => keyOf(other) === keyOf(report)).length > voters.length;
  const majority = all.filter(isMajority);
  return majority.find(({ isRestored }) => !isRestored) ?? majority[0] ?? null;
}
