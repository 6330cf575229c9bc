/**
 * Adapts T, the base election timeout, to the network and the machine. The paper has a fixed
 * timeout instead (5.6; dissertation 9.1–9.3).
 *
 * T should be just long enough that a delay is rarely mistaken for a failure. The leader chooses T
 * and sends it with each append, heartbeat and commit hint, and its followers adopt it. Within the
 * configured range, T is the greatest of three durations:
 *
 * - A multiple of the round-trip time to a quorum (round-trips.ts).
 * - The keep-alive interval, plus an allowance for process stalls. The leader measures them by its own timer, because
 *   its followers run on similar machines, and because a crash or a broken link does not make that timer late.
 * - `alarmTicks`, which rises after a false alarm: a follower timed out although its leader was alive.
 */

import type { PreVoteRequest } from '../messages.ts';
import { progressOf } from '../progress.ts';
import { clusterScale, defaultSettings, type Settings } from '../settings.ts';
import type { Leader, RaftState } from '../state.ts';
import type { NodeId } from '../types.ts';
import { clusterScaleOf } from './backoff.ts';
import {
  capUnpolledSilence,
  delayMargin,
  heartbeatInterval,
  isReachable,
  quietTime,
  tickBroadcast,
} from './heartbeats.ts';
import { linkTicks, recordLinkTimeout } from './links.ts';
import { preVoteStart, quorumRoundTrip } from './round-trips.ts';

/**
 * T is at least this many round trips. A failover then fits in eight: up to 4/3 T to time out, and one each for the
 * pre-vote, the vote, the forwarded command and its append.
 */
const roundTripsPerTimeout = 2.75;

/** Keep-alives per T on a slow network: enough that several in a row may be late, and too few to congest it. */
const intervalsPerTimeout = 5;

/** An idle leader's keep-alive interval, in `heartbeatTicks`. It makes T 250 ms, so failover takes about 300 ms. */
const idleFactor = 3.25;

/** A busy leader's keep-alive interval, in mean gaps between its messages. Only 8 % of random gaps are longer. */
const busyMessagesPerInterval = 2.5;

/** Traffic is averaged over one second, which spans several idle intervals. */
const trafficWindowTicks = 100;

/**
 * T grows by at most this factor per adjustment. Followers then learn it before the heartbeats slow down, and a brief
 * latency spike does not slow the next failover.
 */
const growthPerRound = 1.25;

/**
 * A slow pre-vote response raises T to at most this multiple of the randomized timeout. T then roughly doubles per
 * campaign, as the timeout of TCP does per retry.
 */
const growthPerCampaign = 1.5;

/** T allows for this multiple of the estimate. It is 1 / `stallGain`, to cover a stall that was seen only once. */
const stallMargin = 2;

/** A stall above the estimate closes this fraction of the gap. One stall, as at startup, thus counts only half. */
const stallGain = 1 / 2;

/** The decay of the estimate per tick. Its half-life is 14 s, so failover is fast again a minute after the stalls. */
const stallDecay = 1 / 2000;

/**
 * A stall counts as at most this many minimum election timeouts, so that a one-off pause does not slow failover by
 * seconds. A minimum above the default does not raise the cap, because it already tolerates stalls.
 */
const stallLimit = 2;

/** A false alarm multiplies T by more than 4/3, so that every new timeout exceeds the one that expired. */
const growthPerAlarm = 1.5;

/** From this stall estimate on, the host counts as busy: the allowance for stalls nearly fills `delayMargin`. */
const busyStallTicks = 4;

/**
 * The decay of `alarmTicks` per tick. On a quiet host, the likely cause was a brief network fault, so the half-life is
 * 1.4 s. On a busy host, it was one of the longest stalls, which recur minutes apart, so the half-life is 5 min.
 */
const alarmDecay = { quiet: 1 / 200, busy: 1 / 43_000 };

export function tickLeaderTiming(state: RaftState<unknown>, leader: Leader): void {
  tickBroadcast(state, leader);
  adaptToNetwork(state, leader);
}

