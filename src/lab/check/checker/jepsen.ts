/** Parses `history.edn`, as written by Jepsen, Maelstrom and Knossos. */

import { type Observation, observationOf } from '../../model/workload/observation.ts';
import { Clients } from './clients.ts';
import { canonicalEdn, type Edn } from './edn.ts';
import { type EdnEvent, readEdnEvents } from './edn-events.ts';
import {
  fieldsOf,
  integerField,
  keywordField,
  nameIn,
  processIn,
  showEdn,
} from './event-fields.ts';
import { type History, MalformedHistory, type Value } from './history.ts';
import { type EventValue, type HistoryEvent, Pairing, requireOperations } from './pairing.ts';

/** A client event whose value has not been interpreted yet. */
interface Op extends Omit<HistoryEvent, 'key' | 'value'> {
  /** An explicit key. Jepsen does not write one, but other tools do. */
  readonly key: Edn | undefined;
  readonly value: Edn | undefined;
}

/**
 * Reads a history in EDN: one map after the other, or one vector or list of maps, such as
 *
 *     {:process 0, :type :invoke, :f :write, :value [3 1], :time 1234, :index 0}
 *
 * Maps may be tagged as records. Events of `:nemesis` are skipped. Events may have a `:key`. If none does, the values
 * are read as Jepsen's independent tuples `[key value]`, provided that every invocation fits that form (for a cas,
 * `[key [from to]]`). Otherwise the history describes a single register without a key. Values are compared exactly, as
 * Clojure compares them.
 *
 * @throws MalformedHistory on anything else, naming the line.
 */
export function readJepsenHistory(text: string): History {
  return requireOperations(historyOfOps(readEdnEvents(text), new Clients()));
}

/**
 * Builds a register history from EDN events.
 *
 * @throws MalformedHistory if the events are not a well-formed register history
 */
export function historyOfOps(events: Iterable<EdnEvent>, clients: Clients): History {
  const ops: Op[] = [];
  for (const event of events) {
    const op = opOf(event, clients);
    if (op !== undefined) ops.push(op);
  }
  const hasKeyFields = ops.some(({ key }) => key !== undefined);
  const keyed =
    ops.some(({ type, value }) => type === 'invoke' && value !== undefined) &&
    ops.every(mayBeKeyed);
  const pairing = new Pairing();
  for (const op of ops) {
    if (hasKeyFields && op.type === 'invoke' && op.key === undefined) {
      throw new MalformedHistory(op.line, 'the event has no :key, although other events have one');
    }
    const [key, value] = keyed && !hasKeyFields ? tupleOf(op) : [op.key, op.value];
    pairing.add({
      ...op,
      key: key === undefined ? undefined : toValue(key),
      value: value === undefined ? undefined : eventValueOf(value),
    });
  }
  return pairing.finishAny();
}

const types = ['invoke', 'ok', 'fail', 'info'] as const;
const functions = ['read', 'write', 'cas'] as const;

/** Parses a client event. Returns undefined for other events, such as those of the nemesis. */
function opOf(event: EdnEvent, clients: Clients): Op | undefined {
  const { line } = event;
  const fields = fieldsOf(event);
  const type = keywordField(fields, 'type', types, line);
  const process = clients.numberOf(processIn(fields, line), type === 'info', line);
  if (process === undefined) return undefined;
  return {
    line,
    index: integerField(fields, 'index'),
    timeNs: integerField(fields, 'time'),
    process,
    type,
    f: keywordField(fields, 'f', functions, line),
    key: fields.get('key'),
    value: fields.get('value'),
    observation: errorOf(fields.get('error')),
  };
}

/**
 * Whether an event fits the `[key value]` tuple format. Only invocations count, because a completion may omit its
 * value.
 */
function mayBeKeyed({ type, f, value }: Op): boolean {
  if (value === undefined || type !== 'invoke') return true;
  const [, rest] = pairOf(value) ?? [];
  if (rest === undefined) return false;
  return f !== 'cas' || pairOf(rest) !== undefined;
}

/** Splits an event's `[key value]` tuple into its key and value. */
function tupleOf({ line, type, value }: Op): readonly [Edn | undefined, Edn | undefined] {
  if (value === undefined) {
    if (type === 'invoke')
      throw new MalformedHistory(line, 'the event has no :value to take the key from');
    return [undefined, undefined];
  }
  const pair = pairOf(value);
  if (pair !== undefined) return pair;
  if (type === 'fail' || type === 'info') return [undefined, undefined];
  throw new MalformedHistory(line, `:value is ${showEdn(value)}, not a tuple [key value]`);
}

function eventValueOf(form: Edn): EventValue {
  const [from, to] = pairOf(form) ?? [];
  const isPair = from !== undefined && to !== undefined;
  return { value: toValue(form), pair: isPair ? [toValue(from), toValue(to)] : undefined };
}

function toValue(form: Edn): Value {
  return form.kind === 'nil' ? null : canonicalEdn(form);
}

/** Returns the two elements of a plain vector or a tagged tuple. */
function pairOf(form: Edn): readonly [Edn, Edn] | undefined {
  const sequence = form.kind === 'tagged' && form.tag.includes('uple') ? form.form : form;
  if (sequence.kind !== 'sequence' || sequence.items.length !== 2) return undefined;
  const [first, second] = sequence.items;
  return first === undefined || second === undefined ? undefined : [first, second];
}

/** Parses an error code or name, given on its own, as the first item of a list, or under `:code`. */
function errorOf(form: Edn | undefined): Observation | undefined {
  switch (form?.kind) {
    case 'sequence':
      return errorOf(form.items[0]);
    case 'map':
      return errorOf(form.entries.find(([key]) => nameIn(key) === 'code')?.[1]);
    case 'integer':
      return observationOf(Number(form.text));
    case 'keyword':
      return observationOf(form.name);
    case 'string':
      return observationOf(form.value);
    default:
      return undefined;
  }
}
