/**
 * The complete state of a node, as plain data: it can be copied, stored and compared.
 *
 * A role is one of four variants. Data that only one role needs is a field of that variant: votes
 * belong to the candidates, progress and pending reads to the leader.
 *
 * Start with `RaftState` near the end. A field that has another name in the paper cites that name.
 */

import type { Effect } from './contract.ts';
import type { Log } from './log.ts';
import type { Message } from './messages.ts';
import type { Progress } from './progress.ts';
import type { Random } from './random.ts';
import type { Settings } from './settings.ts';
import type {
  HardState,
  LogIndex,
  MembershipAt,
  NodeId,
  RequestId,
  SnapshotChunk,
  SnapshotMeta,
  Term,
  WriteToken,
} from './types.ts';

/** The role-specific state of a follower. */
export interface Follower {
  readonly kind: 'follower';
  /** The leader of the current term, or null until a message from it arrives. */
  leader: NodeId | null;
  /** This node's reads that are waiting for a read index from the leader; see reads.ts. */
  readonly reads: FollowerRead[];
  /** Ticks since the latest read index request was first sent. */
  ticksSinceReadRequest: number;
}

/** A pending read on a follower. It gets its read index from the response to request `sequence`, or to a later one. */
export interface FollowerRead {
  readonly requestId: RequestId;
  sequence: number | null;
}

/** The state of a node in the pre-vote phase, which checks that it could win an election. (Dissertation 9.6) */
export interface PreCandidate {
  readonly kind: 'preCandidate';
  /** The round number of this pre-vote's first request. Each retransmission increments the round number. */
  readonly firstRound: number;
  /** The nodes that would vote for this one, itself included. */
  readonly granted: NodeId[];
  /** Whether the node has let another go first in term 0: see `yieldFirstElection`. */
  readonly hasYielded: boolean;
  /** Whether the node is probing: asking one voter at a time until one responds. See timing/pre-vote-probing.ts. */
  isProbing: boolean;
  ticksSinceRequest: number;
}

/** The role-specific state of a candidate, which is requesting votes in the current term. (Paper 5.2) */
export interface Candidate {
  readonly kind: 'candidate';
  /** Whether this election was started by a leadership transfer. */
  readonly isTransfer: boolean;
  /** The nodes that voted for this one. Its own vote is added once it is durable. */
  readonly granted: NodeId[];
  /** The nodes that denied this candidate their vote. */
  readonly refused: NodeId[];
  /** For each voter that has responded, the highest index at which its log may match this candidate's. */
  readonly matchHints: { readonly peer: NodeId; readonly index: LogIndex }[];
  ticksSinceRequest: number;
}

/** The role-specific state of a leader. */
export interface Leader {
  readonly kind: 'leader';

  // Replication: the leader's state of Figure 2, and what this implementation adds to it.
  /** One record for each other member. (Figure 2: `nextIndex[]` and `matchIndex[]`) */
  readonly progress: Progress[];
  /** The index of this term's initial no-op entry. Once it commits, the leader's commit index is up to date. */
  readonly termStart: LogIndex;
  /** Size of the uncommitted entries, in bytes. */
  uncommittedBytes: number;
  /** Whether the election win has been reported to the driver, which then submits its queued requests. */
  isAnnounced: boolean;
  /** Whether the next drain must send the commit index to followers that already have all entries. */
  hintDue: boolean;

  // Pending reads, and the heartbeat rounds that confirm leadership for them; see reads.ts.
  /** Reads that are waiting for confirmation, in order of arrival. */
  readonly reads: PendingRead[];
  /**
   * The heartbeat round counter. A response that echoes round r proves that its sender still accepted this leader after
   * round r started.
   */
  round: number;
  /** Whether the next drain starts a heartbeat round that contacts every follower. */
  broadcastDue: boolean;
  /** The start times of recent heartbeat rounds, oldest first. Used to compute round-trip times and lease expiry. */
  readonly roundStarts: RoundStart[];
  /** Set once TimeoutNow has been sent in this term, after which lease reads are unsafe. */
  isLeaseVoid: boolean;

  // Timing; see the timing/ folder.
  /** Ticks since the last heartbeat round that contacted every follower. */
  ticksSinceBroadcast: number;
  /** The keep-alive interval: the longest time that the leader may send nothing to a follower, in ticks. */
  intervalTicks: number;
  /** Whether there was anything to send to the followers since the last tick. */
  hasTraffic: boolean;
  /** A moving average of the fraction of ticks with traffic to followers. */
  traffic: number;
  /** Ticks since the election timeout and `intervalTicks` were last chosen. */
  ticksSinceAdapted: number;

  // Membership changes and leadership transfer.
  /** The membership change that is waiting for new voters to catch up; see membership-change.ts. */
  change: MembershipChange | null;
  /** The leadership transfer in progress, or null; see transfer.ts. */
  transfer: Transfer | null;
  /** The tick at which the last leadership transfer ended or, before any transfer, at which this node was elected. */
  transferEndTicks: number;
}

