/** Shortens an append when the follower has no disk space for all its entries. */

import type { AppendRequest, CommitHint, RaftView } from '../raft/index.ts';

/** Trims an append to the entries that fit. Applying them may free space for the rest, which the leader retransmits. */
export function trimAppend<Command>(
  append: AppendRequest<Command>,
  fits: (part: AppendRequest<Command>) => boolean,
  core: RaftView,
): AppendRequest<Command> | CommitHint {
  const { entries } = append;
  if (entries.length === 0 || fits(append)) return append;
  if (entries.length === 1) return withoutEntries(append, core);
  return trimAppend({ ...append, entries: entries.slice(0, entries.length >> 1) }, fits, core);
}

/** Strips all entries but keeps the commit index. A commit hint has no response, so it triggers no further appends. */
function withoutEntries<Command>(
  append: AppendRequest<Command>,
  { log, verifiedIndex }: RaftView,
): AppendRequest<Command> | CommitHint {
  const { from, to, term, prevIndex, commitIndex, electionTicks } = append;
  // After a restart or an election, only an append can verify which local entries match the leader's and may be
  // applied.
  const verifiesMore = prevIndex > verifiedIndex && prevIndex <= log.baseIndex + log.entries.length;
  if (verifiesMore) return { ...append, entries: [] };
  return { kind: 'commitHint', from, to, term, commitIndex, electionTicks };
}
