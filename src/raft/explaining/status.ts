/** A node's status as a plain readonly value, for diagnostics and metrics. */

import type { RoleKind } from '../contract.ts';
import { firstIndex, lastIndex, lastTerm } from '../log.ts';
import { committedMembership, mayCampaign, membershipInEffect } from '../membership.ts';
import { hasLiveLeader } from '../roles.ts';
import { knownLeader, type RaftState } from '../state.ts';
import { asLogIndex, type LogIndex, type Membership, type NodeId, type Term } from '../types.ts';

/** One follower, as the leader sees it. */
export interface PeerStatus {
  readonly peer: NodeId;
  /** The replication mode: one append at a time (`probe`), pipelined appends (`replicate`), or a snapshot transfer. */
  readonly mode: 'probe' | 'replicate' | 'snapshot';
  /** The highest index up to which the follower's log is known to be durable and to match the leader's. (Figure 2) */
  readonly matchIndex: LogIndex;
  /** The next entry to send. (Figure 2) */
  readonly nextIndex: LogIndex;
  /** The number of appends that were sent but not yet acknowledged. */
  readonly inflightAppends: number;
  /** Ticks since the leader last heard from this follower in the current term. */
  readonly ticksSinceContact: number;
  /** The smoothed round-trip time, in ticks. Absent before the first response. */
  readonly roundTripTicks?: number;
  /** Present while the follower's state machine lags too far for a leadership transfer to it. */
  readonly isBehind?: true;
}

/** A summary of a node's state. Indices are log positions; 0 is the position before the first entry. */
export interface RaftStatus {
  readonly id: NodeId;
  readonly role: RoleKind;
  readonly currentTerm: Term;
  /** The candidate that received this node's vote in the current term. */
  readonly votedFor: NodeId | null;
  /**
   * The leader of the current term, or null if it is unknown or has been silent for an election timeout.
   */
  readonly leader: NodeId | null;
  /** The membership in effect: the latest in the log, committed or not. */
  readonly membership: Membership;
  /** The latest membership known to be committed. A new leader may still undo a later one. */
  readonly committedMembership: Membership;
  /** The first entry in the log. A snapshot covers all earlier ones. */
  readonly firstIndex: LogIndex;
  /** The last entry in the log. (Figure 2: "last log index") */
  readonly lastIndex: LogIndex;
  /** The term of the entry at `lastIndex`. */
  readonly lastTerm: Term;
  /** The highest log index that is on disk. */
  readonly durableIndex: LogIndex;
  /** The highest index known to be committed. Entries up to it are never lost or changed. */
  readonly commitIndex: LogIndex;
  /** The highest index that the state machine has applied. (Figure 2: `lastApplied`) */
  readonly appliedIndex: LogIndex;
  /** On a follower, the greatest commit index that the leader has announced; otherwise 0. */
  readonly leaderCommit: LogIndex;
  /** The number of this node's proposals whose outcome is not known yet. */
  readonly pendingProposals: number;
  /** The number of reads waiting for a read index or for confirmation. A leader includes its followers' reads. */
  readonly pendingReads: number;
  /** The last entry that the newest durable snapshot covers, or 0. (Figure 13: `lastIncludedIndex`) */
  readonly snapshotIndex: LogIndex;
  /** The current lower bound of the election timeout, adapted to the network, in ticks. */
  readonly electionTicks: number;
  /** The target of the leadership transfer in progress, or null. */
  readonly transferTarget: NodeId | null;
  /** On a leader, the other members; empty otherwise. */
  readonly peers: readonly PeerStatus[];
  /**
   * Why the node has stopped permanently, or null while it runs. A stopped node is shown as a follower
   * without a leader, whatever its role was.
   */
  readonly haltReason: string | null;
}

export function statusOf(state: RaftState<unknown>): RaftStatus {
  return statusWithHalt(state.haltReason, runningStatus(state));
}

/** Returns `status` adjusted for a halted node, or unchanged if `haltReason` is null. */
export function statusWithHalt(haltReason: string | null, status: RaftStatus): RaftStatus {
  if (haltReason === null) return status;
  return {
    ...status,
    role: 'follower',
    leader: null,
    pendingProposals: 0,
    pendingReads: 0,
    transferTarget: null,
    peers: [],
    haltReason,
  };
}

/**
 * Returns the leader to show in the node's status. A non-voter never starts an election, so it would otherwise report a
 * dead leader forever. It therefore reports only a leader that it has heard from recently.
 */
function reportedLeader(state: RaftState<unknown>): NodeId | null {
  return mayCampaign(state) || hasLiveLeader(state) ? knownLeader(state) : null;
}

function runningStatus(state: RaftState<unknown>): RaftStatus {
  const { role, log } = state;
  const isLeader = role.kind === 'leader';
  return {
    id: state.id,
    role: role.kind,
    currentTerm: state.currentTerm,
    votedFor: state.votedFor,
    leader: reportedLeader(state),
    membership: membershipInEffect(state),
    committedMembership: committedMembership(state),
    firstIndex: firstIndex(log),
    lastIndex: lastIndex(log),
    lastTerm: lastTerm(log),
    durableIndex: state.durability.durableIndex,
    commitIndex: state.commitIndex,
    appliedIndex: state.appliedIndex,
    leaderCommit: state.leaderCommit,
    pendingProposals: state.proposals.reduce((sum, run) => sum + run.requestIds.length, 0),
    pendingReads: 'reads' in role ? role.reads.length : 0,
    snapshotIndex: asLogIndex(state.snapshots.latest?.index ?? 0),
    electionTicks: state.timers.electionTicks,
    transferTarget: isLeader ? (role.transfer?.target ?? null) : null,
    peers: isLeader
      ? role.progress.map(
          ({ peer, mode, matchIndex, nextIndex, ticksSinceContact, roundTrip, isBehind }) => ({
            peer,
            mode: mode.kind,
            matchIndex,
            nextIndex,
            inflightAppends: mode.kind === 'replicate' ? mode.inflight.length : 0,
            ticksSinceContact,
            ...(roundTrip !== null && { roundTripTicks: roundTrip }),
            ...(isBehind && { isBehind }),
          }),
        )
      : [],
    haltReason: null,
  };
}
