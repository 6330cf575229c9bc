/** What a follower takes of an append when it has no room for all of it. */

import type { AppendRequest, CommitHint } from '../raft/index.ts';

/**
 * The append with its first entries. Applying them may make room for the others, which the leader sends again. If none
 * fits, what is left says that the leader is alive, and how far it has committed.
 */
export function fittingPart<Command>(
  append: AppendRequest<Command>,
  fits: (part: AppendRequest<Command>) => boolean,
): AppendRequest<Command> | CommitHint {
  const { from, to, term, entries, commitIndex, electionTicks } = append;
  if (entries.length === 0 || fits(append)) return append;
  if (entries.length === 1)
    return { kind: 'commitHint', from, to, term, commitIndex, electionTicks };
  return fittingPart({ ...append, entries: entries.slice(0, entries.length >> 1) }, fits);
}
