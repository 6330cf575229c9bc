/** Reads the members of a cluster from SRV records, as etcd's --discovery-srv does. */

import type { SrvRecord } from 'node:dns';
import dns from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { addressesOf, searchCandidates } from '../../../common/host-names.ts';
import { messageOf } from '../../../common/message-of.ts';
import { joinPhrases, phrase, setting } from '../../../common/phrase.ts';
import { PhrasedError } from '../../../common/phrased-error.ts';
import type { AddressFlags } from '../config/address-flags.ts';
import type { DnsDiscovery } from '../config/discovery-flags.ts';
import { hostOf, isPeerUrl, isSecure, socketAddressOf, urlOf } from '../config/urls.ts';

export interface Resolver {
  readonly resolveSrv: (name: string) => Promise<readonly SrvRecord[]>;
  /** The IP addresses of a host. */
  readonly lookup: (host: string) => Promise<readonly string[]>;
  /** The text of resolv.conf. */
  readonly resolvConf: () => Promise<string>;
}

const systemResolver: Resolver = {
  resolveSrv: (name) => dns.resolveSrv(name),
  lookup: addressesOf,
  resolvConf: () => readFile('/etc/resolv.conf', 'utf8').catch(() => ''),
};

/**
 * SRV records contain no member names, and all members must agree on the node IDs, so a node's ID is its host and port.
 * Hosts that do not resolve yet are included, because members could otherwise bootstrap different clusters.
 *
 * @param advertised this member's peer URLs
 * @throws Error when there are no records, or when not exactly one record matches this member
 */
export async function discoverViaDns(
  { domain, suffix }: DnsDiscovery,
  advertised: readonly string[],
  resolver: Resolver = systemResolver,
): Promise<Pick<AddressFlags, 'initialCluster' | 'bootstrapName'>> {
  const resolvConf = await resolver.resolvConf();
  const members = new Map<string, string>();
  const errors: unknown[] = [];
  // If a host has both kinds of records, the one with this member's own scheme is used.
  for (const hasTls of advertised.some(isSecure) ? [false, true] : [true, false]) {
    const service = `_etcd-server${hasTls ? '-ssl' : ''}${suffix}._tcp.${domain}`;
    for (const name of searchCandidates(service, resolvConf)) {
      const records = await resolver.resolveSrv(name).catch((error: unknown) => {
        errors.push(error);
        return [];
      });
      const urls = records.map(({ name: host, port }) => urlOf(`${host}:${port}`, hasTls));
      for (const url of urls.filter(isPeerUrl)) members.set(hostOf(url), url);
      if (records.length > 0) break;
    }
  }
  if (members.size === 0) {
    throw new PhrasedError(
      phrase`${setting('discovery-srv')} found no members in ${domain}: ${errors.map(messageOf).join(', ')}`,
      { cause: errors[0] },
    );
  }
  const bootstrapName = await findOwnNode([...members.values()], advertised, resolver);
  const nodes = [...members].sort(([a], [b]) => (a < b ? -1 : 1));
  return { bootstrapName, initialCluster: new Map(nodes.map(([node, url]) => [node, [url]])) };
}

/** Finds this member's record: the one that equals an advertised address or, failing that, resolves to one. */
async function findOwnNode(
  urls: readonly string[],
  advertised: readonly string[],
  resolver: Resolver,
): Promise<string> {
  const matching = async (addressesFor: (url: string) => Promise<string[]>): Promise<string[]> => {
    const ownAddresses = (await Promise.all(advertised.map(addressesFor))).flat();
    const candidates = await Promise.all(urls.map(addressesFor));
    return urls.filter((_, at) =>
      candidates[at]?.some((address) => ownAddresses.includes(address)),
    );
  };
  const resolved = async (url: string): Promise<string[]> => {
    const { host, port } = socketAddressOf(url);
    const addresses = await resolver.lookup(host).catch(() => []);
    return addresses.map((address) => `${isSecure(url)} ${address} ${port}`);
  };
  const named = await matching(async (url) => [urlOf(hostOf(url), isSecure(url))]);
  const [own, ...more] = named.length > 0 ? named : await matching(resolved);
  if (own !== undefined && more.length === 0) return hostOf(own);
  throw new PhrasedError(
    joinPhrases([
      phrase`${setting('discovery-srv')} found ${urls.join()}, but ${own === undefined ? 'none' : 'more than one'} of them is this member,`,
      phrase`which is at ${advertised.join()}: correct the SRV records or ${setting('initial-advertise-peer-urls')}`,
    ]),
  );
}
