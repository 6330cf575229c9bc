/**
 * Leadership transfer. (Dissertation 3.10)
 *
 * The leader stops accepting proposals, brings the target's log up to date, and sends it TimeoutNow, so that it starts
 * an election immediately. The other nodes may vote for it even though they have a live leader. If the target has not
 * become leader within an election timeout, the transfer is aborted.
 *
 * A follower that reports `isBehind` has stored entries that its state machine needs a long time to apply, so as leader
 * it could answer nothing. It is the last choice as a target. A transfer to it waits, and proposals continue meanwhile.
 * Elections ignore `isBehind`, because a cluster in which all nodes replay their logs still needs a leader.
 */

import { isDiskBehind } from './durability.ts';
import { lastIndex } from './log.ts';
import { membershipInEffect } from './membership.ts';
import { refuse, send } from './outbox.ts';
import { type Progress, progressOf } from './progress.ts';
import { admit } from './proposals.ts';
import type { Leader, RaftState, Transfer } from './state.ts';
import * as timing from './timing/index.ts';
import type { NodeId, RequestId } from './types.ts';

/** After an election or a transfer, a leader waits this many election timeouts before an automatic transfer. */
const timeoutsBetweenTransfers = 4;

/** Starts a transfer to the requested voter, or to the best one if `requested` is null. Rejects an invalid target. */
export function transferLeadership(
  state: RaftState<unknown>,
  requestId: RequestId,
  requested: NodeId | null,
): void {
  const leader = admit(state, requestId);
  if (leader === null) return;
  const invalid = (problem: string): void =>
    refuse(state, requestId, { kind: 'invalid', definite: true, problem });
  const target = requested ?? bestSuccessor(state, leader);
  if (target === null) return invalid('there is no voter to transfer leadership to');
  if (target === state.id) return invalid(`${target} is the leader already`);
  const { voters } = membershipInEffect(state);
  if (!voters.includes(target)) return invalid(`${target} is not a voter`);
  startTransfer(leader, requestId, target);
}

function startTransfer(leader: Leader, requestId: RequestId | null, target: NodeId): void {
  leader.transfer = { requestId, target, ticks: 0, ticksSinceTold: null };
}

/** The possible leadership transfer targets: reachable voters, sorted by priority and then by match index. */
function successors(state: RaftState<unknown>, leader: Leader): readonly Progress[] {
  const { voters } = membershipInEffect(state);
  return leader.progress
    .filter((it) => voters.includes(it.peer) && timing.isReachable(state, it))
    .sort((a, b) => (b.priority ?? 0) - (a.priority ?? 0) || b.matchIndex - a.matchIndex);
}

/** Returns the highest-priority reachable voter that has the whole log and is not behind in applying it, or null. */
export function readySuccessor(state: RaftState<unknown>, leader: Leader): NodeId | null {
  const last = lastIndex(state.log);
  const candidates = successors(state, leader).filter(({ isBehind }) => !isBehind);
  return candidates.find(({ matchIndex }) => matchIndex === last)?.peer ?? null;
}

/** Chooses a leadership transfer target: a fully caught-up voter or, failing that, the one that lags least. */
function bestSuccessor(state: RaftState<unknown>, leader: Leader): NodeId | null {
  const lag = ({ matchIndex }: Progress): number => lastIndex(state.log) - matchIndex;
  const byLag = successors(state, leader).toSorted((a, b) => lag(a) - lag(b));
  const closest = byLag.find(({ isBehind }) => !isBehind) ?? byLag[0];
  return readySuccessor(state, leader) ?? closest?.peer ?? null;
}

/** Sends TimeoutNow once the target has the complete log. With a shorter log, it could not win. */
export function advanceTransfer(state: RaftState<unknown>, leader: Leader): void {
  const { transfer } = leader;
  if (transfer === null) return;
  const progress = progressOf(leader, transfer.target);
  // Proposals continue while the target is behind, so it must catch up again before another TimeoutNow.
  if (progress?.isBehind) transfer.ticksSinceTold = null;
  if (progress?.isBehind || transfer.ticksSinceTold !== null) return;
  if (progress?.matchIndex === lastIndex(state.log)) sendTimeoutNow(state, leader, transfer);
}

