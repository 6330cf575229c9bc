/** The flags and environment variables of a member, with etcd's names. */

import { join } from 'node:path';
import { nearest } from '../../../common/options.ts';
import type { SigningFlags } from '../auth/signed-tokens.ts';
import type { Retention } from '../kv/auto-compaction.ts';
import { type LogLevel, logLevels } from '../log/logger.ts';
import type { CertificateFiles } from '../tls/certificates.ts';
import { addresses, duration, FlagFault, unitsMs } from './flag-values.ts';
import { type MemoryLimits, memoryOf } from './memory.ts';
import type { ElectionTimes } from './raft-settings.ts';
import { tlsOf } from './tls-flags.ts';
import { reasonAgainst } from './unsupported-flags.ts';

export interface MemberFlags {
  readonly name: string;
  readonly dataDir: string;
  readonly listenClientUrls: readonly URL[];
  readonly advertiseClientUrls: readonly string[];
  /** More addresses for metrics and health, without keys. */
  readonly listenMetricsUrls: readonly URL[];
  readonly listenPeerUrls: readonly URL[];
  /** Where the other members reach this one. */
  readonly advertisePeerUrls: readonly string[];
  /** Null: clients connect without TLS. */
  readonly clientTls: CertificateFiles | null;
  readonly peerTls: CertificateFiles | null;
  /** The peer addresses of all members, by name. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  readonly clusterToken: string;
  /** The cluster runs already, and this member was added to it. */
  readonly isJoining: boolean;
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
  /** Environment variables that begin with ETCD_, but belong to no flag of etcd or of the store. */
  readonly unknownVariables: readonly string[];
}

/** The flags that have a value, and their defaults. */
const defaults = {
  name: 'default',
  'data-dir': 'raftwright.data',
  'listen-client-urls': 'http://127.0.0.1:2379',
  'listen-client-http-urls': '',
  'advertise-client-urls': '',
  'listen-metrics-urls': '',
  'listen-peer-urls': 'http://127.0.0.1:2380',
  'initial-advertise-peer-urls': '',
  'initial-cluster': '',
  'cert-file': '',
  'key-file': '',
  'trusted-ca-file': '',
  'peer-cert-file': '',
  'peer-key-file': '',
  'peer-trusted-ca-file': '',
  'tls-min-version': 'TLS1.2',
  'self-signed-cert-validity': '1',
  'initial-cluster-state': 'new',
  'initial-cluster-token': 'etcd-cluster',
  'snapshot-count': '100000',
  'heartbeat-interval': '100',
  'election-timeout': '1000',
  'max-request-bytes': '1572864',
  'max-txn-ops': '128',
  'quota-backend-bytes': '2147483648',
  'memory-bytes': '',
  'keys-in-memory-bytes': '',
  'memtable-bytes': '',
  'auto-compaction-mode': 'periodic',
  'auto-compaction-retention': '0',
  'watch-progress-notify-interval': '10m',
  'corrupt-check-time': '1h',
  'feature-gates': '',
  'auth-token': 'simple',
  'auth-token-ttl': '300',
  'audit-log': '',
  'warning-unary-request-duration': '300ms',
  'warning-apply-duration': '0',
  'preferred-leader': '',
  'log-level': 'info',
  logger: 'zap',
  'log-format': 'json',
  'log-outputs': 'default',
  metrics: 'basic',
  local: '0',
} as const;

/** Flags that are on or off. */
const switches = {
  'unsafe-no-fsync': false,
  'client-cert-auth': false,
  'peer-client-cert-auth': true,
  'auto-tls': false,
  'peer-auto-tls': false,
  'pre-vote': true,
  'strict-reconfig-check': true,
  rejoin: false,
  'initial-corrupt-check': false,
  'enable-grpc-gateway': true,
} as const;

