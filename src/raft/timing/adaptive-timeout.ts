/**
 * Adapts T, the shortest election timeout, to the network and the machine. The paper has a fixed
 * timeout instead (5.6; dissertation 9.1–9.3). Safety does not depend on this file.
 *
 * T should be just long enough that a delay is rarely mistaken for a failure. The leader chooses T
 * and sends it with each append, heartbeat and commit hint, and its followers adopt it. Within the
 * configured range, T is the greatest of three times:
 *
 * - A multiple of the time in which a quorum answers (round-trips.ts).
 * - The commit hint interval, plus an allowance for a stalled process. An idle leader has a longer
 *   interval, so an idle cluster needs few messages, and a busy one detects a failed leader sooner.
 *   The allowance is at least twice `stallTicks`. The leader measures stalls by its own timer,
 *   because its followers run on the same kind of machine, and because a crash or a broken link
 *   does not make that timer late.
 * - `alarmTicks`. A follower that asks for pre-votes while its leader is alive has raised a false
 *   alarm: T was too short. The leader raises T, and lowers it slowly while the machine is busy.
 *
 * A follower whose own link with the leader is slower takes a longer T (links.ts).
 *
 * A node without a leader raises T if its pre-votes are answered slowly. It also measures late answers,
 * because on a slow network its campaigns would otherwise fail for ever.
 */

import type { PreVoteRequest } from '../messages.ts';
import { progressOf } from '../progress.ts';
import { crowding, defaultSettings, type Settings } from '../settings.ts';
import type { Leader, RaftState } from '../state.ts';
import type { NodeId } from '../types.ts';
import { crowdingOf } from './backoff.ts';
import {
  allowance,
  excuseUnasked,
  heartbeatInterval,
  quietTime,
  silenceLimit,
} from './heartbeats.ts';
import { linkTicks } from './links.ts';
import { preVoteStart, quorumRoundTrip } from './round-trips.ts';

/** T is at least this many round trips. */
const roundTripsPerTimeout = 2.75;

/** On a slow network, T is this many commit hint intervals: all but one may be lost or late. */
const intervalsPerTimeout = 5;

/** An idle leader's commit hint interval is this many times that of a busy leader. */
const idleFactor = 3.25;

/** A leader is busy if at least this many ticks of an interval have traffic. */
const busyMessages = 2.5;

/** The number of ticks over which a leader's traffic is averaged. */
const trafficTicks = 100;

/** The most that T may grow in one interval, so that followers learn of it in time. */
const growthPerRound = 1.25;

/** The most that T may grow beyond the current election timeout, while no leader is known. */
const growthPerCampaign = 1.5;

/** T allows for a stall this many times as long as the recent ones. */
const stallMargin = 2;

/**
 * A stall raises the estimate by this share of the difference. A single stall may be only the start
 * of the program, but repeated stalls bring the estimate close to their length.
 */
const stallLearning = 1 / 2;

/** A remembered stall shrinks by this fraction each tick: by half in 14 s, with ticks of 10 ms. */
const stallFading = 1 / 2000;

/**
 * A stall is capped at this many times the least T: a longer one may be a single pause. A least T
 * above the default does not raise the cap, because it already allows for stalls.
 */
const stallLimit = 2;

/** A false alarm raises T by this factor. */
const growthPerAlarm = 1.5;

/** The machine is busy while this process repeatedly stalls for at least this many ticks. */
const busyStallTicks = 4;

/** The effect of false alarms decays by this fraction each tick: by half in 1.4 s, or in 5 min. */
const alarmFading = { quiet: 1 / 200, busy: 1 / 43_000 };

/**
 * Adapts T and the commit hint interval each heartbeat interval, to the time in which a quorum
 * answers and to the leader's traffic.
 */
export function adaptToNetwork(state: RaftState<unknown>, leader: Leader): void {
  leader.traffic += ((leader.hasTraffic ? 1 : 0) - leader.traffic) / trafficTicks;
  leader.hasTraffic = false;
  leader.ticksSinceAdapted++;
  if (leader.ticksSinceAdapted < heartbeatInterval(state)) return;
  leader.ticksSinceAdapted = 0;
  const roundTrip = quorumRoundTrip(state, leader);
  if (roundTrip === null) return;
  // With more followers, it is more likely that a message to one of them is very late.
  const byNetwork = roundTripsPerTimeout * roundTrip * Math.sqrt(crowdingOf(state));
  leader.intervalTicks = intervalFor(state, leader, roundTrip);
  const forStalls = Math.max(allowance(state), stallMargin * state.stallTicks);
  const wanted = Math.max(byNetwork, leader.intervalTicks + forStalls, state.alarmTicks);
  const most = growthPerRound * state.electionTicks;
  const quietBefore = quietTime(state);
  state.electionTicks = clampElectionTicks(state, Math.min(wanted, most));
  if (quietTime(state) < quietBefore) excuseUnasked(state, leader);
}

/**
 * Estimates the round trip from T, both in ticks, in a cluster of this size. The result is 0 at the
 * configured minimum of T, and infinite at its maximum. Stalls make it too long.
 */
export function estimateRoundTrip(electionTicks: number, settings: Settings, size: number): number {
  const { min, max } = settings.electionTimeoutTicks;
  if (electionTicks <= min) return 0;
  if (electionTicks >= Math.floor(max / 2)) return Number.POSITIVE_INFINITY;
  return electionTicks / (roundTripsPerTimeout * Math.sqrt(crowding(size)));
}

