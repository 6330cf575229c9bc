/**
 * Collects the data of the space-time diagram from a trace: arrows, states of nodes, operations,
 * faults. It reads the events once, and stores only what the page shows.
 */

import type { TraceEvent, TraceHeader } from '../../../observe/trace/format.ts';
import { type Arrow, NetworkArrows } from './diagram/arrows.ts';
import { BodyEncoder } from './diagram/bodies.ts';
import { encodeColumn } from './diagram/columns.ts';
import { ContentArrows } from './diagram/content-arrows.ts';
import {
  type DiagramData,
  type FaultBand,
  fates,
  type MessageColumns,
  noNode,
  type Shape,
} from './diagram/format.ts';
import { NodeStates } from './diagram/nodes.ts';
import { encodeOperations, type Operation, Operations } from './diagram/operations.ts';
import { type Priority, RetentionBuffer } from './diagram/retention-buffer.ts';
import { ValueTable } from './diagram/values.ts';
import { type FaultSpan, FaultSpans } from './fault-spans.ts';

export interface DiagramLimits {
  readonly messages: number;
  readonly operations: number;
}

const diagramLimits: DiagramLimits = { messages: 300_000, operations: 100_000 };

/** Timestamps are clamped to this magnitude, about nine years. */
const maxUs = 2 ** 48;

const maxFaults = 20_000;

/** The maximum number of nodes that get a lane in the diagram. More lanes would be unreadable. */
const maxLanes = 100;

/** The maximum number of extra lanes for Maelstrom services. The trace header lists only nodes, not services. */
const maxExtraLanes = 8;

export function diagramData(
  header: TraceHeader,
  events: Iterable<TraceEvent>,
  limits: DiagramLimits = diagramLimits,
): DiagramData {
  const builder = new DiagramBuilder(header, limits);
  for (const event of events) builder.add(event);
  return builder.finish();
}

class DiagramBuilder {
  readonly #header: TraceHeader;
  readonly #lanes = new Map<string, number>();
  readonly #laneLimit: number;
  /** The names of clients. An endpoint that is not a node counts as a client if it first appears as a sender. */
  readonly #clients = new Set<string>();
  readonly #arrows: RetentionBuffer<Arrow>;
  readonly #operationBuffer: RetentionBuffer<Operation>;
  readonly #network: NetworkArrows;
  /** Derives message arrows from the nodes' own traces. Set to null if the trace turns out to have network events. */
  #content: ContentArrows | null;
  #contentArrows: RetentionBuffer<Arrow> | null;
  readonly #nodes: NodeStates;
  readonly #operations: Operations;
  readonly #faults = new FaultSpans();
  /** The time of the earliest event. It is negative if nodes started before the clients, which start at time 0. */
  #startUs = 0;
  #endUs = 0;

  constructor(header: TraceHeader, limits: DiagramLimits) {
    this.#header = header;
    for (const name of header.nodes.slice(0, maxLanes)) this.#lanes.set(name, this.#lanes.size);
    this.#laneLimit = this.#lanes.size + maxExtraLanes;
    const laneOf = (name: string): number | null => this.#laneOf(name);
    this.#arrows = new RetentionBuffer(limits.messages);
    this.#contentArrows = new RetentionBuffer(limits.messages);
    this.#operationBuffer = new RetentionBuffer(limits.operations);
    this.#network = new NetworkArrows(this.#arrows, laneOf);
    this.#content = new ContentArrows(this.#contentArrows, laneOf);
    this.#nodes = new NodeStates(this.#laneLimit);
    this.#operations = new Operations(this.#operationBuffer);
  }

