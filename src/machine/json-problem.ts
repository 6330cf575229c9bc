/**
 * Finds values that JSON would silently change, before they are written.
 *
 * If a command's result cannot be encoded, the library caches the message as the session's result. So the messages are
 * replicated state, and nodes of consecutive versions compare them.
 */

import { describeLostProperty, isPlainContainer } from '../common/plain-data.ts';
import { ExactNumber, maxJsonDepth } from './json.ts';
import type { Outline } from './object-identity.ts';

/** A value that JSON cannot represent. The path is built only on the way back from it, which keeps the search fast. */
interface Problem {
  path: string;
  readonly what: string;
  readonly advice: string;
}

const tooDeep = `nested more than ${maxJsonDepth} levels deep`;

/** What a search collects and rejects, in addition to its usual checks. */
interface Search {
  readonly outline?: Outline;
  /** Whether to reject getters and setters. A restored snapshot would hold their last values, and never update them. */
  readonly isSnapshot?: boolean;
}

/**
 * Describes the first part of `value` that would not survive a JSON round trip, with its path and a suggested fix.
 * Returns null if there is none. For example, `JSON.stringify` omits undefined properties, and writes NaN as null, a
 * Map as {} and a Date as a string. What a suffix preserves is allowed: see object-identity.ts.
 */
export function findJsonProblem(value: unknown): string | null {
  const problem = problemIn(value, 0, {});
  return problem && describe(problem);
}

/** @throws TypeError with the result of `findJsonProblem` */
export function checkJsonValue(value: unknown, search: Search = {}): void {
  reject(problemIn(value, 0, search));
}

/** Checks an object or array of a snapshot for properties that a copy lacks. It does not check their values. */
export function checkOwnProperties(container: object): void {
  const problem = problemOfProperties(container, true);
  reject(problem && within('a part of it', problem));
}

function reject(problem: Problem | null): void {
  if (problem !== null)
    throw new TypeError(`JSON cannot represent this value: ${describe(problem)}`);
}

function describe({ path, what, advice }: Problem): string {
  return `${(what === tooDeep ? path.slice(0, 60) : path) || 'it'} is ${what}: ${advice}`;
}

function problemIn(value: unknown, depth: number, search: Search): Problem | null {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return null;
    case 'number':
      if (value === 0) search.outline?.addZero(value);
      return Number.isFinite(value)
        ? null
        : problemOf(`${value}`, 'JSON supports only finite numbers');
    case 'object':
      if (value === null || value instanceof ExactNumber) return null;
      return problemInObject(value, depth, search);
    case 'undefined':
      return problemOf('undefined', depth === 0 ? 'use null' : 'leave it out, or use null');
    case 'bigint':
      return problemOf('a bigint', 'convert it to a string: String(value)');
    default:
      return problemOf(`a ${typeof value}`, 'only plain data can be serialized');
  }
}

function problemInObject(value: object, depth: number, search: Search): Problem | null {
  if (depth >= maxJsonDepth) return problemOf(tooDeep, 'is there a circular reference?');
  if (!isPlainContainer(value)) return problemOf(...describeInstance(value));
  if (typeof (value as { toJSON?: unknown }).toJSON === 'function') {
    return problemOf('an object with a toJSON method', 'pass the result of toJSON() instead');
  }
  const ownProblem = problemOfProperties(value, search.isSnapshot === true);
  if (ownProblem !== null) return ownProblem;
  search.outline?.containers.push(value);
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) {
      const problem = problemIn(value[at], depth + 1, search);
      if (problem !== null) return within(`[${at}]`, problem);
    }
    return null;
  }
  for (const name of Object.keys(value)) {
    const problem = problemIn(Reflect.get(value, name), depth + 1, search);
    if (problem !== null) return within(`.${name}`, problem);
  }
  return null;
}

function problemOfProperties(container: object, isSnapshot: boolean): Problem | null {
  const lost = describeLostProperty(container);
  if (Array.isArray(container))
    return lost === null ? null : problemOf(lost, 'use [...array] to keep only its elements');
  if (lost !== null) {
    const isSymbol = lost.endsWith('symbol key');
    return problemOf(lost, isSymbol ? 'JSON keys must be strings' : 'use { ...object } to omit it');
  }
  if (!isSnapshot) return null;
  for (const name of Object.keys(container)) {
    if (Object.getOwnPropertyDescriptor(container, name)?.writable !== undefined) continue;
    const what = `an object with the getter or setter ${JSON.stringify(name)}`;
    return problemOf(what, 'use { ...object } to store its current value');
  }
  return null;
}

/** Describes a class instance, and suggests a serializable replacement. */
function describeInstance(value: object): [what: string, advice: string] {
  const name = value.constructor?.name || 'a class without a name';
  switch (name) {
    case 'Map':
      return ['a Map', 'use [...map], and new Map(pairs) to read it'];
    case 'Set':
      return ['a Set', 'use [...set], and new Set(values) to read it'];
    case 'Date':
      return ['a Date', 'use date.getTime()'];
    case 'Promise':
      return ['a Promise', 'state machines and formats must be synchronous'];
    default:
      return [
        `an instance of ${name}`,
        ArrayBuffer.isView(value)
          ? 'use base64, or bytesFormat if the whole value is binary'
          : 'use plain data',
      ];
  }
}

function problemOf(what: string, advice: string): Problem {
  return { path: '', what, advice };
}

function within(step: string, problem: Problem): Problem {
  problem.path = step + problem.path;
  return problem;
}
