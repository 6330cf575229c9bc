/** The settings of a member, from flags with etcd's names. */

import { join } from 'node:path';
import { type LogLevel, logLevels } from '../log/logger.ts';
import type { CertificateFiles } from '../tls/certificates.ts';
import { type AddressFlags, addressesOf } from './address-flags.ts';
import { type AuthFlags, authOf } from './auth-flags.ts';
import { FlagFault, unitsMs } from './flag-values.ts';
import type { Given, Remark } from './given.ts';
import { type Environment, readFlags } from './read-flags.ts';
import { tlsOf } from './tls-flags.ts';
import { type TuningFlags, tuningOf } from './tuning-flags.ts';

export interface MemberFlags extends AddressFlags, TuningFlags, AuthFlags {
  readonly dataDir: string;
  /** Null: clients connect without TLS. */
  readonly clientTls: CertificateFiles | null;
  readonly peerTls: CertificateFiles | null;
  readonly clusterToken: string;
  /** If this member has lost its data, it rejoins under the same name. */
  readonly isRejoining: boolean;
  /** Whether to refuse changes of members that would leave no working majority. */
  readonly isReconfigChecked: boolean;
  readonly logLevel: LogLevel;
  /** The file that gets a line for each change, or null. */
  readonly auditLog: string | null;
  /** The name of the member that leads whenever it can, or null. */
  readonly preferredLeader: string | null;
  readonly isWithoutSync: boolean;
  /** Whether a client's certificate names its user. */
  readonly hasCertificateUsers: boolean;
  /** The number of members to run in this terminal; 0: this process is one. */
  readonly local: number;
  /** For the log: settings that have no effect. */
  readonly remarks: readonly Remark[];
}

/** @throws FlagFault naming the flag or variable that is wrong */
export function parseMemberFlags(args: readonly string[], env: Environment): MemberFlags {
  const given = readFlags(args, env);
  try {
    return flagsOf(given);
  } catch (error) {
    throw error instanceof FlagFault ? given.located(error) : error;
  }
}

function flagsOf(given: Given): MemberFlags {
  const addresses = addressesOf(given);
  const { listenClientUrls, listenPeerUrls, advertisePeerUrls, initialCluster } = addresses;
  const peerUrls = [
    ...listenPeerUrls,
    ...advertisePeerUrls,
    ...[...initialCluster.values()].flat(),
  ];
  const own = {
    directory: join(given.text('data-dir'), 'fixtures'),
    validityMs: given.count('self-signed-cert-validity', 1, 100) * 365 * 24 * unitsMs.h,
  };
  return {
    ...addresses,
    dataDir: given.text('data-dir'),
    clientTls: tlsOf('', [...listenClientUrls, ...addresses.listenMetricsUrls], given, own),
    peerTls: tlsOf('peer-', peerUrls, given, own),
    isRejoining: given.isOn('rejoin'),
    isReconfigChecked: given.isOn('strict-reconfig-check'),
    clusterToken: given.text('initial-cluster-token'),
    ...tuningOf(given),
    ...authOf(given),
    logLevel: given.choice('log-level', logLevels),
    auditLog: given.text('audit-log') || null,
    preferredLeader: given.text('preferred-leader') || null,
    hasCertificateUsers: given.isOn('client-cert-auth'),
    isWithoutSync: given.isOn('unsafe-no-fsync'),
    local: given.count('local', 0, 9),
    remarks: given.remarks,
  };
}
