/** The options of `startStore` and `startCluster`, and the flags of `raftwright serve` that they stand for. */

import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { memoryLimit } from '../../common/memory-limit.ts';
import {
  checkOptionTypes,
  closestName,
  describeValue,
  type OptionKinds,
} from '../../common/options.ts';
import { isMap } from '../../common/realm.ts';
import type { Codec, Credentials } from '../client/index.ts';
import type { Embedding, LogLevel } from './messages.ts';

/** A line of a member's log. docs/store/troubleshooting.md explains the warnings. */
export interface LogLine {
  readonly level: LogLevel;
  /** The time, as in `Date.toISOString`. */
  readonly ts: string;
  readonly msg: string;
  /** The name of the member that wrote the line. */
  readonly member: string;
  /** Additional fields, such as a problem's `cause` and the suggested fix in `remedy`. */
  readonly [field: string]: unknown;
}

/** The paths of PEM files. A member reads them again when they change. */
export interface TlsFiles {
  /** The member's certificate. It must allow both server and client authentication. */
  readonly certFile: string;
  readonly keyFile: string;
  /**
   * The CA that issues all member and client certificates. With `peers` and a password, `flags` must therefore name
   * the members' certificates, as `--peer-cert-allowed-cn` does.
   */
  readonly caFile: string;
}

/** Scheduled backups: see docs/store/backup.md. */
export interface BackupOptions {
  /** The directory in which backups are stored. Several members may share one directory. */
  readonly directory: string | URL;
  /** The time between two backups. Default: 6 hours. */
  readonly intervalMs?: number | undefined;
  /** The number of valid backups to retain. Default: 8. */
  readonly keep?: number | undefined;
}

/** The options of `startCluster`. `startStore` has them too. */
export interface ClusterOptions<Value> {
  /** Encrypts all connections. Members and clients must present a certificate. */
  readonly tls?: TlsFiles | undefined;
  /**
   * Creates the user `root` and enables authentication before any client is served, unless it is already enabled.
   * `client` logs in as `root`. The peer port checks no password, so with `peers` this needs `tls`.
   */
  readonly rootPassword?: string | undefined;
  /**
   * Accepts `rootPassword` or `auth` although anyone who reaches the peer port can copy and change all data. Set it only
   * if the network admits nobody but the members to that port.
   */
  readonly allowOpenPeerPort?: boolean | undefined;
  /** The credentials with which the returned `client` logs in, if it should not log in as `root`. */
  readonly auth?: Credentials | undefined;
  /** How `client` turns values into bytes. Default: `text`. */
  readonly codec?: Codec<Value> | undefined;
  /** The request timeout of the returned `client`. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
  /** Receives each log line. Default: a store with a `directory` writes warnings to stderr; others are silent. */
  readonly log?: ((line: LogLine) => void) | undefined;
  /** Additional flags of `raftwright serve`, such as `['--auto-compaction-retention=1h']`. */
  readonly flags?: readonly string[] | undefined;
}

/**
 * The options of `startStore`. Leave out `directory`, `peers`, `backups`, `tls` or `rootPassword` if you do not want it:
 * `undefined` is refused.
 */
export interface StoreOptions<Value> extends ClusterOptions<Value> {
  /** This member's name among `peers`. */
  readonly name?: string | undefined;
  /** Where the member keeps its data. Without it, the data is deleted when the store stops. */
  readonly directory?: string | URL | undefined;
  /**
   * The names and peer addresses of all members, including this one:
   * `{ a: '10.0.0.1:2380', b: '10.0.0.2:2380' }`, or the string `a=10.0.0.1:2380,b=10.0.0.2:2380`.
   */
  readonly peers?: { readonly [name: string]: string } | string | undefined;
  /** The address to listen on for clients, such as `0.0.0.0:2379`. Default: a free port of 127.0.0.1. */
  readonly listen?: string | undefined;
  /** Enables scheduled backups. `raftwright restore` creates a new data directory from a backup. */
  readonly backups?: BackupOptions | undefined;
  /** Cancels a start that is waiting, for example for DNS. It has no effect once the store has started. */
  readonly signal?: AbortSignal | undefined;
}

export const clusterOptionKinds: OptionKinds<ClusterOptions<never>> = {
  tls: 'object',
  rootPassword: 'text',
  allowOpenPeerPort: 'boolean',
  auth: 'object',
  codec: 'any',
  timeoutMs: 'number',
  log: 'function',
  flags: 'list',
};

export const storeOptionKinds: OptionKinds<StoreOptions<never>> = {
  name: 'text',
  directory: 'any',
  peers: 'any',
  listen: 'text',
  backups: 'object',
  signal: 'object',
  ...clusterOptionKinds,
};

