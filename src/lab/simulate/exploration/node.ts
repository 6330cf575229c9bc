/**
 * One node of a cluster model: a real Raft core, its disk and its pending writes.
 *
 * A node's next state depends only on its current state and the input, so transitions can be cached. If many cluster
 * states contain the same node state, the core runs only once for each input.
 */

import {
  asRequestId,
  type Effect,
  type Input,
  type NodeId,
  Raft,
  type RaftState,
} from '../../../raft/index.ts';
import { Driver } from '../scenario/driver.ts';
import {
  type AbstractCore,
  abstractCore,
  expireAppends,
  expireContacts,
  expireElectionTimer,
  expireTransfer,
  renumberTokens,
} from './abstraction.ts';
import { canonicalize } from './canonical.ts';
import { type Disk, MutableDisk, noBytes, type Persist } from './disk.ts';
import { checkDisk, checkSentMessage, type SentVote, ViolationError } from './durability-checks.ts';
import { type EntryKey, entryKey } from './entry-key.ts';
import type { LocalInput, ModelMessage } from './local-input.ts';
import type { NodeStart, World } from './world.ts';

export interface NodeState {
  readonly core: AbstractCore;
  readonly disk: Disk;
  /** The pending disk writes, oldest first. */
  readonly writes: readonly Persist[];
  /** A vote that was sent and is not on disk; null when there is none. */
  readonly promised: SentVote | null;
  /** The number of restarts. It affects only read index requests, so it stays 0 in models without reads. */
  readonly incarnation: number;
}

/** An event during a node's step that the cluster-wide invariant checks need to know about. */
export type NodeEvent =
  | { readonly kind: 'applied'; readonly index: number; readonly entry: EntryKey }
  | { readonly kind: 'restored'; readonly index: number; readonly term: number }
  | { readonly kind: 'readReady'; readonly request: number; readonly index: number }
  | { readonly kind: 'refused'; readonly request: number; readonly isDefinite: boolean };

export interface Outcome {
  readonly nodeState: NodeState;
  readonly sent: readonly ModelMessage[];
  readonly events: readonly NodeEvent[];
}

export function startNode(world: World, start: NodeStart): NodeState {
  const hardState = { currentTerm: start.term, votedFor: start.votedFor } as Disk['hardState'];
  const entries = start.log.map((term, offset) => ({
    kind: 'command',
    index: offset + 1,
    term,
    command: 0,
    bytes: 1,
  })) as unknown as Disk['entries'];
  return restart(world, start.id, { hardState, snapshot: null, entries }, null, 0);
}

function restart(
  world: World,
  id: NodeId,
  disk: Disk,
  promised: SentVote | null,
  incarnation: number,
): NodeState {
  const raft = Raft.create<number>({
    id,
    membership: { voters: world.voters, outgoing: [], learners: world.learners },
    seed: 0,
    settings: world.settings,
    ...disk,
  });
  const core = {
    ...(abstractCore(raft.state) as AbstractCore),
    // The first read sequence number must differ between incarnations. A real node picks it at random; see raft.ts.
    readSequence: 1000 * incarnation,
  };
  return { core, disk, writes: [], promised, incarnation };
}

/**
 * Applies one input to a node, and returns its new state, the messages it sent and its events.
 *
 * @throws ViolationError if the node sends a message before it has persisted the state that the message reports
 * @throws InvariantViolation when the core finds one of its own invariants broken
 */
export function stepNode(world: World, nodeState: NodeState, input: LocalInput): Outcome {
  const { core, disk, promised, incarnation } = nodeState;
  if (input.kind === 'crash') {
    const nextIncarnation = world.budgets.reads > 0 ? incarnation + 1 : incarnation;
    return {
      nodeState: restart(world, core.id, disk, promised, nextIncarnation),
      sent: [],
      events: [],
    };
  }
  const run = new NodeRun(world, nodeState, input.kind);
  run.apply(input);
  return run.outcome();
}

class NodeRun {
  readonly #world: World;
  readonly #raft: Raft<number>;
  readonly #incarnation: number;
  readonly #hasInstantDisk: boolean;
  readonly #disk: MutableDisk;
  readonly #driver: Driver<number>;
  #sentVote: SentVote | null;
  readonly #sent: ModelMessage[] = [];
  readonly #events: NodeEvent[] = [];

