/** An introduction is a member's description of its cluster. This module requests introductions from peers. */

import { type DiscoveryReply, parseAddress } from '../../../cluster/transport/index.ts';
import { defaults } from '../config/flag-table.ts';
import type { MemberFlags } from '../config/flags.ts';
import { dialAddressOf, hostOf } from '../config/urls.ts';
import type { Host } from '../host.ts';
import type { Certificates } from '../tls/certificates.ts';
import { hasToken } from './cluster-name.ts';

export interface Introduction {
  readonly cluster: string;
  /** The cluster ID, or null if none is assigned yet. */
  readonly identity: string | null;
  /** The member that has answered. */
  readonly node: string;
  /** Whether a linearizable read has confirmed that the member list is up to date. */
  readonly isNewest: boolean;
  readonly first: readonly string[];
  readonly level: number;
  readonly members: readonly IntroducedMember[];
  /** The position at which etcd's log ended, if the responding member was migrated from etcd. */
  readonly etcdLog?: EtcdLogEnd | undefined;
}

export interface EtcdLogEnd {
  /** etcd's ID of its cluster. */
  readonly cluster: string;
  /** The index of the last non-empty entry in etcd's Raft log. */
  readonly lastChange: number;
  /** The index of the last non-empty log entry that etcd knew to be committed. */
  readonly committedChange: number;
}

export interface IntroducedMember {
  readonly node: string;
  /** The member's `--name`. */
  readonly name?: string | undefined;
  readonly peerURLs: readonly string[];
  /** Whether the member has ever served clients. If so, it has voted, and cannot restart without its data. */
  readonly hasStarted: boolean;
}

/** A peer's description of its cluster, with the URL at which the peer was queried. */
export type PeerIntroduction = Introduction & { readonly url: string };

/** The base timeout for a peer's response, in milliseconds. The actual timeout adds twice the `--election-timeout`. */
const responseTimeoutMs = { joining: 10_000, new: 5000 } as const;

/** Why the member at an address has not answered. */
export type QueryFailure = Exclude<DiscoveryReply, { readonly kind: 'answer' }>;

/**
 * Queries all addresses concurrently. Quorum-confirmed responses are sorted first.
 *
 * @param onResult called for each address, with null if it has answered
 */
export async function queryPeers(
  urls: readonly string[],
  { clusterToken: cluster, name: from, isJoining, electionTimes }: MemberFlags,
  certificates: Certificates | null,
  { clock, ask: askNode }: Pick<Host, 'clock' | 'ask'>,
  onResult: (url: string, failure: QueryFailure | null) => void = () => {},
): Promise<PeerIntroduction[]> {
  const tls = certificates ?? undefined;
  const timeoutMs =
    responseTimeoutMs[isJoining ? 'joining' : 'new'] + 2 * (electionTimes?.electionMs ?? 0);
  const queryPeer = async (url: string): Promise<PeerIntroduction | []> => {
    const address = parseAddress(dialAddressOf(url));
    const reply = await askNode({ address, cluster, from, tls, clock, timeoutMs });
    onResult(url, reply.kind === 'answer' ? null : reply);
    return reply.kind === 'answer' ? { ...(JSON.parse(reply.text) as Introduction), url } : [];
  };
  const responses = await Promise.all(urls.map((url) => queryPeer(url).catch((): [] => [])));
  return responses.flat().sort((a, b) => Number(b.isNewest) - Number(a.isNewest));
}

/**
 * Finds this member in a peer's member list, by address. A rejoining member may have a new address, so it is also
 * matched by name, but only if its cluster token is the default or matches. Otherwise a stale peer address could lead
 * it into another cluster with the same member names.
 */
export function findSelf(found: Introduction, flags: MemberFlags): IntroducedMember | undefined {
  const ownHosts = [
    ...(flags.initialCluster.get(flags.bootstrapName) ?? []),
    ...flags.advertisePeerUrls,
  ].map(hostOf);
  const { clusterToken } = flags;
  const isForeign =
    clusterToken !== defaults['initial-cluster-token'] && !hasToken(found.cluster, clusterToken);
  return (
    found.members.find(({ peerURLs }) => peerURLs.some((url) => ownHosts.includes(hostOf(url)))) ??
    found.members.find(({ name }) => flags.isRejoining && !isForeign && name === flags.name)
  );
}

/**
 * Selects the response from the cluster that a member without data should join. A member that was added to an existing
 * cluster needs no matching cluster token, because that cluster already lists its address.
 */
export function findOwnCluster(
  responses: readonly PeerIntroduction[],
  flags: MemberFlags,
): PeerIntroduction | null {
  const hasOwnToken = ({ cluster }: PeerIntroduction): boolean =>
    hasToken(cluster, flags.clusterToken);
  const candidates = responses.filter((response) => flags.isJoining || hasOwnToken(response));
  // Prefer confirmed responses: a lagging peer may still list a previous member at this address.
  const newest = candidates.filter(
    (response) =>
      response.isNewest || !candidates.some((it) => it.isNewest && isSameCluster(it, response)),
  );
  return newest.find((response) => findSelf(response, flags) !== undefined) ?? newest[0] ?? null;
}

const isSameCluster = (a: Introduction, b: Introduction): boolean =>
  a.cluster === b.cluster && (!a.identity || !b.identity || a.identity === b.identity);