  #laneOf(name: string): number | null {
    return this.#lanes.get(name) ?? null;
  }

  /** Classifies unknown endpoints: a sender is a client and gets no lane; a receiver is a service and gets one. */
  #classifyEndpoints(from: string, to: string): void {
    const isFull = this.#lanes.size >= this.#laneLimit;
    if (!this.#lanes.has(from)) this.#clients.add(from);
    if (this.#lanes.has(to) || this.#clients.has(to) || isFull) return;
    this.#lanes.set(to, this.#lanes.size);
  }

  add(event: TraceEvent): void {
    const atUs = Math.max(-maxUs, Math.min(maxUs, Math.round(event.timeMs * 1000)));
    this.#startUs = Math.min(this.#startUs, atUs);
    this.#endUs = Math.max(this.#endUs, atUs);
    switch (event.kind) {
      case 'send':
        this.#content = null;
        this.#contentArrows = null;
        this.#classifyEndpoints(event.from, event.to);
        this.#network.send(atUs, event.id, event.from, event.to, event.body);
        return;
      case 'receive':
      case 'lose':
        this.#network.end(atUs, event.id, event.kind === 'lose');
        return;
      case 'invoke':
        this.#operations.invoke(atUs, this.#laneOf(event.node) ?? 0, event);
        return;
      case 'complete':
        this.#operations.complete(atUs, event);
        return;
      case 'fault':
        this.#addFault(atUs, event);
        return;
      case 'broken':
        this.#mark(atUs, 2);
        this.#nodes.mark(
          atUs,
          this.#laneOf(event.node ?? '') ?? noNode,
          'broken',
          describeViolation(event),
        );
        return;
      default:
        this.#addNodeEvent(atUs, this.#laneOf(event.node), event);
    }
  }

  #addFault(atUs: number, event: Extract<TraceEvent, { readonly kind: 'fault' }>): void {
    this.#mark(atUs, 1);
    this.#faults.record(atUs, event);
    // A killed process cannot trace its crash, and not every program traces its restart, so derive both events from the
    // kill fault. Simulated nodes need no such help, because they trace both events.
    if (event.fault !== 'kill' || this.#header.source === 'simulation') return;
    for (const name of event.nodes) {
      const lane = this.#laneOf(name);
      if (lane === null) continue;
      if (event.phase === 'end') this.#nodes.restarted(atUs, lane);
      else this.#nodes.down(atUs, lane, 'killed');
    }
  }

  #addNodeEvent(
    atUs: number,
    lane: number | null,
    event: Exclude<Extract<TraceEvent, { readonly node: string }>, { readonly kind: 'invoke' }>,
  ): void {
    if (lane === null) return;
    switch (event.kind) {
      case 'start':
        this.#nodes.start(atUs, lane, event.state);
        this.#nodes.mark(atUs, lane, 'start', `started in term ${event.state.term}`);
        return;
      case 'step':
        this.#nodes.step(atUs, lane, event.state);
        if (event.input.kind === 'receive') this.#content?.receive(atUs, event.input.message);
        if (event.input.kind === 'persisted') {
          this.#content?.persisted(atUs, event.node, event.input.token);
        }
        return;
      case 'drain':
        for (const effect of event.effects) {
          if (effect.kind !== 'roleChange' || typeof effect.role !== 'string') continue;
          this.#mark(atUs, 1);
          this.#nodes.roleChange(atUs, lane, effect);
        }
        this.#content?.drain(atUs, event.node, event.effects);
        return;
      case 'role':
        this.#mark(atUs, 1);
        this.#nodes.role(atUs, lane, event.role, event.term, event.leader, event.reason);
        return;
      case 'snapshot':
        this.#nodes.mark(atUs, lane, 'snapshot', `up to ${event.index}, ${event.bytes} bytes`);
        return;
      case 'halt':
        this.#stop(atUs, lane, event.node, 'halt', event.reason);
        return;
      case 'crash':
        this.#stop(atUs, lane, event.node, 'crash', 'crashed');
        return;
    }
  }

  #stop(atUs: number, lane: number, node: string, kind: 'halt' | 'crash', text: string): void {
    this.#mark(atUs, kind === 'halt' ? 2 : 1);
    this.#nodes.mark(atUs, lane, kind, text);
    this.#nodes.down(atUs, lane, text);
    this.#content?.stopped(node);
  }

  #mark(atUs: number, priority: Priority): void {
    this.#arrows.mark(atUs, priority);
    this.#contentArrows?.mark(atUs, priority);
    this.#operationBuffer.mark(atUs, priority);
  }

  finish(): DiagramData {
    const values = new ValueTable();
    const arrows = (this.#contentArrows ?? this.#arrows).finish();
    const operations = this.#operationBuffer.finish();
    const endUs = this.#endUs;
    const { about, source } = this.#header;
    const laneCount = this.#lanes.size;
    return {
      source,
      about: Object.entries(about).map(([name, value]) => [name, String(value)] as const),
      nodes: [...this.#lanes.keys()],
      startUs: this.#startUs,
      endUs,
      ...encodeArrows(arrows.items, values),
      spans: this.#nodes.encodeSpans(values),
      progress: this.#nodes.encodeProgress().slice(0, laneCount),
      marks: this.#nodes.encodeMarks(values),
      operations: encodeOperations(operations.items, endUs, values),
      faults: this.#faults.all.slice(0, maxFaults).map((it) => this.#bandOf(it, endUs)),
      leftOut: {
        messages: arrows.dropped,
        spans: arrows.spans,
        operations: operations.dropped,
        spansOfNodes: this.#nodes.droppedSpans,
        marks: this.#nodes.droppedMarks,
        faults: Math.max(0, this.#faults.all.length - maxFaults),
        nodes: Math.max(0, this.#header.nodes.length - maxLanes),
        clientMessages: this.#network.clientMessages,
        progressUs: this.#nodes.progressUs,
        contents: values.truncatedCount,
      },
      values: values.list,
    };
  }

  /** Converts a fault to a band in the diagram. A fault with no recorded end extends to the end of the run. */
  #bandOf({ event: { fault, nodes, text }, from, to }: FaultSpan, endUs: number): FaultBand {
    const lanes = nodes.flatMap((name) => this.#laneOf(name) ?? []);
    return { kind: fault, fromUs: from, toUs: to ?? endUs, nodes: lanes, text };
  }
}

function describeViolation({
  rule,
  detail,
}: {
  readonly rule: string;
  readonly detail: string;
}): string {
  return detail === '' ? rule : `${rule}: ${detail}`;
}

function encodeArrows(
  arrows: readonly Arrow[],
  values: ValueTable,
): { readonly messages: MessageColumns; readonly shapes: readonly Shape[] } {
  const bodies = new BodyEncoder(values);
  const sorted = [...arrows].sort((a, b) => a.sentUs - b.sentUs || a.packet - b.packet);
  const contents = sorted.map(({ body }) => bodies.add(body));
  const column = (of: (arrow: Arrow) => number) => encodeColumn(sorted.map(of));
  return {
    messages: {
      count: sorted.length,
      sentUs: column(({ sentUs }) => sentUs),
      durationUs: column((arrow) => Math.max(0, (arrow.endUs ?? arrow.sentUs) - arrow.sentUs)),
      fate: column(({ fate }) => fates.indexOf(fate)),
      from: column(({ from }) => from),
      to: column(({ to }) => to),
      packet: column(({ packet }) => packet),
      shape: encodeColumn(contents.map(({ shape }) => shape)),
      origin: column(({ origin }) => (origin === null ? 0 : origin + 1)),
    },
    shapes: bodies.encode(contents),
  };
}