/**
 * The commit hint interval, in ticks. It is longer for an idle leader, which needs a longer T. That
 * extension shrinks as round trips grow, because they already take up more of T. On a slow network
 * a busy leader has a long interval too, because its traffic may be repetitions that fill the network.
 */
function intervalFor(
  { settings }: RaftState<unknown>,
  { traffic }: Leader,
  roundTrip: number,
): number {
  const { heartbeatTicks } = settings;
  if (settings.quietTicks === 0 || settings.leaseReads) return heartbeatTicks;
  const idle = idleFactor * heartbeatTicks - (heartbeatTicks * roundTrip * 2) / 3;
  const onSlowNetwork = (roundTripsPerTimeout * roundTrip) / intervalsPerTimeout;
  const byTraffic = traffic > 0 ? busyMessages / traffic : idle;
  return Math.floor(Math.max(heartbeatTicks, onSlowNetwork, Math.min(byTraffic, idle)));
}

/** Records how late a tick was, to estimate how long this process stalls. Old stalls decay. */
export function noteStall(state: RaftState<unknown>, lateTicks: number): void {
  const remembered = state.stallTicks * (1 - stallFading);
  const usualTicks = Math.ceil(defaultSettings.electionTimeoutTicks.min * crowdingOf(state));
  const most = stallLimit * Math.min(state.settings.electionTimeoutTicks.min, usualTicks);
  const longer = Math.min(lateTicks, most) - remembered;
  state.stallTicks = longer > 0 ? remembered + longer * stallLearning : remembered;
  const isBusy = state.stallTicks >= busyStallTicks;
  state.alarmTicks *= 1 - (isBusy ? alarmFading.busy : alarmFading.quiet);
}

/**
 * Ends the backoff of a node that has won an election. It starts with a T that allows for stalls,
 * instead of growing to it slowly. If the election has raised T, the network may still be full, so
 * the commit hint interval starts long too.
 */
export function startLeaderTiming(state: RaftState<unknown>, leader: Leader): void {
  state.campaigns = 0;
  state.unansweredPreVotes = 0;
  leader.intervalTicks = shortInterval(state);
  const wanted = state.settings.heartbeatTicks + stallMargin * state.stallTicks;
  if (wanted > state.electionTicks) state.electionTicks = clampElectionTicks(state, wanted);
}

/**
 * Handles a pre-vote request to the leader. It is a false alarm if the follower is in the leader's
 * term and was heard recently. Otherwise the follower missed the election, or was cut off.
 */
export function noteFalseAlarm(
  state: RaftState<unknown>,
  leader: Leader,
  { from, term }: PreVoteRequest,
): void {
  const ticksSinceContact = progressOf(leader, from)?.ticksSinceContact;
  if (ticksSinceContact === undefined || ticksSinceContact >= silenceLimit(state, from)) return;
  // The request names the term that the follower would begin.
  if (term <= state.currentTerm) return;
  state.alarmTicks = Math.max(state.alarmTicks, growthPerAlarm * state.electionTicks);
}

/** Adopts the T that the leader uses, or a longer one if the link with the leader needs it. */
export function followElectionTicks(
  state: RaftState<unknown>,
  { from, electionTicks }: { readonly from: NodeId; readonly electionTicks: number },
): void {
  const ticks = Math.max(electionTicks, linkTicks(state, from));
  if (ticks !== state.electionTicks) state.electionTicks = clampElectionTicks(state, ticks);
}

/** Raises a follower's T, and its running timeout, as soon as the link with its leader is slower. */
export function followLink(state: RaftState<unknown>, peer: NodeId): void {
  const { role, electionTicks: before } = state;
  if (role.kind !== 'follower' || role.leader !== peer) return;
  followElectionTicks(state, { from: peer, electionTicks: before });
  state.electionTimeoutTicks += state.electionTicks - before;
}

/**
 * Raises T if a pre-vote took longer to be answered, even if that pre-vote is already over. The
 * growth per campaign is limited, because a partition or a pause may have delayed the answer.
 */
export function notePreVoteAnswered(state: RaftState<unknown>, round: number): void {
  const start = preVoteStart(state, round);
  if (start === null) return;
  const most = growthPerCampaign * state.electionTimeoutTicks;
  const wanted = Math.min(roundTripsPerTimeout * (state.ticks - start), most);
  if (wanted > state.electionTicks) state.electionTicks = clampElectionTicks(state, wanted);
}

/** How long a node waits for an answer before it repeats a request: at least a round trip. */
export function retryInterval({ settings, electionTicks }: RaftState<unknown>): number {
  return Math.max(settings.heartbeatTicks, Math.ceil(electionTicks / roundTripsPerTimeout));
}

/** `heartbeatTicks`, or a fifth of T if a slow network has raised T that far. */
export function shortInterval(state: RaftState<unknown>): number {
  const share = Math.floor(state.electionTicks / intervalsPerTimeout);
  return Math.max(state.settings.heartbeatTicks, Math.min(share, heartbeatInterval(state)));
}

/** Limits T to the configured range. 2T must not exceed the longest timeout. */
function clampElectionTicks(state: RaftState<unknown>, ticks: number): number {
  const { min, max } = state.settings.electionTimeoutTicks;
  return Math.max(min, Math.min(Math.ceil(ticks), Math.floor(max / 2)));
}
