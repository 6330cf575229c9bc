/** Preloaded into each member's process. Applies the clock and disk faults that the test sends over IPC. */

import process from 'node:process';
import type { DiskLimit } from './disk-limit.ts';
import { type DiskState, diskReport, setDisk } from './failing-disk.ts';
import { setClock } from './jumping-clock.ts';

// Handle all fault types in one listener, because Node.js delivers early IPC messages only to the first listener
// registered.
process.on('message', (message: number | DiskLimit | DiskState) => {
  if (typeof message === 'number') return setClock(message);
  setDisk(message);
  if (message === 'works') process.send?.(diskReport());
});
// The IPC channel must not keep the member alive, and the member must not outlive the test.
process.channel?.unref();
process.on('disconnect', () => process.exit(1));
