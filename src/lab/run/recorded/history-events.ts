/** Parses a history of any workload and format into the test harness's events. */

import { ExactNumber, isJsonObject, type Json, parseJson } from '../../../machine/json.ts';
import type { Edn } from '../../check/checker/edn.ts';
import { normalizeName } from '../../check/checker/event-fields.ts';
import { EventOrder } from '../../check/checker/event-order.ts';
import { eventsIn } from '../../check/checker/event-source.ts';
import { Clients, MalformedHistory } from '../../check/checker/index.ts';
import type { ClientEvent, HistoryEvent, NemesisEvent } from '../../model/history/history.ts';
import { type EventFields, fieldsOfEdn } from './edn-fields.ts';
import { fromJepsen } from './jepsen-conventions.ts';
import { assign, ignoredFunctions } from './maelstrom-kafka.ts';
import { NemesisReader } from './maelstrom-nemesis.ts';

export interface RecordedHistory {
  /** The history's events, in chronological order. */
  readonly events: readonly HistoryEvent[];
  /** The line of the file where each event begins. */
  readonly lines: readonly number[];
  /** The processes that appear in the history, both clients and others. */
  readonly clients: Clients;
  /** The number of nemesis events that were not understood. The verdict does not depend on them. */
  readonly unrecognizedCount: number;
}

/**
 * Parses a history. A completion without a key inherits its invocation's key. An invocation without one gets null.
 *
 * @param functions the allowed values of `f`
 * @throws MalformedHistory if an event is malformed or out of order, or if invocations and completions do not match
 */
export function readHistoryEvents(text: string, functions: readonly string[]): RecordedHistory {
  const clients = new Clients();
  const reader = new ClientEventReader(functions, clients);
  const nemesis = new NemesisReader();
  const events: HistoryEvent[] = [];
  const lines: number[] = [];
  let unrecognizedCount = 0;
  const order = new EventOrder();
  const add = (event: HistoryEvent, line: number): void => {
    events.push(event);
    lines.push(line);
  };
  const addClientEvent = (event: ClientEvent, line: number, fields: EventFields): void => {
    const [index, time] = [numberIn(fields['index']), numberIn(fields['time'])];
    order.add({ ...event, line, index, time });
    add(event, line);
  };
  for (const { fields, line, form } of fieldsIn(text)) {
    const event = reader.read(fields, line);
    if (event !== null) addClientEvent(event, line, fields);
    else if (form !== null) for (const each of nemesis.read(form)) add(each, line);
    else if (isNemesisEvent(fields)) add(fields, line);
    else unrecognizedCount++;
  }
  const normalized = reader.hasKeys ? events : fromJepsen(events, functions, lines);
  const whole =
    reader.missingInvocation === null
      ? { events: normalized, lines }
      : withInvocations(normalized, lines);
  return { ...whole, clients, unrecognizedCount };
}

/**
 * Adds invocations to a history that has only completions. Their times and order are unknown, so each
 * transaction gets its own client, and all begin at the start.
 */
function withInvocations(
  events: readonly HistoryEvent[],
  lines: readonly number[],
): Pick<RecordedHistory, 'events' | 'lines'> {
  const completions = events.map((event, process) =>
    event.process === 'nemesis' ? event : { ...event, process },
  );
  const invocations = completions.map((event) =>
    event.process === 'nemesis' ? event : { ...event, type: 'invoke' as const },
  );
  return { events: [...invocations, ...completions], lines: [...lines, ...lines] };
}

/** Yields the fields of each event. `form` is the parsed event if the history is in EDN. */
export function* fieldsIn(text: string): Generator<{
  readonly fields: EventFields;
  readonly line: number;
  readonly form: Edn | null;
}> {
  const source = eventsIn(text);
  if (source.notation === 'edn') {
    for (const event of source.events) yield { ...event, fields: fieldsOfEdn(event) };
  } else {
    for (const { text: object, line } of source.events) {
      yield { fields: fieldsOfJson(object, line), line, form: null };
    }
  }
}

function fieldsOfJson(text: string, line: number): EventFields {
  let json: Json;
  try {
    json = parseJson(text);
  } catch (error) {
    throw new MalformedHistory(line, (error as Error).message);
  }
  if (!isJsonObject(json))
    throw new MalformedHistory(line, `an event must be an object, not ${show(json)}`);
  if ('type' in json) return json;
  return Object.fromEntries(Object.entries(json).map(([name, it]) => [normalizeName(name), it]));
}

const types = ['invoke', 'ok', 'fail', 'info'] as const;

class ClientEventReader {
  readonly #functions: readonly string[];
  readonly #clients: Clients;
  /** The open operation of each process, and where it was invoked. */
  readonly #open = new Map<number, { readonly invocation: ClientEvent; readonly line: number }>();

  #isFirst = true;

  /** Whether the events have a `key` field, even if it is null. The test harness always writes this field. */
  hasKeys = false;

  /**
   * Set if the history starts with a completion that has no invocation. Histories with only completions, like Elle's
   * examples, are accepted, so this error is thrown only if an invocation appears later.
   */
  missingInvocation: MalformedHistory | null = null;

  constructor(functions: readonly string[], clients: Clients) {
    this.#functions = functions.includes('poll') ? [...functions, assign] : functions;
    this.#clients = clients;
  }

