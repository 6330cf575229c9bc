/**
 * The cluster-wide safety invariants, and the history that is needed to check them.
 *
 * They are written independently of the core. For example, they compute quorums themselves.
 * (Paper, Figure 3; dissertation 6.4 for reads)
 *
 * `ClusterInvariants` follows one run, and keeps its whole past. Here, the history is part of each state, so it is minimal.
 */

import type { Membership, NodeId } from '../../../raft/index.ts';
import type { NodeSummary } from './automaton.ts';
import { ViolationError } from './durability-checks.ts';
import {
  type EntryKey,
  encodedEntryAt,
  firstDifference,
  type LogSummary,
  lastIndexOf,
} from './entry-key.ts';
import type { NodeEvent } from './node.ts';
import { isProposal } from './world.ts';

/** Past events that later states must not contradict. */
export interface History {
  /** Every entry that was ever committed, with the term of the leader that committed it. */
  readonly committed: readonly { readonly entry: EntryKey; readonly inTerm: number }[];
  /** The leader of each term, sorted by term. */
  readonly leaders: readonly { readonly term: number; readonly leader: NodeId }[];
  /** Pending reads, each with the number of entries that were committed when it was requested. */
  readonly reads: readonly {
    readonly request: number;
    readonly node: NodeId;
    readonly floor: number;
  }[];
  /** The request IDs of proposals that were rejected with the guarantee that they will never be committed. */
  readonly refused: readonly number[];
}

export const emptyHistory: History = { committed: [], leaders: [], reads: [], refused: [] };

/** One step of one node, together with the state of all nodes after that step. */
export interface Change {
  readonly nodes: readonly NodeSummary[];
  readonly changed: NodeSummary;
  /** The state of the `changed` node before the step. */
  readonly before: NodeSummary;
  readonly events: readonly NodeEvent[];
  /** The request id of a read that was requested in this step, or null. */
  readonly readRequest: number | null;
  readonly hasCrashed: boolean;
  /** The initial membership of the cluster. */
  readonly initialMembership: Membership;
}

/**
 * Returns the history after a step.
 *
 * @throws ViolationError
 */
export function advanceHistory(history: History, change: Change): History {
  const { changed, nodes } = change;
  const leaders = recordLeader(history, changed, nodes);
  for (const other of nodes) if (other.id !== changed.id) checkLogMatching(changed, other);
  const reads = recordReadRequest(history, change);
  const committed = recordCommitted(history, change);
  checkCompleteness(committed, nodes);
  checkMembership(committed, change);
  checkEvents(committed, change);
  const refused = recordRefused(history, change.events);
  checkRefused(committed, refused);
  return { committed, leaders, reads: checkReads(reads, committed, change), refused };
}

/** Each term has at most one leader, elected by votes that a majority has on disk. (5.2) */
function recordLeader(
  { leaders }: History,
  changed: NodeSummary,
  nodes: readonly NodeSummary[],
): History['leaders'] {
  if (changed.role !== 'leader') return leaders;
  const { term, id, membership } = changed;
  const known = leaders.find((it) => it.term === term);
  if (known === undefined) {
    const hasVoted = ({ diskTerm, diskVote }: NodeSummary): boolean =>
      diskTerm > term || (diskTerm === term && diskVote === id);
    const voters = nodes.filter(hasVoted).map((node) => node.id);
    if (!hasQuorum(membership, (voter) => voters.includes(voter))) {
      throw new ViolationError(
        'a leader has the votes of a majority',
        `${id} leads term ${term}; nodes that may have voted for it: ${voters.join(', ') || 'none'}`,
      );
    }
    return [...leaders, { term, leader: id }].sort((x, y) => x.term - y.term);
  }
  if (known.leader !== id) {
    throw new ViolationError('election safety', `${known.leader} and ${id} both lead term ${term}`);
  }
  return leaders;
}

/** If two logs have an entry with the same index and term, they are equal up to there. (5.3) */
function checkLogMatching(x: NodeSummary, y: NodeSummary): void {
  const base = Math.max(x.log.base, y.log.base);
  for (let index = Math.min(lastIndexOf(x.log), lastIndexOf(y.log)); index > base; index--) {
    if (termOf(x.log, index) !== termOf(y.log, index)) continue;
    const difference = firstDifference(x.log, y.log, index);
    if (difference === null) return;
    throw new ViolationError(
      'log matching',
      `${x.id} and ${y.id} have the same term at index ${index}, but their logs differ at index ${difference}`,
    );
  }
}

function termOf(log: LogSummary, index: number): number | undefined {
  return log.keys[index - log.base - 1]?.[0];
}

/** An entry that a node considers committed is durable at a quorum, and the same on all nodes. */
function recordCommitted({ committed }: History, change: Change): History['committed'] {
  const { changed, before, nodes } = change;
  const { id, log, commitIndex, term } = changed;
  const known = Math.min(commitIndex, committed.length);
  for (let index = log.base + 1; index <= known; index++) {
    if (encodedEntryAt(log, index) === encodedCommittedAt(committed, index)) continue;
    throw new ViolationError(
      'state-machine safety',
      `${id} considers ${encodedEntryAt(log, index)} committed at ${index}, but the entry committed at that index is ${encodedCommittedAt(committed, index)}`,
    );
  }
  if (commitIndex <= committed.length) return committed;
  const code = encodedEntryAt(log, commitIndex);
  const has = (voter: NodeId): boolean => {
    const node = nodes.find((it) => it.id === voter);
    return (
      node !== undefined &&
      (node.snapshotIndex >= commitIndex ||
        (code !== null && encodedEntryAt(node.disk, commitIndex) === code))
    );
  };
  // Ignore membership entries that the core appended as a result of this commit.
  const lastAsOf = Math.max(commitIndex, lastIndexOf(before.log));
  if (!hasQuorum(membershipAsOf(committed, change, lastAsOf), has)) {
    throw new ViolationError(
      'committed entries are durable on a quorum',
      `${id} considers ${code} committed at ${commitIndex}`,
    );
  }
  const added = log.keys.slice(committed.length - log.base, commitIndex - log.base);
  return [...committed, ...added.map((entry) => ({ entry, inTerm: term }))];
}

