/**
 * The name of a cluster, which its members tell each other. It is the token of their flags. A
 * restored cluster has a name of its own without another flag, so that only members with the same
 * state found it together.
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
