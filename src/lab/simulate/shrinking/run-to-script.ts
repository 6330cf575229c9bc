/**
 * Converts a simulated run to a scenario script (test/scenarios/README.md) that gives the same inputs to the same
 * cores. The cores have the same random seeds there, so they behave identically.
 *
 * The script omits everything that cores do not see: clients, the contents of commands, forwarding between replicas,
 * and time other than ticks.
 */

import type { StoreWrite } from '../../../persistence/log-store.ts';
import { partsOf } from '../../../persistence/stored-contents.ts';
import type { Effect, Input, Message, PersistEffect } from '../../../raft/index.ts';
import type { Plan } from '../raft/plan.ts';
import type { StateSummary, TraceEvent } from '../raft/trace.ts';
import type { ScenarioViolation } from '../scenario/checker.ts';
import { messageKey } from './message-matching.ts';
import { ScriptWriter } from './script-writer.ts';

export interface ConvertedRun {
  readonly script: readonly string[];
  /** The violation at the last line, or null if the script does not reproduce one. */
  readonly violation: ScenarioViolation | null;
  /** The first divergence of the scenario from the run, or null. */
  readonly divergence: string | null;
}

interface PendingInput {
  readonly input: Input<unknown>;
  readonly timeMs: number;
  /** The index in the list of events. */
  readonly at: number;
}

/** The state that the conversion tracks for each node. */
interface NodeState {
  readonly name: string;
  /** Ticks that had no effect, and are not yet written to the script. */
  ticks: number;
  /** Inputs whose effects have not been drained, and that are not yet written to the script. */
  readonly pendingInputs: PendingInput[];
  isBatching: boolean;
  /** The time of the oldest input whose effects have not been drained. */
  sinceMs: number | null;
  isDiskSlow: boolean;
  /**
   * How many write parts (such as single entries) the node has submitted since it started, and how many are durable.
   */
  partsSubmitted: number;
  partsDurable: number;
  state: StateSummary | null;
  stateMs: number;
}

/** When the effects of pending inputs are drained: after each input, after the last one, later, or never. */
type DrainMode = 'each' | 'together' | 'later' | 'never';

/** With a chunk limit of at least this size, every snapshot fits in one chunk. */
const singleChunkBytes = 100_000;

export function convertToScript(plan: Plan, events: readonly TraceEvent[]): ConvertedRun {
  return new RunConverter(plan, events).convert();
}

class RunConverter {
  readonly #plan: Plan;
  readonly #events: readonly TraceEvent[];
  readonly #writer: ScriptWriter;
  readonly #nodes: readonly NodeState[];
  /** The event indexes of the deliveries whose message arrives again later, because the network duplicated it. */
  readonly #deliveredAgain: ReadonlySet<number>;

