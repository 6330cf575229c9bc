/**
 * Merges several traces of one run by time: that of the test harness, and those of the nodes. The clocks
 * of processes on one machine differ by some hundredths of a millisecond. If that matters, the
 * receipt of a message is placed after the step that sent it.
 */

import { TraceFault } from './decode.ts';
import { roundMs } from './encode.ts';
import type { TraceEvent, TraceHeader, TraceLevel } from './format.ts';
import { fingerprintOf, messageReceived, messagesSent } from './node-messages.ts';
import type { PlacedEvent, PlacedTrace } from './read-trace.ts';

/**
 * The maximum clock skew, in milliseconds. A receive event is held back until the sender's trace is this far ahead. A
 * message that was not sent by then is missing from that trace.
 */
const maxSkewMs = 1000;

/** The number of sent messages to remember. */
const maxRemembered = 200_000;

/** @throws TraceFault when the traces do not belong to one run */
export function mergeTraces(traces: readonly PlacedTrace[]): PlacedTrace {
  const [only, ...more] = traces;
  if (only === undefined) throw new TraceFault('there is no trace to merge');
  if (more.length === 0) return only;
  const headers = traces.map(({ header }) => header);
  const base = baseOf(headers);
  return {
    header: mergedHeader(base, headers),
    events: { [Symbol.iterator]: () => merge(base, traces) },
  };
}

/** Chooses the trace whose clock and description the merged trace uses. */
function baseOf(headers: readonly TraceHeader[]): TraceHeader {
  const whole = headers.filter(({ source }) => source !== 'node');
  if (whole.length > 1) {
    const names = whole.map(({ source }) => source).join(' and ');
    throw new TraceFault(`cannot merge two traces that each cover a whole run: ${names}`);
  }
  if (headers.some(({ startedAtMs }) => startedAtMs === null)) {
    throw new TraceFault('a trace on virtual time cannot be merged with another');
  }
  return whole[0] ?? headers.reduce((a, b) => (startOf(a) <= startOf(b) ? a : b));
}

function startOf({ startedAtMs }: TraceHeader): number {
  return startedAtMs ?? 0;
}

function mergedHeader(base: TraceHeader, headers: readonly TraceHeader[]): TraceHeader {
  const nodes = new Set([base, ...headers].flatMap((header) => header.nodes));
  const traced = headers.flatMap(tracedNodes);
  const about = base.source === 'node' ? { ...base.about, node: traced.join(' ') } : base.about;
  return { ...base, level: levelOf(base, headers), nodes: [...nodes], about };
}

/** The nodes that have written this trace about themselves. */
function tracedNodes({ source, about }: TraceHeader): readonly string[] {
  return source === 'node' ? (about['node'] ?? '').split(' ') : [];
}

/** Whether a trace covers all nodes. One that was written by nodes may cover only some. */
export function coversAllNodes(header: TraceHeader): boolean {
  const traced = tracedNodes(header);
  return header.source !== 'node' || header.nodes.every((node) => traced.includes(node));
}

function levelOf(base: TraceHeader, headers: readonly TraceHeader[]): TraceLevel {
  const nodeHeaders = headers.filter(({ source }) => source === 'node');
  if (nodeHeaders.length === 0) return base.level;
  return nodeHeaders.every(({ level }) => level === 'full') ? 'full' : 'roles';
}

/** A trace that is being read, with its next event on the common clock. */
interface Head {
  readonly events: Iterator<PlacedEvent>;
  readonly shiftMs: number;
  /** The node that wrote the trace. */
  readonly nodes: readonly string[];
  next: PlacedEvent | null;
  timeMs: number;
}

function* merge(
  base: TraceHeader,
  traces: readonly PlacedTrace[],
): Generator<PlacedEvent, void, undefined> {
  const heads = traces.map(({ header, events }): Head => {
    const iterator = events[Symbol.iterator]();
    const shiftMs = startOf(header) - startOf(base);
    return { events: iterator, shiftMs, nodes: tracedNodes(header), next: null, timeMs: 0 };
  });
  const sent = new SentMessages();
  let lastMs = Number.NEGATIVE_INFINITY;
  try {
    for (const head of heads) advance(head);
    for (;;) {
      const head = choose(heads, sent);
      if (head === null || head.next === null) return;
      const { next } = head;
      lastMs = Math.max(lastMs, head.timeMs);
      sent.note(next.event);
      yield { place: next.place, event: { ...next.event, timeMs: roundMs(lastMs) } };
      advance(head);
    }
  } finally {
    for (const { events } of heads) events.return?.();
  }
}

function advance(head: Head): void {
  const { done, value } = head.events.next();
  head.next = done === true ? null : value;
  if (head.next !== null) head.timeMs = head.next.event.timeMs + head.shiftMs;
}

/** The earliest event that waits for no sender, or the earliest if all wait. Null at the end. */
function choose(heads: readonly Head[], sent: SentMessages): Head | null {
  const waiting = heads.filter(({ next }) => next !== null).sort((a, b) => a.timeMs - b.timeMs);
  return waiting.find((head) => !waitsForSender(head, heads, sent)) ?? waiting[0] ?? null;
}

function waitsForSender(
  { next, timeMs, nodes }: Head,
  heads: readonly Head[],
  sent: SentMessages,
): boolean {
  const message = next === null ? null : messageReceived(next.event);
  if (message === null || nodes.includes(message.from)) return false;
  const sender = heads.find((head) => head.nodes.includes(message.from));
  if (sender === undefined || sender.next === null) return false;
  return sender.timeMs <= timeMs + maxSkewMs && !sent.has(message);
}

/** The recently sent messages. A message may arrive twice, or never. */
class SentMessages {
  readonly #fingerprints = new Set<string>();

  note(event: TraceEvent): void {
    for (const message of messagesSent(event)) this.#fingerprints.add(fingerprintOf(message));
    for (const oldest of this.#fingerprints) {
      if (this.#fingerprints.size <= maxRemembered) break;
      this.#fingerprints.delete(oldest);
    }
  }

  has(message: Parameters<typeof fingerprintOf>[0]): boolean {
    return this.#fingerprints.has(fingerprintOf(message));
  }
}