function encodedCommittedAt(committed: History['committed'], index: number): string {
  return JSON.stringify(committed[index - 1]?.entry ?? null);
}

function hasQuorum({ voters, outgoing }: Membership, has: (voter: NodeId) => boolean): boolean {
  const isMajority = (group: readonly NodeId[]): boolean =>
    2 * group.filter(has).length > group.length;
  return isMajority(voters) && (outgoing.length === 0 || isMajority(outgoing));
}

/** Entries committed in a term are in the log of every later leader. (5.4) */
function checkCompleteness(committed: History['committed'], nodes: readonly NodeSummary[]): void {
  for (const { id, role, term, log } of nodes) {
    if (role !== 'leader') continue;
    for (let index = log.base + 1; index <= committed.length; index++) {
      const inTerm = committed[index - 1]?.inTerm ?? term;
      if (inTerm >= term || encodedEntryAt(log, index) === encodedCommittedAt(committed, index))
        continue;
      throw new ViolationError(
        'leader completeness',
        `${id} leads term ${term} and lacks ${encodedCommittedAt(committed, index)}, ` +
          `committed at ${index} in term ${inTerm}`,
      );
    }
  }
}

/**
 * Returns the membership in effect at `index` of the changed node's log. The committed history supplies any entries
 * that the node has compacted.
 */
function membershipAsOf(
  committed: History['committed'],
  { changed, initialMembership }: Change,
  index: number,
): Membership {
  const { log } = changed;
  const before = committed.slice(0, log.base).map(({ entry }) => entry);
  const entries = [...before, ...log.keys.slice(0, index - log.base)];
  const found = entries.findLast(([, payload]) => typeof payload === 'object')?.[1];
  return typeof found === 'object' ? found : initialMembership;
}

/** Checks that a node uses the latest membership in its log, counting compacted entries too. (Paper, section 6) */
function checkMembership(committed: History['committed'], change: Change): void {
  const { id, log, membership } = change.changed;
  const expected = JSON.stringify(membershipAsOf(committed, change, lastIndexOf(log)));
  if (JSON.stringify(membership) === expected) return;
  throw new ViolationError(
    'the membership in effect is the last in the log',
    `${id} uses membership ${JSON.stringify(membership)}, expected ${expected}`,
  );
}

/** Applied entries are committed, and so are all entries that a snapshot covers. */
function checkEvents(committed: History['committed'], { changed, events }: Change): void {
  for (const event of events) {
    if (
      event.kind === 'applied' &&
      JSON.stringify(event.entry) !== encodedCommittedAt(committed, event.index)
    ) {
      throw new ViolationError(
        'state-machine safety',
        `${changed.id} applies ${JSON.stringify(event.entry)} at ${event.index}, ` +
          `where ${encodedCommittedAt(committed, event.index)} was committed`,
      );
    }
    if (event.kind === 'restored' && committed[event.index - 1]?.entry[0] !== event.term) {
      throw new ViolationError(
        'state-machine safety',
        `${changed.id} restores a snapshot that ends at index ${event.index} in term ${event.term}, but no such entry was committed`,
      );
    }
  }
}

function recordRefused({ refused }: History, events: readonly NodeEvent[]): readonly number[] {
  const added = events.flatMap((event) =>
    event.kind === 'refused' && event.isDefinite && isProposal(event.request)
      ? [event.request]
      : [],
  );
  return added.length === 0 ? refused : [...refused, ...added].sort((x, y) => x - y);
}

/** Checks that no proposal was committed after being reported as definitely rejected. */
function checkRefused(committed: History['committed'], refused: readonly number[]): void {
  for (const { entry } of committed) {
    const [, payload] = entry;
    if (typeof payload !== 'number' || !refused.includes(payload)) continue;
    throw new ViolationError(
      'a rejected proposal is never committed',
      `proposal ${payload} was committed`,
    );
  }
}

function recordReadRequest({ reads, committed }: History, change: Change): History['reads'] {
  const { changed, readRequest, hasCrashed } = change;
  const pending = hasCrashed ? reads.filter((read) => read.node !== changed.id) : reads;
  if (readRequest === null) return pending;
  return [...pending, { request: readRequest, node: changed.id, floor: committed.length }];
}

/**
 * Checks the reads served in this step, and returns those still pending. A read must see every entry that was committed
 * when it was requested, and no uncommitted entry (dissertation 6.4). It follows that a later read never sees an older
 * state than an earlier read.
 */
function checkReads(
  reads: History['reads'],
  committed: History['committed'],
  { events }: Change,
): History['reads'] {
  let pending = reads;
  for (const event of events) {
    if (event.kind !== 'readReady' && event.kind !== 'refused') continue;
    const read = pending.find((it) => it.request === event.request);
    pending = pending.filter((it) => it !== read);
    if (event.kind === 'refused' || read === undefined) continue;
    if (event.index >= read.floor && event.index <= committed.length) continue;
    throw new ViolationError(
      'reads are linearizable',
      `${read.node} serves a read at index ${event.index}; the commit index was ${read.floor} ` +
        `when the read was requested, and is now ${committed.length}`,
    );
  }
  return pending;
}
