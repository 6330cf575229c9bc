/** The settings of a member, from flags with etcd's names. */

import { type AddressFlags, addressFlagsOf } from './address-flags.ts';
import { type AuthFlags, authFlagsOf } from './auth-flags.ts';
import { type BackupFlags, backupFlagsOf } from './backup-flags.ts';
import { type ConnectionFlags, connectionFlagsOf } from './connection-flags.ts';
import { type DirectoryFlags, directoryFlagsOf } from './directory-flags.ts';
import { FlagError } from './flag-values.ts';
import { type HttpFlags, httpFlagsOf } from './http-flags.ts';
import { type LogFlags, logFlagsOf } from './log-flags.ts';
import type { RawFlags, StartupNotice } from './raw-flags.ts';
import { type Environment, readFlags } from './read-flags.ts';
import { type TlsFlags, tlsFlagsOf } from './tls-flags.ts';
import { type TuningFlags, tuningFlagsOf } from './tuning-flags.ts';

export interface MemberFlags
  extends AddressFlags,
    ConnectionFlags,
    DirectoryFlags,
    TlsFlags,
    TuningFlags,
    AuthFlags,
    LogFlags {
  readonly clusterToken: string;
  /** Whether this member rejoins under the same name if it has lost its data. */
  readonly isRejoining: boolean;
  /** Whether to reject membership changes that would leave no working majority. */
  readonly isStrictReconfig: boolean;
  /** The maximum number of learners. Infinite unless `--max-learners` is set. */
  readonly maxLearners: number;
  /** The path of the audit log, or null. */
  readonly auditLog: string | null;
  /** Null: the member takes no scheduled backups. */
  readonly backups: BackupFlags | null;
  /** The name of the member that leads whenever it can, or null. */
  readonly preferredLeader: string | null;
  readonly skipsFsync: boolean;
  readonly http: HttpFlags;
  /** The permissions of Unix sockets for clients. Default: those that the umask allows. */
  readonly socketMode?: number;
  /** True if only the embedding program connects to the client address. That program does not verify the host name. */
  readonly isForOwnClient?: boolean;
  /** If set, the member enables authentication with this password for `root` before it serves any client. */
  readonly rootPassword?: string;
  /** Whether a client certificate identifies the user. */
  readonly hasCertificateUsers: boolean;
  /** The number of members that `--local` starts; 0 to run a single member. */
  readonly local: number;
  /** Messages to log at startup, such as for settings that have no effect. */
  readonly notices: readonly StartupNotice[];
}

/** @throws FlagError naming the flag or variable that is wrong */
export const parseMemberFlags = (args: readonly string[], env: Environment): MemberFlags =>
  memberFlagsOf(readFlags(args, env));

/** @throws FlagError naming the flag or variable that is wrong */
export function memberFlagsOf(rawFlags: RawFlags): MemberFlags {
  try {
    return flagsOf(rawFlags);
  } catch (error) {
    throw error instanceof FlagError ? rawFlags.withSource(error) : error;
  }
}

function flagsOf(rawFlags: RawFlags): MemberFlags {
  const directories = directoryFlagsOf(rawFlags);
  const addresses = addressFlagsOf(rawFlags, directories.dataDir);
  return {
    ...addresses,
    ...connectionFlagsOf(rawFlags),
    ...directories,
    ...tlsFlagsOf(rawFlags, addresses),
    isRejoining: rawFlags.isOn('rejoin'),
    isStrictReconfig: rawFlags.isOn('strict-reconfig-check'),
    maxLearners: rawFlags.text('max-learners')
      ? rawFlags.integer('max-learners', 0)
      : Number.POSITIVE_INFINITY,
    clusterToken: rawFlags.text('discovery-token') || rawFlags.text('initial-cluster-token'),
    ...tuningFlagsOf(rawFlags),
    ...authFlagsOf(rawFlags),
    ...logFlagsOf(rawFlags),
    auditLog: rawFlags.text('audit-log') || null,
    backups: backupFlagsOf(rawFlags, directories),
    preferredLeader: rawFlags.text('preferred-leader') || null,
    hasCertificateUsers: rawFlags.isOn('client-cert-auth'),
    skipsFsync: rawFlags.isOn('unsafe-no-fsync'),
    http: httpFlagsOf(rawFlags),
    local: rawFlags.integer('local', 0, 9),
    notices: rawFlags.notices,
  };
}
