/**
 * The last snapshot keeps its tables on the disk, also those that merges have replaced. Snapshots follow the growth of
 * the log, but one short command, such as a deletion, can replace all tables.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { MemberState } from './member-state.ts';

const checkMs = 1000;

/** Asks for a snapshot whenever the replaced tables have grown by a quarter of the others. */
export function limitReplacedTables(
  state: Pick<MemberState, 'diskBytes' | 'replacedBytes'>,
  thresholds: Thresholds,
  clock: Pick<Clock, 'every'>,
  renewSnapshot: () => void,
): void {
  /** The size of the tables that the last snapshot did not free. A backup or a long read may keep them. */
  let keptBytes = 0;
  clock.every(checkMs, () => {
    const { diskBytes, replacedBytes } = state;
    keptBytes = Math.min(keptBytes, replacedBytes);
    if (replacedBytes - keptBytes < Math.max(thresholds.replacedBytes, diskBytes / 4)) return;
    thresholds.onMode?.('replaced tables cause a snapshot');
    keptBytes = replacedBytes;
    renewSnapshot();
  });
}
