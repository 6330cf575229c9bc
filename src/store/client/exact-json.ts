/** JSON that preserves a value, or throws, where `JSON.stringify` or `JSON.parse` would change it. */

import { describeLostProperty, isPlainContainer } from '../../common/plain-data.ts';
import { describeArgument } from './arguments.ts';

/** @throws TypeError if the value would be read back differently, as for NaN, undefined, a Date or a Map */
export function toJson(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, name) {
    // Read the member from its holder, because the replacer's argument has already been through `toJSON`.
    const part = this[name];
    const problem = describeProblem(part);
    if (problem !== null) {
      const where = name === '' ? '' : ` at ${JSON.stringify(name)}`;
      throw new TypeError(`JSON cannot represent ${problem}${where}`);
    }
    if (Object.is(part, -0)) return JSON.rawJSON('-0');
    return typeof part === 'bigint' ? JSON.rawJSON(String(part)) : part;
  });
}

/** Describes a value that JSON does not represent, apart from its members. Returns null for any other. */
function describeProblem(part: unknown): string | null {
  if (part === null || typeof part === 'string' || typeof part === 'boolean') return null;
  if (Number.isFinite(part)) return null;
  if (typeof part === 'bigint') return needsBigint(String(part)) ? null : `the bigint ${part}`;
  const isPlain = typeof part === 'object' && isPlainContainer(part);
  if (!isPlain || typeof Reflect.get(part, 'toJSON') === 'function') return describeArgument(part);
  return describeLostProperty(part);
}

/** Matches every text with an integer of 2^53 or more, or with a number that is too large to be finite. */
const mayHaveLargeNumber = /(?<![.\d])\d{16}|\d[eE]\+?\d{3}/;

/**
 * Parses JSON. An integer that a number would round, such as another program's 64-bit ID, becomes a bigint.
 *
 * @throws SyntaxError if the text is not JSON
 * @throws RangeError if it has a number that would become infinite
 */
export function fromJson<Value>(text: string): Value {
  if (!mayHaveLargeNumber.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_name, value: unknown, { source = '' }: { source?: string } = {}) => {
    if (typeof value !== 'number') return value;
    if (needsBigint(source)) return BigInt(source);
    if (Number.isFinite(value)) return value;
    throw new RangeError(
      `a JavaScript number cannot represent ${source.slice(0, 40)}. Read this value with the text codec`,
    );
  });
}

/** Whether a literal is an integer that a number would not write with the same digits again. */
function needsBigint(literal: string): boolean {
  const number = Number(literal);
  return !Number.isSafeInteger(number) && String(number) !== literal && !/[.eE]/.test(literal);
}
