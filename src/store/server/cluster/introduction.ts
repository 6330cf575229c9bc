/** What a member tells about its cluster when it is asked, and how to ask it. */

import type { Clock } from '../../../replica/index.ts';
import { askNode, parseAddress } from '../../../transport/index.ts';
import { hasToken } from '../backup/cluster-name.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Certificates } from '../tls/certificates.ts';
import { dialled, hostOf } from './urls.ts';

export interface Introduction {
  readonly cluster: string;
  /** The id of the cluster; null before it has one. Earlier versions tell neither this nor `node`. */
  readonly identity?: string | null;
  /** The member that has answered. */
  readonly node?: string;
  /** Whether a majority has confirmed that this includes all changes before. */
  readonly isNewest: boolean;
  readonly first: readonly string[];
  readonly level?: number;
  readonly members: readonly IntroducedMember[];
}

export interface IntroducedMember {
  readonly node: string;
  /** As its operator calls it. */
  readonly name?: string | undefined;
  readonly peerURLs: readonly string[];
  /** Whether it has ever served clients. If so, it has voted, and needs its data to come back. */
  readonly hasStarted: boolean;
}

/** An introduction, and the address that has given it. */
export type Answer = Introduction & { readonly url: string };

/** How long to wait for one answer, in milliseconds. */
const answerMs = { joining: 10_000, new: 5000 } as const;

/** Asks at all these addresses at once. Answers that a majority has confirmed come first. */
export async function ask(
  urls: readonly string[],
  { clusterToken: cluster, isJoining }: MemberFlags,
  certificates: Certificates | null,
  clock: Clock,
): Promise<Answer[]> {
  const tls = certificates ?? undefined;
  const timeoutMs = isJoining ? answerMs.joining : answerMs.new;
  const askAt = async (url: string): Promise<Answer | []> => {
    const address = parseAddress(dialled(url));
    const text = await askNode({ address, cluster, tls, clock, timeoutMs });
    return text === null ? [] : { ...(JSON.parse(text) as Introduction), url };
  };
  const answers = await Promise.all(urls.map((url) => askAt(url).catch((): [] => [])));
  return answers.flat().sort((a, b) => Number(b.isNewest) - Number(a.isNewest));
}

/** The member that a process with these flags is. One that rejoins may have another address than before. */
export function selfIn(found: Introduction, flags: MemberFlags): IntroducedMember | undefined {
  const own = [...(flags.initialCluster.get(flags.name) ?? []), ...flags.advertisePeerUrls].map(
    hostOf,
  );
  return (
    found.members.find(({ peerURLs }) => peerURLs.some((url) => own.includes(hostOf(url)))) ??
    found.members.find(({ name }) => flags.isRejoining && name === flags.name)
  );
}

/**
 * The answer of the cluster that a member without data means. One that was added needs no token, because
 * the cluster knows its address.
 */
export function ownAmong(answers: readonly Answer[], flags: MemberFlags): Answer | null {
  const hasOwnToken = ({ cluster }: Answer): boolean => hasToken(cluster, flags.clusterToken);
  const possible = answers.filter((answer) => flags.isJoining || hasOwnToken(answer));
  // A member that is behind may still know an earlier member at this address.
  const newest = possible.filter(
    (answer) => answer.isNewest || !possible.some((it) => it.isNewest && isSameCluster(it, answer)),
  );
  return newest.find((answer) => selfIn(answer, flags) !== undefined) ?? newest[0] ?? null;
}

const isSameCluster = (a: Introduction, b: Introduction): boolean =>
  a.cluster === b.cluster && (!a.identity || !b.identity || a.identity === b.identity);
