/** Prints events, one per line, indented below their cause. */

import type { Effect, Message, NodeId, PersistEffect } from '../../../raft/index.ts';
import type { Event, EventData } from './events.ts';
import { formatMessage } from './messages.ts';
import {
  type Command,
  formatEntries,
  formatFields,
  formatMembershipAt,
  formatSnapshot,
} from './notation.ts';
import type { Requests } from './requests.ts';

type EffectOf<K extends Effect<Command>['kind']> = Extract<Effect<Command>, { kind: K }>;
type EffectPrinter<E> = (node: string, effect: E, requests: Requests) => string;

const effects: {
  readonly [K in Effect<Command>['kind']]?: EffectPrinter<EffectOf<K>>;
} = {
  roleChange: (node, { role, term, leader, reason }) =>
    role === 'follower' && leader !== null
      ? `${node} follows ${leader} in term ${term} (${reason})`
      : `${node} becomes ${role} in term ${term} (${reason})`,
  apply: (node, { entries, requestIds }, requests) => {
    const answered = requestIds.flatMap((id) => (id === null ? [] : [requests.nameOf(id)]));
    const answers = answered.length === 0 ? '' : `, and answers ${answered.join(' ')}`;
    return `${node} applies ${formatEntries(entries, ' ')}${answers}`;
  },
  readReady: (node, { requestId, index }, requests) =>
    `${node} serves ${requests.nameOf(requestId)} at index ${index}`,
  refuse: (node, { requestId, refusal }, requests) => {
    const details = formatFields(refusal, ['kind', ...(refusal.definite ? ['definite'] : [])]);
    return `${node} refuses ${requests.nameOf(requestId)}: ${refusal.kind} ${details}`.trimEnd();
  },
  drop: (node, { from, message, reason }) => `${node} ignores ${message} from ${from}: ${reason}`,
  transferred: (node, { requestId }, requests) =>
    `${node} has handed over, and answers ${requests.nameOf(requestId)}`,
  takeSnapshot: (node, { snapshot }) =>
    `${node} takes snapshot ${formatSnapshot(snapshot)} ` +
    `members=${formatMembershipAt(snapshot.membership)}`,
  restore: (node, { snapshot }) => `${node} restores snapshot ${formatSnapshot(snapshot)}`,
  compact: (node, { index }) => `${node} compacts its log to ${index}`,
  readSnapshot: (node, { peer, snapshotIndex, offset }) =>
    `${node} reads snapshot ${snapshotIndex} from byte ${offset} for ${peer}`,
  halt: (node, { reason }) => `${node} halts: ${reason}`,
};

/** An effect of a core, in one line. */
export function printEffect(node: string, effect: Effect<Command>, requests: Requests): string {
  // The cast is needed because TypeScript cannot infer that the printer for `effect.kind` accepts `effect`.
  const print = effects[effect.kind] as EffectPrinter<Effect<Command>> | undefined;
  if (print !== undefined) return print(node, effect, requests);
  return `${node} ${effect.kind} ${formatFields(effect, ['kind'])}`.trimEnd();
}

/** The content of a write. */
function formatWrite(write: PersistEffect<Command>): string {
  const { hardState, snapshotChunk, truncateFrom, entries } = write;
  const parts: string[] = [];
  if (hardState !== null) {
    parts.push(`term=${hardState.currentTerm} vote=${hardState.votedFor ?? 'nobody'}`);
  }
  if (snapshotChunk !== null) {
    const { snapshot, offset, data, isLast } = snapshotChunk;
    const bytes = `${offset}..${offset + data.length}`;
    parts.push(`snapshot=${formatSnapshot(snapshot)} bytes=${bytes}${isLast ? ' last' : ''}`);
  }
  if (truncateFrom !== null) parts.push(`truncate=${truncateFrom}`);
  if (entries.length > 0) parts.push(`entries=${formatEntries(entries)}`);
  return parts.length === 0 ? 'nothing new' : parts.join(' ');
}

/** The messages that are sent once the write is durable. */
function formatWaiting(messages: readonly Message<Command>[]): string {
  if (messages.length === 0) return '';
  return `; then ${messages.map(({ kind, to }) => `${kind} to ${to}`).join(', ')}`;
}