/** A read on the leader that is waiting for a read index or for a quorum to confirm leadership; see reads.ts. */
export interface PendingRead {
  readonly origin: ReadOrigin;
  /** The read index, or null until the leader has committed an entry in its term. */
  index: LogIndex | null;
  /** The heartbeat round that a quorum must acknowledge: the first one started after the read arrived. */
  readonly round: number;
}

/** The source of a read: this node's driver, or a follower. */
export type ReadOrigin =
  | { readonly kind: 'own'; readonly requestId: RequestId }
  | { readonly kind: 'follower'; readonly peer: NodeId; readonly sequence: number };

/** The start time of a round of heartbeats or pre-vote requests. */
export interface RoundStart {
  /** The round number that the requests carried. */
  readonly round: number;
  /** The value of `RaftState.ticks` when the round began. */
  readonly ticks: number;
}

/** A requested membership change that has not been appended to the log yet. */
export interface MembershipChange {
  readonly requestId: RequestId;
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** New voters that have not caught up yet. */
  readonly catchUps: CatchUp[];
}

/**
 * A new voter's catch-up progress. Each round replicates the entries that the log held when the round began.
 * (Dissertation 4.2.1)
 */
export interface CatchUp {
  readonly peer: NodeId;
  /** The number of the current catch-up round, starting at 1. */
  round: number;
  /** The index that the new voter must reach to finish this catch-up round: the last index when the round began. */
  roundEnd: LogIndex;
  /** Ticks since the current catch-up round began. */
  roundTicks: number;
  /** The new voter's match index plus its snapshot offset. `idleTicks` counts the ticks since this sum changed. */
  reached: number;
  idleTicks: number;
}

/** A leadership transfer in progress. */
export interface Transfer {
  /** The ID of the transfer request, or null if the leader started the transfer automatically. */
  readonly requestId: RequestId | null;
  readonly target: NodeId;
  /** Ticks since the transfer began. */
  ticks: number;
  /** Ticks since TimeoutNow was sent to the target; null while the target is catching up. */
  ticksSinceTold: number | null;
}

/** A node's role, with the data of that role. (Paper 5.1) */
export type Role = Follower | PreCandidate | Candidate | Leader;

/** Pending proposals from one term, at consecutive indices; see proposals.ts. */
export interface ProposalRun {
  readonly term: Term;
  /** The log index of the first proposal in `requestIds`. */
  firstIndex: LogIndex;
  readonly requestIds: RequestId[];
}

/** A write that the driver has received but not yet reported as durable. */
export interface Write {
  readonly token: WriteToken;
  readonly hardState: HardState | null;
  /** The durable index once this write completes. It is lowered if the log is truncated in the meantime. */
  lastIndex: LogIndex;
  /** The size of the write's entries, in bytes. */
  readonly bytes: number;
  /** The received snapshot whose last chunk is in this write, or null. */
  readonly installs: SnapshotMeta | null;
}

/** The durable state and the writes in flight; see durability.ts. */
export interface Durability {
  nextToken: WriteToken;
  /** The writes not yet reported as durable, oldest first. */
  readonly inFlight: Write[];
  /** The total size of the entries in `inFlight`, in bytes. */
  inFlightBytes: number;
  durableHardState: HardState;
  /** The highest index of the current log that is durable. */
  durableIndex: LogIndex;
  /** The latest term and vote submitted to the driver for writing. */
  handedHardState: HardState;
  /** The highest index submitted to the driver for writing. */
  submittedIndex: LogIndex;
  /** The index from which the next write must first delete entries, or null. */
  truncateFrom: LogIndex | null;
  /** The snapshot chunk that the next write contains, or null. */
  snapshotChunk: SnapshotChunk | null;
}

/** The state of local snapshots, and of any snapshot being received from the leader; see snapshots.ts. */
export interface Snapshots {
  /** The newest durable snapshot, or null. */
  latest: SnapshotMeta | null;
  /** The snapshot that the driver was asked to take, or null. */
  taking: SnapshotMeta | null;
  /**
   * The baseline for the `snapshotEntries` threshold. It moves to a snapshot's last index when that snapshot is taken
   * or received, or when this threshold or `staggerSnapshots` triggers it.
   */
  askedIndex: LogIndex;
  /** Size of the entries applied since the last snapshot was requested or received, in bytes. */
  bytesSince: number;
  /** The snapshot that the leader is sending, and the next expected offset. */
  receiving: {
    readonly snapshot: SnapshotMeta;
    /** The byte offset of the next expected chunk. */
    nextOffset: number;
  } | null;
  /** A complete snapshot that is not durable yet, or not yet passed to the driver to restore. */
  installing: { readonly snapshot: SnapshotMeta; isDurable: boolean } | null;
}

