/**
 * The view model: an immutable copy of the simulated cluster's state at one moment. Views render this copy, and never
 * access the simulation directly.
 */

import type { Entry, Membership, MessageKind } from '../../../raft/index.ts';
import { formatMessageFields } from '../../simulate/scenario/messages.ts';
import type { ScenarioNode } from '../../simulate/scenario/node.ts';
import { type Command, formatMembership } from '../../simulate/scenario/notation.ts';
import type { Outcome } from '../../simulate/scenario/requests.ts';
import { ensure } from '../../simulate/scenario/script-error.ts';
import type { World } from '../../simulate/scenario/world.ts';

/** The maximum number of nodes that fit in the cluster view. */
const nodesMax = 9;

/** The maximum number of entries displayed per log. Older entries are hidden. */
export const cellsMax = 60;

export type RolePicture =
  | 'follower'
  | 'preCandidate'
  | 'candidate'
  | 'leader'
  | 'learner'
  | 'outside'
  | 'halted'
  | 'down';

export interface CellPicture {
  readonly index: number;
  readonly term: number;
  readonly kind: 'command' | 'noop' | 'membership';
  /**
   * The entry's label: its command, its membership, or "no-op". Empty if the command is an auto-generated placeholder.
   */
  readonly text: string;
  readonly isDurable: boolean;
  readonly isCommitted: boolean;
  readonly isApplied: boolean;
}

/** A follower's replication progress, as tracked by the leader. */
export interface PeerPicture {
  readonly peer: string;
  readonly mode: string;
  readonly matchIndex: number;
  readonly nextIndex: number;
}

/** The progress of a timer, in ticks. */
export interface TimerPicture {
  readonly kind: 'election' | 'heartbeat';
  readonly passed: number;
  readonly total: number;
}

export interface NodePicture {
  readonly id: string;
  readonly role: RolePicture;
  /** The node's current term. While the node is down, `term` and `vote` show its persisted values. */
  readonly term: number;
  readonly vote: string | null;
  readonly leader: string | null;
  /** The node's election or heartbeat timer, or null while the node is down or halted. */
  readonly timer: TimerPicture | null;
  /** The voters that have granted this node's vote or pre-vote request. */
  readonly granted: readonly string[];
  /** The last `cellsMax` entries of the log. */
  readonly log: readonly CellPicture[];
  /** The first index of the node's full log, which may precede the entries in `log`. */
  readonly firstIndex: number;
  readonly commitIndex: number;
  readonly snapshotIndex: number;
  readonly membership: Membership;
  readonly peers: readonly PeerPicture[];
  readonly transferTarget: string | null;
  readonly pendingReads: number;
  readonly disk: {
    readonly mode: string;
    readonly pendingWrites: number;
    readonly pendingSnapshots: number;
    readonly pendingParts: number;
  };
  /** The commands that the node has applied to its state machine. */
  readonly commands: readonly string[];
  /** The lines of `raft.explain()`, which describe what the node is waiting for. */
  readonly account: readonly string[];
}

export interface MessagePicture {
  /** The message's sequence number, in send order. */
  readonly number: number;
  readonly kind: MessageKind;
  readonly from: string;
  readonly to: string;
  readonly term: number;
  /** The message's fields in the notation of traces, such as `term=2 granted`. */
  readonly fields: string;
  /** Whether a `hold` command in the script is delaying this message. */
  readonly isHeld: boolean;
}

export interface RequestPicture {
  readonly name: string;
  readonly outcome: Outcome;
}

export interface Picture {
  readonly nodes: readonly NodePicture[];
  readonly messages: readonly MessagePicture[];
  /** Links that drop their messages, as `from>to`. */
  readonly cuts: readonly string[];
  readonly requests: readonly RequestPicture[];
  /**
   * Whether the invariants of the cluster are checked. They are not when the script forges
   * messages or sets logs.
   */
  readonly isJudged: boolean;
}

export const emptyPicture: Picture = {
  nodes: [],
  messages: [],
  cuts: [],
  requests: [],
  isJudged: true,
};

/** Captures the simulated cluster's current state for rendering. `numberOf` returns a message's sequence number. */
export function pictureOf(world: World, numberOf: (message: object) => number): Picture {
  const nodes = world.nodes;
  ensure(nodes.length <= nodesMax, `the theatre supports at most ${nodesMax} nodes`);
  const free = new Set(world.network.findFree());
  return {
    nodes: nodes.map(nodePicture),
    messages: world.network.inFlight.map((message) => ({
      number: numberOf(message),
      kind: message.kind,
      from: message.from,
      to: message.to,
      term: message.term,
      fields: formatMessageFields(message),
      isHeld: !free.has(message),
    })),
    cuts: world.network.cutLinks,
    requests: world.requests.all.map(({ name, outcome }) => ({ name, outcome })),
    isJudged: !world.checker.isOff,
  };
}

