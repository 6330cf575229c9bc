/**
 * Converts histories of Maelstrom's kafka workload to the harness's format. In Maelstrom, an operation is a list of one
 * step, such as `[[:send "k" 5]]`. Results look like `[[:send "k" [0 5]]]` or `[[:poll {"k" [[0 5]]}]]`. A poll request
 * names no offsets, because each client continues from the offsets that it has reached. An `assign` operation becomes a
 * read of the keys' committed offsets. A client starts polling newly assigned keys at offset 0.
 */

import { isJsonObject, type Json } from '../../../machine/json.ts';
import { MalformedHistory } from '../../check/checker/index.ts';
import type { ClientEvent, HistoryEvent } from '../../model/history/history.ts';

/** The operation that subscribes a Maelstrom client to a set of keys. */
export const assign = 'assign';
/** Maelstrom operation types that the checker ignores. */
export const ignoredFunctions: readonly unknown[] = ['crash', 'debug-topic-partitions'];

/** A client's next offset for each key, and whether the client is one of those that poll in the final phase. */
interface Client {
  positions: Map<string, number>;
  readonly isFinal: boolean;
}

/**
 * Converts events one to one. Events already in the harness's format are unchanged.
 *
 * @throws MalformedHistory when an operation has several steps, as in tests of transactions
 */
export function fromMaelstromKafka(
  events: readonly HistoryEvent[],
  lines: readonly number[],
): readonly HistoryEvent[] {
  const lastSend = events.findLastIndex(({ f, type }) => f === 'send' && type === 'invoke');
  const clients = new Map<number, Client>();
  return events.map((event, at) => {
    if (event.process === 'nemesis') return event;
    if (hasMultipleSteps(event.value)) {
      throw new MalformedHistory(lines[at], `a ${event.f} with several steps is not supported`);
    }
    const client = clients.getOrInsertComputed(event.process, () => ({
      positions: new Map(),
      isFinal: at > lastSend,
    }));
    const converted =
      event.f === assign ? convertAssign(event, client) : convertStep(event, client);
    return client.isFinal ? { ...converted, final: true } : converted;
  });
}

function hasMultipleSteps(value: Json): boolean {
  return Array.isArray(value) && value.length > 1 && value.every(Array.isArray);
}

function convertAssign(event: ClientEvent, client: Client): ClientEvent {
  const keys = Array.isArray(event.value) ? event.value.map(topicOf) : [];
  if (event.type === 'ok') {
    const { positions } = client;
    client.positions = new Map(keys.map((key) => [key, positions.get(key) ?? 0]));
  }
  return { ...event, f: 'list_committed_offsets', value: event.type === 'invoke' ? keys : {} };
}

function convertStep(event: ClientEvent, { positions }: Client): ClientEvent {
  const [step] = Array.isArray(event.value) ? event.value : [];
  if (!Array.isArray(step)) return event;
  const isOk = event.type === 'ok';
  if (event.f === 'send') {
    const [, key, value = null] = step;
    const hasOffset = isOk && Array.isArray(value);
    return { ...event, key: topicOf(key), value: hasOffset ? (value[0] ?? null) : value };
  }
  const messages = isOk && isJsonObject(step[1]) ? step[1] : null;
  if (messages === null) return { ...event, value: Object.fromEntries(positions) };
  for (const [key, pairs] of Object.entries(messages)) {
    for (const [offset] of (pairs ?? []) as readonly [number, Json][]) {
      positions.set(key, Math.max(offset + 1, positions.get(key) ?? 0));
    }
  }
  return { ...event, value: messages };
}

/** Strips a keyword's colon, to match the keys of parsed maps. */
function topicOf(key: Json | undefined): string {
  return String(key).replace(/^:/, '');
}
