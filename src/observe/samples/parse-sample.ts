/** Parses and validates node metric samples read from files or received from other nodes. */

import { type NodeSample, sampleRoles } from './sample.ts';

type Check = (value: unknown) => boolean;

const isObject = (value: unknown): value is { readonly [name: string]: unknown } =>
  typeof value === 'object' && value !== null;

const isString: Check = (value) => typeof value === 'string';
const isNumber: Check = (value) => Number.isFinite(value);

function optional(check: Check): Check {
  return (value) => value === undefined || check(value);
}

function listOf(check: Check): Check {
  return (value) => Array.isArray(value) && value.every(check);
}

function tableOf(check: Check): Check {
  return (value) => isObject(value) && Object.values(value).every(check);
}

function objectWith(fields: { readonly [name: string]: Check }): Check {
  const checks = Object.entries(fields);
  return (value) => isObject(value) && checks.every(([name, check]) => check(value[name]));
}

const isRun: Check = (value) => Array.isArray(value) && value.length === 3 && value.every(isNumber);
const isCounts = tableOf(isNumber);
const durations = { buckets: listOf(isNumber), sumMs: isNumber };

const isSample = objectWith({
  node: isString,
  atMs: isNumber,
  startedMs: isNumber,
  sequence: isNumber,
  role: (value) => sampleRoles.some((role) => role === value),
  term: isNumber,
  leader: (value) => value === null || isString(value),
  reason: optional(isString),
  silentMs: optional(isNumber),
  lastIndex: isNumber,
  commitIndex: isNumber,
  appliedIndex: isNumber,
  snapshotIndex: isNumber,
  log: listOf(isRun),
  replaced: optional(isRun),
  restoredIndex: optional(isNumber),
  matchIndex: isCounts,
  roleChanges: isCounts,
  messages: isCounts,
  lines: isNumber,
  sentBytes: isCounts,
  receivedBytes: isCounts,
  requests: tableOf(objectWith({ codes: isCounts, ...durations })),
  commits: objectWith(durations),
  processorSeconds: isNumber,
  residentBytes: isNumber,
  heapBytes: isNumber,
} satisfies { readonly [Field in keyof NodeSample]-?: Check });

/** Parses one JSON line as a `NodeSample`, allowing unknown fields. Returns null if the line is invalid. */
export function parseSample(line: string): NodeSample | null {
  try {
    const value: unknown = JSON.parse(line);
    return isSample(value) ? (value as NodeSample) : null;
  } catch {
    return null;
  }
}
