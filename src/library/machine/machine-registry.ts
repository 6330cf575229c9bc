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

/** A comparison of the voters' state hashes, all taken at the same log index. */
export interface Comparison {
  readonly index: number;
  readonly voters: readonly string[];
  /** The states of the nodes that have reported theirs. */
  readonly states: ReadonlyMap<string, StateHash>;
}

export interface MachineRegistry {
  /** The latest version that each node has reported. */
  readonly versions: ReadonlyMap<string, number>;
  /** The highest state machine version of any command so far, or the version of the restored backup. */
  readonly usedVersion: number;
  /** True until the cluster has applied its first client command. */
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

/** Returns the registry after applying the internal command at log index `index`. */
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
    case 'compareResults':
    case 'results':
      return registry;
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
 * Returns a state hash whose version and `field` are shared by a majority of the voters, or null if there is no such
 * majority yet. Prefers a state hash whose `isRestored` is false.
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
