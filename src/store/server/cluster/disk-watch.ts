/** Hands over leadership when the leader's disk stalls, so that the cluster does not depend on it. */

import type { Clock, Replica } from '../../../replica/index.ts';
import type { Log } from '../log/logger.ts';

const lookMs = 250;

/** This many checks in a row without progress count as a stall. */
const looks = 6;

export interface DiskWatchOptions {
  readonly replica: Pick<Replica<never, never, never>, 'status' | 'transferLeadership'>;
  readonly clock: Clock;
  readonly log: Log;
}

export function watchDisk({ replica, clock, log }: DiskWatchOptions): void {
  let seen = 0;
  let stalledLooks = 0;
  clock.every(lookMs, () => {
    const { durableIndex, lastIndex, role, membership } = replica.status();
    const isWaiting = lastIndex > durableIndex && durableIndex === seen;
    if (!isWaiting && stalledLooks >= looks) log('info', 'the disk answers again');
    seen = durableIndex;
    stalledLooks = isWaiting ? stalledLooks + 1 : 0;
    if (stalledLooks === looks)
      log('warn', 'the disk has not answered for some time', { durableIndex });
    const hasOthers = membership.voters.length > 1;
    // Retry periodically, because no other voter may have been ready.
    if (role !== 'leader' || !hasOthers || stalledLooks % looks !== 0 || stalledLooks === 0) return;
    log('warn', 'leadership is handed over, because the disk stalls');
    void replica.transferLeadership();
  });
}
