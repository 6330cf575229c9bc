/** Reads a history of registers in any supported format. */

import { Clients } from './clients.ts';
import type { Edn } from './edn.ts';
import type { EdnEvent } from './edn-events.ts';
import { normalizeName } from './event-fields.ts';
import { eventsIn } from './event-source.ts';
import type { History } from './history.ts';
import { historyOfOps } from './jepsen.ts';
import type { JsonEvent } from './json-events.ts';
import { historyOfJson, membersOf } from './jsonl.ts';
import type { LosslessJson } from './lossless-json.ts';
import { requireOperations } from './pairing.ts';

/**
 * Parses a history, and detects its format: EDN maps or JSON objects, in sequence or in an array, or Jepsen's
 * `history.txt`. If no JSON event has a `key`, Jepsen's rules apply: values are `[key, value]` pairs, or there is a
 * single register.
 *
 * @throws MalformedHistory on anything else, naming the line, and if the history has no operations
 */
export const readHistory = (text: string): History =>
  requireOperations(readHistoryWith(text, new Clients()));

/** Like `readHistory`, but allows an empty history, and collects the clients' names and skipped events in `clients`. */
export function readHistoryWith(text: string, clients: Clients): History {
  const source = eventsIn(text);
  if (source.notation === 'edn') return historyOfOps(source.events, clients);
  return haveKeys(source.events)
    ? historyOfJson(source.events, clients)
    : historyOfOps(toEdnEvents(source.events), clients);
}

/** Whether the history's events have a `key` field, based on its first invocation. */
function haveKeys(events: Iterable<JsonEvent>): boolean {
  for (const { text, line } of events) {
    const members = membersOf(text, line);
    const type = members.get('type');
    if (type?.kind === 'string' && normalizeName(type.value) === 'invoke')
      return members.has('key');
  }
  return true;
}

function* toEdnEvents(events: Iterable<JsonEvent>): Generator<EdnEvent, void, undefined> {
  for (const { text, line } of events) {
    yield { form: ednOf({ kind: 'object', members: membersOf(text, line) }), line };
  }
}

/** Converts JSON to EDN, preserving equality and inequality. */
function ednOf(json: LosslessJson): Edn {
  const at = 0;
  switch (json.kind) {
    case 'null':
      return { kind: 'nil', at };
    case 'boolean':
      return { kind: 'atom', text: String(json.value), at };
    case 'number':
      return { kind: /^-?\d+$/.test(json.text) ? 'integer' : 'atom', text: json.text, at };
    case 'string':
      return { kind: 'string', value: json.value, at };
    case 'array':
      return { kind: 'sequence', items: json.items.map(ednOf), at };
    case 'object': {
      const entries = [...json.members].map(
        ([name, value]) => [{ kind: 'string', value: name, at }, ednOf(value)] as const,
      );
      return { kind: 'map', entries, at };
    }
  }
}
