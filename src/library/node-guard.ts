/** The guard of a node with a directory. */

import { messageOf } from '../common/message-of.ts';
import { Guard, type GuardOptions } from '../identity/index.ts';
import { quorumLossAdvice } from './errors.ts';
import type { CommonOptions } from './node-options.ts';

export interface NodeGuardOptions
  extends Required<Pick<GuardOptions, 'disk' | 'clock' | 'createId' | 'checkFiles'>> {
  /** Stops the node. */
  readonly halt: (reason: string) => void;
}

export function createGuard(
  { id, nodes, observer, rejoinAs }: CommonOptions,
  { disk, clock, createId, checkFiles, halt }: NodeGuardOptions,
): Guard {
  const guard: Guard = new Guard({
    node: id,
    first: nodes,
    disk,
    checkFiles,
    clock,
    createId,
    // A node may keep the option `backup`, and then restores it again after it was wiped.
    isRestoreNew: false,
    rejoinsAs: rejoinAs ?? null,
    onChange(standing) {
      observer?.onStanding?.(standing);
      if (standing.kind === 'lost' && guard.leadsAlone) halt(standing.reason);
    },
    onSaveFailed: (error) => error !== null && halt(messageOf(error)),
  });
  return guard;
}

/** Why a node takes no part in its cluster, and what helps; null if it does. */
export function exclusionOf(guard: Guard | null, { rejoinAs }: CommonOptions): string | null {
  const standing = guard?.isRunning ? guard.standing : null;
  switch (standing?.kind) {
    case 'founding':
      return 'this node is new, and waits for a majority of the first nodes to found the cluster';
    case 'waiting':
      return (
        'this node waits to be admitted: it must be a member, which changeMembership makes it, and a ' +
        `majority of the voters must run without it. ${quorumLossAdvice}`
      );
    case 'lost': {
      const remedy = rejoinAs
        ? 'It rejoins as soon as a majority of the voters runs with its data'
        : 'Start it on its up-to-date directory, or with the option rejoinAs, or remove it and add it again';
      return `${standing.reason}. ${remedy}. ${quorumLossAdvice}`;
    }
    default:
      return null;
  }
}
