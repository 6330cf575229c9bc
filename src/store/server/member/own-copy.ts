/** Decides whether a member without a majority can send a backup. */

import type { Member } from './member.ts';

/**
 * Whether a member's copy is worth saving without a majority. After a start, it is the last snapshot: only
 * a leader can tell which entries of the log are committed.
 */
export const hasOwnCopy = ({ hasCaughtUp, machine }: Member): boolean =>
  hasCaughtUp && !machine.isRestorePending;

export const noOwnCopy: string =
  'this member has not reached a majority since its start, so a backup would be incomplete. ' +
  'If the majority is lost, stop the member and run "raftwright restore" on its data directory';
