/**
 * Assigns a state machine version to each command, so that versions never decrease along the log.
 *
 * The leader chooses the final version. It derives the version from its whole log, including the entries that it has
 * not applied yet, so the result does not depend on how far any node has replayed the log. The proposing node
 * also assigns one, as a lower bound. It delays its commands until it has registered its own version in the log, so
 * that they follow that entry, which in a new cluster also records the initial state.
 */

import {
  type Entry,
  hasQuorum,
  type Membership,
  membersOf,
  type RaftView,
} from '../../raft/index.ts';
import type { LoggedCommand } from './logged-command.ts';
import { type MachineRegistry, withCommand } from './machine-registry.ts';
import { type Text, withVersionAtLeast } from './text.ts';

export interface CommandVersionsOptions {
  /** The version of this node's machine; 0 for none. */
  readonly version: number;
  /** Holds the machine registry as of the last applied entry. */
  readonly machine: { readonly registry: MachineRegistry };
  /** Returns null until the log is loaded. */
  readonly core: () => RaftView | null;
  /**
   * Whether this node has registered its state machine version in the log, and whether the other members have had time
   * to do so: see `Maintenance`.
   */
  readonly registration: { readonly isRegistered: boolean; readonly isGracePeriodOver: boolean };
}

export class CommandVersions {
  readonly #options: CommandVersionsOptions;
  /**
   * A cache of the machine registry as of `index` in the leader's log. It stays valid for the whole term, because a
   * leader never truncates its log.
   */
  #scanned: { readonly term: number; index: number; registry: MachineRegistry } | null = null;

  constructor(options: CommandVersionsOptions) {
    this.#options = options;
  }

  /** The lowest state machine version that can be assigned to a new command. */
  get current(): number {
    return this.#proposedVersion() ?? this.#options.machine.registry.usedVersion;
  }

  /** Adds the machine version to a command before it is sent to the leader. Returns null until the version is known. */
  beforeSend(command: Text): Text | null {
    const version = this.#proposedVersion();
    return version === null ? null : withVersionAtLeast(version, command);
  }

  /** Sets a command's final machine version before the leader appends it. Returns null until the version is known. */
  beforeAppend(command: Text): Text | null {
    const core = this.#options.core();
    if (core?.role.kind !== 'leader') return command;
    const registry = this.#registryAtEndOfLog(core);
    // Append nothing if the log has commands that are too new for this leader's state machine. The leader will stop as
    // soon as it tries to apply them.
    if (registry === null || registry.usedVersion > this.#options.version) return null;
    const version = this.#nextVersion(registry);
    return version === null ? null : withVersionAtLeast(version, command);
  }

  #proposedVersion(): number | null {
    const { version, machine, registration } = this.#options;
    // In a new cluster, commands must wait until this node has registered its version, because that log entry also
    // records the initial state, which must precede all commands.
    if (machine.registry.usedVersion === version && !machine.registry.isNew) return version;
    return registration.isRegistered ? this.#nextVersion(machine.registry) : null;
  }

  #nextVersion(registry: MachineRegistry): number | null {
    const { version, core, registration } = this.#options;
    if (registry.usedVersion === version) return version;
    const membership = core()?.memberships.at(-1)?.membership;
    if (membership === undefined) return null;
    const common = commonVersion(registry, membership, registration.isGracePeriodOver);
    return common === null ? null : Math.min(version, common);
  }

  /**
   * Returns the machine registry as of the last log entry. Returns null while a snapshot is being restored, because the
   * snapshot's registry is not known yet.
   */
  #registryAtEndOfLog({ log, currentTerm, appliedIndex }: RaftView): MachineRegistry | null {
    if (appliedIndex < log.baseIndex) return null;
    if (this.#scanned?.term !== currentTerm || this.#scanned.index < log.baseIndex) {
      const { registry } = this.#options.machine;
      this.#scanned = { term: currentTerm, index: appliedIndex, registry };
    }
    const scanned = this.#scanned;
    const entries = log.entries.slice(scanned.index - log.baseIndex) as Entry<LoggedCommand>[];
    for (const entry of entries) {
      scanned.index = entry.index;
      if (entry.kind !== 'command' || entry.command.kind !== 'command') continue;
      scanned.registry = withCommand(scanned.registry, entry.command.command);
    }
    return scanned.registry;
  }
}

/**
 * Returns the lowest state machine version among the members, but not less than the version that commands already use.
 * Returns null while too few members have reported their versions.
 *
 * @param mayIgnoreAbsent whether a quorum may decide without the members that have never reported
 */
function commonVersion(
  { versions, usedVersion, isNew }: MachineRegistry,
  membership: Membership,
  mayIgnoreAbsent: boolean,
): number | null {
  const members = membersOf(membership);
  const reported = members.flatMap((member) => versions.get(member) ?? []);
  const lowest = Math.min(...reported);
  if (lowest <= usedVersion) return usedVersion;
  if (reported.length === members.length) return lowest;
  // In an existing unversioned cluster, a member reports a version only once it is upgraded. A missing report therefore
  // means version 0.
  if (usedVersion === 0 && !isNew) return 0;
  return mayIgnoreAbsent && hasQuorum(membership, (voter) => versions.has(voter)) ? lowest : null;
}