function printWrite(data: Extract<EventData, { kind: 'write' }>): string | null {
  const { node, write, isDurable } = data;
  const content = formatWrite(write);
  if (isDurable) return content === 'nothing new' ? null : `${node} saves ${content}`;
  return `${node} begins write ${write.token}: ${content}${formatWaiting(write.messages)}`;
}

/** The line of an event, or null when it is not printed. */
function printEvent(
  data: EventData,
  receivers: readonly NodeId[],
  requests: Requests,
): string | null {
  switch (data.kind) {
    case 'sent': {
      const { from } = data.message;
      return `${from} → ${receivers.join(' ')} ${formatMessage(data.message)}`;
    }
    case 'delivered': {
      const { from, to } = data.message;
      return `${to} ← ${from} ${formatMessage(data.message)}`;
    }
    case 'lost': {
      const { from, to } = data.message;
      return `${from} ✗ ${to} ${formatMessage(data.message)}: ${data.why}`;
    }
    case 'duplicated': {
      const { from, to } = data.message;
      return `${from} ⇉ ${to} ${formatMessage(data.message)}: a second copy`;
    }
    case 'write':
      return printWrite(data);
    case 'synced':
      return `${data.node} completes write ${data.write.token}`;
    case 'effect':
      return printEffect(data.node, data.effect, requests);
    case 'tick':
      return `tick ${data.number}:`;
    case 'note':
      return data.text;
  }
}

/** Returns the topic name by which the `hide` and `show` commands select this event. */
function topicOf(data: EventData): string {
  switch (data.kind) {
    case 'sent':
    case 'delivered':
    case 'lost':
    case 'duplicated':
      return data.message.kind;
    case 'write':
    case 'synced':
      return 'disk';
    case 'effect':
      return data.effect.kind;
    case 'tick':
      return 'tick';
    case 'note':
      return data.topic;
  }
}

/** Topics that are not kinds of messages or effects. */
export const otherTopics: readonly string[] = ['disk', 'tick', 'crash'];

export const effectTopics: readonly string[] = Object.keys(effects);

function arrivalsIn(events: readonly Event[]): Set<Message<Command>> {
  const arrivals = new Set<Message<Command>>();
  for (const { data, children } of events) {
    if (data.kind === 'delivered' || data.kind === 'lost') arrivals.add(data.message);
    for (const message of arrivalsIn(children)) arrivals.add(message);
  }
  return arrivals;
}

interface JoinedEvent extends Event {
  /** All receivers of the message. */
  readonly to: readonly NodeId[];
}

/** Merges consecutive identical messages from one sender into a single line that lists all receivers. */
function joinSends(events: readonly Event[]): readonly JoinedEvent[] {
  const joined: JoinedEvent[] = [];
  let previous = '';
  for (const event of events) {
    const { data } = event;
    const content =
      data.kind === 'sent' ? `${data.message.from} ${formatMessage(data.message)}` : '';
    const to = data.kind === 'sent' ? [data.message.to] : [];
    const last = joined.at(-1);
    if (content !== '' && content === previous && last !== undefined) {
      joined[joined.length - 1] = { ...last, to: [...last.to, ...to] };
    } else {
      joined.push({ ...event, to });
    }
    previous = content;
  }
  return joined;
}

/**
 * Formats a command's events as trace lines. A message that is both sent and delivered is printed only on delivery.
 *
 * @param hidden topics to leave out; events nested inside them are printed
 */
export function printTrace(
  events: readonly Event[],
  requests: Requests,
  hidden: ReadonlySet<string>,
): string[] {
  const arrivals = arrivalsIn(events);
  const print = (list: readonly Event[], indent: string): string[] =>
    joinSends(
      list.filter(({ data }) => data.kind !== 'sent' || !arrivals.has(data.message)),
    ).flatMap(({ data, to, children }) => {
      const isHidden = hidden.has(topicOf(data));
      const text = isHidden ? null : printEvent(data, to, requests);
      const below = print(children, text === null ? indent : `${indent}  `);
      const isEmptyTick = data.kind === 'tick' && below.length === 0;
      return text === null || isEmptyTick ? below : [indent + text, ...below];
    });
  return print(events, '');
}