/**
 * Rejects every unknown option. If a wrong name such as `dataDir` were silently ignored, the store would be temporary
 * and lose its data.
 *
 * @throws TypeError
 */
export function checkOptions<Options extends object>(
  label: string,
  options: Options,
  known: OptionKinds<Options>,
): void {
  checkOptionTypes(label, options, known);
  const names = Object.keys(known);
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown === undefined) return;
  const suggestion = closestName(unknown, names);
  const advice =
    suggestion === null ? `its options are ${names.join(', ')}` : `did you mean ${suggestion}?`;
  throw new TypeError(`${label}: unknown option ${unknown}: ${advice}`);
}

/** What would happen if each of these options were treated as missing. */
const risks = {
  peers: 'each replica would be a separate cluster, with its own keys, locks and leader',
  directory: 'all data would be deleted when the store stops',
  rootPassword: 'anyone who reaches the store could read and change the data',
  tls: 'nothing would be encrypted',
  backups: 'the store would take no backups',
} as const;

/**
 * Rejects an option that protects data, if it is present but undefined or null, as when an environment variable is not
 * set.
 *
 * @throws TypeError
 */
export function checkOptionsAreSet(options: StoreOptions<unknown>): void {
  for (const option of Object.keys(risks) as (keyof typeof risks)[]) {
    const value = options[option];
    if (!(option in options) || (value !== undefined && value !== null)) continue;
    throw new TypeError(
      `startStore: the option ${option} is ${value}, so ${risks[option]}. Give it a value. If this is intended, leave ${option} out`,
    );
  }
}

/** Maps each flag that is not allowed in `flags` to the option that must be used instead. */
const optionsByFlag: ReadonlyMap<string, string> = new Map([
  ['name', 'name'],
  ['data-dir', 'directory'],
  ['initial-cluster', 'peers'],
  ['listen-client-urls', 'listen'],
  ['log-format', 'log'],
  ['log-outputs', 'log'],
  ['config-file', 'flags'],
]);

/**
 * Returns the command-line flags that are the same for all members.
 *
 * @param isTemporary whether the data is deleted at the end
 * @throws TypeError
 */
export function sharedFlags(
  { tls, rootPassword, log, flags }: ClusterOptions<unknown>,
  isTemporary: boolean,
): string[] {
  if (rootPassword === '') throw new TypeError('rootPassword must not be empty');
  for (const flag of flags ?? []) checkFlag(flag);
  // Leave three quarters of the memory to the host program.
  const memoryBytes = memoryLimit() / 4;
  const hasRetention = flags?.some((flag) => /^--?auto-compaction-retention/.test(flag));
  return [
    `--memory-bytes=${Math.max(128, Math.floor(memoryBytes / 2 ** 20))}MiB`,
    ...(hasRetention ? [] : ['--auto-compaction-mode=space']),
    ...(log ? [] : ['--log-level=warn']),
    ...(isTemporary ? ['--unsafe-no-fsync'] : []),
    ...(tls ? tlsFlags(tls) : []),
    ...(flags ?? []),
  ];
}

/** Returns a flag's name without the leading dashes, or an empty string if the argument is not a flag. */
const nameOfFlag = (flag: string): string => /^--?([a-z-]+)/.exec(flag)?.[1] ?? '';

export const embeddingOf = ({
  flags,
  tls,
  rootPassword,
  auth,
  listen,
  allowOpenPeerPort,
}: StoreOptions<unknown>): Embedding => ({
  writtenFlags: (flags ?? []).map(nameOfFlag),
  ctlFlags: [
    ...(tls ? ['--cacert', tls.caFile, '--cert', tls.certFile, '--key', tls.keyFile] : []),
    ...(rootPassword ? ['--user', 'root:PASSWORD'] : []),
  ],
  hasListen: Boolean(listen),
  rootPassword: rootPassword ?? null,
  guardsPeerPort: Boolean(rootPassword || auth) && allowOpenPeerPort !== true,
});

function checkFlag(flag: unknown): void {
  if (typeof flag !== 'string') {
    throw new TypeError(
      `flags must be strings such as '--max-txn-ops=500', got ${describeValue(flag)}`,
    );
  }
  const name = nameOfFlag(flag);
  if (name === 'local') throw new TypeError('flags must not contain --local: use startCluster');
  const option = optionsByFlag.get(name);
  if (option) throw new TypeError(`flags must not contain --${name}: use the option ${option}`);
}

