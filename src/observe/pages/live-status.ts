/**
 * A node's JSON response at `/status`: all data for the node page except the metrics. Times are Unix milliseconds by
 * the node's clock. That clock starts at the system time and is monotonic, so durations stay correct when the system
 * clock is adjusted.
 */

import type { RoleChangeReason, RoleKind } from '../../raft/index.ts';
import type { TermRun } from '../samples/sample.ts';

export interface LiveStatus {
  /** This node's name. */
  readonly node: string;
  readonly version: string;
  /** The process id. */
  readonly process: number;
  /** When this response was generated, and when the process started. */
  readonly nowMs: number;
  readonly startedMs: number;
  readonly uptimeSeconds: number;

  readonly role: RoleKind;
  readonly term: number;
  readonly votedFor: string | null;
  /** The leader of this node's term, as far as it knows. */
  readonly leader: string | null;
  /** The target of the leadership transfer in progress; null if there is none. */
  readonly transferTarget: string | null;
  /** Why this node has halted permanently, or null while it runs. */
  readonly haltReason: string | null;
  /** The output of `Replica.explain`, which describes what the node is waiting for. */
  readonly explanation: readonly string[];

  /** All nodes that this node knows of, including itself, ordered by their position in the cluster's node list. */
  readonly members: readonly LiveMember[];
  readonly marks: LiveMarks;
  /** The index range of each of the log's most recent terms, oldest first. */
  readonly terms: readonly TermRun[];
  /** The replication progress of each peer. Empty unless this node is the leader. */
  readonly peers: readonly LivePeer[];
  /** The numbers of this node's proposals and reads that have not completed. */
  readonly pendingProposals: number;
  readonly pendingReads: number;
  /** The lower bound of the randomized election timeout, as adapted to the network's latency. */
  readonly electionTimeoutMs: number;

  /** The latest changes of role, term or leader, oldest first. The node's start counts as a change. */
  readonly roleChanges: readonly LiveRoleChange[];
  /** The number of older role changes that were dropped from `roleChanges`. */
  readonly roleChangesForgotten: number;

  /** The health check results, as in `/health`. The HTTP server fills in this field. */
  readonly checks: readonly LiveCheck[];
}

export interface LiveMember {
  readonly node: string;
  /**
   * The node's status in the latest membership configuration. An `outgoing` node votes only until the joint
   * configuration ends. `none` means that the node was started with the cluster, but is not a member.
   */
  readonly part: 'voter' | 'learner' | 'outgoing' | 'none';
  /** The port of the node's pages; null when that is unknown. */
  readonly port: number | null;
}

/** Indices of this node's log. */
export interface LiveMarks {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly durableIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The last log index that the newest durable snapshot covers; 0 if there is no snapshot. */
  readonly snapshotIndex: number;
  /** On a follower, the commit index that its leader has announced; else 0. */
  readonly leaderCommit: number;
}

export interface LivePeer {
  readonly node: string;
  readonly mode: 'probe' | 'replicate' | 'snapshot';
  readonly matchIndex: number;
  readonly nextIndex: number;
  readonly inflightAppends: number;
  /** The time since the last message from this peer. */
  readonly silentMs: number;
}

export interface LiveRoleChange {
  readonly atMs: number;
  readonly role: RoleKind;
  readonly term: number;
  readonly leader: string | null;
  /** Why the role, term or leader changed. `started` marks the node's initial state. */
  readonly reason: RoleChangeReason | 'started';
}

export interface LiveCheck {
  readonly probe: string;
  readonly name: string;
  readonly ok: boolean;
  readonly excluded: boolean;
  /** Why the check failed; empty if it passed. */
  readonly reason: string;
}

/** One line of the `/recent` response: an earlier scrape of the plotted metrics, in the Prometheus text format. */
export interface PastScrape {
  readonly atMs: number;
  readonly metrics: string;
}

/** The Prometheus metric families that the `/node` page plots. */
export const plottedFamilies: ReadonlySet<string> = new Set([
  'kv_requests_total',
  'kv_request_duration_seconds',
  'kv_requests_inflight',
  'raft_proposals_total',
  'raft_proposals_failed_total',
  'raft_proposals_pending',
  'raft_commit_duration_seconds',
  'raft_apply_duration_seconds',
  'raft_wal_fsync_duration_seconds',
  'raft_wal_written_bytes_total',
  'raft_messages_sent_total',
  'raft_messages_received_total',
  'raft_peer_sent_bytes_total',
  'raft_peer_received_bytes_total',
  'process_cpu_seconds_total',
  'process_resident_memory_bytes',
  'nodejs_heap_size_used_bytes',
]);
