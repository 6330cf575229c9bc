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
const maxNodes = 9;

/** The maximum number of entries displayed per log. Older entries are hidden. */
export const maxShownEntries = 60;

export type DisplayedRole =
  'follower' | 'preCandidate' | 'candidate' | 'leader' | 'learner' | 'outside' | 'halted' | 'down';

export interface EntryViewModel {
  readonly index: number;
  readonly term: number;
  readonly kind: 'command' | 'noop' | 'membership';
  /**
   * The entry's label: its command, its membership, or "no-op". Empty if the command is an auto-generated placeholder.
   */
  readonly text: string;
}

/** A follower's replication progress, as tracked by the leader. */
export interface PeerViewModel {
  readonly peer: string;
  readonly mode: string;
  readonly matchIndex: number;
  readonly nextIndex: number;
}

/** The progress of a timer, in ticks. */
export interface TimerViewModel {
  readonly kind: 'election' | 'heartbeat';
  readonly elapsed: number;
  readonly total: number;
}

export interface NodeViewModel {
  readonly id: string;
  readonly role: DisplayedRole;
  /** The node's current term. While the node is down, `term` and `vote` show its persisted values. */
  readonly term: number;
  readonly vote: string | null;
  readonly leader: string | null;
  /** The node's election or heartbeat timer, or null while the node is down or halted. */
  readonly timer: TimerViewModel | null;
  /** The voters that have granted this node's vote or pre-vote request. */
  readonly granted: readonly string[];
  /** The last `maxShownEntries` entries of the log. */
  readonly log: readonly EntryViewModel[];
  readonly durableIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly snapshotIndex: number;
  readonly membership: Membership;
  readonly peers: readonly PeerViewModel[];
  readonly transferTarget: string | null;
  readonly pendingReads: number;
  readonly disk: {
    readonly mode: string;
    readonly pendingWrites: number;
    readonly pendingSnapshots: number;
    readonly pendingChunkReads: number;
  };
  /** The commands that the node has applied to its state machine. */
  readonly commands: readonly string[];
  /** The lines of `raft.explain()`, which describe what the node is waiting for. */
  readonly explanation: readonly string[];
}

export interface MessageViewModel {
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

export interface RequestViewModel {
  readonly name: string;
  readonly outcome: Outcome;
}

export interface ViewModel {
  readonly nodes: readonly NodeViewModel[];
  readonly messages: readonly MessageViewModel[];
  /** Links that drop their messages, as `from>to`. */
  readonly cuts: readonly string[];
  readonly requests: readonly RequestViewModel[];
  /**
   * Whether the cluster's invariants are checked. The checks are disabled if the script forges messages or overwrites
   * logs.
   */
  readonly checksInvariants: boolean;
}

export const emptyViewModel: ViewModel = {
  nodes: [],
  messages: [],
  cuts: [],
  requests: [],
  checksInvariants: true,
};

/** Captures the simulated cluster's current state for rendering. `numberOf` returns a message's sequence number. */
export function viewModelOf(world: World, numberOf: (message: object) => number): ViewModel {
  const nodes = world.nodes;
  ensure(nodes.length <= maxNodes, `the theatre supports at most ${maxNodes} nodes`);
  const free = new Set(world.network.findDeliverable());
  return {
    nodes: nodes.map(nodeViewModelOf),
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
    checksInvariants: !world.checker.isOff,
  };
}

function nodeViewModelOf(node: ScenarioNode): NodeViewModel {
  return node.isUp ? runningNodeViewModelOf(node) : stoppedNodeViewModelOf(node);
}

function diskViewModelOf({ disk }: ScenarioNode): NodeViewModel['disk'] {
  return {
    mode: disk.mode,
    pendingWrites: disk.pending.length,
    pendingSnapshots: disk.saving.length,
    pendingChunkReads: disk.reading.length,
  };
}

/** Builds the view model of a crashed node from its persisted state. */
function stoppedNodeViewModelOf(node: ScenarioNode): NodeViewModel {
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
    log: entries.slice(-maxShownEntries).map(entryViewModelOf),
    durableIndex: entries.at(-1)?.index ?? snapshotIndex,
    commitIndex: snapshotIndex,
    appliedIndex: 0,
    snapshotIndex,
    membership: node.initialMembership,
    peers: [],
    transferTarget: null,
    pendingReads: 0,
    disk: diskViewModelOf(node),
    commands: [],
    explanation: [
      `${node.id} is down. Its disk holds its term (${hardState.currentTerm}), vote and log.`,
    ],
  };
}

function runningNodeViewModelOf(node: ScenarioNode): NodeViewModel {
  const { raft, status } = node;
  const { role, log } = raft.save();
  const { durableIndex, commitIndex, appliedIndex, snapshotIndex } = status;
  const isCampaigning = role.kind === 'candidate' || role.kind === 'preCandidate';
  return {
    id: node.id,
    role: roleOf(node),
    term: status.currentTerm,
    vote: status.votedFor,
    leader: status.leader,
    timer: timerOf(node),
    granted: isCampaigning ? role.granted : [],
    log: log.entries.slice(-maxShownEntries).map(entryViewModelOf),
    durableIndex,
    commitIndex,
    appliedIndex,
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
    disk: diskViewModelOf(node),
    commands: node.commands,
    explanation: raft.explain().split('\n'),
  };
}

function roleOf({ id, status }: ScenarioNode): DisplayedRole {
  const { role, haltReason, membership } = status;
  if (haltReason !== null) return 'halted';
  if (role !== 'follower') return role;
  if (membership.learners.includes(id)) return 'learner';
  const isVoter = membership.voters.includes(id) || membership.outgoing.includes(id);
  return isVoter ? role : 'outside';
}

function timerOf({ raft, status, settings }: ScenarioNode): TimerViewModel | null {
  if (status.haltReason !== null) return null;
  const { role, timers } = raft.save();
  const { electionElapsedTicks, electionTimeoutTicks } = timers;
  if (role.kind !== 'leader') {
    return { kind: 'election', elapsed: electionElapsedTicks, total: electionTimeoutTicks };
  }
  const total = Math.max(role.intervalTicks, settings.heartbeatTicks);
  return { kind: 'heartbeat', elapsed: Math.min(role.ticksSinceBroadcast, total), total };
}

function entryViewModelOf(entry: Entry<Command>): EntryViewModel {
  return { index: entry.index, term: entry.term, kind: entry.kind, text: textOf(entry) };
}

function textOf(entry: Entry<Command>): string {
  if (entry.kind === 'noop') return 'no-op';
  if (entry.kind === 'membership') return formatMembership(entry.membership);
  return entry.command === `${entry.index}@${entry.term}` ? '' : entry.command;
}