function sendTimeoutNow(state: RaftState<unknown>, leader: Leader, transfer: Transfer): void {
  transfer.ticksSinceTold = 0;
  // Give up the lease: TimeoutNow may arrive arbitrarily late, and the election that it starts ignores leases.
  // (Dissertation 6.4.1)
  leader.isLeaseVoid = true;
  send(state, {
    kind: 'timeoutNow',
    from: state.id,
    to: transfer.target,
    term: state.currentTerm,
  });
}

/** Retransmits TimeoutNow, and aborts the transfer after an election timeout. */
export function tickTransfer(state: RaftState<unknown>, leader: Leader): void {
  const { transfer } = leader;
  if (transfer === null) return preferSuccessor(state, leader);
  transfer.ticks++;
  const isTargetRemoved = !membershipInEffect(state).voters.includes(transfer.target);
  // Allow two round trips: one for the target to catch up, and one for it to win the election.
  const limit = Math.max(state.timers.electionTicks, 2 * timing.linkTicks(state, transfer.target));
  if (isTargetRemoved || transfer.ticks >= limit) {
    endTransfer(state, leader);
  } else if (transfer.ticksSinceTold !== null) {
    transfer.ticksSinceTold++;
    if (transfer.ticksSinceTold >= state.settings.heartbeatTicks) {
      sendTimeoutNow(state, leader, transfer);
    }
  }
}

function endTransfer(state: RaftState<unknown>, leader: Leader): void {
  const requestId = leader.transfer?.requestId ?? null;
  leader.transfer = null;
  leader.transferEndTicks = state.timers.ticks;
  if (requestId === null) return;
  refuse(state, requestId, { kind: 'transferTimedOut', definite: false });
}

/**
 * Completes a pending transfer request when the leader steps down. The transfer counts as successful if the leader
 * stepped down because it saw a higher term.
 */
export function settleTransfer(
  state: RaftState<unknown>,
  leader: Leader,
  isDueToHigherTerm: boolean,
): void {
  const requestId = leader.transfer?.requestId ?? null;
  if (requestId === null) return;
  if (isDueToHigherTerm) state.outbox.effects.push({ kind: 'transferred', requestId });
  else refuse(state, requestId, { kind: 'transferTimedOut', definite: false });
}

/**
 * Automatically transfers leadership to a voter with a higher priority, or to any voter if the leader's disk is the
 * bottleneck. To protect availability, attempts are rate-limited, and the target must be reachable, have all
 * committed entries, and not be behind in applying them.
 */
function preferSuccessor(state: RaftState<unknown>, leader: Leader): void {
  const pauseTicks = timeoutsBetweenTransfers * state.timers.electionTicks;
  if (state.timers.ticks - leader.transferEndTicks < pauseTicks || leader.change !== null) return;
  const isSlowest = isDiskSlowest(state, leader);
  const preferred = successors(state, leader).find((it) => isPreferable(state, it, isSlowest));
  if (preferred !== undefined) startTransfer(leader, null, preferred.peer);
}

/**
 * Whether this leader's disk is the bottleneck: too many entries are waiting for it, although most of them are already
 * committed because faster followers have stored them.
 */
function isDiskSlowest(state: RaftState<unknown>, leader: Leader): boolean {
  const { maxUncommittedEntries, maxUncommittedBytes } = state.settings;
  return (
    isDiskBehind(state) &&
    lastIndex(state.log) - state.commitIndex < maxUncommittedEntries / 2 &&
    leader.uncommittedBytes < maxUncommittedBytes / 2
  );
}

function isPreferable(
  state: RaftState<unknown>,
  progress: Progress,
  isOwnDiskSlowest: boolean,
): boolean {
  return (
    (isOwnDiskSlowest || (progress.priority ?? 0) > state.settings.priority) &&
    progress.mode.kind === 'replicate' &&
    progress.matchIndex >= state.commitIndex &&
    !progress.isBehind
  );
}
