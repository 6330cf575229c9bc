/** Diagnostic logging for a Maelstrom node. */

import { stackOf } from '../../common/message-of.ts';
import type { MaelstromNode } from '../node.ts';
import type { WorkloadObserver } from '../observer.ts';

/** The test harness and the report look for this text. */
export const haltPrefix = 'stopped for good: ';

/** Logs failures, and, unless the node belongs to a unit test or a simulation, its role changes. */
export function loggingObserver(node: MaelstromNode): WorkloadObserver {
  const failures: WorkloadObserver = {
    onHalted(reason) {
      for (const line of `${haltPrefix}${reason}`.split('\n')) node.log(line);
    },
    onMalformedPeerMessage: (from, problem) =>
      node.log(`dropped a message from ${from}: ${problem}`),
    onSnapshotFailed(error) {
      for (const line of `cannot save a snapshot: ${stackOf(error)}`.split('\n')) node.log(line);
    },
  };
  if (!node.hasProcessStreams) return failures;
  return {
    ...failures,
    // lab/run/recorded/maelstrom-roles.ts parses this line.
    onRoleChange({ role, term, leader, reason }) {
      const leaderText = leader === null ? 'no leader' : `leader ${leader}`;
      node.log(`${role} in term ${term}, ${leaderText} (${reason})`);
    },
  };
}
