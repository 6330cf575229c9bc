/** A node's state as a plain readonly value, for people and metrics. */

import type { RoleKind } from '../contract.ts';
import { firstIndex, lastIndex, lastTerm } from '../log.ts';
import { committedMembership, mayCampaign, membershipInEffect } from '../membership.ts';
import { hearsLeader } from '../roles.ts';
import { knownLeader, type RaftState } from '../state.ts';
import { asLogIndex, type LogIndex, type Membership, type NodeId, type Term } from '../types.ts';

/** One follower, as the leader sees it. */
export interface PeerStatus {
  readonly peer: NodeId;
  /** How the leader sends entries: one append at a time, a window of them, or a snapshot first. */
  readonly mode: 'probe' | 'replicate' | 'snapshot';
  /** Up to here the follower's log is known to equal the leader's, and durable. (Figure 2) */
  readonly matchIndex: LogIndex;
  /** The next entry to send. (Figure 2) */
  readonly nextIndex: LogIndex;
  /** Appends that were sent and are not answered yet. */
  readonly inflightAppends: number;
  /** Ticks since the last message that shows that it follows this leader. */
  readonly ticksSinceContact: number;
  /** The mean time until it answers, in ticks. Absent before the first answer. */
  readonly roundTripTicks?: number;
}

/** The state of a node, in numbers. Indices are log positions; 0 is before the first entry. */
export interface RaftStatus {
  readonly id: NodeId;
  readonly role: RoleKind;
  readonly currentTerm: Term;
  /** The candidate that received this node's vote in the current term. */
  readonly votedFor: NodeId | null;
  /**
   * The leader of the current term, or null if this node knows none or has not heard it for an
   * election timeout.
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
  /** The term of that entry. */
  readonly lastTerm: Term;
  /** Up to here the log is on disk. */
  readonly durableIndex: LogIndex;
  /** Up to here entries will never be lost or changed, as far as this node knows. */
  readonly commitIndex: LogIndex;
  /** Up to here the state machine has applied the log. (Figure 2: `lastApplied`) */
  readonly appliedIndex: LogIndex;
  /** On a follower, the greatest commit index that the leader has announced; otherwise 0. */
  readonly leaderCommit: LogIndex;
  /** This node's own proposals that are not decided yet. */
  readonly pendingProposals: number;
  /** Reads that wait for an index or for confirmation. On a leader, also those of followers. */
  readonly pendingReads: number;
  /** The last entry that the newest durable snapshot covers, or 0. (Figure 13: `lastIncludedIndex`) */
  readonly snapshotIndex: LogIndex;
  /** The current lower bound of the election timeout, adapted to the network, in ticks. */
  readonly electionTicks: number;
  /** The voter to which this leader is handing over, or null. */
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
  return statusAfter(state.haltReason, runningStatus(state));
}

/** The status of a node that has stopped for this reason; unchanged if the reason is null. */
export function statusAfter(haltReason: string | null, status: RaftStatus): RaftStatus {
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
 * The leader to report. A node that may not campaign remains a follower when its leader is silent,
 * so it reports the leader only while it hears it.
 */
function heardLeader(state: RaftState<unknown>): NodeId | null {
  return mayCampaign(state) || hearsLeader(state) ? knownLeader(state) : null;
}

function runningStatus(state: RaftState<unknown>): RaftStatus {
  const { role, log } = state;
  const isLeader = role.kind === 'leader';
  return {
    id: state.id,
    role: role.kind,
    currentTerm: state.currentTerm,
    votedFor: state.votedFor,
    leader: heardLeader(state),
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
    electionTicks: state.electionTicks,
    transferTarget: isLeader ? (role.transfer?.target ?? null) : null,
    peers: isLeader
      ? role.progress.map(
          ({ peer, mode, matchIndex, nextIndex, ticksSinceContact, roundTrip }) => ({
            peer,
            mode: mode.kind,
            matchIndex,
            nextIndex,
            inflightAppends: mode.kind === 'replicate' ? mode.inflight.length : 0,
            ticksSinceContact,
            ...(roundTrip !== null && { roundTripTicks: roundTrip }),
          }),
        )
      : [],
    haltReason: null,
  };
}
