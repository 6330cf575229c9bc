/**
 * Assigns a machine version to each command, so that versions never decrease along the log.
 *
 * The leader decides. It derives the version from its whole log, including the entries that it has
 * not applied yet, so the result does not depend on how far any node has replayed. A leader of
 * 0.5.0 appends commands unchanged. So the proposing node also assigns a version, as a lower bound,
 * and holds its commands after a start until it has caught up.
 */

import { type Entry, hasQuorum, type Membership, membersOf, type RaftView } from '../raft/index.ts';
import { type Ledger, withCommand } from './ledger.ts';
import type { LoggedCommand } from './logged-command.ts';
import { type Text, withVersionAtLeast } from './text.ts';

export interface CommandVersionsOptions {
  /** The version of this node's machine; 0 for none. */
  readonly version: number;
  /** Holds the machine registry as of the last applied entry. */
  readonly machine: { readonly ledger: Ledger };
  /** Returns null until the log is loaded. */
  readonly core: () => RaftView | null;
  /** See `Maintenance`. */
  readonly registration: { readonly isRegistered: boolean; readonly isGracePeriodOver: boolean };
}

export class CommandVersions {
  readonly #options: CommandVersionsOptions;
  /** The registry at an index of the leader's log. It stays valid for the term, because a leader only appends. */
  #scanned: { readonly term: number; index: number; ledger: Ledger } | null = null;

  constructor(options: CommandVersionsOptions) {
    this.#options = options;
  }

  /** The lowest version that a new command can get. */
  get current(): number {
    return this.#proposedVersion() ?? this.#options.machine.ledger.usedVersion;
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
    const ledger = this.#ledgerAtEndOfLog(core);
    // A leader with an outdated machine stops as soon as it applies the newer commands.
    if (ledger === null || ledger.usedVersion > this.#options.version) return null;
    const version = this.#nextVersion(ledger);
    return version === null ? null : withVersionAtLeast(version, command);
  }

  #proposedVersion(): number | null {
    const { version, machine, registration } = this.#options;
    // In a new cluster, the registration also records the initial state, which must precede all commands.
    if (machine.ledger.usedVersion === version && !machine.ledger.isNew) return version;
    return registration.isRegistered ? this.#nextVersion(machine.ledger) : null;
  }

  #nextVersion(ledger: Ledger): number | null {
    const { version, core, registration } = this.#options;
    if (ledger.usedVersion === version) return version;
    const membership = core()?.memberships.at(-1)?.membership;
    if (membership === undefined) return null;
    const common = commonVersion(ledger, membership, registration.isGracePeriodOver);
    return common === null ? null : Math.min(version, common);
  }

  /** Null while the machine restores a snapshot, whose registry is not known yet. */
  #ledgerAtEndOfLog({ log, currentTerm, appliedIndex }: RaftView): Ledger | null {
    if (appliedIndex < log.baseIndex) return null;
    if (this.#scanned?.term !== currentTerm || this.#scanned.index < log.baseIndex) {
      const { ledger } = this.#options.machine;
      this.#scanned = { term: currentTerm, index: appliedIndex, ledger };
    }
    const scanned = this.#scanned;
    const entries = log.entries.slice(scanned.index - log.baseIndex) as Entry<LoggedCommand>[];
    for (const entry of entries) {
      scanned.index = entry.index;
      if (entry.kind !== 'command' || entry.command.kind !== 'command') continue;
      scanned.ledger = withCommand(scanned.ledger, entry.command.command, entry.index);
    }
    return scanned.ledger;
  }
}

/**
 * The lowest version of all members, but at least the version in use. Null if it is not known yet.
 *
 * @param mayIgnoreAbsent whether a quorum may decide without the members that have never reported
 */
function commonVersion(
  { versions, usedVersion, isNew }: Ledger,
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
