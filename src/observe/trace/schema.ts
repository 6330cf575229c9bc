/**
 * The fields of each kind of event, as data. This is used to check traces, and to test that
 * docs/testing/reports.md is complete.
 */

import type { Happening } from './format.ts';

/** A validator for one field. `expected` describes the allowed values, for error messages. */
interface Shape {
  readonly should: string;
  readonly accepts: (value: unknown) => boolean;
}

const shape = (should: string, accepts: (value: unknown) => boolean): Shape => ({
  should,
  accepts,
});

const isObject = (value: unknown): value is { readonly [name: string]: unknown } =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const text = shape('a string', (value) => typeof value === 'string');
const textOrNull = shape(
  'a string or null',
  (value) => value === null || typeof value === 'string',
);
const count = shape(
  'a non-negative integer',
  (value) => Number.isSafeInteger(value) && Number(value) >= 0,
);
const optionalTrue = shape('true', (value) => value === undefined || value === true);
const anything = shape('present', (value) => value !== undefined);
const object = shape('an object', isObject);
const strings = shape(
  'a list of strings',
  (value) => Array.isArray(value) && value.every((item) => typeof item === 'string'),
);

const optionalStrings = shape(
  strings.should,
  (value) => value === undefined || strings.accepts(value),
);

const withKind = (value: unknown): boolean => isObject(value) && typeof value['kind'] === 'string';

const oneOf = (...choices: readonly string[]): Shape =>
  shape(`one of ${choices.join(', ')}`, (value) => choices.includes(value as string));

const isListOf = (accepts: (value: unknown) => boolean) => (value: unknown) =>
  Array.isArray(value) && value.every(accepts);

/** Validates only the Raft message fields that trace readers use. The Raft core checks the rest during a replay. */
function isMessage(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { kind, from, to, entries, snapshot, data, result } = value;
  if (![kind, from, to].every((name) => typeof name === 'string')) return false;
  if (kind === 'appendRequest') return isListOf(isObject)(entries);
  if (kind === 'snapshotRequest') return isObject(snapshot) && typeof data === 'string';
  return (kind !== 'appendResponse' && kind !== 'snapshotResponse') || isObject(result);
}

function isInput(value: unknown): boolean {
  if (!isObject(value) || typeof value['kind'] !== 'string') return false;
  return value['kind'] !== 'receive' || isMessage(value['message']);
}

function isEffect(value: unknown): boolean {
  if (!isObject(value) || typeof value['kind'] !== 'string') return false;
  if (value['kind'] === 'send') return isMessage(value['message']);
  if (value['kind'] !== 'persist') return true;
  return isListOf(isMessage)(value['messages']) && isListOf(withKind)(value['entries']);
}

const input = shape('a Raft core input', isInput);
const inputOrNull = shape('an input or null', (value) => value === null || isInput(value));
const effects = shape('a list of Raft core effects', isListOf(isEffect));
const body = shape(
  'a message with its type',
  (value) => isObject(value) && typeof value['type'] === 'string',
);

type Fields = { readonly [field: string]: Shape };

const summaryFields: Fields = {
  role: text,
  term: count,
  votedFor: textOrNull,
  leader: textOrNull,
  lastIndex: count,
  lastTerm: count,
  durableIndex: count,
  commitIndex: count,
  appliedIndex: count,
};

const coreFields: Fields = {
  seed: shape('a number', (value) => Number.isSafeInteger(value)),
  membership: object,
  settings: object,
  hardState: object,
  snapshot: shape('an object or null', (value) => value === null || isObject(value)),
  entries: shape('a list of entries', isListOf(withKind)),
  headStartTicks: shape(
    'a non-negative integer below a million',
    (value) => Number.isSafeInteger(value) && Number(value) >= 0 && Number(value) < 1_000_000,
  ),
};

const holds = (fields: Fields) => (value: unknown) =>
  isObject(value) && Object.entries(fields).every(([name, { accepts }]) => accepts(value[name]));

const state = shape('a Raft state summary', holds(summaryFields));
const core = shape(
  'the initial state of a Raft core, or null',
  (value) => value === null || holds(coreFields)(value),
);

/** The validators for each event kind's fields, except `timeMs` and `kind`. The type ensures that none is missing. */
export const schema: {
  readonly [K in Happening['kind']]: {
    readonly [F in Exclude<keyof Extract<Happening, { kind: K }>, 'kind'>]-?: Shape;
  };
} = {
  start: { node: text, state, core },
  step: { node: text, input, state, afterIdle: optionalTrue },
  drain: { node: text, effects },
  role: { node: text, role: text, term: count, leader: textOrNull, reason: text },
  durable: { node: text, write: object },
  snapshot: { node: text, index: count, bytes: count },
  halt: { node: text, reason: text, input: inputOrNull },
  crash: { node: text },
  send: { id: count, from: text, to: text, body },
  receive: { id: count },
  lose: { id: count },
  invoke: {
    operation: count,
    client: text,
    node: text,
    f: text,
    key: anything,
    value: anything,
    final: optionalTrue,
  },
  complete: {
    operation: count,
    type: oneOf('ok', 'fail', 'info'),
    value: anything,
    error: anything,
  },
  fault: {
    fault: text,
    phase: oneOf('begin', 'end', 'moment'),
    nodes: strings,
    isolated: optionalStrings,
    text,
  },
  broken: { rule: text, node: textOrNull, detail: text },
};

/** The validators for the nested `state` and `core` objects in events. */
export const innerSchema: { readonly state: Fields; readonly core: Fields } = {
  state: summaryFields,
  core: coreFields,
};

/** Describes what is wrong with an event of a known kind, or returns null. */
export function eventFault(event: { readonly [name: string]: unknown }): string | null {
  const { timeMs } = event;
  if (typeof timeMs !== 'number' || !Number.isFinite(timeMs)) return 'timeMs must be a number';
  const kind = event['kind'] as Happening['kind'];
  for (const [name, { should, accepts }] of Object.entries<Shape>(schema[kind])) {
    if (!accepts(event[name])) return `invalid ${kind} event: ${name} must be ${should}`;
  }
  return null;
}

export function isKnownKind(kind: unknown): kind is Happening['kind'] {
  return typeof kind === 'string' && Object.hasOwn(schema, kind);
}

const headerFields: Fields = {
  source: oneOf('node', 'bench', 'simulation', 'scenario'),
  level: oneOf('full', 'roles'),
  nodes: strings,
  startedAtMs: shape(
    'a number or null',
    (value) => value === null || (typeof value === 'number' && Number.isFinite(value)),
  ),
  about: shape(
    'an object of strings',
    (value) => isObject(value) && Object.values(value).every((item) => typeof item === 'string'),
  ),
};

/** Describes what is wrong with a header of this version, or returns null. */
export function headerFault(header: { readonly [name: string]: unknown }): string | null {
  for (const [name, { should, accepts }] of Object.entries(headerFields)) {
    if (!accepts(header[name])) return `invalid header: ${name} must be ${should}`;
  }
  return null;
}

export const eventKinds: readonly Happening['kind'][] = Object.keys(schema).filter(isKnownKind);