function nodePicture(node: ScenarioNode): NodePicture {
  return node.isUp ? runningPicture(node) : stoppedPicture(node);
}

function diskPicture({ disk }: ScenarioNode): NodePicture['disk'] {
  return {
    mode: disk.mode,
    pendingWrites: disk.pending.length,
    pendingSnapshots: disk.saving.length,
    pendingParts: disk.reading.length,
  };
}

/** Builds the view model of a crashed node from its persisted state. */
function stoppedPicture(node: ScenarioNode): NodePicture {
  const { hardState, entries, snapshot } = node.disk;
  const snapshotIndex = snapshot?.meta.index ?? 0;
  return {
    id: node.id,
    role: 'down',
    term: hardState.currentTerm,
    vote: hardState.votedFor,
    leader: null,
    timer: null,
    granted: [],
    log: entries
      .slice(-cellsMax)
      .map((entry) => cellOf(entry, entry.index, snapshotIndex, snapshotIndex)),
    firstIndex: entries[0]?.index ?? snapshotIndex + 1,
    commitIndex: snapshotIndex,
    snapshotIndex,
    membership: node.firstMembership,
    peers: [],
    transferTarget: null,
    pendingReads: 0,
    disk: diskPicture(node),
    commands: [],
    account: [
      `${node.id} is down. Its disk holds its term (${hardState.currentTerm}), vote and log.`,
    ],
  };
}

function runningPicture(node: ScenarioNode): NodePicture {
  const { raft, status } = node;
  const { role, log } = raft.save();
  const { durableIndex, commitIndex, appliedIndex, snapshotIndex } = status;
  const isAsking = role.kind === 'candidate' || role.kind === 'preCandidate';
  return {
    id: node.id,
    role: roleOf(node),
    term: status.currentTerm,
    vote: status.votedFor,
    leader: status.leader,
    timer: timerOf(node),
    granted: isAsking ? role.granted : [],
    log: log.entries
      .slice(-cellsMax)
      .map((entry) => cellOf(entry, durableIndex, commitIndex, appliedIndex)),
    firstIndex: status.firstIndex,
    commitIndex,
    snapshotIndex,
    membership: status.membership,
    peers: status.peers.map(({ peer, mode, matchIndex, nextIndex }) => ({
      peer,
      mode,
      matchIndex,
      nextIndex,
    })),
    transferTarget: status.transferTarget,
    pendingReads: status.pendingReads,
    disk: diskPicture(node),
    commands: node.commands,
    account: raft.explain().split('\n'),
  };
}

function roleOf({ id, status }: ScenarioNode): RolePicture {
  const { role, haltReason, membership } = status;
  if (haltReason !== null) return 'halted';
  if (role !== 'follower') return role;
  if (membership.learners.includes(id)) return 'learner';
  const isVoter = membership.voters.includes(id) || membership.outgoing.includes(id);
  return isVoter ? role : 'outside';
}

function timerOf({ raft, status, settings }: ScenarioNode): TimerPicture | null {
  if (status.haltReason !== null) return null;
  const { role, electionElapsedTicks, electionTimeoutTicks } = raft.save();
  if (role.kind !== 'leader') {
    return { kind: 'election', passed: electionElapsedTicks, total: electionTimeoutTicks };
  }
  const total = Math.max(role.intervalTicks, settings.heartbeatTicks);
  return { kind: 'heartbeat', passed: Math.min(role.ticksSinceBroadcast, total), total };
}

function cellOf(
  entry: Entry<Command>,
  durableIndex: number,
  commitIndex: number,
  appliedIndex: number,
): CellPicture {
  return {
    index: entry.index,
    term: entry.term,
    kind: entry.kind,
    text: textOf(entry),
    isDurable: entry.index <= durableIndex,
    isCommitted: entry.index <= commitIndex,
    isApplied: entry.index <= appliedIndex,
  };
}

function textOf(entry: Entry<Command>): string {
  if (entry.kind === 'noop') return 'no-op';
  if (entry.kind === 'membership') return formatMembership(entry.membership);
  return entry.command === `${entry.index}@${entry.term}` ? '' : entry.command;
}
