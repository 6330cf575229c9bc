/** JSON that throws where `JSON.stringify` or `JSON.parse` would change a value. */

import { isObjectPrototype } from '../../common/realm.ts';
import { describeArgument } from './arguments.ts';

/** @throws TypeError if the value would be read back differently, as for NaN, undefined, a Date or a Map */
export function toJson(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, name) {
    // Read the member from its holder, because the replacer's argument has already been through `toJSON`.
    const part = this[name];
    if (isJsonPart(part)) return part;
    const what = typeof part === 'bigint' ? `the bigint ${part}` : describeArgument(part);
    const where = name === '' ? '' : ` at ${JSON.stringify(name)}`;
    throw new TypeError(`JSON cannot represent ${what}${where}`);
  });
}

/** Whether JSON represents a value, apart from its members. */
function isJsonPart(part: unknown): boolean {
  if (typeof part === 'number') return Number.isFinite(part);
  if (typeof part !== 'object') return typeof part === 'string' || typeof part === 'boolean';
  if (part === null) return true;
  if (typeof (part as { toJSON?: unknown }).toJSON === 'function') return false;
  if (Array.isArray(part)) return true;
  const prototype: object | null = Object.getPrototypeOf(part);
  return prototype === null || isObjectPrototype(prototype);
}

/** Matches every text with an integer of 2^53 or more, or with a number that is too large to be finite. */
const mayHaveLargeNumber = /\d{16}|\d[eE]\+?\d{3}/;
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * @throws SyntaxError if the text is not JSON
 * @throws RangeError if it has a number that would change, such as another program's 64-bit ID
 */
export function fromJson<Value>(text: string): Value {
  const value: Value = JSON.parse(text);
  if (!mayHaveLargeNumber.test(text)) return value;
  for (const [token] of text.matchAll(stringOrNumber)) {
    if (token.startsWith('"') || fitsNumber(token)) continue;
    throw new RangeError(
      `a JavaScript number cannot represent ${token.slice(0, 40)}. Read this value with the text codec`,
    );
  }
  return value;
}

/** Whether a literal is finite and, if it is an integer, would be written with the same digits again. */
function fitsNumber(literal: string): boolean {
  const number = Number(literal);
  if (Number.isSafeInteger(number) || String(number) === literal) return true;
  return Number.isFinite(number) && /[.eE]/.test(literal);
}
