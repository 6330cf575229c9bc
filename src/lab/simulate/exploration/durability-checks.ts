/**
 * Checks that a node's messages agree with its disk at the time of sending, because everything
 * that others rely on must survive a crash. (Paper, Figure 2: "updated on stable storage before
 * responding to RPCs")
 */

import type { Message, RaftView } from '../../../raft/index.ts';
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
  const { term, from } = message;
  const { currentTerm } = disk.hardState;
  switch (message.kind) {
    case 'voteResponse':
      if (!message.granted) return sentVote;
      checkVote({ term, candidate: message.to }, from, disk, sentVote);
      return { term, candidate: message.to };
    case 'appendResponse':
      if (message.result.kind !== 'accepted') break;
      checkAcknowledged(from, message.result.matchIndex, term, view, disk);
      break;
    case 'heartbeatResponse':
      checkAcknowledged(from, message.matchIndex, term, view, disk);
      break;
    case 'snapshotResponse':
      if (message.result.kind !== 'installed') break;
      checkAcknowledged(from, message.snapshotIndex, term, view, disk);
      break;
    default:
      return sentVote;
  }
  if (currentTerm < term) {
    throw new ViolationError(
      'the term is persisted before the node responds in that term',
      `${from} responds in term ${term}, but its disk has term ${currentTerm}`,
    );
  }
  return sentVote;
}

function checkVote(vote: SentVote, from: string, disk: Disk, sentVote: SentVote | null): void {
  const { term, candidate } = vote;
  const { currentTerm, votedFor } = disk.hardState;
  if (sentVote?.term === term && sentVote.candidate !== candidate) {
    throw new ViolationError(
      'one vote per term',
      `${from} votes for ${sentVote.candidate} and for ${candidate} in term ${term}`,
    );
  }
  if (currentTerm < term || (currentTerm === term && votedFor !== candidate)) {
    throw new ViolationError(
      'a vote is persisted before it is sent',
      `${from} votes for ${candidate} in term ${term}; ${describeHardState(disk)}`,
    );
  }
}

function describeHardState({ hardState }: Disk): string {
  return `its disk has ${JSON.stringify(hardState)}`;
}

function checkAcknowledged(
  from: string,
  matchIndex: number,
  term: number,
  view: RaftView,
  disk: Disk,
): void {
  const isMissingEntries = lastIndexOnDisk(disk) < matchIndex && disk.hardState.currentTerm <= term;
  const difference = term === view.currentTerm ? differenceOf(view, disk, matchIndex) : null;
  if (!isMissingEntries && difference === null) return;
  throw new ViolationError(
    'entries are durable before they are acknowledged',
    isMissingEntries
      ? `${from} acknowledges index ${matchIndex}, but its log on disk ends at ${lastIndexOnDisk(disk)}`
      : `${from} acknowledges index ${matchIndex}, but its disk has a different entry at ${difference}`,
  );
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
      `${view.id} considers ${JSON.stringify(durableHardState)} durable; ${describeHardState(disk)}`,
    );
  }
}