  constructor(plan: Plan, events: readonly TraceEvent[]) {
    this.#plan = plan;
    this.#events = events;
    this.#writer = new ScriptWriter(plan);
    this.#nodes = Array.from({ length: plan.nodes }, (_, position) => ({
      name: `n${position + 1}`,
      ticks: 0,
      pendingInputs: [],
      isBatching: false,
      sinceMs: null,
      isDiskSlow: plan.faults.diskMs > 0,
      partsSubmitted: 0,
      partsDurable: 0,
      state: null,
      stateMs: 0,
    }));
    this.#deliveredAgain = findDeliveredAgain(events);
    if (plan.faults.diskMs > 0) this.#writer.write('disk slow');
  }

  convert(): ConvertedRun {
    const writer = this.#writer;
    for (const [at, event] of this.#events.entries()) {
      if (writer.violation !== null) break;
      this.#convertEvent(event, at);
    }
    for (const node of this.#nodes) {
      if (writer.violation !== null) break;
      this.#write(node, 'each');
      this.#writeTicks(node);
      this.#compare(node);
    }
    const { lines, violation, divergence } = writer;
    return { script: lines, violation, divergence };
  }

  #convertEvent(event: TraceEvent, at: number): void {
    const { timeMs } = event;
    switch (event.kind) {
      case 'start':
        return this.#start(this.#node(event.node), event.state);
      case 'step': {
        const node = this.#node(event.node);
        // A drain without effects leaves no event of its own.
        if (event.afterIdle && node.sinceMs !== null) this.#write(node, 'each');
        this.#addInput(node, { input: event.input, timeMs, at });
        node.state = event.state;
        node.stateMs = timeMs;
        return;
      }
      case 'drain':
        return this.#drain(this.#node(event.node), event.effects, timeMs, at);
      case 'durable':
        this.#node(event.node).partsDurable += partsOf(event.write as StoreWrite<unknown>).length;
        return;
      case 'halt': {
        const node = this.#node(event.node);
        const { input } = event;
        if (input !== null) this.#addInput(node, { input, timeMs, at });
        this.#write(node, 'together');
        return;
      }
      case 'crash':
        return this.#crash(this.#node(event.node), timeMs);
      default:
        return;
    }
  }

  #node(name: string): NodeState {
    const node = this.#nodes.find((it) => it.name === name);
    if (node === undefined) throw new Error(`unknown node ${name}`);
    return node;
  }

  #start(node: NodeState, state: StateSummary): void {
    this.#restart(node);
    // A replica in term 0 starts with its election timer partly elapsed, so the script must add those ticks.
    const { min } = this.#plan.settings.electionTimeoutTicks;
    node.ticks = state.term === 0 ? Math.floor((2 * min) / 3) : 0;
    node.partsSubmitted = 0;
    node.partsDurable = 0;
    node.state = state;
    this.#compare(node);
  }

  #restart(node: NodeState): void {
    if (!this.#writer.node(node.name).isUp) this.#writer.write(`restart ${node.name}`);
  }

  #addInput(node: NodeState, pendingInput: PendingInput): void {
    if (!this.#needsScriptLine(node, pendingInput.input)) return;
    // Compare states only once time has advanced, because executing effects may give the core further inputs in the
    // same instant.
    if (node.sinceMs === null && pendingInput.timeMs > node.stateMs) this.#compare(node);
    node.sinceMs ??= pendingInput.timeMs;
    node.pendingInputs.push(pendingInput);
    // Emit a `persisted` input immediately, because the messages that it releases may arrive before the next drain.
    if (pendingInput.input.kind !== 'persisted') return;
    const isAlone =
      node.pendingInputs.length === 1 &&
      !node.isBatching &&
      this.#drainsBeforeNextInput(node.name, pendingInput);
    this.#write(node, isAlone ? 'each' : 'later');
  }

  /** Whether the effects of the node's pending inputs were drained by `nowMs`, if no further input shows it. */
  #isDrainedBy({ sinceMs }: NodeState, nowMs: number): boolean {
    return sinceMs !== null && nowMs > sinceMs + this.#plan.faults.deferMs + 1e-6;
  }

  /** Whether the node drains its effects before it receives another input. */
  #drainsBeforeNextInput(name: string, { at: from, timeMs }: PendingInput): boolean {
    const untilMs = timeMs + this.#plan.faults.deferMs + 1e-6;
    for (let at = from + 1; (this.#events[at]?.timeMs ?? untilMs + 1) <= untilMs; at++) {
      const event = this.#events[at];
      if (event === undefined || !('node' in event) || event.node !== name) continue;
      if (event.kind === 'drain') return true;
      if (event.kind === 'step') return false;
    }
    return true;
  }

  /**
   * Whether the input needs a script line. Disk completions need none if the scenario's disk is in `instant` mode,
   * because that disk reports them automatically.
   */
  #needsScriptLine(node: NodeState, input: Input<unknown>): boolean {
    const { disk } = this.#writer.node(node.name);
    const count = (kind: Input<unknown>['kind']): number =>
      node.pendingInputs.filter((pendingInput) => pendingInput.input.kind === kind).length;
    switch (input.kind) {
      case 'applied':
      case 'storageFailed':
        return false;
      case 'persisted':
        return disk.pending.length > count('persisted');
      case 'snapshotTaken':
      case 'snapshotFailed':
        return disk.saving.length > count('snapshotTaken') + count('snapshotFailed');
      case 'snapshotRead':
      case 'snapshotLost':
        return disk.reading.some(({ peer }) => peer === input.peer);
      default:
        return true;
    }
  }

  #drain(node: NodeState, effects: readonly Effect<unknown>[], timeMs: number, at: number): void {
    for (const effect of effects) {
      if (effect.kind === 'persist') node.partsSubmitted += partsOf(effect).length;
    }
    if (node.pendingInputs.length === 0 && !node.isBatching) return;
    const isSlow =
      (this.#plan.faults.diskMs > 0 && timeMs < this.#plan.faultyMs) ||
      this.#hasPendingDiskWork(node.name, at);
    if (isSlow !== node.isDiskSlow) {
      this.#writer.write(`disk ${node.name} ${isSlow ? 'slow' : 'instant'}`);
      node.isDiskSlow = isSlow;
    }
    if (!effects.some(isElectionWin)) return this.#write(node, 'together');
    // Keep the batch open, because a new leader's first append includes any commands that are proposed in reaction to
    // the election.
    this.#write(node, 'later');
    this.#writer.write(`drain-once ${node.name}`);
  }

  /** If the node takes a snapshot right after this input, writes a `weigh` line with the snapshot's size. */
  #writeSnapshotSize(name: string, { at: from, timeMs }: PendingInput): void {
    if (this.#plan.settings.maxSnapshotChunkBytes >= singleChunkBytes) return;
    const untilMs = timeMs + this.#plan.faults.deferMs + 1e-6;
    for (let at = from; (this.#events[at]?.timeMs ?? untilMs + 1) <= untilMs; at++) {
      const event = this.#events[at];
      if (event?.kind !== 'snapshot' || event.node !== name) continue;
      return this.#writer.write(`weigh ${name} ${event.bytes}`);
    }
  }

  /** Whether the node starts a disk operation at the time of event `from`, and the operation completes only later. */
  #hasPendingDiskWork(name: string, from: number): boolean {
    const pendingWork = new Set<string>();
    const timeMs = this.#events[from]?.timeMs;
    for (let at = from; this.#events[at]?.timeMs === timeMs; at++) {
      const event = this.#events[at];
      if (event === undefined || !('node' in event) || event.node !== name) continue;
      if (event.kind === 'crash') break;
      if (event.kind === 'drain')
        for (const effect of event.effects) addPendingDiskWork(pendingWork, effect);
      if (event.kind === 'step') removeCompletedDiskWork(pendingWork, event.input);
    }
    return pendingWork.size > 0;
  }

  /** Writes the pending inputs to the script. */
  #write(node: NodeState, drainMode: DrainMode): void {
    const writer = this.#writer;
    const open = node.pendingInputs.splice(0);
    if (open[0] !== undefined) this.#writeSnapshotSize(node.name, open[0]);
    if (drainMode !== 'later') node.sinceMs = null;
    const isBatchBegun = drainMode === 'later' || (drainMode !== 'each' && open.length > 1);
    if (isBatchBegun && !node.isBatching) {
      this.#writeTicks(node);
      writer.write(`batch ${node.name}`);
      node.isBatching = true;
    }
    for (const [position, { input, at }] of open.entries()) {
      const isPlainTick = input.kind === 'tick' && !input.lateTicks;
      if (isPlainTick) {
        node.ticks++;
        if (drainMode !== 'together' || position < open.length - 1) continue;
      }
      this.#writeTicks(node);
      if (isPlainTick) continue;
      writer.writeInput(node.name, input, this.#deliveredAgain.has(at));
    }
    if (!node.isBatching || drainMode === 'later') return;
    if (drainMode !== 'never') {
      this.#writeTicks(node);
      writer.write(`drain ${node.name}`);
    }
    node.isBatching = false;
  }

  #writeTicks(node: NodeState): void {
    if (node.ticks === 0 || !this.#writer.node(node.name).isUp) return;
    this.#writer.write(`tick ${node.name} ${node.ticks}`);
    node.ticks = 0;
  }

  #crash(node: NodeState, timeMs: number): void {
    const writer = this.#writer;
    this.#write(node, this.#isDrainedBy(node, timeMs) ? 'each' : 'never');
    this.#restart(node);
    const { name } = node;
    const { pending } = writer.node(name).disk;
    const waiting = (): number => pending.reduce((sum, write) => sum + partsOf(write).length, 0);
    let kept = Math.min(waiting(), waiting() - (node.partsSubmitted - node.partsDurable));
    // Emit `sync` for writes that became durable before the crash, because they may have released waiting messages.
    for (let [write] = pending; write !== undefined && kept > 0; [write] = pending) {
      const parts = partsOf(write).length;
      if (write.messages.length === 0 || parts > kept) break;
      writer.write(`sync ${name} 1`);
      kept -= parts;
    }
    writer.write(`crash ${name}${kept > 0 ? ` keeping ${kept} parts` : ''}`);
    node.ticks = 0;
    node.state = null;
    node.partsSubmitted = 0;
    node.partsDurable = 0;
  }

  /** Records a divergence if the node's state in the scenario differs from its state in the run. */
  #compare({ name, state }: NodeState): void {
    const node = this.#writer.node(name);
    if (state === null || !node.isUp || this.#writer.violation !== null) return;
    const view = node.raft.state;
    const actual = [view.role.kind, view.currentTerm, view.votedFor, view.commitIndex].join(' ');
    const expected = [state.role, state.term, state.votedFor, state.commitIndex].join(' ');
    const last = view.log.baseIndex + view.log.entries.length;
    if (actual === expected && last === state.lastIndex) return;
    this.#writer.recordDivergence(
      `line ${this.#writer.lines.length}: ${name} is ${actual} with last index ${last} in the script, ` +
        `but was ${expected} with last index ${state.lastIndex} in the simulation`,
    );
  }
}

