/**
 * Reads this project's own history format: one JSON event per line, in real-time order:
 *
 *     {"process":0,"type":"invoke","f":"write","key":3,"value":1,"time":1500000}
 *     {"process":0,"type":"ok","f":"write","key":3,"value":1,"time":2750000}
 *
 * `process` is a non-negative integer, or "nemesis" for a fault event, which is skipped; `type` is
 * invoke, ok, fail or info; `f` is read, write or cas, whose value is `[from, to]`; key and value
 * are any JSON and are compared as JSON values, numbers exactly; `time` in nanoseconds and `error`
 * are optional, and so is `key` on a completion. A byte order mark, carriage returns and blank
 * lines are tolerated; other members are ignored.
 */

import { type Observation, observationOf } from '../../model/workload/observation.ts';
import type { Clients } from './clients.ts';
import { normalizeName } from './event-fields.ts';
import { type History, MalformedHistory, type Value } from './history.ts';
import type { JsonEvent } from './json-events.ts';
import { canonicalLosslessJson, type LosslessJson, parseLosslessJson } from './lossless-json.ts';
import { type EventValue, type HistoryEvent, Pairing } from './pairing.ts';

type Members = ReadonlyMap<string, LosslessJson>;

/**
 * Builds a register history from JSON events.
 *
 * @throws MalformedHistory if the events are not a well-formed register history
 */
export function historyOfJson(events: Iterable<JsonEvent>, clients: Clients): History {
  const pairing = new Pairing();
  for (const { text, line } of events) {
    const event = eventOf(membersOf(text, line), clients, line);
    if (event !== undefined) pairing.add(event);
  }
  return pairing.finishAny();
}

/**
 * Parses one JSON event, and returns its fields by name.
 *
 * @throws MalformedHistory when the text is not a JSON object
 */
export function membersOf(text: string, line: number): Members {
  let json: LosslessJson;
  try {
    json = parseLosslessJson(text);
  } catch (error) {
    if (error instanceof SyntaxError) throw new MalformedHistory(line, error.message);
    throw error;
  }
  if (json.kind !== 'object')
    throw new MalformedHistory(line, `an event must be an object, not ${show(json)}`);
  const { members } = json;
  if (members.has('type')) return members;
  return new Map([...members].map(([name, value]) => [normalizeName(name), value]));
}

/** Parses a client event. Returns undefined for other events, such as those of the nemesis. */
function eventOf(members: Members, clients: Clients, line: number): HistoryEvent | undefined {
  const type = enumField(members, 'type', types, line);
  const process = clients.numberOf(processOf(members, line), type === 'info', line);
  if (process === undefined) return undefined;
  const f = enumField(members, 'f', functions, line);
  const key = members.get('key');
  if (type === 'invoke' && key === undefined) throw new MalformedHistory(line, 'missing key');
  return {
    line,
    index: undefined,
    timeNs: timeOf(members.get('time')),
    process,
    type,
    f,
    key: key === undefined ? undefined : toValue(key),
    value: eventValueOf(members.get('value')),
    observation: errorOf(members.get('error')),
  };
}

const types = ['invoke', 'ok', 'fail', 'info'] as const;
const functions = ['read', 'write', 'cas'] as const;

function enumField<Word extends string>(
  members: Members,
  name: string,
  allowed: readonly Word[],
  line: number,
): Word {
  const json = members.get(name);
  if (json === undefined) throw new MalformedHistory(line, `missing ${name}`);
  const word =
    json.kind === 'string' ? allowed.find((it) => it === normalizeName(json.value)) : undefined;
  if (word === undefined) {
    throw new MalformedHistory(line, `${name} is ${show(json)}, not one of ${allowed.join(', ')}`);
  }
  return word;
}

function processOf(members: Members, line: number): string | null {
  const json = members.get('process');
  if (json === undefined || json.kind === 'null') return null;
  if (json.kind === 'string') return json.value;
  if (json.kind === 'number') return json.text;
  throw new MalformedHistory(line, `process is ${show(json)}, neither a number nor a name`);
}

/** Returns an event's timestamp. A non-numeric timestamp is ignored, because the verdict does not depend on it. */
function timeOf(json: LosslessJson | undefined): number | undefined {
  return json?.kind === 'number' ? Number(json.text) : undefined;
}

function eventValueOf(json: LosslessJson | undefined): EventValue | undefined {
  if (json === undefined) return undefined;
  const [from, to] = json.kind === 'array' && json.items.length === 2 ? json.items : [];
  const isPair = from !== undefined && to !== undefined;
  return { value: toValue(json), pair: isPair ? [toValue(from), toValue(to)] : undefined };
}

function toValue(json: LosslessJson): Value {
  return json.kind === 'null' ? null : canonicalLosslessJson(json);
}

/** Parses an error code or name, given on its own, as the first item of an array, or in the `code` field. */
function errorOf(json: LosslessJson | undefined): Observation | undefined {
  if (json === undefined) return undefined;
  if (json.kind === 'array') return errorOf(json.items[0]);
  if (json.kind === 'object') return errorOf(json.members.get('code'));
  if (json.kind === 'number') return observationOf(Number(json.text));
  return json.kind === 'string' ? observationOf(json.value) : undefined;
}

/** Formats a JSON value for an error message, truncated if it is long. */
function show(json: LosslessJson): string {
  const text = canonicalLosslessJson(json);
  return text.length <= 40 ? text : `${text.slice(0, 39)}…`;
}
