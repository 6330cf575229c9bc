/** The members of the cluster that replaces an etcd cluster. */

import { joinPhrases, phrase, setting, type Text } from '../../../common/phrase.ts';
import type { MemberFlags } from '../config/flags.ts';
import { isPeerUrl, normalizeUrl } from '../config/urls.ts';
import { DataError } from '../directory/data-error.ts';
import type { EtcdInfo } from './etcd-directory.ts';

type Cluster = MemberFlags['initialCluster'];

/** The default peer URL, which etcd stores if none was configured. */
const placeholder = 'http://localhost:2380';

/**
 * Derives the members from etcd's data. etcd ignores `--initial-cluster` after its first start, so that flag is often
 * stale: with kubeadm, the first member lists only itself.
 *
 * @returns null for a single member that should take its address from the flags
 * @throws DataError when the directory or the flags are not those of one of the voters
 */
export function continuedCluster(
  { voters, isLearner }: EtcdInfo,
  { name, initialCluster }: MemberFlags,
): Cluster | null {
  if (isLearner) {
    throw new DataError(
      joinPhrases([
        "this is the directory of a learner. Migrate etcd's voters, and then add this member again",
        "with a new data directory. If the voters list it as a member, restore a copy of one voter's directory here.",
        phrase`If all voters are lost, use ${setting('force-new-cluster', true)}`,
      ]),
    );
  }
  const addresses = voters.map(({ peerURLs }) => peerURLs.map(normalizeUrl));
  const isUsable = (urls: readonly string[]): boolean => urls.length > 0 && urls.every(isPeerUrl);
  const [first = []] = addresses;
  if (voters.length === 1) {
    return isUsable(first) && first.join() !== placeholder ? new Map([[name, first]]) : null;
  }
  const nameAt = (urls: readonly string[]): string =>
    [...initialCluster].find(([, flagUrls]) => flagUrls.some((url) => urls.includes(url)))?.[0] ??
    '';
  const named = addresses.map((urls, at) => [voters[at]?.name || nameAt(urls), urls] as const);
  const cluster = new Map(named);
  const refusal = (remedy: Text): DataError =>
    new DataError(
      joinPhrases([
        phrase`etcd's voters are ${named.map(([it, urls]) => `${it}=${urls.join()}`).join(', ')}. ${remedy}.`,
        phrase`To continue as a single member, use ${setting('force-new-cluster', true)}`,
      ]),
    );
  if (!addresses.every(isUsable)) {
    throw refusal('The store cannot use one of these addresses: run etcdctl member update in etcd');
  }
  if (cluster.has('')) {
    throw refusal(
      phrase`One voter has never started: remove it in etcd, or list it in ${setting('initial-cluster')}`,
    );
  }
  if (cluster.size < voters.length) {
    throw refusal('Each voter needs a unique name: restart etcd with different --name flags');
  }
  if (!cluster.has(name))
    throw refusal(
      phrase`This member is ${name}, and ${setting('name')} must be one of the voter names`,
    );
  return cluster;
}
