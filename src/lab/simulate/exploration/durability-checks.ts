/** Checks that a node's messages, and what its core considers durable, agree with its disk. */

import type { Message, RaftView } from '../../../raft/index.ts';
import { checkAgainstDisk } from '../../check/invariants/sent-message.ts';
import { type Disk, lastIndexOnDisk } from './disk.ts';
import { firstDifference, summarizeLog } from './entry-key.ts';

/** Thrown when the model checker finds an invariant violation. The message names the invariant and gives details. */
export class ViolationError extends Error {
  override readonly name: string = 'ViolationError';
  readonly rule: string;

  constructor(rule: string, detail: string) {
    super(`${rule}: ${detail}`);
    this.rule = rule;
  }
}

/** A vote that was sent to other nodes. */
export interface SentVote {
  readonly term: number;
  readonly candidate: string;
}

/** Checks that the state reported in an outgoing message is on disk. Returns the latest vote that the node has sent. */
export function checkSentMessage(
  message: Message<number>,
  view: RaftView,
  disk: Disk,
  sentVote: SentVote | null,
): SentVote | null {
  const { from, to, term } = message;
  const isVote = message.kind === 'voteResponse' && message.granted;
  if (isVote && sentVote?.term === term && sentVote.candidate !== to) {
    throw new ViolationError(
      'one vote per term',
      `${from} votes for ${sentVote.candidate} and for ${to} in term ${term}`,
    );
  }
  const broken = checkAgainstDisk(message, {
    currentTerm: disk.hardState.currentTerm,
    votedFor: disk.hardState.votedFor,
    lastIndex: lastIndexOnDisk(disk),
    differenceUpTo: (index) => (term === view.currentTerm ? differenceOf(view, disk, index) : null),
  });
  if (broken !== null) throw new ViolationError(broken.rule, `${from}: ${broken.detail}`);
  return isVote ? { term, candidate: to } : sentVote;
}

function differenceOf(view: RaftView, disk: Disk, last: number): number | null {
  const base = (disk.entries[0]?.index ?? 1) - 1;
  const { log } = view;
  return firstDifference(
    summarizeLog(log.baseIndex, log.entries as Parameters<typeof summarizeLog>[1]),
    summarizeLog(base, disk.entries),
    last,
  );
}

/** Every entry that the core considers durable must be on the disk. */
export function checkDisk(view: RaftView, disk: Disk): void {
  const { durableIndex, durableHardState } = view.durability;
  const { currentTerm, votedFor } = disk.hardState;
  const difference = differenceOf(view, disk, durableIndex);
  if (lastIndexOnDisk(disk) < durableIndex || difference !== null) {
    throw new ViolationError(
      'state that the core considers durable is on disk',
      difference === null
        ? `${view.id} has durable index ${durableIndex}, but its disk ends at ${lastIndexOnDisk(disk)}`
        : `${view.id} has durable index ${durableIndex}, but its disk has a different entry at ${difference}`,
    );
  }
  if (durableHardState.currentTerm !== currentTerm || durableHardState.votedFor !== votedFor) {
    throw new ViolationError(
      'state that the core considers durable is on disk',
      `${view.id} considers ${JSON.stringify(durableHardState)} durable; its disk has ${JSON.stringify(disk.hardState)}`,
    );
  }
}