/** Flags for which the store supports only these values. */
const only: { readonly [name: string]: readonly string[] } = {
  'initial-cluster-state': ['new', 'existing'],
  logger: ['zap'],
  'log-format': ['json'],
  'log-outputs': ['default', 'stderr'],
  metrics: ['basic', 'extensive'],
  'auto-compaction-mode': ['periodic', 'revision'],
  'pre-vote': ['true'],
  'peer-client-cert-auth': ['true'],
  'tls-min-version': ['TLS1.2', 'TLS1.3'],
  'enable-grpc-gateway': ['true'],
};

/** The spellings of true and false that Go accepts. */
const truths: { readonly [value: string]: string } = {
  ...{ 1: 'true', t: 'true', T: 'true', TRUE: 'true', True: 'true' },
  ...{ 0: 'false', f: 'false', F: 'false', FALSE: 'false', False: 'false' },
};

/** The gates of etcd's features, and the flag that each is here. */
const gates: { readonly [name: string]: keyof typeof switches } = {
  InitialCorruptCheck: 'initial-corrupt-check',
};

type Values = { [name: string]: string };

const isSwitch = (name: string): name is keyof typeof switches => Object.hasOwn(switches, name);
const isKnown = (name: string): boolean => Object.hasOwn(defaults, name) || isSwitch(name);
/** The flag that a misspelled name probably means. */
const meantBy = (name: string): string | null =>
  nearest(name, [...Object.keys(defaults), ...Object.keys(switches)]);

/** etcd has several flags a second time, with the name from before they were stable. */
const stableName = (name: string): string => name.replace(/^experimental-/, '');

/** Kubernetes sets such variables for each service, and one of them may be called etcd. */
const isOfService = /_SERVICE_(?:HOST|PORT)|_PORT_\d+_|_PORT=\w+:/;

/** @throws FlagFault naming the flag or variable that is wrong */
export function parseMemberFlags(
  args: readonly string[],
  env: { readonly [name: string]: string | undefined },
): MemberFlags {
  const values: Values = {};
  const unknownVariables: string[] = [];
  for (const [variable, value] of Object.entries(env)) {
    // etcdctl's variables are often set in the same shell. An empty one means none, as for etcd.
    if (!/^ETCD_/.test(variable) || !value || isOfService.test(`${variable}=${value}`)) continue;
    const name = stableName(variable.slice(5).toLowerCase().replaceAll('_', '-'));
    // Images and scripts have variables of their own, such as ETCD_VERSION.
    const isNoFlag = !isKnown(name) && reasonAgainst(name) === undefined && meantBy(name) === null;
    if (isNoFlag) unknownVariables.push(variable);
    else take(values, name, value, variable);
  }
  const flags: Values = {};
  for (let at = 0; at < args.length; at++) {
    const [, asGiven, given] = /^--?([^-=][^=]*)(?:=([\s\S]*))?$/.exec(args[at] ?? '') ?? [];
    if (asGiven === undefined) throw new FlagFault(`${args[at]} is no flag`);
    const name = stableName(asGiven);
    const isOn = isSwitch(name) && given === undefined;
    if (given === undefined && !isOn && isKnown(name) && at + 1 === args.length) {
      throw new FlagFault(`--${asGiven} needs a value`);
    }
    take(flags, name, given ?? (isOn ? 'true' : (args[++at] ?? '')), `--${asGiven}`);
  }
  return { ...toFlags({ ...values, ...flags }), unknownVariables };
}

/** @param source the flag or variable, as it was given */
function take(values: Values, name: string, given: string, source: string): void {
  const value = isSwitch(name) && Object.hasOwn(truths, given) ? `${truths[given]}` : given;
  const reason = reasonAgainst(name);
  if (reason !== undefined) throw new FlagFault(`${source} is not supported: ${reason}`);
  if (!isKnown(name)) {
    const meant = meantBy(name);
    throw new FlagFault(
      `${source} is unknown${meant === null ? '' : `: did you mean --${meant}?`}`,
    );
  }
  if (isSwitch(name) && !['true', 'false'].includes(value)) {
    throw new FlagFault(`${source} is true or false, and not ${value}`);
  }
  const choices = only[name];
  if (choices !== undefined && !choices.includes(value)) {
    throw new FlagFault(`${source} can only be ${choices.join(' or ')}, and not ${value}`);
  }
  values[name] = value;
  if (name === 'feature-gates') takeGates(values, value, source);
}

