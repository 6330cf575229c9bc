/**
 * The cluster name that members exchange in the handshake, normally `--initial-cluster-token`. A restored cluster
 * automatically gets a distinct name, so that only members restored from the same state can bootstrap it together.
 */

import { hash } from 'node:crypto';

const restoredMarker = ' restored as ';

/**
 * The name prefix of a cluster migrated from etcd. Such a name matches every `--initial-cluster-token`, because etcd
 * does not store the token and its members may have different tokens.
 */
const migratedPrefix = 'etcd continued as ';

/**
 * Derives the name of a restored or migrated cluster.
 *
 * @param token the cluster token, or null for a cluster migrated from etcd
 * @param origin all inputs that determine the restored state; must be identical on all members
 */
export function restoredClusterName(token: string | null, origin: readonly unknown[]): string {
  const id = hash('sha256', JSON.stringify(origin), 'hex').slice(0, 12);
  return (token === null ? migratedPrefix : token + restoredMarker) + id;
}

/** Whether the cluster was created by a restore or by `--force-new-cluster`. */
export const isRestored = (cluster: string): boolean => cluster.includes(restoredMarker);

/** Whether a cluster name matches this `--initial-cluster-token`, ignoring the suffix that a restore adds. */
export const hasToken = (cluster: string, token: string): boolean =>
  cluster === token ||
  cluster.startsWith(token + restoredMarker) ||
  cluster.startsWith(migratedPrefix);
