/** Turns a run into trace events, in the format of src/observe/trace. */

import type { Body } from '../../../maelstrom/message.ts';
import { coreStartOf } from '../../../observe/trace/core-start.ts';
import {
  type FaultTraceEvent,
  type Happening,
  type TraceEvent,
  type TraceHeader,
  traceFormat,
  traceVersion,
} from '../../../observe/trace/format.ts';
import { summaryOf } from '../../../observe/trace/summary.ts';
import type { Input, RaftView } from '../../../raft/index.ts';
import type { Beginning, Clock } from '../../../replica/index.ts';
import type { AnyBody, Envelope, NetworkEvent } from '../../model/network/maelstrom-network.ts';
import { ClientTrace } from '../../model/workload/client-trace.ts';
import type { CompletionBase } from '../../model/workload/workload.ts';
import { withDecodedParts } from './bundles.ts';
import type { FaultEvent } from './fault-injector.ts';
import { nodesOf, type Plan } from './plan.ts';
import { describePlan } from './plan-changes.ts';

export type { StateSummary, TraceEvent } from '../../../observe/trace/format.ts';

/** Called for each event in the order of time. The event must not be changed. */
export type OnEvent = (event: TraceEvent) => void;

export function simulationHeader(plan: Plan): TraceHeader {
  return {
    format: traceFormat,
    version: traceVersion,
    source: 'simulation',
    level: 'full',
    nodes: nodesOf(plan),
    startedAtMs: null,
    about: { seed: String(plan.seed), command: describePlan(plan) },
  };
}

/** Sends the events of a run to its listener. */
export class RunTrace {
  readonly #onEvent: OnEvent;
  readonly #clock: Clock;
  readonly #nodes: readonly string[];
  readonly #idle = new Set<string>();
  readonly #down = new Set<string>();
  readonly #paused = new Set<string>();
  #isPartitioned = false;

  constructor(onEvent: OnEvent, clock: Clock, nodes: readonly string[]) {
    this.#onEvent = onEvent;
    this.#clock = clock;
    this.#nodes = nodes;
  }

  emit(event: Happening): void {
    this.#onEvent({ timeMs: this.#clock.now(), ...event });
  }

  started(node: string, view: RaftView, { options, headStartTicks }: Beginning): void {
    this.#idle.delete(node);
    const core = coreStartOf(options, headStartTicks);
    this.emit({ kind: 'start', node, state: summaryOf(view), core });
  }

  stepped(node: string, input: Input<unknown>, view: RaftView): void {
    const step = { kind: 'step', node, input, state: summaryOf(view) } as const;
    this.emit(this.#idle.delete(node) ? { ...step, afterIdle: true } : step);
  }

  /** Records that a drain of the core returned no effects. */
  idle(node: string): void {
    this.#idle.add(node);
  }

  message(kind: NetworkEvent, { id, message }: Envelope<AnyBody>): void {
    if (kind !== 'send') return this.emit({ kind, id });
    const { src, dest, body } = message;
    this.emit({ kind, id, from: src, to: dest, body: withDecodedParts(body as Body) });
  }

  clients<Operation, Completion extends CompletionBase>(
    concurrency: number,
  ): ClientTrace<Operation, Completion> {
    const emit = (event: Happening): void => this.emit(event);
    return new ClientTrace<Operation, Completion>({ nodes: this.#nodes, concurrency, emit });
  }

  broken(rule: string, node: string, detail: string): void {
    this.emit({ kind: 'broken', rule, node: node === '' ? null : node, detail });
  }

  /** A node has crashed, possibly some time after the fault was injected. */
  crash(node: string): void {
    this.emit({ kind: 'crash', node });
    if (this.#paused.delete(node)) this.#fault('pause', 'end', [node]);
    this.#down.add(node);
    this.#fault('kill', 'begin', [node]);
  }

  fault({ fault, nodes, text, isolated = [] }: FaultEvent): void {
    switch (fault) {
      case 'crash':
      case 'crashAll':
        return;
      case 'restart':
        for (const node of nodes) if (this.#down.delete(node)) this.#fault('kill', 'end', [node]);
        return;
      case 'partition':
        this.#heal();
        this.#isPartitioned = true;
        return this.emit({ kind: 'fault', fault, phase: 'begin', nodes, isolated, text });
      case 'heal':
        return this.#heal();
      case 'pause':
        for (const node of nodes) this.#paused.add(node);
        return this.#fault('pause', 'begin', nodes);
      case 'resume':
        for (const node of nodes) this.#paused.delete(node);
        return this.#fault('pause', 'end', nodes);
      case 'overload':
      case 'relief':
        return this.#fault('overload', fault === 'overload' ? 'begin' : 'end', nodes, text);
      default:
        return this.#fault(fault, 'moment', nodes, text);
    }
  }

  /** Records the end of all active pauses and partitions, when the fault phase ends. */
  faultsEnd(): void {
    this.#heal();
    for (const node of this.#paused) this.#fault('pause', 'end', [node]);
    this.#paused.clear();
  }

  #heal(): void {
    if (this.#isPartitioned) this.#fault('partition', 'end', this.#nodes, 'all links work');
    this.#isPartitioned = false;
  }

  #fault(
    fault: string,
    phase: FaultTraceEvent['phase'],
    nodes: readonly string[],
    text: string = nodes.join(' '),
  ): void {
    this.emit({ kind: 'fault', fault, phase, nodes, text });
  }
}