function takeGates(values: Values, list: string, source: string): void {
  for (const gate of list.split(',').filter((part) => part !== '')) {
    const [name = '', value = ''] = gate.split('=');
    const flag = Object.hasOwn(gates, name) ? gates[name] : undefined;
    if (flag === undefined) {
      throw new FlagFault(`${source} can only have ${Object.keys(gates).join()}, and not ${name}`);
    }
    take(values, flag, value, `${source} ${name}`);
  }
}

function toFlags(given: Values): Omit<MemberFlags, 'unknownVariables'> {
  const value = (name: keyof typeof defaults): string => given[name] ?? defaults[name];
  const count = (name: keyof typeof defaults, least: number, most: number): number => {
    const number = Number(value(name));
    if (Number.isInteger(number) && number >= least && number <= most) return number;
    throw new FlagFault(
      `--${name} is a whole number from ${least} to ${most}, and not ${value(name)}`,
    );
  };
  const time = (name: keyof typeof defaults): number => duration(name, value(name));
  const httpUrls = value('listen-client-http-urls');
  const listenClientUrls = [
    ...addresses('listen-client-urls', value('listen-client-urls')),
    // Here, they serve gRPC, too. etcd separates the two, so that long answers do not hold up watches.
    ...(httpUrls === '' ? [] : addresses('listen-client-http-urls', httpUrls)),
  ];
  const listenPeerUrls = addresses('listen-peer-urls', value('listen-peer-urls'));
  const name = value('name');
  const peers = value('initial-advertise-peer-urls') || value('listen-peer-urls');
  const alone = peers.split(',').map((url) => `${name}=${url}`);
  const isJoining = value('initial-cluster-state') === 'existing';
  const initialCluster = clusterOf(value('initial-cluster') || alone.join(), isJoining);
  if (!initialCluster.has(name)) {
    throw new FlagFault(`--initial-cluster does not name this member, which is ${name}`);
  }
  const advertised =
    value('initial-advertise-peer-urls') || initialCluster.get(name)?.join() || peers;
  const peerUrls = [
    ...listenPeerUrls,
    ...addresses('initial-advertise-peer-urls', advertised),
    ...[...initialCluster.values()].flat().map((url) => new URL(url)),
  ];
  const own = {
    directory: join(value('data-dir'), 'fixtures'),
    validityMs: count('self-signed-cert-validity', 1, 100) * 365 * 24 * unitsMs.h,
  };
  const logLevel = logLevels.find((level) => level === value('log-level'));
  if (logLevel === undefined) {
    throw new FlagFault(
      `--log-level is one of ${logLevels.join(', ')}, and not ${value('log-level')}`,
    );
  }
  return {
    name,
    dataDir: value('data-dir'),
    listenClientUrls,
    advertiseClientUrls: (value('advertise-client-urls') || value('listen-client-urls')).split(','),
    listenMetricsUrls: metricsUrlsOf(value('listen-metrics-urls'), listenClientUrls),
    listenPeerUrls,
    advertisePeerUrls: advertised.split(',').map((url) => url.replace(/\/$/, '')),
    clientTls: tlsOf('', listenClientUrls, given, own),
    peerTls: tlsOf('peer-', peerUrls, given, own),
    initialCluster,
    isJoining,
    isRejoining: given['rejoin'] === 'true',
    isReconfigChecked: given['strict-reconfig-check'] !== 'false',
    clusterToken: value('initial-cluster-token'),
    snapshotCount: count('snapshot-count', 1, 1e9),
    electionTimes: electionTimesOf(
      given,
      count('heartbeat-interval', 10, 10_000),
      count('election-timeout', 50, 50_000),
    ),
    maxRequestBytes: count('max-request-bytes', 1024, 10 * 1024 * 1024),
    maxTxnOps: count('max-txn-ops', 1, 100_000),
    quotaBytes: quotaOf(count('quota-backend-bytes', -1, mostBytes)),
    retention: retentionOf(value),
    progressIntervalMs: time('watch-progress-notify-interval'),
    corruptCheckMs: /^0[a-z]*$/.test(value('corrupt-check-time')) ? 0 : time('corrupt-check-time'),
    isComparedFirst: given['initial-corrupt-check'] === 'true',
    tokenTtlMs: 1000 * count('auth-token-ttl', 1, 1e6),
    signing: signingOf(value('auth-token')),
    logLevel,
    auditLog: value('audit-log') || null,
    slowMs: slowMsOf(value),
    preferredLeader: value('preferred-leader') || null,
    hasCertificateUsers: given['client-cert-auth'] === 'true',
    isWithoutSync: given['unsafe-no-fsync'] === 'true',
    memory: memoryOf(given),
    local: count('local', 0, 9),
  };
}

