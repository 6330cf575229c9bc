/** Loaded into a member's process before its program. Carries out the test's orders for the clock and the disk. */

import process from 'node:process';
import type { DiskLimit } from './disk-limit.ts';
import { type DiskState, diskReport, setDisk } from './failing-disk.ts';
import { setClock } from './jumping-clock.ts';

// Node.js keeps early messages only until there is a listener. One that a later module adds would miss them.
process.on('message', (wanted: number | DiskLimit | DiskState) => {
  if (typeof wanted === 'number') return setClock(wanted);
  setDisk(wanted);
  if (wanted === 'works') process.send?.(diskReport());
});
// The channel must not keep the member alive, and the member must not outlive the test.
process.channel?.unref();
process.on('disconnect', () => process.exit(1));