function tlsFlags(tls: TlsFiles): string[] {
  checkOptions('tls', tls, { certFile: 'text', keyFile: 'text', caFile: 'text' });
  const { certFile, keyFile, caFile } = tls;
  if (![certFile, keyFile, caFile].every((path) => path && !path.includes('-----BEGIN'))) {
    throw new TypeError('tls needs the paths of three files: { certFile, keyFile, caFile }');
  }
  const files = { cert: certFile, key: keyFile, 'trusted-ca': caFile };
  return Object.entries(files).flatMap(([name, path]) =>
    ['--', '--peer-'].map((side) => `${side}${name}-file=${resolve(path)}`),
  );
}

/** Converts the `backups` option to command-line flags. @throws TypeError if the option is invalid */
export function backupFlags({ backups }: StoreOptions<unknown>): string[] {
  if (backups === undefined) return [];
  checkOptions('backups', backups, { directory: 'any', intervalMs: 'number', keep: 'number' });
  const { directory, intervalMs = null, keep = null } = backups;
  if (intervalMs !== null && !(intervalMs >= 100 && intervalMs <= Number.MAX_SAFE_INTEGER)) {
    throw new TypeError(`backups.intervalMs must be at least 100 and finite, got ${intervalMs}`);
  }
  if (keep !== null && !(Number.isSafeInteger(keep) && keep >= 1)) {
    throw new TypeError(`backups.keep must be a positive integer, got ${keep}`);
  }
  return [
    `--backup-dir=${pathOf('backups.directory', directory)}`,
    ...(intervalMs === null ? [] : [`--backup-interval=${intervalMs}ms`]),
    ...(keep === null ? [] : [`--backup-keep=${keep}`]),
  ];
}

/** Resolves a path option to an absolute path, because the application may later change its working directory. */
function pathOf(option: string, value: unknown): string {
  if (value instanceof URL) return fileURLToPath(value);
  if (typeof value === 'string' && value.trim() !== '') return resolve(value);
  throw new TypeError(`${option} must be a path, got ${describeValue(value)}`);
}

export function directoryOf({ directory, peers }: StoreOptions<unknown>): string | null {
  if (directory !== undefined) return pathOf('directory', directory);
  if (!peers) return null;
  throw new TypeError(
    'a member with peers needs a directory, because it must remember its votes. For tests, use startCluster',
  );
}

/**
 * The flags for a member's name and addresses.
 *
 * @throws TypeError
 */
export function addressFlags({ name, peers, listen, tls }: StoreOptions<unknown>): string[] {
  const urlOf = (option: string, address: string): string => {
    // In a URL, the % before an IPv6 zone ID must be escaped as %25.
    const url = address.trim().replace(/(?<=\[[\da-f:.]+)%(?!25[^\]])/i, '%25');
    if (tls && /^http:/i.test(url)) {
      throw new TypeError(`${option}: with the option tls, ${url} must begin with https://`);
    }
    return /^(?:\w+:\/\/|unixs?:\D)/.test(url) ? url : `${tls ? 'https' : 'http'}://${url}`;
  };
  const clientUrls = (listen ?? '127.0.0.1:0').split(',').map((it) => urlOf('listen', it));
  const baseFlags = [...(name ? [`--name=${name}`] : []), `--listen-client-urls=${clientUrls}`];
  if (peers === undefined) {
    return [...baseFlags, `--listen-peer-urls=${urlOf('peers', '127.0.0.1:0')}`];
  }
  const members = parsePeers(peers).map(([member, it]) => [member, urlOf('peers', it)] as const);
  const [, url] = members.find(([member]) => member === name) ?? [];
  if (url === undefined) {
    const names = members.map(([member]) => member).join(', ');
    throw new TypeError(`name must be one of the peers (${names}), got ${describeValue(name)}`);
  }
  for (const [member, address] of members) {
    const [first] = members.find(([, it]) => it === address) ?? [];
    if (first !== member)
      throw new TypeError(`peers: ${first} and ${member} have the same address`);
  }
  const cluster = members.map((member) => member.join('='));
  return [...baseFlags, `--listen-peer-urls=${url}`, `--initial-cluster=${cluster}`];
}

export function parsePeers(peers: unknown): (readonly [name: string, address: string])[] {
  const pairs: readonly (readonly unknown[])[] =
    typeof peers === 'string'
      ? peers.split(',').map((pair) => pair.split('=').map((part) => part.trim()))
      : [...(isMap(peers) ? peers : Object.entries(Array.isArray(peers) ? {} : (peers as object)))];
  const isMember = (pair: readonly unknown[]): pair is readonly [string, string] =>
    pair.length === 2 && pair.every((part) => typeof part === 'string' && /^[^,=]+$/.test(part));
  const members = pairs.filter(isMember);
  if (members.length > 0 && members.length === pairs.length) return members;
  throw new TypeError(
    `peers must map each member's name to its address, as in { a: '10.0.0.1:2380', b: '10.0.0.2:2380' }, got ${describeValue(peers)}`,
  );
}
