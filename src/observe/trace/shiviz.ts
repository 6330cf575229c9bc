/**
 * Converts a trace to a log for ShiViz, which draws events in the order of a vector clock. The
 * clock shows on which earlier events each one may depend.
 *
 * The format: a regular expression in the first line, a separator for several runs in the second
 * (empty here), and then two lines for each event: its text, and its host with its clock.
 * (https://bestchai.bitbucket.io/shiviz/)
 */

import type { TraceEvent } from './format.ts';
import { fingerprintOf, messageReceived, messagesSent } from './node-messages.ts';

/** ShiViz's default regular expression for parsing log events. */
export const shivizPattern = '(?<event>.*)\\n(?<host>\\S*) (?<clock>{.*})';

export interface ShivizOptions {
  /** Whether the trace has network events. If not, messages are extracted from the Raft core's inputs and effects. */
  readonly hasNetwork: boolean;
  /** Describes an event. Only the first line is used. */
  readonly describe: (event: TraceEvent) => string;
}

type Clock = { readonly [host: string]: number };

/** How many sent messages are remembered. The receipt of an older message is drawn without an edge from its send. */
const maxRemembered = 200_000;

/** How many sends of an identical message are remembered. */
const maxIdentical = 100;

/** Converts trace events to the lines of a ShiViz log, without line terminators. */
export function* shivizLines(
  events: Iterable<TraceEvent>,
  options: ShivizOptions,
): Generator<string, void, undefined> {
  const clocks = new VectorClocks();
  const { hasNetwork, describe } = options;
  yield shivizPattern;
  yield '';
  for (const event of events) {
    const clocked = hasNetwork ? fromNetworkEvent(event, clocks) : fromCoreEvent(event, clocks);
    if (clocked === null) continue;
    const { host, clock } = clocked;
    const time = `${event.timeMs.toFixed(3)} ms`;
    yield `${time} ${describe(event).split('\n')[0]}`;
    yield `${hostName(host)} ${JSON.stringify(clock)}`;
  }
}

interface ClockedEvent {
  readonly host: string;
  readonly clock: Clock;
}

function fromNetworkEvent(event: TraceEvent, clocks: VectorClocks): ClockedEvent | null {
  switch (event.kind) {
    case 'send':
      clocks.receivers.set(event.id, event.to);
      return clocks.send(event.from, [String(event.id)]);
    case 'receive': {
      const host = clocks.receivers.get(event.id);
      return host === undefined ? null : clocks.receive(host, String(event.id));
    }
    default:
      return isLocalEvent(event) ? clocks.recordLocal(event.node) : null;
  }
}

function fromCoreEvent(event: TraceEvent, clocks: VectorClocks): ClockedEvent | null {
  const received = messageReceived(event);
  if (event.kind === 'step' && received !== null)
    return clocks.receive(event.node, fingerprintOf(received));
  const sent = messagesSent(event).map(fingerprintOf);
  if (event.kind === 'drain' && sent.length > 0) return clocks.send(event.node, sent);
  return isLocalEvent(event) ? clocks.recordLocal(event.node) : null;
}

type LocalEvent = Extract<TraceEvent, { kind: 'start' | 'role' | 'halt' | 'crash' | 'drain' }>;

/** Whether this is a node-local event that the diagram shows: a start, a halt, a crash or a role change. */
function isLocalEvent(event: TraceEvent): event is LocalEvent {
  switch (event.kind) {
    case 'start':
    case 'role':
    case 'halt':
    case 'crash':
      return true;
    case 'drain':
      return event.effects.some(({ kind }) => kind === 'roleChange');
    default:
      return false;
  }
}

class VectorClocks {
  /** The receiver of each in-flight message, by message ID. */
  readonly receivers = new Map<number, string>();
  readonly #clocks = new Map<string, Clock>();
  /**
   * The sender's vector clock at each send of a message. If identical messages were sent, a receipt is matched to the
   * oldest unmatched send. That copy may in fact have been lost, but the causal edge is still valid, because the
   * earlier send happened before the later one.
   */
  readonly #sent = new Map<string, Clock[]>();

  recordLocal(host: string): ClockedEvent {
    return { host, clock: this.#advance(host, {}) };
  }

  send(host: string, messages: readonly string[]): ClockedEvent {
    const clock = this.#advance(host, {});
    for (const message of messages) remember(this.#sent, message, clock);
    for (const oldest of this.receivers.keys()) {
      if (this.receivers.size <= maxRemembered) break;
      this.receivers.delete(oldest);
    }
    return { host, clock };
  }

  receive(host: string, message: string): ClockedEvent {
    const sendClocks = this.#sent.get(message) ?? [];
    // Never remove the last send of a message, because a duplicate of it may still arrive.
    const senderClock = sendClocks.length > 1 ? sendClocks.shift() : sendClocks[0];
    return { host, clock: this.#advance(host, senderClock ?? {}) };
  }

  /** Merges the vector clock `senderClock` into the host's clock, and increments the host's own component. */
  #advance(host: string, senderClock: Clock): Clock {
    const known = this.#clocks.get(host) ?? {};
    const name = hostName(host);
    const clock: { [host: string]: number } = { ...known };
    for (const [other, count] of Object.entries(senderClock)) {
      clock[other] = Math.max(clock[other] ?? 0, count);
    }
    clock[name] = (known[name] ?? 0) + 1;
    this.#clocks.set(host, clock);
    return clock;
  }
}

function remember(sent: Map<string, Clock[]>, message: string, clock: Clock): void {
  const sendClocks = sent.get(message) ?? [];
  sent.delete(message);
  sent.set(message, [...sendClocks.slice(-maxIdentical), clock]);
  for (const oldest of sent.keys()) {
    if (sent.size <= maxRemembered) return;
    sent.delete(oldest);
  }
}

/** Replaces whitespace in a host name, because ShiViz's pattern ends the name at the first space. */
function hostName(host: string): string {
  return host.replaceAll(/\s/g, '_');
}