/** The effects queued for the next `drain`. Besides these, `drain` derives some effects from the core's state. */
export interface Outbox<Command> {
  effects: Effect<Command>[];
  /** Messages that are held back until all writes so far are durable. */
  gated: Message<Command>[];
  /** Confirmed reads, held until the entries up to their read index have been passed to the driver to apply. */
  readonly readsReady: { readonly requestId: RequestId; readonly index: LogIndex }[];
}

/** The core's clock, its election timer, and the estimates by which the timing/ folder adapts that timer. */
export interface Timers {
  /** Ticks since this node heard from a leader, granted a vote, or started an election. */
  electionElapsedTicks: number;
  /** The randomized timeout, chosen anew at each timer reset so that split votes are rare. (Paper 5.2) */
  electionTimeoutTicks: number;
  /**
   * The number of election attempts since this node last had a leader, used for backoff. Deferring to another node's
   * pre-vote counts as an attempt.
   */
  campaigns: number;
  /** The number of pre-vote requests sent since the last timely response. */
  unansweredPreVotes: number;
  /** The base election timeout (T), before randomization. It adapts to the network. */
  electionTicks: number;
  /** Per-peer response timeouts reported by the driver. */
  links: { readonly peer: NodeId; readonly ticks: number }[];
  /** A decaying estimate of how long this process stalls, in ticks. */
  stallTicks: number;
  /** A decaying lower bound on `electionTicks`, raised by spurious timeouts. */
  alarmTicks: number;
  /** When the latest pre-votes began, oldest first, to measure round trips. */
  readonly preVoteStarts: RoundStart[];
  /** Ticks since this node was started. This is the core's clock. */
  ticks: number;
  /** The tick of the last contact with a leader of any term. A restart counts as contact, to keep leases safe. */
  leaderHeardTicks: number;
}

/**
 * The complete state of a core: the persistent and volatile state of Figure 2, and what this
 * implementation adds. It is plain data, which `Raft.save` copies and `Raft.load` accepts.
 */
export interface RaftState<Command> {
  readonly id: NodeId;
  readonly settings: Settings;
  /** The memberships in the log, oldest first; see membership.ts. (Paper 6: "configurations") */
  readonly memberships: MembershipAt[];

  // The persistent state of Figure 2. `durability` tracks how much of it is on disk.
  currentTerm: Term;
  /** The candidate that received this node's vote in the current term. */
  votedFor: NodeId | null;
  /** The entries since the last compaction. (Figure 2: `log[]`) */
  readonly log: Log<Command>;
  readonly durability: Durability;
  readonly snapshots: Snapshots;

  // The volatile state of Figure 2. Leader-only state is in `role`.
  /** The highest entry known to be committed. */
  commitIndex: LogIndex;
  /**
   * The highest index passed to the driver to apply. The driver applies entries asynchronously, so Figure 2's
   * `lastApplied` is split into this field and `appliedIndex`.
   */
  applyingIndex: LogIndex;
  /** The highest entry that the driver has reported as applied. (Figure 2: `lastApplied`) */
  appliedIndex: LogIndex;

  // State about the current term's leader.
  /** The leader of the current term, even if contact with it has been lost. */
  termLeader: NodeId | null;
  /**
   * The highest index known to match the current leader's log. A follower must not commit beyond it, because later
   * entries may be left over from an older term. (Figure 2: "index of last new entry", at its highest in this term)
   */
  verifiedIndex: LogIndex;
  /** The greatest commit index that the current term's leader has announced. */
  leaderCommit: LogIndex;
  /** Whether the driver has reported that the state machine lags too far to take over leadership; see transfer.ts. */
  isBehind: boolean;

  /** The node's role and role-specific state, which the paper calls the "server state". (Paper 5.1, Figure 4) */
  role: Role;

  readonly timers: Timers;

  /** The sequence number of this node's latest read index request. */
  readSequence: number;
  /** The round number of this node's latest pre-vote request. Retries increment it too. */
  preVoteRound: number;
  readonly random: Random;

  /** This node's own proposals that are not decided yet. */
  proposals: ProposalRun[];
  readonly outbox: Outbox<Command>;
  /** Why the core stopped permanently, or null. */
  haltReason: string | null;
}

/** The node that this one believes to lead the current term, or null. */
export function knownLeader(state: RaftState<unknown>): NodeId | null {
  switch (state.role.kind) {
    case 'leader':
      return state.id;
    case 'follower':
      return state.role.leader;
    case 'preCandidate':
    case 'candidate':
      return null;
  }
}

/** A read-only view of a core's state. It changes with each step, so do not keep it. */
export type RaftView = DeepReadonly<RaftState<unknown>>;

type DeepReadonly<T> = T extends number | string | boolean | null | undefined | Uint8Array
  ? T
  : { readonly [K in keyof T]: DeepReadonly<T[K]> };
