/**
 * Removes the parts of a core's state that cannot affect any result in a small model, so that equivalent states become
 * equal.
 *
 * Time. With a real clock, each value of each timer would be a separate state. Here, a timer runs until the exploration
 * expires it. A real cluster can reach every such state, because no tick rate is guaranteed, so there are no false
 * positives. The drawback is that leases, which rely on clocks, cannot be explored.
 *
 * - `leaderHeardTicks` is always long ago, so no node rejects a vote request because it has just heard from a leader.
 *   Such a node would drop the request, which is equivalent to a delayed request, so this omits rejections but no
 *   votes.
 * - Tick counters stay at 0. An action that models a timeout sets the relevant counter to its limit, and ticks once.
 *   (node.ts)
 * - Measured round-trip times are dropped, because nothing depends on them under these settings.
 *
 * Random numbers. They determine the length of timeouts, which is irrelevant here, and the first sequence number of
 * read index requests, which is derived from the restart count instead.
 *
 * Write tokens. They are renumbered from the oldest pending write, because completed writes are never reported again.
 */

import { asWriteToken, type RaftState, type RaftView, type Settings } from '../../../raft/index.ts';

/** The Raft core's state without its settings. Adding the settings makes it a valid argument for `Raft.load`. */
export type AbstractCore = Omit<RaftState<number>, 'settings'>;

export function abstractCore(view: RaftView): unknown {
  const { settings, durability, snapshots, ...rest } = view;
  const { min } = settings.electionTimeoutTicks;
  const tokenOffset = (durability.inFlight[0]?.token ?? durability.nextToken) - 1;
  return {
    ...rest,
    durability: {
      ...durability,
      nextToken: durability.nextToken - tokenOffset,
      inFlight: durability.inFlight.map((write) => ({
        ...write,
        token: write.token - tokenOffset,
      })),
    },
    snapshots: { ...snapshots, bytesSince: 0 },
    role: abstractRole(view.role),
    timers: {
      ...view.timers,
      electionElapsedTicks: 0,
      electionTimeoutTicks: 2 * min - 1,
      campaigns: 0,
      unansweredPreVotes: 0,
      alarmTicks: 0,
      preVoteStarts: [],
      ticks: 0,
      leaderHeardTicks: -min,
    },
    random: { state: 0 },
  };
}

function abstractRole(role: RaftView['role']): unknown {
  switch (role.kind) {
    case 'follower':
      return { ...role, ticksSinceReadRequest: 0 };
    case 'preCandidate':
    case 'candidate':
      return { ...role, ticksSinceRequest: 0 };
    case 'leader':
      return {
        ...role,
        progress: role.progress.map(abstractProgress),
        roundStarts: [],
        hasTraffic: false,
        traffic: 0,
        ticksSinceAdapted: 0,
        transferEndTicks: 0,
        transfer: role.transfer && {
          ...role.transfer,
          ticks: 0,
          ticksSinceTold: role.transfer.ticksSinceTold === null ? null : 0,
        },
        change: role.change && {
          ...role.change,
          catchUps: role.change.catchUps.map((it) => ({
            ...it,
            roundTicks: 0,
            idleTicks: 0,
            reached: 0,
          })),
        },
      };
  }
}

type LeaderView = Extract<RaftView['role'], { kind: 'leader' }>;

function abstractProgress(progress: LeaderView['progress'][number]): unknown {
  const { mode } = progress;
  return {
    ...progress,
    mode: mode.kind === 'snapshot' ? { ...mode, ticks: 0 } : mode,
    ticksSinceContact: 0,
    ticksSinceAnswer: 0,
    ticksSinceSent: 0,
    ticksSinceAsked: 0,
    ticksSinceAccept: 0,
    timedAppend: null,
    roundTrip: null,
  };
}

/** Expires the election timer of a node that is not the leader. */
export function expireElectionTimer(core: AbstractCore): void {
  core.timers.electionElapsedTicks = core.timers.electionTimeoutTicks - 1;
}

/** Sets a leader's timers as if it had not heard from any follower for an election timeout. */
export function expireContacts(core: AbstractCore, settings: Settings): void {
  if (core.role.kind !== 'leader') return;
  for (const progress of core.role.progress) {
    progress.ticksSinceContact = settings.electionTimeoutTicks.min;
  }
}

/** Sets a leader's timers as if its in-flight appends had gone unanswered for an election timeout. */
export function expireAppends(core: AbstractCore, settings: Settings): void {
  if (core.role.kind !== 'leader') return;
  for (const progress of core.role.progress) {
    progress.ticksSinceAccept = settings.electionTimeoutTicks.min;
    if (progress.mode.kind === 'snapshot') progress.mode.ticks = settings.electionTimeoutTicks.min;
  }
}

export function expireTransfer(core: AbstractCore, settings: Settings): void {
  if (core.role.kind !== 'leader' || core.role.transfer === null) return;
  core.role.transfer.ticks = settings.electionTimeoutTicks.min;
}

/** Numbers the tokens of pending writes from 1, as `abstractCore` does. */
export function renumberTokens<Write extends { readonly token: number }>(
  writes: readonly Write[],
): readonly Write[] {
  const tokenOffset = (writes[0]?.token ?? 1) - 1;
  return writes.map((write) => ({ ...write, token: asWriteToken(write.token - tokenOffset) }));
}
