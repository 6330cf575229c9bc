/**
 * The specification's own state of one node: the variables of Figure 2, and what the node has
 * learned from messages. The rules update it, and after each step it is compared with the node's
 * memory.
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
  /** Clocks run at the same speed, so that lease reads must be linearizable, too. */
  readonly doClocksAgree: boolean;
  /** The shortest election timeout, in ticks. A lease is always shorter. */
  readonly leaseTicks: number;
}

/** The end of the log when votes were requested. */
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
  /** On a leader: the last round sent before the read arrived. On a follower: null. */
  readonly roundBefore: number | null;
  /** The read may be answered without a confirmation by a quorum. */
  readonly isByLease: boolean;
  /** Whether the leader has heard from a quorum since the read arrived. */
  isConfirmed: boolean;
  /** On a follower: the sequence number of the first ReadIndex request sent after the read arrived. */
  sequence: number | null;
  /** On a follower: the read indexes received for that request or later ones. */
  readonly answers: number[];
}

/** The state that only a leader has. */
export interface LeaderState {
  readonly term: number;
  /**
   * The first index of its term. Once it is committed, the leader knows what is committed.
   * (Dissertation 6.4)
   */
  readonly termStart: number;
  /** For each other node, the index up to which it has the leader's log on disk. */
  readonly match: Map<string, number>;
  /** For each other node, the latest round that it has answered. */
  readonly acked: Map<string, number>;
  /** The latest round that the leader has sent. */
  sentRound: number;
  /** When the latest rounds were first sent, oldest first. */
  readonly roundStarts: { readonly round: number; readonly ticks: number }[];
  /** The nodes to which this leader has sent TimeoutNow. */
  readonly transferTargets: Set<string>;
  /** Unconfirmed local reads and ReadIndex requests, in arrival order. */
  unconfirmed: Read[];
  /** The followers' ReadIndex requests, by sender and sequence number. */
  readonly readIndexRequests: ReadIndexRequests<Read>;
}

/** The final state of a term that ended on this node since its last drain. */
export interface PastTerm {
  readonly term: number;
  readonly verified: number;
  readonly roundHeard: number;
}

/**
 * The state accumulated since the last drain. A node may take many steps between two drains, and each effect must have
 * been valid at one of those steps.
 */
export interface Window {
  readonly leftTerms: PastTerm[];
  /** Set if the node was leader at some moment. */
  led: LeaderState | null;
  readonly campaigns: Campaign[];
  readonly preCampaigns: Campaign[];
  /** Requests for pre-votes that arrived, and whether they may be granted. */
  readonly preVotes: {
    readonly from: string;
    readonly round: number;
    readonly mayGrant: boolean;
  }[];
  readonly parts: SnapshotRequestView[];
  /** Bytes of a snapshot that were read for sending. */
  readonly chunks: Uint8Array[];
  /** The log has not been truncated at or below this index since the last drain. */
  keptUpTo: number;
  /** The end of the log at the last drain. */
  lastIndexBefore: number;
}

export interface Node {
  readonly id: string;
  isUp: boolean;
  hasFailedStore: boolean;
  /** Ticks since its start. */
  ticks: number;
  term: number;
  votedFor: string | null;
  role: RoleName;
  readonly log: Log;
  /** Oldest first; the last one is in effect. */
  readonly memberships: MembershipAtView[];
  commit: number;
  /** The last index that was handed out for applying. */
  applied: number;
  /** Up to this index the log is known to equal that of the term's leader. */
  verified: number;
  /** The greatest commit index that this leader has announced. */
  announced: number;
  /** The latest round received from that leader. */
  roundHeard: number;
  /** The nodes that granted a pre-vote, and the pre-vote rounds of this incarnation that count. */
  readonly preVotes: Set<string>;
  firstPreVoteRound: number;
  lastPreVoteRound: number;
  /** The nodes that voted for it in its term. */
  readonly votes: Set<string>;
  leading: LeaderState | null;
  readonly reads: Map<number, Read>;
  /** The log entries of proposals. */
  readonly proposals: Map<number, { readonly index: number; readonly term: number }>;
  /** The content of the disk that is durable now. */
  readonly disk: Disk;
  /** The content of the disk after all pending writes. */
  readonly written: Disk;
  readonly pending: WriteView[];
  lastToken: number;
  /** Snapshots that were requested. */
  readonly taking: SnapshotView[];
  /** Snapshots that were reported as failed. They may be on disk nevertheless. */
  readonly notTaken: SnapshotView[];
  readonly window: Window;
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
    verified: 0,
    announced: 0,
    roundHeard: -1,
    preVotes: new Set(),
    firstPreVoteRound: 0,
    lastPreVoteRound: -1,
    votes: new Set(),
    leading: null,
    reads: new Map(),
    proposals: new Map(),
    disk,
    written: disk.copy(),
    pending: [],
    lastToken: 0,
    taking: [],
    notTaken: [],
    window: {
      leftTerms: [],
      led: null,
      campaigns: [],
      preCampaigns: [],
      preVotes: [],
      parts: [],
      chunks: [],
      keptUpTo: Number.POSITIVE_INFINITY,
      lastIndexBefore: log.lastIndex,
    },
    scanCursor: 0,
  };
}

/** Starts a new window after a drain. Continuing campaigns and leaderships are kept. */
export function beginWindow({ window, leading, role, log }: Node): void {
  const { leftTerms, campaigns, preCampaigns, preVotes, parts, chunks } = window;
  keepLast(leftTerms, 0);
  keepLast(preVotes, 0);
  keepLast(parts, 0);
  keepLast(chunks, 0);
  keepLast(campaigns, role === 'candidate' ? 1 : 0);
  keepLast(preCampaigns, role === 'preCandidate' ? 1 : 0);
  window.led = leading;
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
  log.keepUpTo(index);
  while (memberships.length > 1 && (memberships.at(-1)?.index ?? 0) > index) memberships.pop();
  disk.invalidateAfter(index);
  written.invalidateAfter(index);
  window.keptUpTo = Math.min(window.keptUpTo, index);
}

/** The index up to which the disk agrees with the node's memory. */
export function durableUpTo(world: ClusterState, node: Node, disk: Disk): number {
  return disk.agreesUpTo(node.log, world.history);
}

/** The maximum number of ReadIndex requests tracked per follower. */
const maxRequests = 1 << 17;

/** A bounded map from recent ReadIndex requests, by sender and sequence number, to values. */
export class ReadIndexRequests<Fact> {
  readonly #bySender = new Map<string, Map<number, Fact>>();

  get(asker: string, sequence: number): Fact | undefined {
    return this.#bySender.get(asker)?.get(sequence);
  }

  set(asker: string, sequence: number, fact: Fact): void {
    const facts = this.#bySender.get(asker) ?? new Map<number, Fact>();
    if (facts.size === 0) this.#bySender.set(asker, facts);
    facts.set(sequence, fact);
    if (facts.size > maxRequests) facts.delete(facts.keys().next().value as number);
  }
}
