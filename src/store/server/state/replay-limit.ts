/** After a crash, a member replays the log since its last snapshot, which takes seconds if that has many small keys. */

import type { Clock } from '../../../replica/index.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';

const checkMs = 1000;

/**
 * Requests a snapshot when the log to replay is long, and the last second has added less than a hundredth of it. That is
 * at once after a burst of writes, and after 100 s at a constant rate. A busier member reaches `logBytes` first.
 */
export function limitReplay(
  replica: { readonly bytesSinceSnapshot: number },
  thresholds: Thresholds,
  clock: Pick<Clock, 'every'>,
  renewSnapshot: () => void,
): void {
  let lastBytes = 0;
  let isRequested = false;
  clock.every(checkMs, () => {
    const bytes = replica.bytesSinceSnapshot;
    const addedBytes = bytes - lastBytes;
    lastBytes = bytes;
    if (addedBytes < 0) isRequested = false;
    else if (!isRequested && bytes >= thresholds.logBytes / 8 && 100 * addedBytes < bytes) {
      thresholds.onMode?.('a pause in the writes causes a snapshot');
      isRequested = true;
      renewSnapshot();
    }
  });
}