/** Chooses T and the keep-alive interval anew, once per heartbeat interval. */
function adaptToNetwork(state: RaftState<unknown>, leader: Leader): void {
  leader.traffic += ((leader.hasTraffic ? 1 : 0) - leader.traffic) / trafficWindowTicks;
  leader.hasTraffic = false;
  leader.ticksSinceAdapted++;
  if (leader.ticksSinceAdapted < heartbeatInterval(state)) return;
  leader.ticksSinceAdapted = 0;
  const roundTrip = quorumRoundTrip(state, leader);
  if (roundTrip === null) return;
  // Scale with the cluster size, because more followers make it likelier that one of them gets a message very late.
  const networkTicks = roundTripsPerTimeout * roundTrip * Math.sqrt(clusterScaleOf(state));
  leader.intervalTicks = keepAliveInterval(state, leader, roundTrip);
  const stallAllowanceTicks = Math.max(delayMargin(state), stallMargin * state.timers.stallTicks);
  const targetTicks = Math.max(
    networkTicks,
    leader.intervalTicks + stallAllowanceTicks,
    state.timers.alarmTicks,
  );
  const maxTicks = growthPerRound * state.timers.electionTicks;
  const previousQuietTime = quietTime(state);
  state.timers.electionTicks = clampElectionTicks(state, Math.min(targetTicks, maxTicks));
  if (quietTime(state) < previousQuietTime) capUnpolledSilence(state, leader);
}

/**
 * Estimates the round-trip time from the election timeout, both in ticks. The result is 0 at the configured minimum
 * timeout and infinite at the maximum. Process stalls cause an overestimate.
 */
export function estimateRoundTrip(electionTicks: number, settings: Settings, size: number): number {
  const { min, max } = settings.electionTimeoutTicks;
  if (electionTicks <= min) return 0;
  if (electionTicks >= Math.floor(max / 2)) return Number.POSITIVE_INFINITY;
  return electionTicks / (roundTripsPerTimeout * Math.sqrt(clusterScale(size)));
}

/**
 * Computes the leader's keep-alive interval, in ticks. An idle leader sends less often, at the cost of a longer
 * election timeout. On a slow network, even a busy leader uses a long interval, because its traffic may consist of
 * retransmissions that are congesting the network.
 */
function keepAliveInterval(
  { settings }: RaftState<unknown>,
  { traffic }: Leader,
  roundTrip: number,
): number {
  const { heartbeatTicks } = settings;
  if (settings.quietTicks === 0 || settings.leaseReads) return heartbeatTicks;
  // Subtract about three round trips, which the election takes, so that latency does not lengthen the failover.
  const idle = idleFactor * heartbeatTicks - (heartbeatTicks * roundTrip * 2) / 3;
  const slowNetworkTicks = (roundTripsPerTimeout * roundTrip) / intervalsPerTimeout;
  const byTraffic = traffic > 0 ? busyMessagesPerInterval / traffic : idle;
  return Math.floor(Math.max(heartbeatTicks, slowNetworkTicks, Math.min(byTraffic, idle)));
}

/** Records how late a tick was, to estimate how long this process stalls. Old stalls decay. */
export function recordStall(state: RaftState<unknown>, lateTicks: number): void {
  const decayedStallTicks = state.timers.stallTicks * (1 - stallDecay);
  const defaultTimeoutTicks = Math.ceil(
    defaultSettings.electionTimeoutTicks.min * clusterScaleOf(state),
  );
  const maxTicks =
    stallLimit * Math.min(state.settings.electionTimeoutTicks.min, defaultTimeoutTicks);
  const excessTicks = Math.min(lateTicks, maxTicks) - decayedStallTicks;
  state.timers.stallTicks =
    excessTicks > 0 ? decayedStallTicks + excessTicks * stallGain : decayedStallTicks;
  const isBusy = state.timers.stallTicks >= busyStallTicks;
  state.timers.alarmTicks *= 1 - (isBusy ? alarmDecay.busy : alarmDecay.quiet);
}

