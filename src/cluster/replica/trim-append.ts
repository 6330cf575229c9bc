/** Shortens an append when the follower has no disk space for all its entries. */

import type { AppendRequest, CommitHint, RaftView } from '../../raft/index.ts';

/**
 * Drops entries from the end of an append until `fits` accepts it. The leader retransmits the dropped entries later.
 * By then, applying the entries that were kept may have freed disk space.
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
  // The log is known to match the leader's only up to `verifiedIndex`. If `prevIndex` is a later entry of the log,
  // return an empty append, so that the consistency check still runs. After a restart or an election, the follower
  // needs that check before it can apply the entries that it already has.
  const verifiesMore = prevIndex > verifiedIndex && prevIndex <= log.baseIndex + log.entries.length;
  if (verifiesMore) return { ...append, entries: [] };
  return { kind: 'commitHint', from, to, term, commitIndex, electionTicks };
}
