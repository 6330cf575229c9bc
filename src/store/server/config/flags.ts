/** The settings of a member, from flags with etcd's names. */

import { join } from 'node:path';
import type { SigningFlags } from '../auth/signed-tokens.ts';
import type { Retention } from '../kv/auto-compaction.ts';
import { type LogLevel, logLevels } from '../log/logger.ts';
import type { CertificateFiles } from '../tls/certificates.ts';
import { type AddressFlags, addressesOf } from './address-flags.ts';
import { defaults, type ValueName } from './flag-table.ts';
import { duration, FlagFault, unitsMs } from './flag-values.ts';
import type { Given, Remark } from './given.ts';
import { type MemoryLimits, memoryOf } from './memory.ts';
import type { ElectionTimes } from './raft-settings.ts';
import { type Environment, readFlags } from './read-flags.ts';
import { tlsOf } from './tls-flags.ts';

export interface MemberFlags extends AddressFlags {
  readonly dataDir: string;
  /** Null: clients connect without TLS. */
  readonly clientTls: CertificateFiles | null;
  readonly peerTls: CertificateFiles | null;
  readonly clusterToken: string;
  /** If this member has lost its data, it rejoins under the same name. */
  readonly isRejoining: boolean;
  /** Whether to refuse changes of members that would leave no working majority. */
  readonly isReconfigChecked: boolean;
  readonly snapshotCount: number;
  /** Null: elections are as quick as the network allows. */
  readonly electionTimes: ElectionTimes | null;
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  /** How large the state may become, in bytes. */
  readonly quotaBytes: number;
  /** Null: only clients compact the keyspace. */
  readonly retention: Retention | null;
  /** How often an idle watch tells its client the revision, if asked to; in milliseconds. */
  readonly progressIntervalMs: number;
  /** How often members compare their keys, in milliseconds; 0 for never. */
  readonly corruptCheckMs: number;
  /** Whether they also do when this member starts. */
  readonly isComparedFirst: boolean;
  /** How long a token of a user is valid after its last use, in milliseconds. */
  readonly tokenTtlMs: number;
  /** Null: tokens are not signed, and members remember them. */
  readonly signing: SigningFlags | null;
  readonly logLevel: LogLevel;
  /** The file that gets a line for each change, or null. */
  readonly auditLog: string | null;
  /** A request that takes longer is logged. In milliseconds. */
  readonly slowMs: number;
  /** The name of the member that leads whenever it can, or null. */
  readonly preferredLeader: string | null;
  readonly isWithoutSync: boolean;
  readonly memory: MemoryLimits;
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
    snapshotCount: given.count('snapshot-count', 1, 1e9),
    electionTimes: electionTimesOf(
      given,
      given.count('heartbeat-interval', 10, 10_000),
      given.count('election-timeout', 50, 50_000),
    ),
    maxRequestBytes: given.count('max-request-bytes', 1024, 10 * 1024 * 1024),
    maxTxnOps: given.count('max-txn-ops', 1, 100_000),
    quotaBytes: quotaOf(given.count('quota-backend-bytes', -1, mostBytes)),
    retention: retentionOf(given),
    progressIntervalMs: given.duration('watch-progress-notify-interval'),
    corruptCheckMs: /^0[a-z]*$/.test(given.text('corrupt-check-time'))
      ? 0
      : given.duration('corrupt-check-time'),
    isComparedFirst: given.isOn('initial-corrupt-check'),
    tokenTtlMs: 1000 * given.count('auth-token-ttl', 1, 1e6),
    signing: signingOf(given.text('auth-token')),
    logLevel: given.choice('log-level', logLevels),
    auditLog: given.text('audit-log') || null,
    slowMs: slowMsOf(given),
    preferredLeader: given.text('preferred-leader') || null,
    hasCertificateUsers: given.isOn('client-cert-auth'),
    isWithoutSync: given.isOn('unsafe-no-fsync'),
    memory: memoryOf(given),
    local: given.count('local', 0, 9),
    remarks: given.remarks,
  };
}

/** The state of a member never becomes so large. */
const mostBytes = 2 ** 50;

/** As in etcd, 0 stands for the default, and -1 for no limit. */
const quotaOf = (bytes: number): number =>
  bytes < 0 ? mostBytes : bytes || Number(defaults['quota-backend-bytes']);

function electionTimesOf(
  given: Given,
  heartbeatMs: number,
  electionMs: number,
): ElectionTimes | null {
  if (electionMs < 5 * heartbeatMs) {
    throw new FlagFault(
      `--election-timeout is at least five times --heartbeat-interval, and not ${electionMs} with ${heartbeatMs}`,
    );
  }
  const isGiven = given.has('heartbeat-interval') || given.has('election-timeout');
  return isGiven ? { heartbeatMs, electionMs } : null;
}

/** Applying is a part of a request, so the lower of etcd's two limits counts. 0 stands for the default. */
function slowMsOf(given: Given): number {
  const limitOf = (name: ValueName, otherwise: number): number =>
    /^0[a-z]*$/.test(given.text(name)) ? otherwise : duration(name, given.text(name), 1);
  const name = 'warning-unary-request-duration';
  const requestMs = limitOf(name, duration(name, defaults[name]));
  return Math.min(requestMs, limitOf('warning-apply-duration', requestMs));
}

const signingOptions = ['pub-key', 'priv-key', 'sign-method', 'ttl'];

function signingOf(text: string): SigningFlags | null {
  const [kind, ...options] = text.split(',');
  if (text === 'simple') return null;
  if (kind !== 'jwt') {
    throw new FlagFault(`--auth-token can only be simple or jwt,OPTIONS, and not ${text}`);
  }
  const given = new Map<string, string>();
  for (const option of options) {
    const [name = '', value] = option.split(/=(.*)/s);
    if (!signingOptions.includes(name) || !value || given.has(name)) {
      const names = signingOptions.join('=…, ');
      throw new FlagFault(`--auth-token can have ${names}=…, each once, and not ${option}`);
    }
    given.set(name, value);
  }
  return {
    method: given.get('sign-method') ?? '',
    publicKeyFile: given.get('pub-key') ?? null,
    privateKeyFile: given.get('priv-key') ?? null,
    ttlMs: duration('auth-token ttl', given.get('ttl') ?? '5m'),
  };
}

function retentionOf(given: Given): Retention | null {
  const name = 'auto-compaction-retention';
  const text = given.text(name);
  if (/^0+[a-z]*$/.test(text)) return null;
  const number = /^\d+$/.test(text) ? Number(text) : null;
  if (given.text('auto-compaction-mode') === 'revision') {
    if (number !== null) return { mode: 'revision', revisions: number };
    throw new FlagFault(`--${name} is a number of revisions, and not ${text}`);
  }
  // A number without a unit means hours.
  const ms = number === null ? duration(name, text) : number * unitsMs.h;
  return { mode: 'periodic', ms };
}
