/** Converts the history conventions of Jepsen and Maelstrom to those of the test harness. */

import { isJsonObject, type Json } from '../../../machine/json.ts';
import { MalformedHistory } from '../../check/checker/index.ts';
import type { ClientEvent, HistoryEvent } from '../../model/history/history.ts';
import { fromMaelstromKafka } from './maelstrom-kafka.ts';

/**
 * Converts events to the harness's format.
 *
 * @param functions the workload's operation names
 * @param lines the line number of each event
 * @throws MalformedHistory if the events have keys but the workload does not
 */
export function fromJepsen(
  events: readonly HistoryEvent[],
  functions: readonly string[],
  lines: readonly number[],
): readonly HistoryEvent[] {
  if (functions.includes('txn')) return events.map(withPlainVerbs);
  if (functions.includes('echo')) return events.map(withEcho);
  if (functions.includes('poll')) return fromMaelstromKafka(events, lines);
  if (functions.includes('cas')) return withKeys(events);
  if (events.some((event) => event.type === 'invoke') && haveKeys(events)) {
    throw new MalformedHistory(
      lines[0],
      "values are [key value] tuples of several independent tests; use the per-key histories in Jepsen's independent/ directory",
    );
  }
  return functions.includes('read') ? withFinalReads(events) : events;
}

/** Converts `[":append", 1, 5]` to `["append", 1, 5]`. */
function withPlainVerbs(event: HistoryEvent): HistoryEvent {
  if (event.process === 'nemesis' || !Array.isArray(event.value)) return event;
  const value = event.value.map((step: Json): Json => {
    if (!Array.isArray(step)) return step;
    const [verb, ...rest] = step;
    return [typeof verb === 'string' ? verb.replace(/^:/, '') : (verb ?? null), ...rest];
  });
  return { ...event, value };
}

/** Extracts the echoed value; Maelstrom records the whole reply. */
function withEcho(event: HistoryEvent): HistoryEvent {
  if (event.process === 'nemesis' || event.type !== 'ok' || !isJsonObject(event.value))
    return event;
  return { ...event, value: event.value['echo'] ?? null };
}

/** If the test did not mark its final reads, marks each client's last read that began after all adds completed. */
function withFinalReads(events: readonly HistoryEvent[]): readonly HistoryEvent[] {
  if (events.some((event) => 'final' in event)) return events;
  const isClientEvent = (event: HistoryEvent): boolean => event.process !== 'nemesis';
  const lastAdd = events.findLastIndex((event) => isClientEvent(event) && event.f !== 'read');
  const last = new Map<HistoryEvent['process'], HistoryEvent>();
  for (const event of events) if (event.type === 'invoke') last.set(event.process, event);
  return events.map((event, position) =>
    event.process !== 'nemesis' && position > lastAdd && last.get(event.process) === event
      ? { ...event, final: true }
      : event,
  );
}

/** Whether every invocation's value is a `[key value]` tuple, as in tests that use `jepsen.independent`. */
function haveKeys(events: readonly HistoryEvent[]): boolean {
  return events.every((event) => event.type !== 'invoke' || hasKey(event));
}

function withKeys(events: readonly HistoryEvent[]): readonly HistoryEvent[] {
  if (!haveKeys(events)) return events;
  const keys = new Map<number, Json>();
  return events.map((event) => {
    if (event.process === 'nemesis') return event;
    // A completion's value may not be a `[key value]` tuple. In that case, use the key from its invocation.
    const [key, value] = pairIn(event.value) ?? [keys.get(event.process) ?? null, event.value];
    keys.set(event.process, key);
    return { ...event, key, value };
  });
}

function hasKey({ f, value }: ClientEvent): boolean {
  const pair = pairIn(value);
  return pair !== null && (f !== 'cas' || pairIn(pair[1]) !== null);
}

function pairIn(value: Json): readonly [Json, Json] | null {
  return Array.isArray(value) && value.length === 2 ? (value as unknown as [Json, Json]) : null;
}
