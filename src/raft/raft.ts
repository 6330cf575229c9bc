/**
 * The consensus core: Raft for one node, as a deterministic state machine.
 *
 * Raft replicates a log to several nodes, and determines which entries are *committed*. Those
 * entries are never lost or changed while a majority of the nodes survives.
 *
 * Time is divided into *terms*. Each term has at most one *leader*, elected by a majority
 * (elections.ts). Only the leader appends new entries (leadership.ts). It makes the other logs match
 * its own (replication.ts on the leader, follower.ts on the followers). An entry of the leader's own
 * term is committed when a majority has it on disk, which commits all earlier entries too (commitment.ts).
 *
 * Committed entries are never lost, because every new leader has them all: a node votes only for a
 * candidate whose log is at least as up to date as its own, and a candidate needs votes from a
 * majority.
 *
 * The core does no I/O. `step` takes inputs, `drain` returns effects (contract.ts), and a
 * driver executes them. One table defines how each role handles each message (dispatch.ts), and one
 * plain structure holds the whole state (state.ts).
 *
 * The names are those of Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm
 * (Extended Version)", cited as "paper", and of Ongaro's dissertation, "Consensus: Bridging Theory
 * and Practice". README.md in this folder gives a reading order.
 */

import { assert, violated } from './assert.ts';
import { commitByQuorum, recordApplied, takeApply } from './commitment.ts';
import type { Effect, Input } from './contract.ts';
import { receive } from './dispatch.ts';
import { createDurability, initialHardState, recordPersisted, takePersist } from './durability.ts';
import { resetElectionTimer } from './election-timer.ts';
import { countOwnVote, tickElection } from './elections.ts';
import { explain } from './explaining/explain.ts';
import { type RaftStatus, statusOf } from './explaining/status.ts';
import { recordApplyLag } from './follower.ts';
import { incarnations, randomIncarnation, sequencesPerIncarnation } from './incarnation.ts';
import { capturePreviousState, checkStep, type PreviousState } from './invariants.ts';
import { advanceLeader, drainLeader, propose, tickLeader } from './leadership.ts';
import { createLog, type Log, lastIndex, lastTerm, termAt } from './log.ts';
import { adoptMemberships } from './membership.ts';
import { changeMembership } from './membership-change.ts';
import { refuse, takeEffects } from './outbox.ts';
import { membershipProblem, membersOf } from './quorum.ts';
import { createRandom } from './random.ts';
import {
  requestReadIndex,
  startRead,
  takeReadsReady,
  tickFollowerReads,
  ticksToReadRequest,
} from './reads.ts';
import { handlePeerUnreachable } from './replication.ts';
import { createFollower, recordPeerAlive } from './roles.ts';
import { checkSettings, defaultSettings, type Settings } from './settings.ts';
import {
  createSnapshots,
  markSnapshotDue,
  preferSnapshot,
  recordSnapshotFailed,
  recordSnapshotTaken,
  restartSnapshot,
  sendChunk,
  skipKnownBytes,
  takeRestore,
  takeSnapshot,
} from './snapshots.ts';
import type { Follower, RaftState, RaftView, Timers } from './state.ts';
import * as timing from './timing/index.ts';
import { transferLeadership } from './transfer.ts';
import {
  asLogIndex,
  type Entry,
  type HardState,
  type LogIndex,
  type Membership,
  type NodeId,
  type SnapshotMeta,
  type Term,
} from './types.ts';

/** The initial state of a core, either for a new cluster or recovered from storage after a restart. */
export interface RaftOptions<Command> {
  /** This node's id. */
  readonly id: NodeId;
  /**
   * The bootstrap membership, identical on all initial members. For a node that joins later, pass either the membership
   * that the node will join, or any membership without that node. Later memberships are read from the log.
   */
  readonly membership: Membership;
  /** Seed of this core's random generator. Use a different one for each node. */
  readonly seed: number;
  /**
   * A random integer below 2 ** 29 that must differ at each start, or a response from before a restart can match a new
   * request. Default: derived from `seed`, which must then differ at each start.
   */
  readonly incarnation?: number | undefined;
  /** The core's timeouts and limits. Default: `defaultSettings`. */
  readonly settings?: Settings;
  /** The term and vote recovered from storage, if the node is restarting. */
  readonly hardState?: HardState;
  /** The newest durable snapshot. The state machine must already be restored from it. */
  readonly snapshot?: SnapshotMeta | null;
  /** The entries in the store, without gaps. The snapshot may cover some of them. */
  readonly entries?: readonly Entry<Command>[];
}

