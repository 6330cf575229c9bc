/** Formats trace events in the notation of scenarios, one line each. */

import {
  type ClientEvent,
  encodeEvent,
  type NetworkEvent,
  type NodeEvent,
  type StateSummary,
  type TraceEvent,
} from '../../../observe/trace/index.ts';
import type { Effect, Input, Message } from '../../../raft/index.ts';
import { formatMessage } from '../scenario/messages.ts';
import { formatFields } from '../scenario/notation.ts';
import { Requests } from '../scenario/requests.ts';
import { printEffect } from '../scenario/trace.ts';
import { withoutContent } from './message-matching.ts';

/**
 * The lines for an event. Ticks and finished disk writes have none. The effects of a core are
 * indented below its input.
 */
export function linesOf(event: TraceEvent): readonly string[] {
  switch (event.kind) {
    case 'step': {
      const line = inputLine(event.node, event.input);
      return line === null ? [] : [line];
    }
    case 'drain':
      return event.effects
        .filter(({ kind }) => kind !== 'send' && kind !== 'persist')
        .map((effect) => effectLine(event.node, effect));
    case 'durable':
    case 'snapshot':
    case 'send':
    case 'receive':
    case 'lose':
    case 'invoke':
    case 'complete':
      return [];
    default:
      return [plainLine(event)];
  }
}

function effectLine(node: string, effect: Effect<unknown>): string {
  return `  ${printEffect(node, withStringCommands(effect), new Requests())}`;
}

/** Converts commands to strings, because scenarios support only string commands. */
function withStringCommands(effect: Effect<unknown>): Effect<string> {
  if (effect.kind !== 'apply') return effect as Effect<string>;
  const entries = effect.entries.map((entry) =>
    entry.kind === 'command' ? { ...entry, command: JSON.stringify(entry.command) } : entry,
  );
  return { ...effect, entries };
}

function inputLine(node: string, input: Input<unknown>): string | null {
  const isRoutine = input.kind === 'tick' || input.kind === 'applied' || input.kind === 'persisted';
  return isRoutine ? null : fullInputLine(node, input);
}

function fullInputLine(node: string, input: Input<unknown>): string {
  switch (input.kind) {
    case 'receive':
      return `${node} ← ${input.message.from} ${describeMessage(input.message)}`;
    case 'propose':
      return `${node} receives proposal ${JSON.stringify(input.command)} (request ${input.requestId})`;
    default:
      return `${node} ${input.kind} ${formatFields(input, ['kind', 'chunk'])}`.trimEnd();
  }
}

function describeMessage(message: Message<unknown>): string {
  return formatMessage(withoutContent(message));
}

type PlainEvent = Extract<
  TraceEvent,
  { readonly kind: 'start' | 'role' | 'halt' | 'crash' | 'fault' | 'broken' }
>;

function plainLine(event: PlainEvent): string {
  switch (event.kind) {
    case 'start': {
      const { term, votedFor, lastIndex, lastTerm } = event.state;
      const vote = votedFor ?? 'nobody';
      // The state machine starts from the snapshot, not from its initial state.
      const snapshot = event.core?.snapshot ?? null;
      const from = snapshot === null ? '' : ` snapshot=${snapshot.index}@${snapshot.term}`;
      return `${event.node} starts: term=${term} vote=${vote} last=${lastIndex}@${lastTerm}${from}`;
    }
    case 'role': {
      const { node, role, term, leader, reason } = event;
      return role === 'follower' && leader !== null
        ? `${node} follows ${leader} in term ${term} (${reason})`
        : `${node} becomes ${role} in term ${term} (${reason})`;
    }
    case 'halt':
      return `${event.node} stops: ${event.reason.split('\n')[0]}`;
    case 'crash':
      return `${event.node} crashes`;
    case 'fault':
      return `fault: ${event.fault}${event.phase === 'end' ? ' ends' : ''}: ${event.text}`;
    case 'broken': {
      const { rule, node, detail } = event;
      // The detail repeats the node and the rule; remove them.
      const more = detail.replace(`${node}: ${rule}`, '').trim();
      return `BROKEN: ${rule}${node === null ? '' : ` (${node})`}${more === '' ? '' : `: ${more}`}`;
    }
  }
}

/** The maximum number of messages, and of client operations, to remember. */
const maxRemembered = 100_000;

export interface TraceFormatterOptions {
  /** Include ticks, disk reports and everything else that `linesOf` leaves out. */
  readonly isAll: boolean;
  /**
   * Whether the trace contains network events. If not, sent messages are taken from the nodes' `send` effects.
   */
  readonly hasNetwork: boolean;
}

/** Formats a trace in order. Remembers messages and operations, because later events refer to them by ID. */
export class TraceFormatter {
  readonly #options: TraceFormatterOptions;
  readonly #messages = new Map<number, Extract<NetworkEvent, { kind: 'send' }>>();
  readonly #operations = new Map<number, Extract<ClientEvent, { kind: 'invoke' }>>();

  constructor(options: TraceFormatterOptions) {
    this.#options = options;
  }

  /** Returns the lines for an event, or none if the event is filtered out. */
  format(event: TraceEvent): readonly string[] {
    try {
      const lines = this.#format(event);
      return this.#options.isAll ? lines : lines.map(truncateLine);
    } catch {
      // Fall back to the raw encoding for a malformed event.
      return [`${event.kind} ${encodeEvent(event)}`];
    }
  }

