/**
 * Finds values that JSON would silently change, before they are written.
 *
 * If a command's result cannot be encoded, the library caches the message as the session's result. So the messages are
 * replicated state, and nodes of consecutive versions compare them.
 */

import { hasPlainPrototype } from '../common/realm.ts';
import { ExactNumber, maxJsonDepth } from './json.ts';

/** A value that JSON cannot represent. The path is built only on the way back from it, which keeps the search fast. */
interface Problem {
  path: string;
  readonly what: string;
  readonly advice: string;
}

const tooDeep = `nested more than ${maxJsonDepth} levels deep`;

/**
 * Describes the first part of `value` that would not survive a JSON round trip, with its path and a suggested fix.
 * Returns null if there is none. For example, `JSON.stringify` omits undefined properties, and writes NaN as null, a
 * Map as {} and a Date as a string.
 *
 * Two changes are allowed: -0 becomes 0, and an object without a prototype gets one.
 */
export function findJsonProblem(value: unknown): string | null {
  const problem = problemIn(value, 0);
  if (problem === null) return null;
  const { path, what, advice } = problem;
  return `${(what === tooDeep ? path.slice(0, 60) : path) || 'it'} is ${what}: ${advice}`;
}

/** @throws TypeError with the result of `findJsonProblem` */
export function checkJsonValue(value: unknown): void {
  const problem = findJsonProblem(value);
  if (problem !== null) throw new TypeError(`JSON cannot represent this value: ${problem}`);
}

function problemIn(value: unknown, depth: number): Problem | null {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return null;
    case 'number':
      return Number.isFinite(value)
        ? null
        : problemOf(`${value}`, 'JSON supports only finite numbers');
    case 'object':
      return value === null || value instanceof ExactNumber ? null : problemInObject(value, depth);
    case 'undefined':
      return problemOf('undefined', depth === 0 ? 'use null' : 'leave it out, or use null');
    case 'bigint':
      return problemOf('a bigint', 'convert it to a string: String(value)');
    default:
      return problemOf(`a ${typeof value}`, 'only plain data can be serialized');
  }
}

function problemInObject(value: object, depth: number): Problem | null {
  if (depth >= maxJsonDepth) return problemOf(tooDeep, 'is there a circular reference?');
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) {
      const problem = problemIn(value[at], depth + 1);
      if (problem !== null) return within(`[${at}]`, problem);
    }
    return null;
  }
  if (!hasPlainPrototype(value)) return problemOf(...describeInstance(value));
  if (typeof (value as { toJSON?: unknown }).toJSON === 'function') {
    return problemOf('an object with a toJSON method', 'pass the result of toJSON() instead');
  }
  if (Object.getOwnPropertySymbols(value).length > 0) {
    return problemOf('an object with a symbol key', 'JSON keys must be strings');
  }
  for (const name of Object.keys(value)) {
    const problem = problemIn(Reflect.get(value, name), depth + 1);
    if (problem !== null) return within(`.${name}`, problem);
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
