/** Creates the identity guard for a node that has a data directory. */

import { Guard, type GuardOptions } from '../../cluster/identity/index.ts';
import { messageOf } from '../../common/message-of.ts';
import { quorumLossAdvice } from '../errors.ts';
import type { CommonOptions } from '../node-options.ts';

export interface NodeGuardOptions
  extends Required<
    Pick<
      GuardOptions,
      'disk' | 'clock' | 'createId' | 'checkFiles' | 'onBackupObsolete' | 'onPeerChecked'
    >
  > {
  /** Stops the node. */
  readonly halt: (reason: string) => void;
}

export function createGuard(
  { id, nodes, isJoining, observer, rejoinAs }: CommonOptions,
  { halt, ...options }: NodeGuardOptions,
): Guard {
  const guard: Guard = new Guard({
    ...options,
    node: id,
    initialNodes: isJoining ? [] : nodes,
    mayRejoin: rejoinAs !== undefined,
    onChange(admissionStatus) {
      observer?.onStanding?.(admissionStatus);
      if (admissionStatus.kind === 'lost' && guard.isSoleVoterLeader) halt(admissionStatus.reason);
    },
    onSaveFailed: (error) => error !== null && halt(messageOf(error)),
  });
  return guard;
}

/** Explains why the guard excludes a node from its cluster, and how to fix that. Returns null if it is admitted. */
export function exclusionOf(
  guard: Guard | null,
  { isJoining, rejoinAs }: CommonOptions,
): string | null {
  const admissionStatus = guard?.isRunning ? guard.admissionStatus : null;
  switch (admissionStatus?.kind) {
    case 'founding':
      if (isJoining)
        return 'this node has no data, and is waiting for a member of its cluster to connect';
      return 'this node is new, and is waiting for a majority of the initial nodes to bootstrap the cluster';
    case 'waiting':
      return (
        'this node is waiting to be admitted: it must be added with changeMembership, and a ' +
        `majority of the voters must be running, not counting this node. ${quorumLossAdvice}`
      );
    case 'lost': {
      const remedy = rejoinAs
        ? 'This node rejoins as soon as a majority of the voters is running with intact data'
        : 'Start this node on its up-to-date directory, or with the option rejoinAs, or remove it and add it again';
      return `${admissionStatus.reason}. ${remedy}. ${quorumLossAdvice}`;
    }
    default:
      return null;
  }
}
