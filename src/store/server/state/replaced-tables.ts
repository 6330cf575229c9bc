/**
 * The last snapshot pins its tables on disk, even after merges have replaced them. Snapshots are normally triggered by
 * log growth, but a single short command, such as a range deletion, can replace all tables.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { MemberState } from './member-state.ts';

const checkMs = 1000;

/** Requests a snapshot whenever the replaced tables have grown by a quarter of the size of the live tables. */
export function limitReplacedTables(
  state: Pick<MemberState, 'diskBytes' | 'replacedBytes'>,
  thresholds: Thresholds,
  clock: Pick<Clock, 'every'>,
  renewSnapshot: () => void,
): void {
  /** The size of the tables that the last snapshot did not free. A backup or a long read may keep them. */
  let pinnedBytes = 0;
  clock.every(checkMs, () => {
    const { diskBytes, replacedBytes } = state;
    pinnedBytes = Math.min(pinnedBytes, replacedBytes);
    if (replacedBytes - pinnedBytes < Math.max(thresholds.replacedBytes, diskBytes / 4)) return;
    thresholds.onMode?.('replaced tables cause a snapshot');
    pinnedBytes = replacedBytes;
    renewSnapshot();
  });
}
