/**
 * How a damaged node gets the consent to give up its files.
 *
 * Its files may be the last copy of a write, and the others may be damaged too without knowing it. So:
 *
 * 1. The damaged node *petitions*: its greeting says so. The id of its run makes the petition unique.
 * 2. Each intact member then reads all its files. If they are sound, its greeting names that run.
 * 3. The leader consents when it and a majority of the voters have done so. The petitioner never counts.
 *
 * Such a majority shares a member with the majority that has committed any entry, so it has every entry.
 */

import type { Greeting, Heard } from './greeting.ts';
import type { ClusterRecord } from './record.ts';

/** What a damaged node needs in order to set its files aside. */
export interface Consent {
  /** A description of the damage. */
  readonly damage: string;
  /** The node's next directory starts with this record, so it can neither found a cluster nor join another one. */
  readonly cluster: ClusterRecord;
}

export const hasConsented = (heard: Heard, run: string): boolean =>
  [...heard.values()].some((greeting) => greeting?.consents.includes(run));

const hasData = ({ loss, cluster }: Greeting): boolean => loss === null && cluster !== null;

export const isIntact = (greeting: Greeting): boolean =>
  greeting.damage === null && !greeting.isUnreadable && greeting.loss === null;

/** Whether a member is still reading its files for this petition. */
export const isChecking = (greeting: Greeting | null, run: string): boolean =>
  greeting?.checked?.includes(run) === false && isIntact(greeting) && hasData(greeting);

/**
 * Why a petition has no consent yet.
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
    return isChecking(greeting, run) ? `${peer} checks its files` : `${peer} is intact`;
  });
  return states.join(', ');
}
