/** The flags for a member's listen addresses, advertised addresses and peers. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../../common/message-of.ts';
import { phrase, setting } from '../../../common/phrase.ts';
import { unixAddress, zoneHint } from '../../../common/socket-address.ts';
import { defaultHost } from './default-host.ts';
import { type Discovery, discoveryOf } from './discovery-flags.ts';
import { defaults, type ValueName } from './flag-table.ts';
import { FlagFault } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';
import { bindingsOf, isPeerUrl, normalizeUrl } from './urls.ts';

export interface AddressFlags {
  readonly name: string;
  readonly listenClientUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  /** Additional addresses that serve only metrics and health checks. */
  readonly listenMetricsUrls: readonly string[];
  readonly listenPeerUrls: readonly string[];
  /** Where the other members reach this one. */
  readonly advertisePeerUrls: readonly string[];
  /** Whether the peer URL was auto-detected, because no flag specifies it. */
  readonly isPeerUrlGuessed: boolean;
  /** The peer addresses of all members, by name. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  /** This member's key in `initialCluster`: its name, unless DNS has named the members. */
  readonly bootstrapName: string;
  /** If set, `initialCluster` has only this member until the others are discovered. */
  readonly discovery: Discovery | null;
  /** Whether this member joins an existing cluster. */
  readonly isJoining: boolean;
}

/** etcd's default of --initial-cluster. It stands for this member alone, whatever its name. */
const defaultCluster = 'default=http://localhost:2380';

/** @throws FlagFault */
export function addressesOf(given: RawFlags, dataDir: string): AddressFlags {
  const name = given.text('name');
  const clientUrls = urlsOf(given, 'listen-client-urls');
  const listenPeerUrls = urlsOf(given, 'listen-peer-urls');
  if (bindingsOf(listenPeerUrls).some(({ hasPlain, hasTls }) => hasPlain && hasTls)) {
    throw new FlagFault(
      phrase`${setting('listen-peer-urls')} needs separate ports for http and https`,
    );
  }
  const isJoining = given.choice('initial-cluster-state', ['new', 'existing']) === 'existing';
  const isDefault = given.text('initial-cluster') === defaultCluster;
  const stated = clusterOf(given.list('initial-cluster'), isJoining);
  const isStated = stated.size > 0 && !isDefault;
  let discovery = discoveryOf(given, isStated);
  if (isStated && !stated.has(name)) {
    const reason = phrase`${setting('initial-cluster')} does not contain this member's name, ${name}`;
    if (!existsSync(join(dataDir, 'members.json'))) throw new FlagFault(reason);
    discovery = { kind: 'impossible', reason };
  }
  const peers = urlsOf(given, 'initial-advertise-peer-urls');
  const advertisePeerUrls =
    peers.length > 0 ? peers : (stated.get(name) ?? listenPeerUrls.map(reachable));
  // Only clients use these URLs, so any string is accepted.
  const clients = given.list('advertise-client-urls').map(normalizeUrl);
  return {
    name,
    // Each of these URLs serves both gRPC and HTTP. In etcd, --listen-client-http-urls separates the protocols, so that
    // large responses do not delay watches.
    listenClientUrls: [...clientUrls, ...urlsOf(given, 'listen-client-http-urls')],
    advertiseClientUrls: unique(clients.length > 0 ? clients : clientUrls.map(reachable)).sort(),
    listenMetricsUrls: urlsOf(given, 'listen-metrics-urls'),
    listenPeerUrls,
    advertisePeerUrls,
    isPeerUrlGuessed: peers.length === 0 && !stated.has(name) && listenPeerUrls.some(isWildcard),
    initialCluster:
      isStated && stated.has(name) ? stated : clusterOfOne({ name, advertisePeerUrls }),
    bootstrapName: name,
    discovery,
    isJoining,
  };
}

/** The `initialCluster` of a single-member cluster. */
export const clusterOfOne = ({
  name,
  advertisePeerUrls,
}: Pick<AddressFlags, 'name' | 'advertisePeerUrls'>): AddressFlags['initialCluster'] =>
  new Map([[name, advertisePeerUrls]]);

const unique = (urls: readonly string[]): string[] => [...new Set(urls)];

/** As in etcd, an empty list stands for the default. */
function urlsOf(given: RawFlags, flag: ValueName): string[] {
  const parts = given.list(flag);
  const urls = parts.length > 0 || defaults[flag] === '' ? parts : [defaults[flag]];
  return unique(urls.map((url) => checked(flag, url)));
}

function checked(flag: ValueName, text: string): string {
  const url = normalizeUrl(text).replace(/^(http.*:\d+)\/$/, '$1');
  try {
    if (unixAddress(url) !== null || isPeerUrl(url)) return url;
  } catch (error) {
    throw new FlagFault(phrase`${setting(flag)}: ${messageOf(error)}`);
  }
  throw new FlagFault(
    phrase`${setting(flag)} expects URLs such as http://127.0.0.1:2379 or unix:///run/etcd.sock, got ${text}${zoneHint(text)}`,
  );
}

/**
 * Whether a listen URL must be replaced with the host's address when advertised, because other hosts cannot connect to
 * 0.0.0.0. An https URL is not replaced, because the certificate may not match the detected address.
 */
const isWildcard = (url: string): boolean => url.startsWith('http://0.0.0.0:');

const reachable = (url: string): string =>
  isWildcard(url) ? url.replace('0.0.0.0', defaultHost()) : url;

/**
 * @param parts each as NAME=URL
 * @throws FlagFault
 */
export function clusterOf(parts: readonly string[], isJoining: boolean): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (const part of parts) {
    // `member add` prints earlier members without a name if they have never started.
    if (isJoining && part.startsWith('=')) continue;
    const [, name, url] = /^([^=]+?)\s*=\s*(.+)$/.exec(part) ?? [];
    if (name === undefined || url === undefined) {
      throw new FlagFault(
        phrase`${setting('initial-cluster')} must be a list of NAME=URL, got ${part}`,
      );
    }
    found.set(name, unique([...(found.get(name) ?? []), checked('initial-cluster', url)]));
  }
  return found;
}
