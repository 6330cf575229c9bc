/**
 * The membership in effect is the last one in the log, committed or not. (Paper 6, dissertation
 * 4.1: "each server adopts a configuration as soon as it is added to its log")
 *
 * `state.memberships` lists the memberships in the log, oldest first:
 *
 * - it is never empty: the first is the membership at the log's start, from the snapshot or from
 *   the cluster's creation;
 * - its indices increase, and each one except the first belongs to a membership entry in the log;
 * - so when the end of the log is deleted, the memberships in it are rolled back too.
 */

import { assert } from './assert.ts';
import { isVoter } from './quorum.ts';
import type { RaftState } from './state.ts';
import type { Entry, LogIndex, Membership, MembershipAt } from './types.ts';

/** The membership in effect, and the index of the entry that set it. */
export function latestMembership(state: RaftState<unknown>): MembershipAt {
  const latest = state.memberships[state.memberships.length - 1];
  assert(latest !== undefined, 'the list of memberships must not be empty');
  return latest;
}

/** The membership in effect. */
export function membershipInEffect(state: RaftState<unknown>): Membership {
  return latestMembership(state).membership;
}

/**
 * The latest membership known to be committed. A snapshot's membership is always committed, even
 * before the snapshot is durable here.
 */
export function committedMembership(state: RaftState<unknown>): Membership {
  const known = state.memberships.findLast((it, at) => at === 0 || it.index <= state.commitIndex);
  assert(known !== undefined, 'the list of memberships must not be empty');
  return known.membership;
}

/** The membership in effect at `index`. A snapshot that ends at that index records this membership. */
export function membershipAt(state: RaftState<unknown>, index: LogIndex): MembershipAt {
  const found = state.memberships.findLast((it) => it.index <= index);
  assert(found !== undefined, 'a membership must be known for every index of the log');
  return found;
}

/**
 * Whether this node may start an election: it is a voter, or its removal is not yet known to be committed. The second
 * case prevents a deadlock. Suppose that the removal entry is only in this node's log. The other nodes then have
 * shorter logs and cannot get this node's vote, so it may be the only node that can win. (Dissertation 4.2.2)
 */
export function mayCampaign(state: RaftState<unknown>): boolean {
  const committed = state.memberships.findLastIndex((it) => it.index <= state.commitIndex);
  return state.memberships
    .slice(Math.max(0, committed))
    .some(({ membership }) => isVoter(membership, state.id));
}

/** Activates any membership entries in `entries`, which were just appended to the log. */
export function adoptMemberships(
  state: RaftState<unknown>,
  entries: readonly Entry<unknown>[],
): void {
  for (const entry of entries) {
    if (entry.kind !== 'membership') continue;
    state.memberships.push({ index: entry.index, membership: entry.membership });
  }
}

/** Rolls back the memberships at index `from` and later, after their log entries have been truncated. */
export function rollBackMemberships(state: RaftState<unknown>, from: LogIndex): void {
  const kept = state.memberships.filter((it, position) => position === 0 || it.index < from);
  state.memberships.splice(0, state.memberships.length, ...kept);
}

/** After compaction up to `index`, drops the memberships that precede the one in effect at that index. */
export function forgetMembershipsBefore(state: RaftState<unknown>, index: LogIndex): void {
  const first = state.memberships.findLastIndex((it) => it.index <= index);
  if (first > 0) state.memberships.splice(0, first);
}