/** The variables of Figure 2 that a driver may read. */
export interface NodeView {
  readonly id: NodeId;
  readonly currentTerm: Term;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
}

/**
 * Raft for one node, as a deterministic state machine: the same inputs give the same effects. It
 * has no clock, randomness or I/O of its own.
 *
 * A driver passes each event to `step`, calls `drain`, and executes the effects in order.
 * `Effect` states the rules for drivers. examples/minimal-node.ts has a short one.
 */
export class Raft<Command> {
  readonly #state: RaftState<Command>;
  /** Values saved after the last step or drain, for the invariant checks. */
  readonly #previous: PreviousState;

  private constructor(state: RaftState<Command>) {
    this.#state = state;
    this.#previous = capturePreviousState(state);
  }

  /**
   * Creates a core in its initial state: a follower that knows no leader.
   *
   * @throws InvariantViolation when the options are inconsistent
   */
  static create<Command>(options: RaftOptions<Command>): Raft<Command> {
    return new Raft(createState(options));
  }

  /** @internal Creates a core that continues exactly where `save` was called. It copies the saved state. */
  static load<Command>(saved: RaftState<Command>): Raft<Command> {
    return new Raft(structuredClone(saved));
  }

  /** @internal Copies the complete state of this core: plain data, which can be stored as JSON. */
  save(): RaftState<Command> {
    return structuredClone(this.#state);
  }

  /**
   * Processes one input. It changes only the state in memory; `drain` returns the effects.
   *
   * @throws InvariantViolation when the driver breaks the contract, or because of a bug in the
   * core.
   */
  step(input: Input<Command>): void {
    const state = this.#state;
    if (state.haltReason !== null) return rejectAfterHalt(state, input);
    handleInput(state, input);
    if (state.role.kind === 'leader') advanceLeader(state, state.role);
    checkStep(state, this.#previous);
  }

  /**
   * Returns the effects produced since the last drain, in execution order. They include at most one write and, if flow
   * control allows, one append per peer.
   *
   * @throws InvariantViolation because of a bug in the core
   */
  drain(): readonly Effect<Command>[] {
    const state = this.#state;
    if (state.haltReason !== null) return takeEffects(state);
    const { role } = state;
    if (role.kind === 'leader') drainLeader(state, role);
    if (role.kind === 'follower') requestReadIndex(state, role);
    const persist = takePersist(state);
    const restore = takeRestore(state);
    const committed = takeApply(state);
    const snapshot = takeSnapshot(state);
    const effects = takeEffects(state);
    if (persist !== null) effects.push(persist);
    if (restore !== null) effects.push(restore);
    if (committed !== null) effects.push(committed);
    if (snapshot !== null) effects.push(snapshot);
    if (state.outbox.readsReady.length > 0) {
      for (const { requestId, index } of takeReadsReady(state)) {
        effects.push({ kind: 'readReady', requestId, index });
      }
    }
    checkStep(state, this.#previous);
    return effects;
  }

  /**
   * The number of ticks until a tick may have an effect, if no other input arrives first. A driver
   * may wait that long, and then give the core all these ticks at once.
   */
  get idleTicks(): number {
    const { role, settings } = this.#state;
    // A leader without peers needs few ticks, because it sends no heartbeats and cannot lose its quorum.
    if (role.kind === 'leader' && role.progress.length === 0)
      return settings.electionTimeoutTicks.min;
    return role.kind === 'follower' ? idleTicksOf(this.#state, role) : 1;
  }

  /** This node's ID, term and progress. Unlike `status()`, it is not a copy: it changes with each step. */
  get view(): NodeView {
    return this.#state;
  }

  /** @internal The complete state, for this package's driver and checkers. It is not a copy. */
  get state(): RaftView {
    return this.#state as RaftView;
  }

  /** Returns a point-in-time summary of this node's state, for diagnostics and metrics. */
  status(): RaftStatus {
    return statusOf(this.#state);
  }

  /**
   * Explains in plain text what this node is waiting for, and why. With an index, it explains
   * why that index is not committed. If `tickMs` is given, times are in milliseconds.
   */
  explain(index?: LogIndex, tickMs?: number): string {
    return explain(this.#state, index, tickMs);
  }
}

function createState<Command>(options: RaftOptions<Command>): RaftState<Command> {
  const { id, membership, seed } = options;
  const settings = options.settings ?? defaultSettings;
  const hardState = options.hardState ?? initialHardState;
  const snapshot = options.snapshot ?? null;
  checkSettings(settings);
  const problem = membershipProblem(membership.voters, membership.learners);
  assert(problem === null || membersOf(membership).length === 0, problem ?? '');
  const log = createLogAfter(snapshot, options.entries ?? []);
  assert(
    lastTerm(log) <= hardState.currentTerm,
    'the last log term must not exceed the current term',
  );
  const appliedIndex = snapshot?.index ?? asLogIndex(0);
  const random = createRandom(seed);
  const { incarnation = randomIncarnation(random) } = options;
  const isInRange = Number.isInteger(incarnation) && incarnation >= 0 && incarnation < incarnations;
  assert(isInRange, 'incarnation must be a non-negative integer below 2 ** 29');
  const firstSequence = incarnation * sequencesPerIncarnation;

  const state: RaftState<Command> = {
    id,
    settings,
    memberships: [snapshot?.membership ?? { index: asLogIndex(0), membership }],
    currentTerm: hardState.currentTerm,
    votedFor: hardState.votedFor,
    termLeader: null,
    log,
    durability: createDurability(hardState, lastIndex(log)),
    snapshots: createSnapshots(snapshot),
    commitIndex: appliedIndex,
    applyingIndex: appliedIndex,
    appliedIndex,
    verifiedIndex: asLogIndex(0),
    leaderCommit: asLogIndex(0),
    isBehind: false,
    // Nodes start as followers. (Paper 5.2)
    role: createFollower(null),
    timers: createTimers(settings, hardState),
    preVoteRound: firstSequence,
    readSequence: firstSequence,
    random,
    proposals: [],
    outbox: { effects: [], gated: [], readsReady: [] },
    haltReason: null,
  };
  const baseMembershipIndex = state.memberships[0]?.index ?? 0;
  adoptMemberships(
    state,
    log.entries.filter(({ index }) => index > baseMembershipIndex),
  );
  resetElectionTimer(state);
  return state;
}

function createTimers(settings: Settings, hardState: HardState): Timers {
  return {
    electionElapsedTicks: 0,
    electionTimeoutTicks: settings.electionTimeoutTicks.max,
    campaigns: 0,
    unansweredPreVotes: 0,
    electionTicks: settings.electionTimeoutTicks.min,
    links: [],
    stallTicks: 0,
    alarmTicks: 0,
    preVoteStarts: [],
    ticks: 0,
    // A node in term 0 has never answered a leader, so no leader's lease depends on this node refusing to vote.
    leaderHeardTicks: hardState.currentTerm === 0 ? -settings.electionTimeoutTicks.min : 0,
  };
}

/** Rebuilds the log from storage. Stored entries that the snapshot covers are kept, to serve lagging followers. */
function createLogAfter<Command>(
  snapshot: SnapshotMeta | null,
  entries: readonly Entry<Command>[],
): Log<Command> {
  if (snapshot === null) return createLog(entries);
  const [first, ...rest] = entries;
  const last = entries.at(-1);
  const endsAtSnapshot = last?.index === snapshot.index && last.term === snapshot.term;
  const isCovered = !endsAtSnapshot && (last?.index ?? 0) <= snapshot.index;
  if (first === undefined || isCovered || first.index > snapshot.index) {
    return createLog(isCovered ? [] : entries, snapshot);
  }
  // The log must know the term that precedes its first entry. That term is not stored, so treat the first stored entry
  // as compacted and use its index and term as the log's base.
  const log = createLog(rest, first);
  assert(termAt(log, snapshot.index) === snapshot.term, 'the stored log must match the snapshot');
  return log;
}

function handleInput<Command>(state: RaftState<Command>, input: Input<Command>): void {
  switch (input.kind) {
    case 'tick':
      tick(state, input.lateTicks ?? 0);
      break;
    case 'receive':
      receive(state, input.message);
      break;
    case 'propose':
      propose(state, input.requestId, input.command, input.bytes);
      break;
    case 'read':
      startRead(state, input.requestId, input.consistency);
      break;
    case 'persisted':
      recordPersisted(state, input.token);
      if (state.role.kind === 'leader') commitByQuorum(state, state.role);
      if (state.role.kind === 'candidate') countOwnVote(state, state.role);
      break;
    case 'storageFailed':
      halt(state, input.reason);
      break;
    case 'applied':
      recordApplied(state, input.index);
      break;
    case 'changeMembership':
      changeMembership(state, input.requestId, input.voters, input.learners);
      break;
    case 'transferLeadership':
      transferLeadership(state, input.requestId, input.target);
      break;
    case 'snapshotWanted':
      markSnapshotDue(state, input.isUrgent === true);
      break;
    case 'snapshotPreferred':
      if (state.role.kind === 'leader') preferSnapshot(state, state.role, input.peer);
      break;
    case 'snapshotKnown':
      skipKnownBytes(state, input);
      break;
    case 'snapshotTaken':
      recordSnapshotTaken(state, input.index);
      break;
    case 'snapshotFailed':
      recordSnapshotFailed(state, input.index);
      break;
    case 'snapshotRead':
      if (state.role.kind === 'leader') sendChunk(state, state.role, input);
      break;
    case 'snapshotLost':
      if (state.role.kind !== 'leader') break;
      restartSnapshot(state, state.role, input.peer, input.snapshotIndex);
      break;
    case 'peerUnreachable':
      if (state.role.kind === 'leader') handlePeerUnreachable(state.role, input.peer);
      break;
    case 'peerAlive':
      recordPeerAlive(state, input.peer);
      break;
    case 'linkMeasured':
      timing.adaptToLink(state, input.peer, input.ticks);
      break;
    case 'applyLag':
      recordApplyLag(state, input.isBehind);
      break;
  }
}

function tick(state: RaftState<unknown>, lateTicks: number): void {
  if (!(lateTicks >= 0)) violated(`lateTicks must be a non-negative number: ${lateTicks}`);
  state.timers.ticks++;
  timing.recordStall(state, lateTicks);
  if (state.role.kind === 'follower') tickFollowerReads(state, state.role);
  if (state.role.kind === 'leader') tickLeader(state, state.role, lateTicks);
  else tickElection(state, state.role);
}

/** The number of ticks until a follower may campaign or retransmit its read index request. */
function idleTicksOf(state: RaftState<unknown>, follower: Follower): number {
  // Do not skip ticks while no leader is known, because a sole voter starts its election on the next tick.
  if (follower.leader === null) return 1;
  const untilTimeout = state.timers.electionTimeoutTicks - state.timers.electionElapsedTicks;
  return Math.max(1, Math.min(untilTimeout, ticksToReadRequest(state, follower)));
}

/** Stops the core and discards the queued effects, which must not be executed after a failed write. */
function halt(state: RaftState<unknown>, reason: string): void {
  state.haltReason = reason;
  state.outbox.effects = [{ kind: 'halt', reason }];
}

function rejectAfterHalt(state: RaftState<unknown>, input: Input<unknown>): void {
  if (!('requestId' in input)) return;
  refuse(state, input.requestId, { kind: 'halted', definite: true });
}
