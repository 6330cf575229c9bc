/**
 * Checks a recorded trace by replaying each node's Raft core, and verifying every transition against the specification
 * and the cluster-wide invariants. This gives runs with real processes the same checks as simulations.
 */

import {
  CoreReplay,
  type CoreStart,
  type LocatedEvent,
  type LocatedTrace,
  type NodeEvent,
  ReplayMismatchError,
  TraceError,
} from '../../../observe/trace/index.ts';
import type { StoreWrite } from '../../../persistence/log-store.ts';
import { partsOf } from '../../../persistence/stored-contents.ts';
import type { Effect, Input, PersistEffect } from '../../../raft/index.ts';
import { ClusterInvariants } from './cluster-invariants.ts';
import { DurableLog } from './durable-log.ts';
import { SpecificationChecker } from './specification-checker.ts';

/** A rule violation, or a divergence between a replayed core and the trace. */
export interface TraceViolation {
  /** `FILE:LINE` of the event. */
  readonly location: string;
  readonly timeMs: number;
  readonly detector: 'replay' | 'invariants' | 'specification';
  readonly rule: string;
  readonly node: string;
  readonly detail: string;
}

export interface TraceCheckResult {
  /** The first violation; later ones may only be its consequences. */
  readonly violation: TraceViolation | null;
  readonly steps: number;
  readonly drains: number;
  readonly starts: number;
  readonly leaders: number;
  readonly committed: number;
  /**
   * Whether the cluster-wide invariants were checked for the whole trace. False if a node started with data written
   * before the trace began. The per-node specification is still checked in that case.
   */
  readonly hasInvariants: boolean;
}

/**
 * Replays and checks a trace in a single pass.
 *
 * @param hasAllNodes whether the trace includes every node. If not, the Raft cores are replayed, but no rule is checked
 * @throws TraceError when the trace cannot be read
 */
export function checkTrace(
  trace: LocatedTrace,
  { hasAllNodes = true }: { readonly hasAllNodes?: boolean } = {},
): TraceCheckResult {
  return new TraceCheck(trace, hasAllNodes).run();
}

/**
 * The highest snapshot index with which a node may start the trace. The specification allocates memory for every
 * earlier log index.
 */
const maxInitialSnapshotIndex = 20_000_000;

type EventOf<K extends NodeEvent['kind']> = Extract<NodeEvent, { readonly kind: K }>;

/** The replay state of one node, which may be running or down. */
interface ReplayedNode {
  replay: CoreReplay | null;
  /** The node's disk contents, as reconstructed from the trace. */
  readonly disk: DurableLog;
  /** Writes that have started and are not yet reported as durable. */
  readonly pending: PersistEffect<unknown>[];
}

class TraceCheck {
  readonly #trace: LocatedTrace;
  readonly #nodes = new Map<string, ReplayedNode>();
  readonly #allInvariants: ClusterInvariants;
  /** The specification checker, created when the first node's start event reveals the initial membership. */
  #specification: SpecificationChecker | null = null;
  /** Whether the trace has `durable` events. */
  readonly #hasDurableEvents: boolean;
  readonly #hasAllNodes: boolean;
  #hasInvariants: boolean;
  #firstViolation: Omit<TraceViolation, 'location' | 'timeMs'> | null = null;
  #steps = 0;
  #drains = 0;
  #starts = 0;

