/**
 * A worker thread that burns CPU time in small slices, to simulate Maelstrom's per-message overhead. See
 * message-cost.ts.
 */

import { pbkdf2Sync } from 'node:crypto';
import { workerData } from 'node:worker_threads';

const { owed, share } = workerData as { readonly owed: Int32Array; readonly share: number };

for (;;) {
  const before = Atomics.load(owed, 0);
  const taken = Math.min(before, share);
  if (taken <= 0) Atomics.wait(owed, 0, before);
  else if (Atomics.compareExchange(owed, 0, before, before - taken) === before) {
    pbkdf2Sync('', '', taken, 1, 'sha1');
  }
}