  /** Parses a client event. Returns null for other events, such as those of the nemesis. */
  read(fields: EventFields, line: number): ClientEvent | null {
    if (ignoredFunctions.includes(fields['f']) && this.#functions.includes(assign)) return null;
    const type = enumFieldOf(fields, 'type', types, line);
    const process = this.#clients.numberOf(processIn(fields, line), type === 'info', line);
    if (process === undefined) return null;
    const f = this.#functionIn(fields, line);
    const { time, error, final } = fields;
    const open = this.#open.get(process);
    if (this.#isFirst && f === 'txn' && type !== 'invoke') {
      this.missingInvocation = notInvoked({ process, f }, line);
    }
    this.#isFirst = false;
    if (this.missingInvocation === null) this.#requireAlternation(open, { process, type, f }, line);
    else if (type === 'invoke') throw this.missingInvocation;
    if (fields['key'] !== undefined) this.hasKeys = true;
    const { key = open?.invocation.key ?? null } = fields;
    const event: ClientEvent = {
      // Timestamps are optional, and default to 0.
      time: numberIn(time) ?? 0,
      process,
      type,
      f,
      key,
      value: fields['value'] ?? null,
      ...(error === undefined ? {} : { error }),
      ...(final === true ? { final } : {}),
    };
    if (type === 'invoke') this.#open.set(process, { invocation: event, line });
    else this.#open.delete(process);
    return event;
  }

  /**
   * In transactional workloads, `f` is ignored: Jepsen tests may use `read` or `write` for read-only or write-only
   * transactions, and Elle's histories omit it.
   */
  #functionIn(fields: EventFields, line: number): string {
    const [only, ...others] = this.#functions;
    return only === 'txn' && others.length === 0
      ? only
      : enumFieldOf(fields, 'f', this.#functions, line);
  }

  /** Requires each process to alternate between an invocation and its matching completion. */
  #requireAlternation(
    open: { readonly invocation: ClientEvent; readonly line: number } | undefined,
    { process, type, f }: Pick<ClientEvent, 'process' | 'type' | 'f'>,
    line: number,
  ): void {
    if (open === undefined) {
      if (type === 'invoke') return;
      throw notInvoked({ process, f }, line);
    }
    const was = `its ${open.invocation.f} of line ${open.line}`;
    if (type === 'invoke') {
      throw new MalformedHistory(line, `process ${process} invokes ${f} while ${was} is open`);
    }
    if (f !== open.invocation.f) {
      throw new MalformedHistory(line, `process ${process} completes ${was} as ${f}`);
    }
  }
}

function notInvoked({ process, f }: Pick<ClientEvent, 'process' | 'f'>, line: number) {
  return new MalformedHistory(line, `process ${process} completes ${f} without invoking it`);
}

/**
 * Converts a JSON number to a double, rounding large values such as nanosecond timestamps. Returns undefined for other
 * types.
 */
function numberIn(value: Json | undefined): number | undefined {
  if (value instanceof ExactNumber) return Number(value.text);
  return typeof value === 'number' ? value : undefined;
}

/** Returns an event's `process` field (a number or a name) as a string, or null if it is missing. */
function processIn({ process = null }: EventFields, line: number): string | null {
  if (process === null || typeof process === 'string') return process;
  if (typeof process === 'number' || process instanceof ExactNumber) return JSON.stringify(process);
  throw new MalformedHistory(line, `process is ${show(process)}, neither a number nor a name`);
}

function enumFieldOf<Word extends string>(
  fields: EventFields,
  name: string,
  allowed: readonly Word[],
  line: number,
): Word {
  const value = fields[name];
  if (value === undefined) throw new MalformedHistory(line, `missing ${name}`);
  const plain = typeof value === 'string' ? normalizeName(value) : undefined;
  const word = allowed.find((it) => it === plain);
  if (word !== undefined) return word;
  throw new MalformedHistory(line, `${name} is ${show(value)}, not one of ${allowed.join(', ')}`);
}

/** Formats a value for an error message, truncated to 40 characters. */
function show(json: Json): string {
  const text = JSON.stringify(json);
  return text.length <= 40 ? text : `${text.slice(0, 39)}…`;
}

function isNemesisEvent(fields: object): fields is NemesisEvent {
  const { f, time, value } = fields as { f?: unknown; time?: unknown; value?: unknown };
  if (typeof time !== 'number') return false;
  const valueField = (name: string): unknown =>
    typeof value === 'object' && value !== null && name in value
      ? (value as { readonly [name: string]: unknown })[name]
      : undefined;
  switch (f) {
    case 'start-partition':
      return isGrudge(valueField('grudge')) && typeof valueField('shape') === 'string';
    case 'stop-partition':
      return true;
    case 'kill':
    case 'pause':
      return isNames(valueField('nodes')) && typeof valueField('target') === 'string';
    case 'start':
    case 'resume':
      return isNames(valueField('nodes'));
    case 'restarted':
      return typeof valueField('node') === 'string' && typeof valueField('ms') === 'number';
    case 'silenced':
      return typeof valueField('node') === 'string' && typeof valueField('why') === 'string';
    default:
      return false;
  }
}

function isNames(value: unknown): boolean {
  return Array.isArray(value) && value.every((name) => typeof name === 'string');
}

function isGrudge(value: unknown): boolean {
  return typeof value === 'object' && value !== null && Object.values(value).every(isNames);
}
