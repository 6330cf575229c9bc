/**
 * Writes a run's `trace.jsonl`: every message with its delivery or loss, the client operations, and the faults. Times
 * are relative to the first client request. Earlier events are buffered until then, and have negative times.
 */

import type { Body } from '../../../maelstrom/message.ts';
import { encodeHeader, jsonOf, roundMs } from '../../../observe/trace/encode.ts';
import {
  type Happening,
  type TraceEvent,
  type TraceHeader,
  traceFormat,
  traceVersion,
} from '../../../observe/trace/format.ts';
import { describeGrudge, type FaultEvent } from '../../model/faults/nemesis.ts';
import type { MessageCounts } from '../../model/history/statistics.ts';
import type { Envelope, NetworkEvent } from '../../model/network/maelstrom-network.ts';
import { isolatedNodes } from '../../model/network/reachability.ts';
import { ClientTrace } from '../../model/workload/client-trace.ts';
import type { CompletionBase } from '../../model/workload/workload.ts';
import { textOf } from './envelope-text.ts';
import type { JsonLinesFile } from './run-directory.ts';

export interface HarnessTraceOptions {
  readonly file: JsonLinesFile;
  readonly nodes: readonly string[];
  /** The run's settings, to record in the trace header. */
  readonly about: TraceHeader['about'];
  /** Returns the milliseconds since this process started. */
  readonly nowMs: () => number;
  readonly isClient: (name: string) => boolean;
  /** Called with each trace event as it is written, parsed back from its JSON line. */
  readonly onEvent?: ((event: TraceEvent) => void) | undefined;
}

/** An event that is buffered until the first client request defines time zero. */
interface BufferedEvent {
  readonly nowMs: number;
  readonly members: string;
}

export class HarnessTrace {
  readonly #options: HarnessTraceOptions;
  readonly #counts = { servers: 0, clients: 0, lost: 0, overflowed: 0 };
  #buffered: BufferedEvent[] = [];
  #originMs: number | null = null;

  constructor(options: HarnessTraceOptions) {
    this.#options = options;
  }

  get counts(): MessageCounts {
    return this.#counts;
  }

  /** Called when clients begin to send requests; this defines time zero. */
  begin(nowMs: number): void {
    const { file, nodes, about } = this.#options;
    this.#originMs = nowMs;
    const startedAtMs = performance.timeOrigin + nowMs;
    const format = { format: traceFormat, version: traceVersion } as const;
    const what = { source: 'bench', level: 'roles', nodes, startedAtMs, about } as const;
    file.push(encodeHeader({ ...format, ...what }));
    for (const early of this.#buffered) this.#write(early.nowMs - nowMs, early.members);
    this.#buffered = [];
  }

  /** Resolves when all events so far have been written to the file. */
  async close(): Promise<void> {
    if (this.#originMs === null) this.begin(this.#options.nowMs());
    await this.#options.file.close();
  }

  message(event: NetworkEvent, envelope: Envelope<Body>): void {
    this.#count(event, envelope);
    this.#put(serializeNetworkEvent(event, envelope));
  }

  #count(event: NetworkEvent, { message: { src, dest } }: Envelope<Body>): void {
    const { isClient } = this.#options;
    if (event === 'send') this.#counts[isClient(src) || isClient(dest) ? 'clients' : 'servers']++;
    if (event === 'lose') this.#counts.lost++;
  }

  /** Counts a message that is dropped because a paused node's queue is full. */
  countOverflow(): void {
    this.#counts.overflowed++;
  }

  clients<Operation, Completion extends CompletionBase>(
    concurrency: number,
  ): ClientTrace<Operation, Completion> {
    const { nodes } = this.#options;
    return new ClientTrace({ nodes, concurrency, emit: (event) => this.#emit(event) });
  }

  fault(event: FaultEvent): void {
    const traced = tracedFault(event, this.#options.nodes);
    if (traced !== null) this.#emit(traced);
  }

  latency(meanMs: number): void {
    this.#emit({
      kind: 'fault',
      fault: 'latency',
      phase: 'moment',
      nodes: [],
      text: `${meanMs} ms`,
    });
  }

  #emit(event: Happening): void {
    this.#put(serializeEvent(event));
  }

  /** Timestamps and writes an event. `members` is the event's JSON without the opening brace and the time field. */
  #put(members: string): void {
    const nowMs = this.#options.nowMs();
    if (this.#originMs === null) this.#buffered.push({ nowMs, members });
    else this.#write(nowMs - this.#originMs, members);
  }

  #write(timeMs: number, members: string): void {
    const line = `{"timeMs":${roundMs(timeMs)},${members}`;
    this.#options.file.push(line);
    this.#options.onEvent?.(JSON.parse(line));
  }
}

