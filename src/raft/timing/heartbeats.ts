/**
 * Decides when a leader sends a keep-alive message to an up-to-date follower.
 *
 * The paper's heartbeat has two purposes (5.2), and each has its own message here. A *commit hint*
 * restarts the follower's election timer, and has no response. A *heartbeat* also
 * asks for a response, so that the leader knows that the follower is reachable.
 *
 * The intervals grow with T, the base election timeout (adaptive-timeout.ts).
 */

import { hasUnacknowledged, type Progress } from '../progress.ts';
import type { Leader, RaftState } from '../state.ts';
import { minIndex } from '../types.ts';
import { responseTimeoutFor } from './links.ts';

/**
 * A follower that sends only read index requests is polled after this many `quietTime`s. If it has restarted, it cannot
 * serve reads until the leader notices. Restarts are rare, so it is polled less often than a silent follower.
 */
const maxQuietTimesWithoutResponse = 4;

/**
 * Whether to send a follower a commit hint (a heartbeat that needs no response). One is due when the keep-alive
 * interval has elapsed, or when the follower must learn a new commit index immediately.
 */
export function isCommitHintDue(
  state: RaftState<unknown>,
  leader: Leader,
  progress: Progress,
): boolean {
  if (isKeepAliveDue(state, leader, progress)) return true;
  const isPrompt = leader.hintDue || state.settings.promptCommits === true;
  return isPrompt && lacksOnlyCommit(state, progress);
}

/** Whether a follower has every entry but does not know yet that they are committed. */
function lacksOnlyCommit(state: RaftState<unknown>, progress: Progress): boolean {
  const { mode } = progress;
  return (
    mode.kind === 'replicate' &&
    mode.inflight.length === 0 &&
    progress.toldCommit < minIndex(state.commitIndex, progress.matchIndex)
  );
}

/**
 * Whether the follower needs a keep-alive message now. That is the case after `intervalTicks` without a message, or
 * earlier if the follower's election timeout could expire within `delayMargin`.
 */
function isKeepAliveDue(
  state: RaftState<unknown>,
  leader: Leader,
  { ticksSinceSent, toldElectionTicks }: Progress,
): boolean {
  if (quietTime(state) === 0) return false;
  const maxSilenceTicks = toldElectionTicks - delayMargin(state);
  return ticksSinceSent >= Math.min(leader.intervalTicks, maxSilenceTicks);
}

/**
 * Whether to send a heartbeat, because the leader needs a response. It needs one if the follower:
 *
 * - has been silent for `quietTime`;
 * - has sent requests but no response for several times `quietTime`, so it may have restarted unnoticed;
 * - has not acknowledged an append within half of the election timeout; or
 * - has not reported its leadership priority yet.
 *
 * An unreachable follower gets heartbeats only in place of commit hints, so it costs no more
 * messages than a reachable one.
 */
export function isHeartbeatDue(
  state: RaftState<unknown>,
  leader: Leader,
  progress: Progress,
): boolean {
  // A fast path for most calls: no interval is shorter than `heartbeatTicks`.
  if (progress.ticksSinceAsked < state.settings.heartbeatTicks) return false;
  const quiet = quietTime(state);
  if (quiet === 0 || progress.ticksSinceAsked < heartbeatInterval(state)) return false;
  if (!isReachable(state, progress)) return isKeepAliveDue(state, leader, progress);
  return (
    progress.ticksSinceContact >= quiet ||
    progress.ticksSinceAnswer >= maxQuietTimesWithoutResponse * quiet ||
    (hasUnacknowledged(progress) && progress.ticksSinceAccept >= state.timers.electionTicks / 2) ||
    progress.priority === null
  );
}

/** Schedules a periodic heartbeat to all followers, as in standard Raft. Applies only when `quietTime` is 0. */
export function tickBroadcast(state: RaftState<unknown>, leader: Leader): void {
  leader.ticksSinceBroadcast++;
  const alwaysBroadcasts = quietTime(state) === 0;
  if (alwaysBroadcasts && leader.ticksSinceBroadcast >= heartbeatInterval(state)) {
    leader.broadcastDue = true;
  }
}

/** The ticks between heartbeats while the leader needs a response. */
export function heartbeatInterval(state: RaftState<unknown>): number {
  return scaled(state, state.settings.heartbeatTicks);
}

/**
 * How long a follower may be silent before the leader polls it with a heartbeat, in ticks. 0 means that the leader
 * sends periodic heartbeats regardless of silence.
 */
export function quietTime(state: RaftState<unknown>): number {
  return state.settings.leaseReads ? 0 : scaled(state, state.settings.quietTicks);
}

/**
 * Whether the leader has heard from a follower recently. The limit allows for several heartbeats and is generous,
 * because one slow response delays all responses behind it.
 */
export function isReachable(
  state: RaftState<unknown>,
  { peer, ticksSinceContact }: Progress,
): boolean {
  const timeoutTicks = responseTimeoutFor(state, peer);
  if (state.settings.quietTicks === 0) return ticksSinceContact < timeoutTicks;
  return ticksSinceContact < 2 * timeoutTicks + quietTime(state);
}

/**
 * Caps `ticksSinceContact` for followers that the leader has not polled since their last message. Called when the
 * timeouts shrink, because such followers could otherwise be considered unreachable before they were asked to respond.
 */
export function capUnpolledSilence(state: RaftState<unknown>, leader: Leader): void {
  for (const progress of leader.progress) {
    if (progress.ticksSinceAsked < progress.ticksSinceContact) continue;
    progress.ticksSinceContact = Math.min(progress.ticksSinceContact, quietTime(state));
  }
}

/** The minimum margin between the leader's send interval and a follower's election timeout, in ticks. */
export function delayMargin({ settings }: RaftState<unknown>): number {
  return settings.electionTimeoutTicks.min - settings.heartbeatTicks;
}

/** Scales a configured duration by the ratio of the current election timeout to the minimum one. */
function scaled(state: RaftState<unknown>, ticks: number): number {
  return Math.floor((ticks * state.timers.electionTicks) / state.settings.electionTimeoutTicks.min);
}
