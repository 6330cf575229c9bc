/** The guard of a node with a directory. */

import { randomBytes } from 'node:crypto';
import { Guard } from '../identity/index.ts';
import type { Clock } from '../replica/index.ts';
import { nodeDisk } from '../storage/index.ts';
import type { NodeOptions } from './node-options.ts';

/**
 * Null for a node without a directory.
 *
 * @param halt stops the node
 */
export function createGuard<C, Q, R, S>(
  { id, nodes, storage, observer, rejoinAs }: NodeOptions<C, Q, R, S>,
  clock: Clock,
  halt: (reason: string) => void,
): Guard | null {
  if (storage === 'memory' || !('directory' in storage)) return null;
  const guard: Guard = new Guard({
    node: id,
    first: nodes,
    disk: nodeDisk(storage.directory),
    clock,
    createId: () => randomBytes(16).toString('hex'),
    // A node may keep the option `backup`, and then restores it again after it was wiped.
    isRestoreNew: false,
    rejoinsAs: rejoinAs ?? null,
    onChange(standing) {
      observer?.onStanding?.(standing);
      if (standing.kind === 'lost' && guard.leadsAlone) halt(standing.reason);
    },
    onSaveFailed: (reason) => reason !== null && halt(reason),
  });
  return guard;
}

/** Why a node takes no part in its cluster, and what helps; null if it does. */
export function exclusionOf(guard: Guard | null): string | null {
  const standing = guard?.isRunning ? guard.standing : null;
  switch (standing?.kind) {
    case 'founding':
      return 'this node is new, and waits for a majority of the first nodes to found the cluster';
    case 'waiting':
      return (
        'this node waits to be admitted: it must be a member, which changeMembership makes it, and a ' +
        'majority of the voters must run without it'
      );
    case 'lost':
      return (
        `${standing.reason}. Start it on its present directory, or with the option rejoinAs, or remove ` +
        'it and add it again'
      );
    default:
      return null;
  }
}
