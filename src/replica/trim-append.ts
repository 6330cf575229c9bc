/** Shortens an append when the follower has no disk space for all its entries. */

import type { AppendRequest, CommitHint, RaftView } from '../raft/index.ts';

/**
 * Trims an append to a prefix of entries that `fits` accepts. The leader retransmits the dropped entries, and applying
 * the prefix may free disk space for them.
 */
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

/**
 * Reduces an append to its commit index. The result is normally a `commitHint` message, which gets no response and
 * therefore does not prompt the leader to send more entries.
 */
function withoutEntries<Command>(
  append: AppendRequest<Command>,
  { log, verifiedIndex }: RaftView,
): AppendRequest<Command> | CommitHint {
  const { from, to, term, prevIndex, commitIndex, electionTicks } = append;
  // Keep an empty append if its consistency check can extend the log prefix known to match the leader's. After a
  // restart or an election, the follower needs that check before it can apply the entries that it already has.
  const verifiesMore = prevIndex > verifiedIndex && prevIndex <= log.baseIndex + log.entries.length;
  if (verifiesMore) return { ...append, entries: [] };
  return { kind: 'commitHint', from, to, term, commitIndex, electionTicks };
}
