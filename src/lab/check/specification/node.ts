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

/** The state outside of a node that rules depend on. */
export interface World {
  readonly history: History;
  readonly network: SentMessages;
  /**
   * The commit index of the cluster when each follower's question was first sent, by sender and
   * number.
   */
  readonly questions: Questions<number>;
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

/** A read, or a follower's question for a read index, that is not confirmed yet. */
export interface Read {
  /**
   * The commit index of the cluster when the read arrived or the question was sent. Its answer
   * must not be below it.
   */
  readonly askedAt: number;
  /** The follower that has sent the question; null for a read of this node. */
  readonly asker: string | null;
  /** At a leader: the latest round before it arrived. At a follower: null. */
  readonly roundBefore: number | null;
  /** The read may be answered without a confirmation by a quorum. */
  readonly isByLease: boolean;
  /** The leader has heard from a quorum since it arrived. */
  isConfirmed: boolean;
  /** At a follower: the first question that was sent after the read arrived. */
  sequence: number | null;
  /** At a follower: the leaders' answers to such questions. */
  readonly answers: number[];
}

/** The state that only a leader has. */
export interface Leading {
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
  /** The nodes that were asked to campaign. */
  readonly told: Set<string>;
  /** Unconfirmed reads of this node and questions of followers, in order of arrival. */
  unconfirmed: Read[];
  /** Questions of followers, by sender and number. */
  readonly questions: Questions<Read>;
}

/** The facts of a term that the node has left since its last drain. */
export interface LeftTerm {
  readonly term: number;
  readonly verified: number;
  readonly roundHeard: number;
}

/**
 * A node may take many steps between two drains. An effect must have been true at one of them, so
 * this remembers the facts that effects may refer to.
 */
export interface Window {
  readonly leftTerms: LeftTerm[];
  /** Set if the node was leader at some moment. */
  led: Leading | null;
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
  /** The log has kept its entries up to here. */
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
  /** The nodes that granted a pre-vote, and the pre-vote rounds of this life that count. */
  readonly preVotes: Set<string>;
  firstPreVoteRound: number;
  lastPreVoteRound: number;
  /** The nodes that voted for it in its term. */
  readonly votes: Set<string>;
  leading: Leading | null;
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
  /** The position of the check that goes through the log step by step. */
  patrol: number;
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
    patrol: 0,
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
  return node.memberships.at(-1)?.membership ?? nobody;
}

const nobody: MembershipView = { voters: [], outgoing: [], learners: [] };

/** Removes everything after `index` from the log in memory. */
export function truncate(node: Node, index: number): void {
  const { log, memberships, disk, written, window } = node;
  log.keepUpTo(index);
  while (memberships.length > 1 && (memberships.at(-1)?.index ?? 0) > index) memberships.pop();
  disk.distrustAfter(index);
  written.distrustAfter(index);
  window.keptUpTo = Math.min(window.keptUpTo, index);
}

/** The index up to which the disk agrees with the node's memory. */
export function durableUpTo(world: World, node: Node, disk: Disk): number {
  return disk.agreesUpTo(node.log, world.history);
}

/** At most this many questions of one follower wait at the same time. */
const maxQuestions = 1 << 17;

/** A fact about each recent question for a read index. */
export class Questions<Fact> {
  readonly #byAsker = new Map<string, Map<number, Fact>>();

  get(asker: string, sequence: number): Fact | undefined {
    return this.#byAsker.get(asker)?.get(sequence);
  }

  set(asker: string, sequence: number, fact: Fact): void {
    const facts = this.#byAsker.get(asker) ?? new Map<number, Fact>();
    if (facts.size === 0) this.#byAsker.set(asker, facts);
    facts.set(sequence, fact);
    if (facts.size > maxQuestions) facts.delete(facts.keys().next().value as number);
  }
}
