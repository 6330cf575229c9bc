/**
 * Checks that a node's disk already has what the node reports in a response, because everything that others rely on
 * must survive a crash. The simulator and the model checker both use it. (Paper, Figure 2: "updated on stable storage
 * before responding to RPCs")
 */

import type { PeerMessage } from '../../../replica/transport.ts';

/** The disk of a message's sender, at the time of sending. */
export interface SenderDisk {
  readonly currentTerm: number;
  readonly votedFor: string | null;
  readonly lastIndex: number;
  /**
   * An index up to `index` at which the disk differs from the log that the node has in memory in `term`. Null if there
   * is none, or if the node has left that term.
   */
  differenceUpTo(index: number, term: number): number | null;
}

export interface BrokenRule {
  readonly rule: string;
  readonly detail: string;
}

export function checkAgainstDisk(
  message: PeerMessage<unknown, unknown>,
  disk: SenderDisk,
): BrokenRule | null {
  switch (message.kind) {
    case 'voteResponse':
      return message.granted ? checkVote(message.term, message.to, disk) : null;
    case 'appendResponse': {
      const { term, result } = message;
      const index = result.kind === 'accepted' ? result.matchIndex : 0;
      return checkMatchIndex(index, term, disk) ?? checkTerm(term, disk);
    }
    case 'heartbeatResponse':
      return (
        checkMatchIndex(message.matchIndex, message.term, disk) ?? checkTerm(message.term, disk)
      );
    case 'snapshotResponse': {
      const { term, result } = message;
      const index = result.kind === 'installed' ? message.snapshotIndex : 0;
      return checkEntries(index, term, disk) ?? checkTerm(term, disk);
    }
    default:
      return null;
  }
}

/** Checks a node's vote for another node. */
function checkVote(term: number, candidate: string, disk: SenderDisk): BrokenRule | null {
  const { currentTerm, votedFor } = disk;
  if (currentTerm > term || (currentTerm === term && votedFor === candidate)) return null;
  return {
    rule: 'a vote is durable before it is sent',
    detail: `the node votes for ${candidate} in term ${term}, but its disk has term/vote ${currentTerm}/${votedFor}`,
  };
}

function checkTerm(term: number, { currentTerm }: SenderDisk): BrokenRule | null {
  if (currentTerm >= term) return null;
  return {
    rule: 'a term is durable before the node responds in it',
    detail: `the node responds in term ${term}, but its disk has term ${currentTerm}`,
  };
}

/** Skips a response from an older term, because the log may have been truncated since. */
function checkMatchIndex(index: number, term: number, disk: SenderDisk): BrokenRule | null {
  return term < disk.currentTerm ? null : checkEntries(index, term, disk);
}

function checkEntries(index: number, term: number, disk: SenderDisk): BrokenRule | null {
  const broken = (problem: string): BrokenRule => ({
    rule: 'acknowledged entries are durable',
    detail: `the node acknowledges index ${index}, but ${problem}`,
  });
  if (disk.lastIndex < index) return broken(`its log on disk ends at ${disk.lastIndex}`);
  const difference = disk.differenceUpTo(index, term);
  return difference === null ? null : broken(`its disk has a different entry at ${difference}`);
}
