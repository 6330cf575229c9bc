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

import type { Greeting, Heard } from './greeting.ts';
import type { ClusterRecord } from './record.ts';

/** The cluster's permission for a corrupt node to quarantine its files. */
export interface Consent {
  /** A description of the corruption. */
  readonly damage: string;
  /** The node's new directory starts with this record, so it can neither bootstrap a cluster nor join another. */
  readonly cluster: ClusterRecord;
}

export const hasConsented = (heard: Heard, run: string): boolean =>
  [...heard.values()].some((greeting) => greeting?.consents.includes(run));

const hasData = ({ loss, cluster }: Greeting): boolean => loss === null && cluster !== null;

export const isIntact = (greeting: Greeting): boolean =>
  greeting.damage === null && !greeting.isUnreadable && greeting.loss === null;

/** Whether a member is still verifying its files for the repair request with this run ID. */
export const isChecking = (greeting: Greeting | null, run: string): boolean =>
  greeting?.checked?.includes(run) === false && isIntact(greeting) && hasData(greeting);

/**
 * Describes the state of each peer, to explain why a repair request has not been approved yet.
 *
 * @param peers the other members, as far as they are known
 */
export function obstacleOf(peers: readonly string[], heard: Heard, run: string): string {
  const states = [...new Set([...peers, ...heard.keys()])].sort().map((peer) => {
    const greeting = heard.get(peer);
    if (greeting === undefined) return `${peer} does not answer`;
    if (greeting === null || greeting.checked === null)
      return `${peer} runs a version before 0.4.0`;
    if (greeting.damage !== null) return `${peer} is damaged too`;
    if (greeting.isUnreadable) return `${peer} cannot read its files`;
    if (!hasData(greeting)) return `${peer} has no data`;
    return isChecking(greeting, run) ? `${peer} is checking its files` : `${peer} is intact`;
  });
  return states.join(', ');
}
