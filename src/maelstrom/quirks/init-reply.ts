/**
 * A test starts its clients when all nodes have answered `init`. On a slow network, the first election takes longer than
 * those clients wait. So a new node answers `init` only once it can serve requests, if its launcher starts all nodes at
 * once. Any other program may wait for each `init_ok` before it starts the next node.
 */

import { type Clock, realClock } from '../../replica/index.ts';
import type { MaelstromNode } from '../node.ts';
import type { Launcher } from './test-run.ts';

/** Maelstrom waits 10 s for `init_ok`, from the start of the process (its db.clj). A wrapper may use some of that. */
const maxUptimeMs = 7000;
const pollMs = 10;

const realTime = { clock: realClock, uptimeMs: (): number => 1000 * process.uptime() };

export function holdInitReply(
  node: MaelstromNode,
  hasCaughtUp: () => boolean,
  launcher: Launcher | null,
  { clock, uptimeMs }: { readonly clock: Clock; readonly uptimeMs: () => number } = realTime,
): void {
  if (launcher === null) return;
  node.beforeInitReply(async () => {
    // After a restart, the clients are already running, and the node may lack a quorum.
    if (node.isRestarted) return;
    while (!hasCaughtUp() && uptimeMs() < maxUptimeMs)
      await new Promise<void>((resolve) => clock.after(pollMs, resolve));
  });
}
