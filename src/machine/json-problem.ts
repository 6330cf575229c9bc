/**
 * Finds values that JSON would silently change, before they are written.
 *
 * Do not reword these messages. If a command's result cannot be encoded, the library caches the message as the
 * session's result, so it is replicated state and must be identical in all versions.
 */

import { isObjectPrototype } from '../common/realm.ts';
import { ExactNumber, maxJsonDepth } from './json.ts';

/**
 * Describes the first part of `value` that would not survive a JSON round trip, with its path and a suggested fix.
 * Returns null if there is none. For example, `JSON.stringify` omits undefined properties, and writes NaN as null, a
 * Map as {} and a Date as a string.
 *
 * Two changes are allowed: -0 becomes 0, and an object without a prototype gets one.
 */
export function findJsonProblem(value: unknown): string | null {
  return problemAt(value, '', 0);
}

function problemAt(value: unknown, path: string, depth: number): string | null {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return null;
    case 'number':
      return Number.isFinite(value)
        ? null
        : describeProblem(path, `${value}`, 'JSON supports only finite numbers');
    case 'object':
      return value === null || value instanceof ExactNumber
        ? null
        : problemInObject(value, path, depth);
    case 'undefined':
      return describeProblem(
        path,
        'undefined',
        path === '' ? 'use null' : 'leave it out, or use null',
      );
    case 'bigint':
      return describeProblem(path, 'a bigint', 'convert it to a string: String(value)');
    default:
      return describeProblem(path, `a ${typeof value}`, 'only plain data can be serialized');
  }
}

function problemInObject(value: object, path: string, depth: number): string | null {
  if (depth >= maxJsonDepth) {
    return describeProblem(
      path.slice(0, 60),
      `nested more than ${maxJsonDepth} levels deep`,
      'is there a circular reference?',
    );
  }
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) {
      const problem = problemAt(value[at], `${path}[${at}]`, depth + 1);
      if (problem !== null) return problem;
    }
    return null;
  }
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype !== null && !isObjectPrototype(prototype))
    return describeProblem(path, ...describeInstance(value));
  if (typeof (value as { toJSON?: unknown }).toJSON === 'function') {
    return describeProblem(
      path,
      'an object with a toJSON method',
      'pass the result of toJSON() instead',
    );
  }
  if (Object.getOwnPropertySymbols(value).length > 0) {
    return describeProblem(path, 'an object with a symbol key', 'JSON keys must be strings');
  }
  for (const [name, member] of Object.entries(value)) {
    const problem = problemAt(member, `${path}.${name}`, depth + 1);
    if (problem !== null) return problem;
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

function describeProblem(path: string, what: string, advice: string): string {
  return `${path === '' ? 'it' : path} is ${what}: ${advice}`;
}
