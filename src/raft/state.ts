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

/** Follows the leader of the current term. */
export interface Follower {
  readonly kind: 'follower';
  /** The leader of the current term, or null until a message from it arrives. */
  leader: NodeId | null;
  /** This node's reads that wait for a read index from the leader; see reads.ts. */
  readonly reads: FollowerRead[];
  /** Ticks since the latest read index request was first sent. */
  ticksSinceReadRequest: number;
}

/** A follower's read. The leader's response to request `sequence` or to a later one completes it. */
export interface FollowerRead {
  readonly requestId: RequestId;
  sequence: number | null;
}

/** Asks whether it could win an election, before it starts one. (Dissertation 9.6) */
export interface PreCandidate {
  readonly kind: 'preCandidate';
  /** The first round of this pre-vote. Each repetition of the request is a new round. */
  readonly firstRound: number;
  /** The nodes that would vote for this one, itself included. */
  readonly granted: NodeId[];
  /** Whether the node is probing: asking one voter at a time until one responds. See timing/pre-vote-probing.ts. */
  isTrial?: boolean;
  ticksSinceRequest: number;
}

/** Asks for votes in the current term. (Paper 5.2) */
export interface Candidate {
  readonly kind: 'candidate';
  /** Whether this election was started by a leadership transfer. */
  readonly isTransfer: boolean;
  /** The nodes that voted for this one. Its own vote is added once it is durable. */
  readonly granted: NodeId[];
  /** The nodes that denied this candidate their vote. */
  readonly refused: NodeId[];
  /** Each voter's *match hint*: the last index at which its log can agree with this one. */
  readonly matchHints: { readonly peer: NodeId; readonly index: LogIndex }[];
  ticksSinceRequest: number;
}

/** The leader of the current term. */
export interface Leader {
  readonly kind: 'leader';

  // Replication: the leader's state of Figure 2, and what this implementation adds to it.
  /** One record for each other member. (Figure 2: `nextIndex[]` and `matchIndex[]`) */
  readonly progress: Progress[];
  /** Index of this term's no-op. Once it is committed, the leader knows what is committed. */
  readonly termStart: LogIndex;
  /** Size of the uncommitted entries, in bytes. */
  uncommittedBytes: number;
  /** Whether the election win has been reported to the driver, which then submits its queued requests. */
  isAnnounced: boolean;
  /** Whether the next drain sends commit hints to followers that lack only the commit index. */
  hintDue: boolean;

  // Reads, and the rounds that confirm them; see reads.ts.
  /** Reads that wait for confirmation, in order of arrival. */
  readonly reads: PendingRead[];
  /** The round counter. A response to round r proves that its sender still followed this leader after r began. */
  round: number;
  /** Whether the next drain starts a round that contacts every follower. */
  broadcastDue: boolean;
  /** When the latest rounds began, oldest first, to measure round trips and leases. */
  readonly roundStarts: RoundStart[];
  /** Set once TimeoutNow has been sent in this term, after which lease reads are unsafe. */
  isLeaseVoid: boolean;

  // Timing; see timing/heartbeats.ts and timing/adaptive-timeout.ts.
  /** Ticks since the last round that contacted every follower. */
  ticksSinceBroadcast: number;
  /** The commit hint interval: the longest time without a message to a follower, in ticks. */
  intervalTicks: number;
  /** Whether there was anything to send to the followers since the last tick. */
  hasTraffic: boolean;
  /** The share of the latest ticks with traffic, smoothed; see timing/adaptive-timeout.ts. */
  traffic: number;
  /** Ticks since the election timeout and `intervalTicks` were last chosen. */
  ticksSinceAdapted: number;

  // Changes of membership and of leadership.
  /** The membership change that waits for new voters to catch up; see membership-change.ts. */
  change: MembershipChange | null;
  /** The leadership transfer in progress, or null; see transfer.ts. */
  transfer: Transfer | null;
  /** When the last transfer ended, or leadership began, in ticks. */
  transferEndTicks: number;
}

/** A read that waits for its index or its confirmation; see reads.ts. */
export interface PendingRead {
  readonly origin: ReadOrigin;
  /** The read index, or null until the leader knows what is committed. */
  index: LogIndex | null;
  /** The first round that began after the read arrived. */
  readonly round: number;
}

