/**
 * The cluster name that members exchange when they connect. It is the token in their flags. A restored cluster gets a
 * distinct name without another flag, so that only members with the same state found it together.
 */

import { createHash } from 'node:crypto';

const mark = ' restored as ';

/** etcd does not keep its token, and its members need not have the same. So this name fits every token. */
const continued = 'etcd continued as ';

/**
 * @param token null for a cluster that continues that of etcd
 * @param origin all that the state of the cluster depends on. It is the same for all members
 */
export function restoredCluster(token: string | null, origin: readonly unknown[]): string {
  const id = createHash('sha256').update(JSON.stringify(origin)).digest('hex').slice(0, 12);
  return (token === null ? continued : token + mark) + id;
}

/** Whether a restore or `--force-new-cluster` has made a cluster. */
export const isRestored = (cluster: string): boolean => cluster.includes(mark);

/** Whether a cluster has this token, restored or not. */
export const hasToken = (cluster: string, token: string): boolean =>
  cluster === token || cluster.startsWith(token + mark) || cluster.startsWith(continued);
