/**
 * The cluster name that members exchange in the handshake, normally `--initial-cluster-token`. A restored cluster
 * automatically gets a distinct name, so that only members restored from the same state can bootstrap it together.
 */

import { createHash } from 'node:crypto';

const mark = ' restored as ';

/**
 * The prefix for a cluster taken over from etcd. It matches every token, because etcd does not store its token and its
 * members may have different ones.
 */
const continued = 'etcd continued as ';

/**
 * @param token null for a cluster taken over from etcd
 * @param origin all inputs that determine the restored state; must be identical on all members
 */
export function restoredCluster(token: string | null, origin: readonly unknown[]): string {
  const id = createHash('sha256').update(JSON.stringify(origin)).digest('hex').slice(0, 12);
  return (token === null ? continued : token + mark) + id;
}

/** Whether the cluster was created by a restore or by `--force-new-cluster`. */
export const isRestored = (cluster: string): boolean => cluster.includes(mark);

/** Whether a cluster has this token, restored or not. */
export const hasToken = (cluster: string, token: string): boolean =>
  cluster === token || cluster.startsWith(token + mark) || cluster.startsWith(continued);