function isElectionWin(effect: Effect<unknown>): boolean {
  return effect.kind === 'roleChange' && effect.role === 'leader';
}

function addPendingDiskWork(pendingWork: Set<string>, effect: Effect<unknown>): void {
  if (effect.kind === 'persist') pendingWork.add(`write ${effect.token}`);
  if (effect.kind === 'takeSnapshot') pendingWork.add(`snapshot ${effect.snapshot.index}`);
  if (effect.kind === 'readSnapshot') pendingWork.add(`part for ${effect.peer}`);
}

function removeCompletedDiskWork(pendingWork: Set<string>, input: Input<unknown>): void {
  if (input.kind === 'persisted') pendingWork.delete(`write ${input.token}`);
  if (input.kind === 'snapshotTaken') pendingWork.delete(`snapshot ${input.index}`);
  if (input.kind === 'snapshotRead') pendingWork.delete(`part for ${input.peer}`);
}

/** Returns the event indexes of the deliveries whose message arrives again later, because the network duplicated it. */
function findDeliveredAgain(events: readonly TraceEvent[]): ReadonlySet<number> {
  const again = new Set<number>();
  const inFlight = new Map<string, number>();
  const delivered = new Map<string, number>();
  for (const [at, event] of events.entries()) {
    for (const message of messagesSentBy(event)) {
      const key = messageKey(message);
      inFlight.set(key, (inFlight.get(key) ?? 0) + 1);
    }
    if (event.kind === 'step' && event.input.kind === 'receive') {
      const key = messageKey(event.input.message);
      const copies = inFlight.get(key) ?? 0;
      const earlier = delivered.get(key);
      if (copies > 0) inFlight.set(key, copies - 1);
      else if (earlier !== undefined) again.add(earlier);
      delivered.set(key, at);
    }
  }
  return again;
}

/** The messages that an event sends: directly in a drain, or when the write that carries them becomes durable. */
function messagesSentBy(event: TraceEvent): readonly Message<unknown>[] {
  if (event.kind === 'durable')
    return (event.write as Partial<PersistEffect<unknown>>).messages ?? [];
  if (event.kind !== 'drain') return [];
  return event.effects.flatMap((effect) => (effect.kind === 'send' ? [effect.message] : []));
}
