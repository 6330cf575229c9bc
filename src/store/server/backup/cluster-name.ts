/**
 * The cluster name that members exchange when they connect. It is the token in their flags. A restored cluster gets a
 * distinct name without another flag, so that only members with the same state found it together.
 */

import { createHash } from 'node:crypto';

const mark = ' restored as ';

/** @param origin all that the state of the cluster depends on. It is the same for all members */
export function restoredCluster(token: string, origin: readonly unknown[]): string {
  const id = createHash('sha256').update(JSON.stringify(origin)).digest('hex').slice(0, 12);
  return token + mark + id;
}

/** Whether a cluster has this token, restored or not. */
export const hasToken = (cluster: string, token: string): boolean =>
  cluster === token || cluster.startsWith(token + mark);
