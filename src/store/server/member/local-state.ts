/** Decides whether a member without a majority can send a backup. */

import type { Member } from './member.ts';

/**
 * Whether the local state is complete enough to back up without a quorum. After a restart it holds only the last
 * snapshot, because only a leader can determine which log entries are committed.
 */
export const hasCompleteLocalState = ({ hasCaughtUp, machine }: Member): boolean =>
  hasCaughtUp && !machine.isRestorePending;

export const incompleteStateMessage: string =
  'this member has not reached a majority since it started, so a backup would be incomplete. ' +
  'If the majority is lost, stop the member and run "raftwright restore" on its data directory';