  constructor(trace: LocatedTrace, hasAllNodes: boolean) {
    this.#trace = trace;
    this.#hasAllNodes = hasAllNodes;
    this.#hasInvariants = hasAllNodes;
    const { nodes, source } = trace.header;
    this.#hasDurableEvents = source === 'simulation' || source === 'scenario';
    this.#allInvariants = new ClusterInvariants(nodes, (rule, node, detail) =>
      this.#recordViolation('invariants', rule, node, detail),
    );
  }

  run(): TraceCheckResult {
    let violation: TraceViolation | null = null;
    for (const { event, location } of this.#trace.events) {
      if (event.kind === 'start' && event.core === null) {
        throw new TraceError(
          `${location}: ${event.node} recorded only role changes, not a full trace`,
        );
      }
      this.#process(event);
      if (this.#firstViolation === null) continue;
      violation = { location, timeMs: event.timeMs, ...this.#firstViolation };
      break;
    }
    return {
      violation,
      steps: this.#steps,
      drains: this.#drains,
      starts: this.#starts,
      leaders: this.#allInvariants.leadersSeen,
      committed: this.#allInvariants.committed.length,
      hasInvariants: this.#hasInvariants,
    };
  }

  /** The cluster-wide invariant checker, or null if the invariants cannot be checked for this trace. */
  get #invariants(): ClusterInvariants | null {
    return this.#hasInvariants ? this.#allInvariants : null;
  }

  #recordViolation(
    detector: TraceViolation['detector'],
    rule: string,
    node: string,
    detail: string,
  ): void {
    // Strip the node and the rule from `detail`, because they have their own fields.
    this.#firstViolation ??= {
      detector,
      rule,
      node,
      detail: detail.replace(`${node}: ${rule}`, '').trim(),
    };
  }

  #process(event: LocatedEvent['event']): void {
    try {
      this.#checkEvent(event);
    } catch (error) {
      const node = 'node' in event ? (event.node ?? '') : '';
      if (error instanceof TraceError) throw error;
      // An edited trace may have inputs or effects that no core can produce.
      this.#recordViolation(
        'replay',
        'a replayed core behaves as recorded',
        node,
        (error as Error).message,
      );
    }
  }

  #checkEvent(event: LocatedEvent['event']): void {
    switch (event.kind) {
      case 'start':
        return this.#start(event);
      case 'step':
        return this.#step(event);
      case 'drain':
        return this.#drain(event);
      case 'durable':
        return this.#invariants?.durable(event.node, event.write as StoreWrite<unknown>);
      case 'halt':
        return this.#halt(event);
      case 'crash':
        return this.#crash(event.node);
      default:
        return;
    }
  }

  #start(event: EventOf<'start'>): void {
    const { node, core } = event;
    this.#starts++;
    this.#crash(node);
    const replay = new CoreReplay(event, { isHeadStartLater: true });
    const known = this.#nodes.get(node);
    const replayed = known ?? { replay: null, disk: new DurableLog(), pending: [] };
    this.#nodes.set(node, replayed);
    if (core !== null && known === undefined && this.#hasAllNodes) this.#handleFirstStart(core);
    if (core !== null) this.#reconcileDisk(node, replayed, core);
    replayed.replay = replay;
    this.#invariants?.loaded(node, replay.view);
    this.#specification?.started(node, replay.view);
    replay.giveHeadStart();
  }

  /**
   * Handles a node's first start event. If the node has data from before the trace, disables the cluster-wide invariant
   * checks.
   */
  #handleFirstStart({ hardState, snapshot, entries, membership, settings }: CoreStart): void {
    if ((snapshot?.index ?? 0) > maxInitialSnapshotIndex) {
      throw new TraceError(
        `a node starts with a snapshot at index ${snapshot?.index}, which is too large to check`,
      );
    }
    if (hardState.currentTerm > 0 || snapshot !== null || entries.length > 0) {
      this.#hasInvariants = false;
    }
    const { voters, learners } = membership;
    this.#specification ??= new SpecificationChecker(
      this.#trace.header.nodes,
      { leaseReads: (settings as { readonly leaseReads?: unknown }).leaseReads === true },
      (rule, node, detail) => this.#recordViolation('specification', rule, node, detail),
      voters,
      learners,
    );
  }

  /**
   * Determines which in-flight writes reached the disk before a node was killed. Writes complete in order, so this
   * looks for the prefix of them that matches the state loaded at restart.
   */
  #reconcileDisk(node: string, replayed: ReplayedNode, core: CoreStart): void {
    const { disk, pending } = replayed;
    const parts = pending.splice(0).flatMap(partsOf);
    if (this.#hasDurableEvents) return;
    const found = disk.copy();
    let done = matchesStartState(found, core) ? 0 : -1;
    for (const [at, part] of parts.entries()) {
      found.applyWrite(part);
      if (matchesStartState(found, core)) done = at + 1;
    }
    for (const part of parts.slice(0, Math.max(done, 0))) this.#recordDurable(node, replayed, part);
  }

  #recordDurable(node: string, { disk }: ReplayedNode, write: StoreWrite<unknown>): void {
    disk.applyWrite(write);
    this.#invariants?.durable(node, write);
  }

  #crash(node: string): void {
    const replayed = this.#nodes.get(node);
    if (replayed === undefined || replayed.replay === null) return;
    replayed.replay = null;
    this.#invariants?.crashed(node);
    this.#specification?.crashed(node);
  }

  #runningNode(node: string): ReplayedNode & { readonly replay: CoreReplay } {
    const replayed = this.#nodes.get(node);
    if (replayed === undefined || replayed.replay === null) {
      throw new ReplayMismatchError(`${node} has an event while it is not running`);
    }
    return replayed as ReplayedNode & { readonly replay: CoreReplay };
  }

  #step(event: EventOf<'step'>): void {
    const { node, input } = event;
    const replayed = this.#runningNode(node);
    this.#steps++;
    if (input.kind === 'persisted') this.#persisted(node, replayed, input);
    replayed.replay.step(event);
    const { view } = replayed.replay;
    this.#invariants?.stepped(node, input, view);
    this.#specification?.stepped(node, input, view);
  }

  /**
   * Handles a `persisted` input: marks the oldest pending write as durable, and the messages that waited for it as
   * sent.
   */
  #persisted(
    node: string,
    replayed: ReplayedNode,
    { token }: Extract<Input<unknown>, { readonly kind: 'persisted' }>,
  ): void {
    const [write] = replayed.pending;
    if (write?.token !== token) {
      throw new ReplayMismatchError(
        `${node} reports write ${token} as durable, but its oldest pending write is ${write?.token}`,
      );
    }
    replayed.pending.shift();
    if (!this.#hasDurableEvents) this.#recordDurable(node, replayed, write);
    for (const message of write.messages) this.#invariants?.sent(message);
  }

  #drain(event: EventOf<'drain'>): void {
    const { node } = event;
    const replayed = this.#runningNode(node);
    this.#drains++;
    const effects = replayed.replay.drain(event);
    const { view } = replayed.replay;
    this.#invariants?.drained(node, effects, view);
    this.#specification?.drained(node, effects, view);
    for (const effect of effects) this.#recordEffect(replayed, effect);
  }

  #recordEffect(replayed: ReplayedNode, effect: Effect<unknown>): void {
    if (effect.kind === 'persist') replayed.pending.push(effect);
    if (effect.kind === 'send') this.#invariants?.sent(effect.message);
  }

  #halt({ node, input }: EventOf<'halt'>): void {
    const replayed = this.#nodes.get(node);
    // A node that cannot read its disk halts before its core starts.
    if (input === null || replayed === undefined || replayed.replay === null) return;
    replayed.replay.halt(input);
  }
}

/** Whether the disk's content equals the data with which a core starts. */
function matchesStartState(disk: DurableLog, { hardState, snapshot, entries }: CoreStart): boolean {
  const last = (entries.at(-1) ?? snapshot ?? { index: 0, term: 0 }) as Pick<
    NonNullable<CoreStart['snapshot']>,
    'index' | 'term'
  >;
  const lastIndex = Math.max(last.index, snapshot?.index ?? 0);
  return (
    disk.currentTerm === hardState.currentTerm &&
    disk.votedFor === hardState.votedFor &&
    disk.lastIndex === lastIndex &&
    (last.index < lastIndex || disk.holds(last.index, last.term))
  );
}