/** The source of a read: this node's driver, or a follower. */
export type ReadOrigin =
  | { readonly kind: 'own'; readonly requestId: RequestId }
  | { readonly kind: 'follower'; readonly peer: NodeId; readonly sequence: number };

/** When a round began, in the core's own ticks. */
export interface RoundStart {
  /** The round's number. */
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
 * A new voter's catch-up progress. Each round replicates the entries that the log held when the round began. (4.2.1)
 */
export interface CatchUp {
  readonly peer: NodeId;
  /** The number of the round, from 1. */
  round: number;
  /** The last index of the log when the round began. */
  roundEnd: LogIndex;
  /** Ticks since the round began. */
  roundTicks: number;
  /** How much the voter has received, and the ticks since that amount last grew. */
  reached: number;
  idleTicks: number;
}

/** A leadership transfer in progress. */
export interface Transfer {
  /** Null if the leader started the transfer on its own initiative. */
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
  /** The index of the first of `requestIds`. */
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
  /** The snapshot, received from the leader, that this write completes, or null. */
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

/** This node's own snapshots, and one that it receives; see snapshots.ts. */
export interface Snapshots {
  /** The newest durable snapshot, or null. */
  latest: SnapshotMeta | null;
  /** The snapshot that the driver was asked to take, or null. */
  taking: SnapshotMeta | null;
  /**
   * The index from which `snapshotEntries` is counted: the end of the last snapshot that was taken, received, or
   * requested because of `snapshotEntries`.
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

/** Effects that wait for the next drain. A drain derives further effects from the state. */
export interface Outbox<Command> {
  effects: Effect<Command>[];
  /** Messages that wait until all writes so far are durable. */
  gated: Message<Command>[];
  /** Reads with a known index, which wait until that index is passed to the driver to apply. */
  readonly readsReady: { readonly requestId: RequestId; readonly index: LogIndex }[];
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
   * The highest entry passed to the driver to apply. (Figure 2: `lastApplied`, which is two fields here,
   * because the driver may apply entries later)
   */
  applyingIndex: LogIndex;
  /** The highest entry that the driver has reported as applied. (Figure 2: `lastApplied`) */
  appliedIndex: LogIndex;

  // State about the current term's leader.
  /** The leader of the current term, even if contact with it has been lost. */
  termLeader: NodeId | null;
  /**
   * The highest index known to match the current leader's log. Entries beyond it may be left
   * over from an older term, so the leader's commit index says nothing about them. (Figure 2:
   * "index of last new entry", here the greatest one of the term)
   */
  verifiedIndex: LogIndex;
  /** The greatest commit index that the current term's leader has announced. */
  leaderCommit: LogIndex;

  /** The paper's "server state". (Paper 5.1, Figure 4) */
  role: Role;

  // Time; see timing/.
  /** Ticks since this node heard from a leader, granted a vote, or started an election. */
  electionElapsedTicks: number;
  /** The randomized timeout, chosen anew at each timer reset so that split votes are rare. (Paper 5.2) */
  electionTimeoutTicks: number;
  /**
   * The number of pre-votes that this node has started, or yielded to another node, since it last knew a leader; see
   * timing/backoff.ts.
   */
  campaigns: number;
  /** The number of pre-vote requests sent since the last timely response; see timing/pre-vote-probing.ts. */
  unansweredPreVotes: number;
  /** T, the shortest election timeout, adapted to the network; see timing/adaptive-timeout.ts. */
  electionTicks: number;
  /** Per-peer response timeouts reported by the driver; see timing/links.ts. */
  links: { readonly peer: NodeId; readonly ticks: number }[];
  /** The longest recent stall of this process. It decays; see timing/adaptive-timeout.ts. */
  stallTicks: number;
  /** A decaying lower bound on `electionTicks`, raised by spurious timeouts; see timing/adaptive-timeout.ts. */
  alarmTicks: number;
  /** When the latest pre-votes began, oldest first, to measure round trips. */
  readonly preVoteStarts: RoundStart[];
  /** Ticks since this node was started. This is the core's clock. */
  ticks: number;
  /** The tick of the last contact with a leader of any term. A restart counts as contact, to keep leases safe. */
  leaderHeardTicks: number;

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
