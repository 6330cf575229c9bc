/**
 * The fields of each kind of event, as data. This is used to check traces, and to test that
 * docs/testing/reports.md is complete.
 */

import type { Happening } from './format.ts';

/** A validator for one field. `should` describes the allowed values, for error messages. */
interface FieldValidator {
  readonly should: string;
  readonly accepts: (value: unknown) => boolean;
}

const validator = (should: string, accepts: (value: unknown) => boolean): FieldValidator => ({
  should,
  accepts,
});

const isObject = (value: unknown): value is { readonly [name: string]: unknown } =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const text = validator('a string', (value) => typeof value === 'string');
const textOrNull = validator(
  'a string or null',
  (value) => value === null || typeof value === 'string',
);
const count = validator(
  'a non-negative integer',
  (value) => Number.isSafeInteger(value) && Number(value) >= 0,
);
const optionalTrue = validator('true', (value) => value === undefined || value === true);
const anything = validator('present', (value) => value !== undefined);
const object = validator('an object', isObject);
const strings = validator(
  'a list of strings',
  (value) => Array.isArray(value) && value.every((item) => typeof item === 'string'),
);

const optionalStrings = validator(
  strings.should,
  (value) => value === undefined || strings.accepts(value),
);

const withKind = (value: unknown): boolean => isObject(value) && typeof value['kind'] === 'string';

const oneOf = (...choices: readonly string[]): FieldValidator =>
  validator(`one of ${choices.join(', ')}`, (value) => choices.includes(value as string));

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

const input = validator('a Raft core input', isInput);
const inputOrNull = validator('an input or null', (value) => value === null || isInput(value));
const effects = validator('a list of Raft core effects', isListOf(isEffect));
const body = validator(
  'a message with its type',
  (value) => isObject(value) && typeof value['type'] === 'string',
);

type Fields = { readonly [field: string]: FieldValidator };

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
  seed: validator('a number', (value) => Number.isSafeInteger(value)),
  incarnation: validator(count.should, (value) => value === undefined || count.accepts(value)),
  membership: object,
  settings: object,
  hardState: object,
  snapshot: validator('an object or null', (value) => value === null || isObject(value)),
  entries: validator('a list of entries', isListOf(withKind)),
  headStartTicks: validator(
    'a non-negative integer below a million',
    (value) => Number.isSafeInteger(value) && Number(value) >= 0 && Number(value) < 1_000_000,
  ),
};

const hasFields = (fields: Fields) => (value: unknown) =>
  isObject(value) && Object.entries(fields).every(([name, { accepts }]) => accepts(value[name]));

const state = validator('a Raft state summary', hasFields(summaryFields));
const core = validator(
  'the initial state of a Raft core, or null',
  (value) => value === null || hasFields(coreFields)(value),
);

/** The validators for each event kind's fields, except `timeMs` and `kind`. The type ensures that none is missing. */
export const schema: {
  readonly [K in Happening['kind']]: {
    readonly [F in Exclude<keyof Extract<Happening, { kind: K }>, 'kind'>]-?: FieldValidator;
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
export function validateEvent(event: { readonly [name: string]: unknown }): string | null {
  const { timeMs } = event;
  if (typeof timeMs !== 'number' || !Number.isFinite(timeMs)) return 'timeMs must be a number';
  const kind = event['kind'] as Happening['kind'];
  for (const [name, { should, accepts }] of Object.entries<FieldValidator>(schema[kind])) {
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
  startedAtMs: validator(
    'a number or null',
    (value) => value === null || (typeof value === 'number' && Number.isFinite(value)),
  ),
  about: validator(
    'an object of strings',
    (value) => isObject(value) && Object.values(value).every((item) => typeof item === 'string'),
  ),
};

/** Describes what is wrong with a header of this version, or returns null. */
export function validateHeader(header: { readonly [name: string]: unknown }): string | null {
  for (const [name, { should, accepts }] of Object.entries(headerFields)) {
    if (!accepts(header[name])) return `invalid header: ${name} must be ${should}`;
  }
  return null;
}

export const eventKinds: readonly Happening['kind'][] = Object.keys(schema).filter(isKnownKind);
