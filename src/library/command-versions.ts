/**
 * Assigns a machine version to each command, so that versions never decrease along the log.
 *
 * The leader decides. It derives the version from its whole log, including the entries that it has
 * not applied yet, so the result does not depend on how far any node has replayed. A leader of
 * 0.5.0 appends commands unchanged. So the proposing node also assigns a version, as a lower bound,
 * and holds its commands after a start until it has caught up.
 */

import { type Entry, hasQuorum, type Membership, membersOf, type RaftView } from '../raft/index.ts';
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
  /** See `Maintenance`. */
  readonly registration: { readonly isRegistered: boolean; readonly isGracePeriodOver: boolean };
}

export class CommandVersions {
  readonly #options: CommandVersionsOptions;
  /** The registry at an index of the leader's log. It stays valid for the term, because a leader only appends. */
  #scanned: { readonly term: number; index: number; registry: MachineRegistry } | null = null;

  constructor(options: CommandVersionsOptions) {
    this.#options = options;
  }

  /** The lowest version that a new command can get. */
  get current(): number {
    return this.#proposedVersion() ?? this.#options.machine.registry.usedVersion;
  }

  /** Returns the command to send to the leader, or null while its version is unknown. */
  beforeSend(command: Text): Text | null {
    const version = this.#proposedVersion();
    return version === null ? null : withVersionAtLeast(version, command);
  }

  /** Returns the command that a leader appends, or null while its version is unknown. */
  beforeAppend(command: Text): Text | null {
    const core = this.#options.core();
    if (core?.role.kind !== 'leader') return command;
    const registry = this.#registryAtEndOfLog(core);
    // A leader with an outdated machine stops as soon as it applies the newer commands.
    if (registry === null || registry.usedVersion > this.#options.version) return null;
    const version = this.#nextVersion(registry);
    return version === null ? null : withVersionAtLeast(version, command);
  }

  #proposedVersion(): number | null {
    const { version, machine, registration } = this.#options;
    // In a new cluster, the registration also records the initial state, which must precede all commands.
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

  /** Null while the machine restores a snapshot, whose registry is not known yet. */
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
      scanned.registry = withCommand(scanned.registry, entry.command.command, entry.index);
    }
    return scanned.registry;
  }
}

/**
 * The lowest version of all members, but at least the version in use. Null if it is not known yet.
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
  // In a cluster that runs without versions, a member reports only when it is upgraded.
  if (usedVersion === 0 && !isNew) return 0;
  return mayIgnoreAbsent && hasQuorum(membership, (voter) => versions.has(voter)) ? lowest : null;
}