/**
 * Serializes an event to JSON, without the opening brace. The frequent `invoke` and `complete` events have a fast path.
 */
function serializeEvent(event: Happening): string {
  switch (event.kind) {
    case 'invoke': {
      const { operation, f, key, value } = event;
      const names = `"client":${JSON.stringify(event.client)},"node":${JSON.stringify(event.node)}`;
      const what = `"f":${JSON.stringify(f)},"key":${shortJson(key)},"value":${shortJson(value)}`;
      const phase = event.final === true ? ',"final":true' : '';
      return `"kind":"invoke","operation":${operation},${names},${what}${phase}}`;
    }
    case 'complete': {
      const { operation, type, value, error } = event;
      const what = `"type":"${type}","value":${shortJson(value)},"error":${shortJson(error)}`;
      return `"kind":"complete","operation":${operation},${what}}`;
    }
    default:
      return jsonOf(event).slice(1);
  }
}

/** Serializes a value, with a fast path for numbers and arrays of numbers. */
function shortJson(value: unknown): string {
  if (typeof value === 'number' || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map(shortJson).join(',')}]`;
  return JSON.stringify(value);
}

/** Serializes a network event, reusing the already serialized message body. */
function serializeNetworkEvent(kind: NetworkEvent, envelope: Envelope<Body>): string {
  const { id, message } = envelope;
  if (kind !== 'send') return `"kind":"${kind}","id":${id}}`;
  const text = textOf(envelope);
  // Quotes inside node names are escaped, so the first `"body":` in the message is the real body field.
  const body = decodeBundleParts(text.slice(text.indexOf('"body":')));
  const names = `"from":${JSON.stringify(message.src)},"to":${JSON.stringify(message.dest)}`;
  return `"kind":"send","id":${id},${names},${body}`;
}

/** Matches the beginning of a bundle, which may be relayed, up to its `parts`. */
const bundlePattern = /^"body":(\{"type":"relay",[^{]*"message":)?\{"type":"bundle","parts":(?=")/;

/**
 * A `bundle` message holds several messages encoded in one string. Decodes that string, so that the trace contains
 * plain JSON.
 */
function decodeBundleParts(body: string): string {
  const [start, relay] = bundlePattern.exec(body) ?? [];
  if (start === undefined) return body;
  const closing = relay === undefined ? '}}' : '}}}';
  try {
    const parts: string = JSON.parse(body.slice(start.length, -closing.length));
    JSON.parse(parts);
    return start + parts + closing;
  } catch {
    return body; // another node program may use the `bundle` type for a different format
  }
}

/** Converts a fault to a trace event. Returns null if it affected no node. */
function tracedFault(
  event: FaultEvent,
  all: readonly string[],
): Extract<Happening, { kind: 'fault' }> | null {
  switch (event.f) {
    case 'start-partition': {
      const nodes = all.filter((node) => (event.grudge.get(node)?.size ?? 0) > 0);
      const text = `${describeGrudge(event.grudge, all)} (${event.shape})`;
      const isolated = isolatedNodes(event.grudge, all);
      return { kind: 'fault', fault: 'partition', phase: 'begin', nodes, isolated, text };
    }
    case 'stop-partition':
      return {
        kind: 'fault',
        fault: 'partition',
        phase: 'end',
        nodes: all,
        text: 'all links work',
      };
    case 'kill':
    case 'pause': {
      const { f: fault, nodes, target } = event;
      const text = `${nodes.join(' ')} (${target})`;
      return nodes.length === 0 ? null : { kind: 'fault', fault, phase: 'begin', nodes, text };
    }
    case 'start':
    case 'resume': {
      const { nodes } = event;
      const fault = event.f === 'start' ? 'kill' : 'pause';
      // `nodes` is empty if all paused nodes were killed in the meantime. The pause still needs an end event.
      const text = nodes.join(' ');
      return { kind: 'fault', fault, phase: 'end', nodes, text };
    }
    case 'restarted': {
      const { node, tookMs } = event;
      const text = `${node} answers again after ${Math.round(tookMs)} ms`;
      return { kind: 'fault', fault: 'restarted', phase: 'moment', nodes: [node], text };
    }
    case 'silenced': {
      const { f: fault, node, why: text } = event;
      return { kind: 'fault', fault, phase: 'moment', nodes: [node], text };
    }
  }
}
