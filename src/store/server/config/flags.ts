/** The settings of a member, from flags with etcd's names. */

import { type AddressFlags, addressesOf } from './address-flags.ts';
import { type AuthFlags, authOf } from './auth-flags.ts';
import { type BackupFlags, backupsOf } from './backup-flags.ts';
import { type ConnectionFlags, connectionsOf } from './connection-flags.ts';
import { type DirectoryFlags, directoriesOf } from './directory-flags.ts';
import { FlagFault } from './flag-values.ts';
import { type HttpFlags, httpOf } from './http-flags.ts';
import { type LogFlags, logFlagsOf } from './log-flags.ts';
import type { RawFlags, StartupNotice } from './raw-flags.ts';
import { type Environment, readFlags } from './read-flags.ts';
import { type TlsFlags, tlsOf } from './tls-flags.ts';
import { type TuningFlags, tuningOf } from './tuning-flags.ts';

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
  readonly isReconfigChecked: boolean;
  /** The maximum number of learners. Infinite unless `--max-learners` is set. */
  readonly maxLearners: number;
  /** The path of the audit log, or null. */
  readonly auditLog: string | null;
  /** Null: the member takes no scheduled backups. */
  readonly backups: BackupFlags | null;
  /** The name of the member that leads whenever it can, or null. */
  readonly preferredLeader: string | null;
  readonly isWithoutSync: boolean;
  readonly http: HttpFlags;
  /** The permissions of Unix sockets for clients. Default: those that the umask allows. */
  readonly socketMode?: number;
  /** True if only the embedding program connects to the client address. That program does not verify the host name. */
  readonly isForOwnClient?: boolean;
  /** Whether a client certificate identifies the user. */
  readonly hasCertificateUsers: boolean;
  /** The number of members that `--local` starts; 0 to run a single member. */
  readonly local: number;
  /** Messages to log at startup, such as for settings that have no effect. */
  readonly remarks: readonly StartupNotice[];
}

/** @throws FlagFault naming the flag or variable that is wrong */
export const parseMemberFlags = (args: readonly string[], env: Environment): MemberFlags =>
  memberFlagsOf(readFlags(args, env));

/** @throws FlagFault naming the flag or variable that is wrong */
export function memberFlagsOf(given: RawFlags): MemberFlags {
  try {
    return flagsOf(given);
  } catch (error) {
    throw error instanceof FlagFault ? given.located(error) : error;
  }
}

function flagsOf(given: RawFlags): MemberFlags {
  const directories = directoriesOf(given);
  const addresses = addressesOf(given, directories.dataDir);
  return {
    ...addresses,
    ...connectionsOf(given),
    ...directories,
    ...tlsOf(given, addresses),
    isRejoining: given.isOn('rejoin'),
    isReconfigChecked: given.isOn('strict-reconfig-check'),
    maxLearners: given.text('max-learners')
      ? given.count('max-learners', 0)
      : Number.POSITIVE_INFINITY,
    clusterToken: given.text('discovery-token') || given.text('initial-cluster-token'),
    ...tuningOf(given),
    ...authOf(given),
    ...logFlagsOf(given),
    auditLog: given.text('audit-log') || null,
    backups: backupsOf(given, directories),
    preferredLeader: given.text('preferred-leader') || null,
    hasCertificateUsers: given.isOn('client-cert-auth'),
    isWithoutSync: given.isOn('unsafe-no-fsync'),
    http: httpOf(given),
    local: given.count('local', 0, 9),
    remarks: given.remarks,
  };
}
