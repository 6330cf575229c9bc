/**
 * The protocol by which a corrupt node gets approval to quarantine its files and fetch a new copy.
 *
 * Its files may hold the last copy of a write, and the other members may have undetected corruption. Therefore:
 *
 * 1. The corrupt node sends a repair request in its handshake. Its run ID makes the request unique.
 * 2. Each intact member verifies all its files. If they pass, it lists that run ID in its own handshake.
 * 3. The leader approves when it and a majority of the voters have done so. The requester is never counted.
 *
 * Such a majority overlaps every majority that has committed an entry, so it has all committed entries.
 */

import type { Handshake, PeerHandshakes } from './handshake.ts';
import type { ClusterRecord } from './record.ts';

/** The cluster's permission for a corrupt node to quarantine its files. */
export interface RepairApproval {
  /** A description of the corruption. */
  readonly corruption: string;
  /**
   * The cluster record for the node's new directory. It prevents the empty node from bootstrapping a new cluster or
   * joining a different one.
   */
  readonly cluster: ClusterRecord;
}

export const isApproved = (handshakes: PeerHandshakes, run: string): boolean =>
  [...handshakes.values()].some((handshake) => handshake?.consents.includes(run));

const hasData = ({ loss, cluster }: Handshake): boolean => loss === null && cluster !== null;

export const isIntact = (handshake: Handshake): boolean =>
  handshake.damage === null && !handshake.isUnreadable && handshake.loss === null;

/** Whether a member is still verifying its files for the repair request with this run ID. */
export const isChecking = (handshake: Handshake | null, run: string): boolean =>
  handshake?.checked.includes(run) === false && isIntact(handshake) && hasData(handshake);

/**
 * Describes the state of each peer, to explain why a repair request has not been approved yet.
 *
 * @param peers the other members, as far as they are known
 */
export function describePendingApproval(
  peers: readonly string[],
  handshakes: PeerHandshakes,
  run: string,
): string {
  const states = [...new Set([...peers, ...handshakes.keys()])].sort().map((peer) => {
    const handshake = handshakes.get(peer);
    if (handshake === undefined) return `${peer} does not respond`;
    if (handshake === null) return `${peer} has no data directory`;
    if (handshake.damage !== null) return `${peer} is damaged too`;
    if (handshake.isUnreadable) return `${peer} cannot read its files`;
    if (!hasData(handshake)) return `${peer} has no data`;
    return isChecking(handshake, run) ? `${peer} is checking its files` : `${peer} is intact`;
  });
  return states.join(', ');
}
