/**
 * The specification's model of one node: the variables in Figure 2 of the Raft paper, and what the node has learned
 * from messages. After each input, the model is updated and compared with the real node's state.
 */

import type { Disk } from './disk.ts';
import type { History } from './history.ts';
import type { Log } from './log.ts';
import type { SnapshotRequestView } from './message-view.ts';
import type { SentMessages } from './sent-messages.ts';
import type { WriteView } from './step-view.ts';
import type { MembershipAtView, MembershipView, RoleName, SnapshotView } from './view.ts';

/** The cluster-wide state that the rules depend on. */
export interface ClusterState {
  readonly history: History;
  readonly network: SentMessages;
  /** The cluster's commit index when each ReadIndex request was first sent, by sender and sequence number. */
  readonly readIndexRequests: ReadIndexRequests<number>;
  /** Whether all clocks run at the same rate. Lease reads are checked for linearizability only if they do. */
  readonly doClocksAgree: boolean;
  /** The shortest election timeout, in ticks. A lease is always shorter. */
  readonly leaseTicks: number;
}

/** An election or pre-vote that a node started, with its term and the node's last log position at that time. */
export interface Campaign {
  readonly term: number;
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
  readonly isTransfer: boolean;
}

/** A pending local read, or a follower's pending ReadIndex request. */
export interface Read {
  /** The cluster's commit index when the read arrived or the request was sent: the lowest valid read index. */
  readonly minIndex: number;
  /** The follower that sent the ReadIndex request; null for a local read. */
  readonly requester: string | null;
  /** The last heartbeat round that the leader sent before the read arrived. Null on a follower. */
  readonly roundBefore: number | null;
  /** Whether the leader's lease allows it to serve the read without contacting a quorum. */
  readonly isByLease: boolean;
  /** Whether the leader has heard from a quorum since the read arrived. */
  isConfirmed: boolean;
  /** On a follower: the sequence number of the first ReadIndex request sent after the read arrived. */
  sequence: number | null;
  /** On a follower: the indexes that the leader returned for ReadIndex requests sent after this read arrived. */
  readonly readIndexes: number[];
}

/** The state that only a leader has. */
export interface LeaderState {
  readonly term: number;
  /**
   * The index of the leader's first entry in its term. The leader's commit index is up to date only once this entry is
   * committed. (Dissertation 6.4)
   */
  readonly termStart: number;
  /** Each follower's match index: the last entry of the leader's log that it has acknowledged as durable. */
  readonly match: Map<string, number>;
  /** The latest heartbeat round that each follower has acknowledged. */
  readonly acked: Map<string, number>;
  /** The latest heartbeat round that the leader has sent. */
  sentRound: number;
  /** The tick at which each recent heartbeat round started, oldest first. Used to check lease reads. */
  readonly roundStarts: { readonly round: number; readonly ticks: number }[];
  /** The nodes to which this leader has sent TimeoutNow. */
  readonly transferTargets: Set<string>;
  /** Unconfirmed local reads and ReadIndex requests, in arrival order. */
  unconfirmed: Read[];
  /** The followers' ReadIndex requests, by sender and sequence number. */
  readonly readIndexRequests: ReadIndexRequests<Read>;
}

/** A node's final state in a term that it has just left. Used to check the messages that it queued during that term. */
export interface PastTerm {
  readonly term: number;
  readonly verifiedIndex: number;
  readonly lastReceivedRound: number;
}

/**
 * What happened on a node since its effects (messages, writes and so on) were last drained. A node may process many
 * inputs between two drains, and each effect must have been valid after one of those inputs.
 */
export interface DrainWindow {
  readonly pastTerms: PastTerm[];
  /** The node's leader state, if it has been leader at any time since its effects were last drained. */
  recentLeaderState: LeaderState | null;
  readonly campaigns: Campaign[];
  readonly preCampaigns: Campaign[];
  /** Requests for pre-votes that arrived, and whether they may be granted. */
  readonly preVotes: {
    readonly from: string;
    readonly round: number;
    readonly mayGrant: boolean;
  }[];
  readonly snapshotRequests: SnapshotRequestView[];
  /** The snapshot chunks that the node has read from disk to send to followers. */
  readonly chunks: Uint8Array[];
  /** The last log index that has survived all truncations since the node's effects were last drained. */
  keptUpTo: number;
  /** The node's last log index when its effects were last drained. */
  lastIndexBefore: number;
}