/**
 * Resets a new leader's backoff, and raises T at once to cover its own recent stalls. If T grew during the election,
 * the network may still be congested, so the keep-alive interval starts out longer too.
 */
export function startLeaderTiming(state: RaftState<unknown>, leader: Leader): void {
  state.timers.campaigns = 0;
  state.timers.unansweredPreVotes = 0;
  leader.intervalTicks = shortInterval(state);
  const targetTicks = state.settings.heartbeatTicks + stallMargin * state.timers.stallTicks;
  if (targetTicks > state.timers.electionTicks)
    state.timers.electionTicks = clampElectionTicks(state, targetTicks);
}

/**
 * Raises T when a follower requests a pre-vote from its live leader. The request is ignored if the follower is in an
 * older term or has been unreachable, because it then missed the election or was partitioned.
 */
export function recordFalseAlarm(state: RaftState<unknown>, { from, term }: PreVoteRequest): void {
  const progress = state.role.kind === 'leader' ? progressOf(state.role, from) : null;
  if (progress === null || !isReachable(state, progress)) return;
  // A pre-vote request carries its sender's term + 1, so this condition means that the sender is in an older term.
  if (term <= state.currentTerm) return;
  state.timers.alarmTicks = Math.max(
    state.timers.alarmTicks,
    growthPerAlarm * state.timers.electionTicks,
  );
}

/** Adopts the leader's election timeout, or a longer one if the link to the leader requires it. */
export function adoptElectionTicks(
  state: RaftState<unknown>,
  { from, electionTicks }: { readonly from: NodeId; readonly electionTicks: number },
): void {
  const ticks = Math.max(electionTicks, linkTicks(state, from));
  if (ticks !== state.timers.electionTicks)
    state.timers.electionTicks = clampElectionTicks(state, ticks);
}

/** Records a link's measured timeout. A slower link to this follower's leader also extends the running timer. */
export function adaptToLink(state: RaftState<unknown>, peer: NodeId, ticks: number): void {
  recordLinkTimeout(state, peer, ticks);
  const { role } = state;
  const { electionTicks: before } = state.timers;
  if (role.kind !== 'follower' || role.leader !== peer) return;
  adoptElectionTicks(state, { from: peer, electionTicks: before });
  state.timers.electionTimeoutTicks += state.timers.electionTicks - before;
}

/**
 * Raises T after a slow pre-vote response, even a late one: on a slow network, campaigns would otherwise fail forever.
 * The growth is limited, because a partition or a pause may have delayed the response. In term 0 it is not, because T
 * is only a guess until then, and the first election must last long enough for its votes to arrive.
 */
export function adaptToPreVoteLatency(state: RaftState<unknown>, round: number): void {
  const start = preVoteStart(state, round);
  if (start === null) return;
  const maxTicks =
    state.currentTerm === 0
      ? Number.POSITIVE_INFINITY
      : growthPerCampaign * state.timers.electionTimeoutTicks;
  const targetTicks = Math.min(roundTripsPerTimeout * (state.timers.ticks - start), maxTicks);
  if (targetTicks > state.timers.electionTicks)
    state.timers.electionTicks = clampElectionTicks(state, targetTicks);
}

/** The retransmission timeout for requests: at least one round trip. */
export function retryInterval({ settings, timers }: RaftState<unknown>): number {
  return Math.max(settings.heartbeatTicks, Math.ceil(timers.electionTicks / roundTripsPerTimeout));
}

/** The initial interval for keep-alives and vote request retries. It is longer on a slow network. */
export function shortInterval(state: RaftState<unknown>): number {
  const share = Math.floor(state.timers.electionTicks / intervalsPerTimeout);
  return Math.max(state.settings.heartbeatTicks, Math.min(share, heartbeatInterval(state)));
}

/** T stays within half of the configured maximum, which leaves room for the random part. */
function clampElectionTicks(state: RaftState<unknown>, ticks: number): number {
  const { min, max } = state.settings.electionTimeoutTicks;
  return Math.max(min, Math.min(Math.ceil(ticks), Math.floor(max / 2)));
}
