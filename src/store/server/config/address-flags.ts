/** The flags that say where a member listens, and where the others are. */

import { addresses, FlagFault } from './flag-values.ts';
import type { Given } from './given.ts';

export interface AddressFlags {
  readonly name: string;
  readonly listenClientUrls: readonly URL[];
  readonly advertiseClientUrls: readonly string[];
  /** More addresses for metrics and health, without keys. */
  readonly listenMetricsUrls: readonly URL[];
  readonly listenPeerUrls: readonly URL[];
  /** Where the other members reach this one. */
  readonly advertisePeerUrls: readonly string[];
  /** The peer addresses of all members, by name. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  /** The cluster runs already, and this member was added to it. */
  readonly isJoining: boolean;
}

/** @throws FlagFault */
export function addressesOf(given: Given): AddressFlags {
  const httpUrls = given.text('listen-client-http-urls');
  const listenClientUrls = [
    ...addresses('listen-client-urls', given.text('listen-client-urls')),
    // Here, they serve gRPC, too. etcd separates the two, so that long answers do not hold up watches.
    ...(httpUrls === '' ? [] : addresses('listen-client-http-urls', httpUrls)),
  ];
  const listenPeerUrls = addresses('listen-peer-urls', given.text('listen-peer-urls'));
  const name = given.text('name');
  const peers = given.text('initial-advertise-peer-urls') || given.text('listen-peer-urls');
  const alone = peers.split(',').map((url) => `${name}=${url}`);
  const isJoining = given.choice('initial-cluster-state', ['new', 'existing']) === 'existing';
  const initialCluster = clusterOf(given.text('initial-cluster') || alone.join(), isJoining);
  if (!initialCluster.has(name)) {
    throw new FlagFault(`--initial-cluster does not name this member, which is ${name}`);
  }
  const advertised =
    given.text('initial-advertise-peer-urls') || initialCluster.get(name)?.join() || peers;
  addresses('initial-advertise-peer-urls', advertised);
  const clients = given.text('advertise-client-urls') || given.text('listen-client-urls');
  return {
    name,
    listenClientUrls,
    advertiseClientUrls: clients.split(','),
    listenMetricsUrls: metricsUrlsOf(given.text('listen-metrics-urls'), listenClientUrls),
    listenPeerUrls,
    advertisePeerUrls: advertised.split(',').map((url) => url.replace(/\/$/, '')),
    initialCluster,
    isJoining,
  };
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