/** The state of a member never becomes so large. */
const mostBytes = 2 ** 50;

/** As in etcd, 0 stands for the default, and -1 for no limit. */
const quotaOf = (bytes: number): number =>
  bytes < 0 ? mostBytes : bytes || Number(defaults['quota-backend-bytes']);

function electionTimesOf(
  given: Values,
  heartbeatMs: number,
  electionMs: number,
): ElectionTimes | null {
  if (electionMs < 5 * heartbeatMs) {
    throw new FlagFault(
      `--election-timeout is at least five times --heartbeat-interval, and not ${electionMs} with ${heartbeatMs}`,
    );
  }
  const isGiven = 'heartbeat-interval' in given || 'election-timeout' in given;
  return isGiven ? { heartbeatMs, electionMs } : null;
}

/** Applying is a part of a request, so the lower of etcd's two limits counts. 0 stands for the default. */
function slowMsOf(value: (flag: keyof typeof defaults) => string): number {
  const limitOf = (name: keyof typeof defaults, otherwise: number): number =>
    /^0[a-z]*$/.test(value(name)) ? otherwise : duration(name, value(name), 1);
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

function retentionOf(value: (flag: keyof typeof defaults) => string): Retention | null {
  const name = 'auto-compaction-retention';
  const text = value(name);
  if (/^0+[a-z]*$/.test(text)) return null;
  const number = /^\d+$/.test(text) ? Number(text) : null;
  if (value('auto-compaction-mode') === 'revision') {
    if (number !== null) return { mode: 'revision', revisions: number };
    throw new FlagFault(`--${name} is a number of revisions, and not ${text}`);
  }
  // A number without a unit means hours.
  const ms = number === null ? duration(name, text) : number * unitsMs.h;
  return { mode: 'periodic', ms };
}

function metricsUrlsOf(text: string, clients: readonly URL[]): readonly URL[] {
  const urls = text === '' ? [] : addresses('listen-metrics-urls', text);
  const isEncrypted = clients.some(({ protocol }) => protocol === 'https:');
  const secure = urls.find(({ protocol }) => protocol === 'https:');
  if (secure === undefined || isEncrypted) return urls;
  throw new FlagFault(
    `--listen-metrics-urls can only have https if clients have it, too: ${secure}`,
  );
}

function clusterOf(text: string, isJoining: boolean): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, string[]>();
  for (const part of text.split(',')) {
    // `member add` prints earlier members without a name if they have never started.
    if (isJoining && part.startsWith('=')) continue;
    const [, name, address] = /^([^=]+)=(.+)$/.exec(part) ?? [];
    if (name === undefined || address === undefined) {
      throw new FlagFault(`--initial-cluster is a list of NAME=URL, and ${part} is none`);
    }
    addresses('initial-cluster', address);
    found.set(name, [...(found.get(name) ?? []), address]);
  }
  return found;
}