  #format(event: TraceEvent): readonly string[] {
    const { isAll, hasNetwork } = this.#options;
    switch (event.kind) {
      case 'send':
        remember(this.#messages, event.id, event);
        return [`${event.from} → ${event.to} ${describeBody(event)}`];
      case 'receive':
        // Most arrivals are left out, because the receiver's step shows them.
        return isAll ? [`#${event.id} arrives: ${this.#message(event.id)}`] : [];
      case 'lose':
        return [`#${event.id} is lost: ${this.#message(event.id)}`];
      case 'invoke': {
        const { client, node, operation } = event;
        remember(this.#operations, operation, event);
        return [`${client} asks ${node}: ${describeRequest(event)} (operation ${operation})`];
      }
      case 'complete': {
        const invoked = this.#operations.get(event.operation);
        const request =
          invoked === undefined
            ? 'unknown client'
            : `${invoked.client} ${describeRequest(invoked)}`;
        const { type, value, error } = event;
        const why = type === 'ok' ? ` → ${formatWord(value)}` : `: ${formatWord(error)}`;
        return [`${request}: ${type}${why} (operation ${event.operation})`];
      }
      case 'step':
        return isAll
          ? [`${fullInputLine(event.node, event.input)}${describeState(event.state)}`]
          : linesOf(event);
      case 'drain': {
        const sent = hasNetwork ? [] : sentLines(event);
        return [...sent, ...(isAll ? writeLines(event) : []), ...linesOf(event)];
      }
      case 'durable':
        return isAll ? [`${event.node} has on disk: ${formatFields(event.write as object)}`] : [];
      case 'snapshot':
        return isAll
          ? [`${event.node} has a snapshot to ${event.index}: ${event.bytes} bytes`]
          : [];
      default:
        return linesOf(event);
    }
  }

  /** The nodes and clients that an event involves. */
  nodesOf(event: TraceEvent): readonly string[] {
    switch (event.kind) {
      case 'send':
        return [event.from, event.to];
      case 'receive':
      case 'lose': {
        const message = this.#messages.get(event.id);
        return message === undefined ? [] : [message.from, message.to];
      }
      case 'fault':
        return event.nodes;
      case 'invoke':
        return [event.client, event.node];
      case 'complete': {
        const invoked = this.#operations.get(event.operation);
        return invoked === undefined ? [] : [invoked.client, invoked.node];
      }
      default:
        return event.node === null ? [] : [event.node];
    }
  }

  #message(id: number): string {
    const message = this.#messages.get(id);
    return message === undefined
      ? 'sent before the trace begins'
      : `${message.from} → ${message.to} ${message.body.type}`;
  }
}

/** Longer lines are truncated for readability. */
const maxLineLength = 300;

function truncateLine(line: string): string {
  return line.length > maxLineLength ? `${line.slice(0, maxLineLength)}…` : line;
}

function remember<T>(known: Map<number, T>, id: number, value: T): void {
  known.set(id, value);
  if (known.size <= maxRemembered) return;
  for (const oldest of known.keys()) {
    known.delete(oldest);
    return;
  }
}

function sentLines({ node, effects }: Extract<NodeEvent, { kind: 'drain' }>): readonly string[] {
  return effects.flatMap((effect) => {
    if (effect.kind === 'send') {
      return [`  ${node} → ${effect.message.to} ${describeMessage(effect.message)}`];
    }
    if (effect.kind !== 'persist') return [];
    return effect.messages.map(
      (message) => `  ${node} → ${message.to} ${describeMessage(message)}, when it is on disk`,
    );
  });
}

function writeLines({ node, effects }: Extract<NodeEvent, { kind: 'drain' }>): readonly string[] {
  return effects.flatMap((effect) => {
    if (effect.kind !== 'persist') return [];
    const { hardState, truncateFrom, entries, token } = effect;
    const parts = [
      ...(hardState === null ? [] : [formatFields(hardState)]),
      ...(truncateFrom === null ? [] : [`truncate=${truncateFrom}`]),
      ...(entries.length === 0 ? [] : [`entries=${entries[0]?.index}..${entries.at(-1)?.index}`]),
    ];
    return [`  ${node} writes (${token}) ${parts.join(' ')}`.trimEnd()];
  });
}

function describeState(state: StateSummary): string {
  const { role, term, lastIndex, lastTerm, durableIndex, commitIndex } = state;
  return ` | ${role} ${term} last=${lastIndex}@${lastTerm} disk=${durableIndex} commit=${commitIndex}`;
}

/** Formats a message as its ID, its type, and the start of its other fields as JSON. */
function describeBody({ id, body }: Extract<NetworkEvent, { kind: 'send' }>): string {
  const { type, msg_id, in_reply_to, ...rest } = body;
  const text = JSON.stringify(rest);
  return `#${id} ${type} ${text.length > 160 ? `${text.slice(0, 160)}…` : text}`;
}

function describeRequest({ f, key, value }: Extract<ClientEvent, { kind: 'invoke' }>): string {
  return [f, key, value]
    .filter((word) => word !== null)
    .map(formatWord)
    .join(' ');
}

function formatWord(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