export interface Node {
  readonly id: string;
  isUp: boolean;
  hasFailedStore: boolean;
  /** The number of ticks since the node started. */
  ticks: number;
  term: number;
  votedFor: string | null;
  role: RoleName;
  readonly log: Log;
  /** The memberships in the node's log, oldest first. The last one is in effect. */
  readonly memberships: MembershipAtView[];
  commit: number;
  /** The index of the last entry passed to the state machine. */
  applied: number;
  /** The index up to which the node's log is known to match the current leader's log. */
  verifiedIndex: number;
  /** The highest commit index received from the current leader. */
  leaderCommit: number;
  /** The latest heartbeat round received from the current leader. */
  lastReceivedRound: number;
  /**
   * The nodes that granted the current pre-vote. Only replies to rounds `firstPreVoteRound` to `lastPreVoteRound`
   * count.
   */
  readonly preVotes: Set<string>;
  firstPreVoteRound: number;
  lastPreVoteRound: number;
  /** The nodes that voted for this node in its current term. */
  readonly votes: Set<string>;
  leaderState: LeaderState | null;
  readonly reads: Map<number, Read>;
  /** Maps each proposal's request ID to the position of its log entry. */
  readonly proposals: Map<number, { readonly index: number; readonly term: number }>;
  /** The content of the disk that is durable now. */
  readonly disk: Disk;
  /** The content of the disk after all pending writes. */
  readonly written: Disk;
  readonly pending: WriteView[];
  lastToken: number;
  /** The snapshots that the node has started to take, and that have neither finished nor failed. */
  readonly requestedSnapshots: SnapshotView[];
  /** Snapshots that were reported as failed. They may be on disk nevertheless. */
  readonly failedSnapshots: SnapshotView[];
  readonly window: DrainWindow;
  /** The cursor of the incremental check that verifies one older log entry per step. */
  scanCursor: number;
}

/** Creates a node that starts with the content of its disk. */
export function createNode(
  id: string,
  disk: Disk,
  log: Log,
  memberships: MembershipAtView[],
): Node {
  const covered = disk.snapshot?.index ?? 0;
  return {
    id,
    isUp: true,
    hasFailedStore: false,
    ticks: 0,
    term: disk.term,
    votedFor: disk.votedFor,
    role: 'follower',
    log,
    memberships,
    commit: covered,
    applied: covered,
    verifiedIndex: 0,
    leaderCommit: 0,
    lastReceivedRound: -1,
    preVotes: new Set(),
    firstPreVoteRound: 0,
    lastPreVoteRound: -1,
    votes: new Set(),
    leaderState: null,
    reads: new Map(),
    proposals: new Map(),
    disk,
    written: disk.copy(),
    pending: [],
    lastToken: 0,
    requestedSnapshots: [],
    failedSnapshots: [],
    window: {
      pastTerms: [],
      recentLeaderState: null,
      campaigns: [],
      preCampaigns: [],
      preVotes: [],
      snapshotRequests: [],
      chunks: [],
      keptUpTo: Number.POSITIVE_INFINITY,
      lastIndexBefore: log.lastIndex,
    },
    scanCursor: 0,
  };
}

/**
 * Resets the record of a node's recent activity after its effects are drained. Keeps an ongoing election or leadership.
 */
export function beginWindow({ window, leaderState, role, log }: Node): void {
  const { pastTerms, campaigns, preCampaigns, preVotes, snapshotRequests, chunks } = window;
  keepLast(pastTerms, 0);
  keepLast(preVotes, 0);
  keepLast(snapshotRequests, 0);
  keepLast(chunks, 0);
  keepLast(campaigns, role === 'candidate' ? 1 : 0);
  keepLast(preCampaigns, role === 'preCandidate' ? 1 : 0);
  window.recentLeaderState = leaderState;
  window.keptUpTo = Number.POSITIVE_INFINITY;
  window.lastIndexBefore = log.lastIndex;
}

function keepLast(items: unknown[], count: number): void {
  if (items.length > count) items.splice(0, items.length - count);
}

/** The membership in effect: the last one in the log. (Dissertation 4.1) */
export function membershipOf(node: Node): MembershipView {
  return node.memberships.at(-1)?.membership ?? emptyMembership;
}

const emptyMembership: MembershipView = { voters: [], outgoing: [], learners: [] };

/** Removes everything after `index` from the log in memory. */
export function truncate(node: Node, index: number): void {
  const { log, memberships, disk, written, window } = node;
  log.truncateAfter(index);
  while (memberships.length > 1 && (memberships.at(-1)?.index ?? 0) > index) memberships.pop();
  disk.invalidateAfter(index);
  written.invalidateAfter(index);
  window.keptUpTo = Math.min(window.keptUpTo, index);
}

/** Returns the index up to which the log on `disk` matches the node's in-memory log. */
export function durableUpTo(cluster: ClusterState, node: Node, disk: Disk): number {
  return disk.agreesUpTo(node.log, cluster.history);
}

/** The maximum number of ReadIndex requests tracked per follower. */
const maxRequests = 1 << 17;

/** A bounded map from recent ReadIndex requests, by sender and sequence number, to values. */
export class ReadIndexRequests<Value> {
  readonly #bySender = new Map<string, Map<number, Value>>();

  get(requester: string, sequence: number): Value | undefined {
    return this.#bySender.get(requester)?.get(sequence);
  }

  set(requester: string, sequence: number, value: Value): void {
    const values = this.#bySender.get(requester) ?? new Map<number, Value>();
    if (values.size === 0) this.#bySender.set(requester, values);
    values.set(sequence, value);
    if (values.size > maxRequests) values.delete(values.keys().next().value as number);
  }
}
