/**
 * Measures round trips: the ticks from a request to its response. The election timeout adapts to them
 * (adaptive-timeout.ts).
 */

import { membershipInEffect } from '../membership.ts';
import type { AppendResult } from '../messages.ts';
import { type Progress, progressOf } from '../progress.ts';
import { allVoters, hasQuorum } from '../quorum.ts';
import { maxRoundStarts, roundStart } from '../rounds.ts';
import type { Leader, RaftState } from '../state.ts';
import type { LogIndex, NodeId } from '../types.ts';
import { isReachable } from './heartbeats.ts';

/**
 * Returns the tick at which a pre-vote round started, or null if it is unknown. If its record has been evicted, the
 * oldest recorded start is returned, so that very late responses still yield a latency sample.
 */
export function preVoteStart(state: RaftState<unknown>, round: number): number | null {
  const starts = state.timers.preVoteStarts;
  const oldest = starts.length === maxRoundStarts ? starts[0] : undefined;
  return roundStart(starts, round) ?? oldest?.ticks ?? null;
}

/** Records a round-trip sample from a follower's first response to a heartbeat round. */
export function recordRoundTrip(
  state: RaftState<unknown>,
  leader: Leader,
  progress: Progress,
  round: number,
): void {
  const start = roundStart(leader.roundStarts, round);
  if (start !== null) addSample(progress, state.timers.ticks - start);
}

/** Starts timing an append's round trip, unless another append to this follower is already being timed. */
export function timeAppend(
  state: RaftState<unknown>,
  progress: Progress,
  lastIndex: LogIndex,
): void {
  progress.timedAppend ??= { lastIndex, ticks: state.timers.ticks };
}

/** Measures the round trip of an accepted append. Retransmitted appends are not measured. */
export function recordAppendRoundTrip(
  state: RaftState<unknown>,
  progress: Progress,
  result: AppendResult,
): void {
  const { timedAppend } = progress;
  if (timedAppend === null || result.kind !== 'accepted') return;
  if (result.matchIndex < timedAppend.lastIndex) return;
  progress.timedAppend = null;
  addSample(progress, state.timers.ticks - timedAppend.ticks);
}

/** Adds a sample to the follower's smoothed round-trip time, as TCP does (RFC 6298, section 2). */
function addSample(progress: Progress, sample: number): void {
  const { roundTrip } = progress;
  progress.roundTrip = roundTrip === null ? sample : roundTrip + (sample - roundTrip) / 8;
}

/**
 * The round-trip time to the fastest quorum, or null if unknown. It ignores slower and unreachable voters, because
 * an election does not need them either.
 */
export function quorumRoundTrip(state: RaftState<unknown>, leader: Leader): number | null {
  const roundTripTo = (voter: NodeId): number => {
    if (voter === state.id) return 0;
    const progress = progressOf(leader, voter);
    if (progress === null || !isReachable(state, progress)) return Number.POSITIVE_INFINITY;
    return progress.roundTrip ?? Number.POSITIVE_INFINITY;
  };
  const membership = membershipInEffect(state);
  let minTicks = Number.POSITIVE_INFINITY;
  for (const member of allVoters(membership)) {
    const time = roundTripTo(member);
    if (time < minTicks && hasQuorum(membership, (voter) => roundTripTo(voter) <= time)) {
      minTicks = time;
    }
  }
  return Number.isFinite(minTicks) ? minTicks : null;
}
