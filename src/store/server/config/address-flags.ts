/** The flags for a member's listen addresses, advertised addresses and peers. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../../common/message-of.ts';
import { phrase, setting } from '../../../common/phrase.ts';
import { unixAddress, zoneHint } from '../../../common/socket-address.ts';
import { defaultHost } from './default-host.ts';
import { type Discovery, discoveryOf } from './discovery-flags.ts';
import { defaults, type ValueFlagName } from './flag-table.ts';
import { FlagError } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';
import { bindingsOf, hasEphemeralPort, isPeerUrl, normalizeUrl } from './urls.ts';

export interface AddressFlags {
  readonly name: string;
  readonly listenClientUrls: readonly string[];
  /** The part of `listenClientUrls` that serves only HTTP. If there is any, the others serve only gRPC, as in etcd. */
  readonly httpOnlyUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  /** Additional addresses that serve only metrics and health checks. */
  readonly listenMetricsUrls: readonly string[];
  readonly listenPeerUrls: readonly string[];
  /** Where the other members reach this one. */
  readonly advertisePeerUrls: readonly string[];
  /** Whether the peer URL was auto-detected, because no flag specifies it. */
  readonly isPeerUrlDetected: boolean;
  /** The peer addresses of all members, by name. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  /** This member's key in `initialCluster`. It is the member's name, or its host and port if DNS discovery is used. */
  readonly bootstrapName: string;
  /** If set, `initialCluster` has only this member until the others are discovered. */
  readonly discovery: Discovery | null;
  /** Whether this member joins an existing cluster. */
  readonly isJoining: boolean;
}

/** etcd's default of --initial-cluster. It stands for this member alone, whatever its name. */
const defaultCluster = 'default=http://localhost:2380';

/** @throws FlagError */
export function addressFlagsOf(rawFlags: RawFlags, dataDir: string): AddressFlags {
  const name = rawFlags.text('name');
  const clientUrls = urlsOf(rawFlags, 'listen-client-urls');
  const httpOnlyUrls = urlsOf(rawFlags, 'listen-client-http-urls');
  const [grpcSockets, httpSockets] = [bindingsOf(clientUrls), bindingsOf(httpOnlyUrls)];
  if (
    bindingsOf([...clientUrls, ...httpOnlyUrls]).length <
    grpcSockets.length + httpSockets.length
  ) {
    throw new FlagError(
      phrase`${setting('listen-client-http-urls')} and ${setting('listen-client-urls')} need separate ports`,
    );
  }
  const listenPeerUrls = urlsOf(rawFlags, 'listen-peer-urls');
  if (bindingsOf(listenPeerUrls).some(({ hasPlain, hasTls }) => hasPlain && hasTls)) {
    throw new FlagError(
      phrase`${setting('listen-peer-urls')} needs separate ports for http and https`,
    );
  }
  const isJoining = rawFlags.choice('initial-cluster-state', ['new', 'existing']) === 'existing';
  const isDefault = rawFlags.text('initial-cluster') === defaultCluster;
  const configured = parseInitialCluster(rawFlags.list('initial-cluster'), isJoining);
  const isConfigured = configured.size > 0 && !isDefault;
  let discovery = discoveryOf(rawFlags, isConfigured);
  if (isConfigured && !configured.has(name)) {
    const reason = phrase`${setting('initial-cluster')} does not contain this member's name, ${name}`;
    if (!existsSync(join(dataDir, 'members.json'))) throw new FlagError(reason);
    discovery = { kind: 'impossible', reason };
  }
  const peers = urlsOf(rawFlags, 'initial-advertise-peer-urls');
  const advertisePeerUrls =
    peers.length > 0 ? peers : (configured.get(name) ?? listenPeerUrls.map(toAdvertisedUrl));
  // Only clients use these URLs, so any string is accepted.
  const clients = rawFlags.list('advertise-client-urls').map(normalizeUrl);
  return {
    name,
    listenClientUrls: [...clientUrls, ...httpOnlyUrls],
    httpOnlyUrls,
    advertiseClientUrls: unique(
      clients.length > 0 ? clients : clientUrls.map(toAdvertisedUrl),
    ).sort(),
    listenMetricsUrls: urlsOf(rawFlags, 'listen-metrics-urls'),
    listenPeerUrls,
    advertisePeerUrls,
    isPeerUrlDetected:
      peers.length === 0 && !configured.has(name) && listenPeerUrls.some(isWildcard),
    initialCluster:
      isConfigured && configured.has(name)
        ? configured
        : singleMemberCluster({ name, advertisePeerUrls }),
    bootstrapName: name,
    discovery,
    isJoining,
  };
}

/** The `initialCluster` of a single-member cluster. */
export const singleMemberCluster = ({
  name,
  advertisePeerUrls,
}: Pick<AddressFlags, 'name' | 'advertisePeerUrls'>): AddressFlags['initialCluster'] =>
  new Map([[name, advertisePeerUrls]]);

/** Whether the peer port is 0. No member could know the port that the OS would choose, so none is opened. */
export const hasRandomPeerPort = ({ listenPeerUrls }: AddressFlags): boolean =>
  listenPeerUrls.every(hasEphemeralPort);

const unique = (urls: readonly string[]): string[] => [...new Set(urls)];

/** As in etcd, an empty list stands for the default. */
function urlsOf(rawFlags: RawFlags, flag: ValueFlagName): string[] {
  const parts = rawFlags.list(flag);
  const urls = parts.length > 0 || defaults[flag] === '' ? parts : [defaults[flag]];
  return unique(urls.map((url) => validateUrl(flag, url)));
}

function validateUrl(flag: ValueFlagName, text: string): string {
  const url = normalizeUrl(text).replace(/^(http.*:\d+)\/$/, '$1');
  try {
    if (unixAddress(url) !== null || isPeerUrl(url)) return url;
  } catch (error) {
    throw new FlagError(phrase`${setting(flag)}: ${messageOf(error)}`);
  }
  throw new FlagError(
    phrase`${setting(flag)} expects URLs such as http://127.0.0.1:2379 or unix:///run/etcd.sock, got ${text}${zoneHint(text)}`,
  );
}

/**
 * Whether a listen URL must be replaced with the host's address when advertised, because other hosts cannot connect to
 * 0.0.0.0. An https URL is not replaced, because the certificate may not match the detected address.
 */
const isWildcard = (url: string): boolean => url.startsWith('http://0.0.0.0:');

const toAdvertisedUrl = (url: string): string =>
  isWildcard(url) ? url.replace('0.0.0.0', defaultHost()) : url;

/**
 * @param parts each as NAME=URL
 * @throws FlagError
 */
export function parseInitialCluster(
  parts: readonly string[],
  isJoining: boolean,
): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (const part of parts) {
    // Skip entries without a name. `member add` prints those for members that were added earlier but have never
    // started.
    if (isJoining && part.startsWith('=')) continue;
    const [, name, url] = /^([^=]+?)\s*=\s*(.+)$/.exec(part) ?? [];
    if (name === undefined || url === undefined) {
      throw new FlagError(
        phrase`${setting('initial-cluster')} must be a list of NAME=URL, got ${part}`,
      );
    }
    found.set(name, unique([...(found.get(name) ?? []), validateUrl('initial-cluster', url)]));
  }
  return found;
}
