/**
 * Merges the test harness's trace and the nodes' traces of one run into a single timeline. The clocks of processes on
 * one host differ by tens of microseconds, so where timestamps would show a message arriving before it was sent, the
 * receive event is moved after the send.
 */

import { TraceError } from './decode.ts';
import { roundMs } from './encode.ts';
import type { TraceEvent, TraceHeader, TraceLevel } from './format.ts';
import { fingerprintOf, messageReceived, messagesSent } from './node-messages.ts';
import type { LocatedEvent, LocatedTrace } from './read-trace.ts';

/**
 * The maximum assumed clock skew, in milliseconds. The merge delays a receive event until it finds the matching send
 * event. If the sender's trace has none within this time after the receive, the send is assumed to be unrecorded.
 */
const maxSkewMs = 1000;

/** The maximum number of sent messages that are remembered for matching with their receive events. */
const maxRemembered = 200_000;

/** @throws TraceError when the traces do not belong to one run */
export function mergeTraces(traces: readonly LocatedTrace[]): LocatedTrace {
  const [only, ...more] = traces;
  if (only === undefined) throw new TraceError('no traces to merge');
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
  const wholeRunHeaders = headers.filter(({ source }) => source !== 'node');
  if (wholeRunHeaders.length > 1) {
    const names = wholeRunHeaders.map(({ source }) => source).join(' and ');
    throw new TraceError(`cannot merge two traces that each cover a whole run: ${names}`);
  }
  if (headers.some(({ startedAtMs }) => startedAtMs === null)) {
    throw new TraceError('cannot merge a trace that uses virtual time with another trace');
  }
  return wholeRunHeaders[0] ?? headers.reduce((a, b) => (startOf(a) <= startOf(b) ? a : b));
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

/** The IDs of the nodes that recorded this trace. Empty for a trace from the test harness or a simulation. */
function tracedNodes({ source, about }: TraceHeader): readonly string[] {
  return source === 'node' ? (about['node'] ?? '').split(' ') : [];
}

/** Whether a trace covers every node in the cluster. A trace recorded by the nodes themselves may cover only some. */
export function coversAllNodes(header: TraceHeader): boolean {
  const traced = tracedNodes(header);
  return header.source !== 'node' || header.nodes.every((node) => traced.includes(node));
}

function levelOf(base: TraceHeader, headers: readonly TraceHeader[]): TraceLevel {
  const nodeHeaders = headers.filter(({ source }) => source === 'node');
  if (nodeHeaders.length === 0) return base.level;
  return nodeHeaders.every(({ level }) => level === 'full') ? 'full' : 'roles';
}

/** A cursor into one input trace, holding its next event and that event's time on the merged timeline. */
interface TraceCursor {
  readonly events: Iterator<LocatedEvent>;
  readonly shiftMs: number;
  /** The IDs of the nodes that recorded this trace. */
  readonly nodes: readonly string[];
  next: LocatedEvent | null;
  timeMs: number;
}

function* merge(
  base: TraceHeader,
  traces: readonly LocatedTrace[],
): Generator<LocatedEvent, void, undefined> {
  const heads = traces.map(({ header, events }): TraceCursor => {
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
      sent.record(next.event);
      yield { location: next.location, event: { ...next.event, timeMs: roundMs(lastMs) } };
      advance(head);
    }
  } finally {
    for (const { events } of heads) events.return?.();
  }
}

function advance(head: TraceCursor): void {
  const { done, value } = head.events.next();
  head.next = done === true ? null : value;
  if (head.next !== null) head.timeMs = head.next.event.timeMs + head.shiftMs;
}

/**
 * Picks the trace with the earliest next event. If possible, it skips a trace whose next event receives a message for
 * which the send event has not been merged yet. Returns null when all traces are exhausted.
 */
function choose(heads: readonly TraceCursor[], sent: SentMessages): TraceCursor | null {
  const waiting = heads.filter(({ next }) => next !== null).sort((a, b) => a.timeMs - b.timeMs);
  return waiting.find((head) => !waitsForSender(head, heads, sent)) ?? waiting[0] ?? null;
}

function waitsForSender(
  { next, timeMs, nodes }: TraceCursor,
  heads: readonly TraceCursor[],
  sent: SentMessages,
): boolean {
  const message = next === null ? null : messageReceived(next.event);
  if (message === null || nodes.includes(message.from)) return false;
  const sender = heads.find((head) => head.nodes.includes(message.from));
  if (sender === undefined || sender.next === null) return false;
  return sender.timeMs <= timeMs + maxSkewMs && !sent.has(message);
}

/** A bounded set of recently sent messages. Messages stay in it after delivery, because they may arrive twice. */
class SentMessages {
  readonly #fingerprints = new Set<string>();

  record(event: TraceEvent): void {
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
