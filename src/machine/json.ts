/**
 * JSON without loss of precision.
 *
 * `JSON.parse` turns 9007199254740993 into 9007199254740992 and 1e400 into infinity. Here, a number
 * that a double would change is kept as text. All other values are plain JavaScript values.
 */

import { endOfString, exceededLimit, type JsonLimits } from './json-text.ts';

/** A JSON number kept as its source text, because converting it to a double would change it. */
export class ExactNumber {
  readonly text: string;

  /** `text` must be a number in JSON's grammar. */
  constructor(text: string) {
    this.text = text;
  }

  /** Makes `JSON.stringify` write the source text. */
  toJSON(): unknown {
    return JSON.rawJSON(this.text);
  }
}

/** A JSON value. A number is stored as an `ExactNumber` if converting it to a double would change it. */
export type Json = null | boolean | number | string | ExactNumber | readonly Json[] | JsonObject;

/** An object whose members are JSON values. TypeScript accepts an `interface` only for an index signature of `any`. */
// biome-ignore lint/suspicious/noExplicitAny: see above
export type JsonObject = { readonly [member: string]: any };

/** The maximum nesting depth of arrays and objects. Deeper values could exhaust the stack. */
export const maxJsonDepth = 500;

const defaultLimits: JsonLimits = { depth: maxJsonDepth, containers: Number.POSITIVE_INFINITY };

/**
 * Parses a JSON text. Numbers that a double would change become `ExactNumber`.
 *
 * @param limits by default, only the depth is limited, to `maxJsonDepth`
 * @throws SyntaxError when `text` is not JSON, or exceeds a limit
 */
export function parseJson(text: string, limits: JsonLimits = defaultLimits): Json {
  const exceeded = exceededLimit(text, limits);
  if (exceeded !== null) throw new SyntaxError(exceeded);
  const rounded: Json = JSON.parse(text);
  if (!mayHaveInexactNumber(text) || !hasInexactNumber(text)) return rounded;
  return withExactNumbers(rounded, JSON.parse(quoteInexactNumbers(text)));
}

const fractionOrNegativeZero = /\d[.eE]|-0/;

/** Integers from 9 * 10 ** 15 on. With its digits written out, V8 skips through a text ten times as fast as with `{17}`. */
const largeInteger = new RegExp(`9${'\\d'.repeat(15)}|${'\\d'.repeat(17)}`);

/** A quick pre-check, which may also match inside strings. */
function mayHaveInexactNumber(text: string): boolean {
  return fractionOrNegativeZero.test(text) || largeInteger.test(text);
}

/** Returns false if `at` is out of bounds. */
function isDigitAt(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  return code >= 0x30 && code <= 0x39;
}

/**
 * Whether a valid JSON text may contain a number that conversion to a double would change. May give false positives.
 */
function hasInexactNumber(text: string): boolean {
  const numbers = text.match(/(?<![0-9.eE+-])(?:-0|-?[0-9]{16}|-?[0-9]+[.eE])[0-9.eE+-]*/g);
  return numbers?.some((number) => String(Number(number)) !== number) ?? false;
}

/**
 * Replaces the rounded numbers in `rounded` with `ExactNumber`s, in place. `quoted` is the same document, parsed after
 * its inexact numbers were put in quotes. Wherever `rounded` has a number and `quoted` has a string, that string is the
 * number's source text. A reviver gets that text too, but takes up to six times as long, and more memory.
 */
function withExactNumbers(rounded: Json, quoted: unknown): Json {
  if (typeof rounded === 'number' && typeof quoted === 'string') return new ExactNumber(quoted);
  if (rounded === null || typeof rounded !== 'object') return rounded;
  const parts = rounded as { [name: string]: Json };
  for (const name of Array.isArray(rounded) ? rounded.keys() : Object.keys(rounded)) {
    parts[name] = withExactNumbers(parts[name] ?? null, (quoted as typeof parts)[name]);
  }
  return rounded;
}

/**
 * Returns a string that is the same for equal values and different for others. Members are sorted, and equal
 * numbers are written in the same way (1, 1.0 and 10e-1 are equal).
 */
export function canonicalJson(value: Json): string {
  if (typeof value === 'number') {
    // An integer that does not end in 0 is already in its canonical form.
    const isPlain = Number.isSafeInteger(value) && (value % 10 !== 0 || value === 0);
    return isPlain ? String(value) : canonicalNumber(String(value));
  }
  if (value instanceof ExactNumber) return canonicalNumber(value.text);
  if (value === null || typeof value !== 'object') return JSON.stringify(value);
  if (isArray(value)) return `[${value.map(canonicalJson).join(',')}]`;
  const members = Object.keys(value)
    .sort()
    .map((name) => `${JSON.stringify(name)}:${canonicalJson(value[name] ?? null)}`);
  return `{${members.join(',')}}`;
}

/** Whether a value is a JSON object: not null, an array or an exact number. */
export function isJsonObject(value: unknown): value is { readonly [member: string]: Json } {
  return (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    !(value instanceof ExactNumber)
  );
}

function isArray(value: Json): value is readonly Json[] {
  return Array.isArray(value);
}

/** Puts quotes around each number that a double cannot represent without change. `text` must be valid JSON. */
function quoteInexactNumbers(text: string): string {
  const parts: string[] = [];
  let copied = 0;
  for (let at = 0; at < text.length; at++) {
    if (text[at] === '"') {
      at = endOfString(text, at);
    } else if (text[at] === '-' || isDigitAt(text, at)) {
      const end = endOfNumber(text, at);
      const token = text.slice(at, end);
      if (String(Number(token)) !== token) {
        checkExponent(token);
        parts.push(text.slice(copied, at), `"${token}"`);
        copied = end;
      }
      at = end - 1;
    }
  }
  return parts.join('') + text.slice(copied);
}

function endOfNumber(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && /[0-9.eE+-]/.test(text[at] ?? '')) at++;
  return at;
}

/** Rejects exponents too large for exact arithmetic, because they could not be compared. */
function checkExponent(token: string): void {
  const exponent = Number(token.toLowerCase().split('e')[1] ?? 0);
  if (Math.abs(exponent) > 1e12) throw new SyntaxError(`exponent out of range: ${exponent}`);
}

/** The sign, digits and exponent of a decimal number, without insignificant zeros. */
function canonicalNumber(text: string): string {
  const [mantissa = '', exponentText = '0'] = text.toLowerCase().split('e');
  const sign = mantissa.startsWith('-') ? '-' : '';
  const [whole = '', fraction = ''] = mantissa.replace('-', '').split('.');
  const digits = (whole + fraction).replace(/^0+/, '');
  const significant = withoutTrailingZeros(digits);
  if (significant === '') return '0';
  const zeros = digits.length - significant.length;
  const exponent = Number(exponentText) + zeros - fraction.length;
  return exponent === 0 ? sign + significant : `${sign}${significant}e${exponent}`;
}

/** Strips trailing zeros. It uses a loop, because the regex /0+$/ takes quadratic time on long runs of zeros. */
function withoutTrailingZeros(digits: string): string {
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  return digits.slice(0, end);
}