  constructor(world: World, nodeState: NodeState, kind: LocalInput['kind']) {
    const { core, disk, writes, promised, incarnation } = nodeState;
    this.#world = world;
    this.#disk = new MutableDisk(disk, writes);
    this.#sentVote = promised;
    this.#incarnation = incarnation;
    this.#hasInstantDisk = !world.slowDisks.includes(core.id);
    if (kind === 'timeout') expireElectionTimer(core);
    if (kind === 'timeout') expireContacts(core, world.settings);
    if (kind === 'resend') expireAppends(core, world.settings);
    if (kind === 'abandon') expireTransfer(core, world.settings);
    this.#raft = Raft.load<number>({ ...core, settings: world.settings } as RaftState<number>);
    // `Disk` does not record a snapshot that is still being saved, so recreate the pending save from the core's state.
    const { taking } = this.#raft.state.snapshots;
    if (taking !== null) this.#disk.saving.push({ meta: taking, data: noBytes });
    this.#driver = new Driver({
      disk: this.#disk,
      step: (input) => this.#raft.step(input),
      drain: () => this.#raft.drain(),
      isInstant: (work) => work === 'readSnapshot',
      send: (message) => this.#send(message),
      onEffect: (effect) => this.#recordEffect(effect),
      snapshot: () => noBytes,
    });
  }

  apply(input: Exclude<LocalInput, { readonly kind: 'crash' }>): void {
    if (input.kind === 'sync') this.#driver.sync();
    else if (input.kind === 'saveSnapshot') this.#driver.save();
    else this.#raft.step(inputOf(input));
    if (input.kind === 'timeout' && this.#world.preVotes === 'granted') this.#grantPreVotes();
    this.#settle();
  }

  /**
   * Grants this node's pre-vote request on behalf of all peers, without asking them. If a peer would have rejected the
   * pre-vote, it still rejects the real vote request that follows.
   */
  #grantPreVotes(): void {
    const { nodes, voters } = this.#world;
    for (const id of new Set([...nodes.map((node) => node.id), ...voters])) {
      const view = this.#raft.state;
      if (view.role.kind !== 'preCandidate' || id === view.id) continue;
      const { currentTerm: term, preVoteRound: round } = view;
      this.#raft.step({
        kind: 'receive',
        message: { kind: 'preVoteResponse', from: id, to: view.id, term, round, granted: true },
      });
    }
  }

  #settle(): void {
    for (let round = 0; this.#driver.drainOnce(); round++) {
      if (round === 10_000) throw new Error(`${this.#raft.state.id} keeps producing effects`);
      while (this.#hasInstantDisk && this.#disk.pending.length > 0) this.#driver.sync();
    }
  }

  #recordEffect(effect: Effect<number>): void {
    switch (effect.kind) {
      case 'apply':
        for (const entry of effect.entries) {
          this.#events.push({ kind: 'applied', index: entry.index, entry: entryKey(entry) });
        }
        return;
      case 'restore': {
        const { index, term } = effect.snapshot;
        this.#events.push({ kind: 'restored', index, term });
        return;
      }
      case 'readReady':
        this.#events.push({ kind: 'readReady', request: effect.requestId, index: effect.index });
        return;
      case 'refuse': {
        const { requestId: request, refusal } = effect;
        this.#events.push({ kind: 'refused', request, isDefinite: refusal.definite });
        return;
      }
      case 'halt':
        throw new ViolationError('no node halts', effect.reason);
      default:
        return;
    }
  }

  #send(message: ModelMessage): void {
    const isPreVote = message.kind === 'preVoteRequest' || message.kind === 'preVoteResponse';
    if (isPreVote && this.#world.preVotes === 'granted') return;
    this.#sentVote = checkSentMessage(
      message,
      this.#raft.state,
      this.#disk.contents,
      this.#sentVote,
    );
    if (this.#world.nodes.some(({ id }) => id === message.to)) {
      this.#sent.push(message.kind === 'snapshotRequest' ? { ...message, data: noBytes } : message);
    }
  }

  outcome(): Outcome {
    const view = this.#raft.state;
    const disk = this.#disk.contents;
    checkDisk(view, disk);
    const { hardState } = disk;
    const isCurrentVote = this.#sentVote !== null && this.#sentVote.term >= hardState.currentTerm;
    const isOnDisk =
      hardState.currentTerm === this.#sentVote?.term &&
      hardState.votedFor === this.#sentVote?.candidate;
    return {
      nodeState: {
        core: abstractCore(view) as AbstractCore,
        disk,
        writes: renumberTokens(this.#disk.pending.map(withoutBytes)),
        promised: isCurrentVote && !isOnDisk ? this.#sentVote : null,
        incarnation: this.#incarnation,
      },
      sent: this.#sent,
      events: this.#events,
    };
  }
}

function withoutBytes(write: Persist): Persist {
  const { snapshotChunk } = write;
  return snapshotChunk === null
    ? write
    : { ...write, snapshotChunk: { ...snapshotChunk, data: noBytes } };
}

function inputOf(
  input: Exclude<LocalInput, { kind: 'crash' | 'sync' | 'saveSnapshot' }>,
): Input<number> {
  switch (input.kind) {
    case 'receive': {
      const { message } = input;
      const withData =
        message.kind === 'snapshotRequest' ? { ...message, data: new Uint8Array(1) } : message;
      return { kind: 'receive', message: withData };
    }
    case 'timeout':
    case 'heartbeat':
    case 'resend':
    case 'abandon':
      return { kind: 'tick' };
    case 'propose': {
      const { request } = input;
      return { kind: 'propose', requestId: asRequestId(request), command: request, bytes: 1 };
    }
    case 'read':
      return {
        kind: 'read',
        requestId: asRequestId(input.request),
        consistency: 'linearizable',
      };
    case 'transfer': {
      const { request, target } = input;
      return { kind: 'transferLeadership', requestId: asRequestId(request), target };
    }
    case 'change': {
      const { request, voters, learners } = input;
      return { kind: 'changeMembership', requestId: asRequestId(request), voters, learners };
    }
  }
}

/** The canonical string that identifies a node state. */
export function serializeNodeState(nodeState: NodeState): string {
  return JSON.stringify(canonicalize(nodeState, null));
}
