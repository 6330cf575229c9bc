/** Finds how much of a leader's log is on the disks of a quorum. */

import type { DurableLog } from './durable-log.ts';
import type { NodeTracker } from './node-tracker.ts';

interface Voters {
  readonly voters: readonly string[];
  /** The old voters, whose majority is needed too in a joint membership; otherwise empty. */
  readonly outgoing: readonly string[];
}

/** The highest index up to which the disks of a quorum agree with the leader's log. */
export function durableIndexOf(
  leader: NodeTracker,
  { voters, outgoing }: Voters,
  diskOf: (name: string) => DurableLog | undefined,
): number {
  const majorityIndex = (names: readonly string[]): number => {
    const matches: number[] = [];
    for (const name of names) matches.push(diskMatchIndex(leader, diskOf(name)));
    let highest = 0;
    for (const index of matches) {
      const holders = matches.reduce((sum, match) => sum + (match >= index ? 1 : 0), 0);
      if (2 * holders > names.length) highest = Math.max(highest, index);
    }
    return highest;
  };
  const votersIndex = majorityIndex(voters);
  return outgoing.length === 0 ? votersIndex : Math.min(votersIndex, majorityIndex(outgoing));
}

/**
 * Returns the last index at which a node's on-disk log matches the leader's log. Beyond that index, the disk may hold
 * entries from a later leader.
 */
function diskMatchIndex(leader: NodeTracker, disk: DurableLog | undefined): number {
  if (disk === undefined) return 0;
  for (let last = Math.min(disk.lastIndex, leader.lastIndex); ; last--) {
    const term = leader.entryAt(last)?.term;
    if (term === undefined) return 0;
    if (disk.holds(last, term)) return last;
  }
}
