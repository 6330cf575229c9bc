/**
 * Preserves what `JSON.stringify` omits from plain data: the sign of `-0`, that an object has no prototype, and in a
 * snapshot, that an object or array occurs in several places. Otherwise a restore would split an object that is in two
 * indexes, and later commands would update only one of the copies. If such an object is frozen, it is restored frozen,
 * so that a write to a shared constant still throws instead of changing every occurrence.
 *
 * The JSON text has every occurrence in full, and is followed by a *suffix* of whitespace, so that any JSON parser still
 * reads it. Objects and arrays are numbered from 1, in the order in which they open, and so are zeros. The suffix is a
 * list of records. `\r` is a carriage return, and a number is binary, with a space for 0 and a tab for 1.
 *
 * - A *link*, `\r distance \r original`, is about the object whose number is `distance` above that of the previous link.
 *   `original` is the number of its first occurrence, or 0 if it is not a repetition and has no prototype.
 * - A *mark*, `\r kind \r\r number \r`, says that a zero is negative (kind 0), or that an object is frozen (kind 1).
 *   Release 0.8.0 skips marks.
 */

import { ExactNumber } from './json.ts';

/** An object or an array. */
export type Container = { [key: string]: unknown };

export function isContainer(value: unknown): value is Container {
  return typeof value === 'object' && value !== null && !(value instanceof ExactNumber);
}

/** The parts of a value that a suffix can refer to. Add them in the order of the JSON text. */
export class Outline {
  readonly containers: object[] = [];
  /** The numbers of the zeros that are negative. */
  readonly negativeZeros: number[] = [];
  #zeros = 0;

  addZero(zero: 0): void {
    this.#zeros++;
    if (Object.is(zero, -0)) this.negativeZeros.push(this.#zeros);
  }
}

const noPrototype = 0;
const [negativeZero, frozen] = [0, 1];

const encodeLink = (distance: number, original: number): string =>
  `\r${encodeNumber(distance)}\r${encodeNumber(original)}`;

const encodeMark = (kind: number, number: number): string =>
  `\r${encodeNumber(kind)}\r\r${encodeNumber(number)}\r`;

const record = /\r([ \t]+)\r(\r?)([ \t]+)/g;

/** The suffix of a command or a result, in which each occurrence of an object becomes a copy. */
export function copySuffix({ containers, negativeZeros }: Outline): string {
  let [text, number, previous] = ['', 0, 0];
  for (const container of containers) {
    number++;
    if (Object.getPrototypeOf(container) !== null) continue;
    text += encodeLink(number - previous, noPrototype);
    previous = number;
  }
  for (const zero of negativeZeros) text += encodeMark(negativeZero, zero);
  return text;
}

/** Encoding a part takes a few milliseconds. */
const recordsPerPart = 16_384;

/** A Map in V8 holds at most 2^24 entries. */
const maxMapSize = 2 ** 23;

/** Yields the suffix of a snapshot in parts, which are empty if there is nothing to preserve. */
export function* snapshotSuffix(
  containers: Iterable<object>,
  negativeZeros: readonly number[],
): Iterable<string> {
  let latest = new Map<object, number>();
  const firstNumbers = [latest];
  let [text, number, previous] = ['', 0, 0];
  for (const container of containers) {
    number++;
    let original: number | undefined;
    for (const numbers of firstNumbers) original ??= numbers.get(container);
    if (original === undefined) {
      if (latest.size === maxMapSize) {
        latest = new Map();
        firstNumbers.push(latest);
      }
      latest.set(container, number);
      if (Object.getPrototypeOf(container) === null) original = noPrototype;
    } else if (Object.isFrozen(container)) text += encodeMark(frozen, original);
    if (original !== undefined) {
      text += encodeLink(number - previous, original);
      previous = number;
    }
    if (number % recordsPerPart === 0) {
      yield text;
      text = '';
    }
  }
  yield text;
  for (let at = 0; at < negativeZeros.length; at += recordsPerPart) {
    const zeros = negativeZeros.slice(at, at + recordsPerPart);
    yield zeros.map((zero) => encodeMark(negativeZero, zero)).join('');
  }
}

function encodeNumber(number: number): string {
  let digits = '';
  for (let rest = number; rest > 0 || digits === ''; rest = Math.floor(rest / 2)) {
    digits = (rest % 2 === 0 ? ' ' : '\t') + digits;
  }
  return digits;
}

function decodeNumber(digits: string): number {
  let number = 0;
  for (const digit of digits) number = 2 * number + (digit === '\t' ? 1 : 0);
  return number;
}

/** The records of a suffix, with absolute numbers. Only `frozen` is not in ascending order. */
function parseSuffix(suffix: string) {
  const linked: number[] = [];
  const originals: number[] = [];
  const marks: number[][] = [[], []];
  for (const [, first = '', isMark, second = ''] of suffix.matchAll(record)) {
    if (isMark) marks[decodeNumber(first)]?.push(decodeNumber(second));
    else {
      linked.push((linked.at(-1) ?? 0) + decodeNumber(first));
      originals.push(decodeNumber(second));
    }
  }
  return { linked, originals, negative: marks[negativeZero] ?? [], frozen: marks[frozen] ?? [] };
}

/**
 * Applies a suffix to freshly parsed values, in place.
 *
 * @param text the JSON text of the last value, with the suffix
 * @throws SyntaxError if the suffix refers to a value that does not exist
 */
export function applySuffix(values: unknown[], text: string): void {
  if (text.charCodeAt(text.length - 1) > space) return;
  const suffix = text.slice(text.trimEnd().length);
  const { linked, originals, negative, frozen } = parseSuffix(suffix);
  const containers: Container[] = [];
  let [links, zeros, negated] = [0, 0, 0];
  const isDone = (): boolean => links === linked.length && negated === negative.length;
  const visit = (parent: Container): void => {
    for (const key of Array.isArray(parent) ? parent.keys() : Object.keys(parent)) {
      const value = parent[key];
      if (isDone()) return;
      if (value === 0 && ++zeros === negative[negated]) {
        parent[key] = -0;
        negated++;
      }
      if (!isContainer(value)) continue;
      const original = originals[links] ?? noPrototype;
      if (containers.push(value) === linked[links] && original < containers.length) {
        const first = containers[original - 1];
        if (original === noPrototype) Object.setPrototypeOf(value, null);
        // A generator may yield one object repeatedly, with different contents.
        else if (JSON.stringify(first) === JSON.stringify(value)) parent[key] = first;
        links++;
      }
      visit(value);
    }
  };
  if (isContainer(values)) visit(values);
  if (!isDone()) throw new SyntaxError('the snapshot refers to an object that it lacks');
  for (const number of frozen) Object.freeze(containers[number - 1]);
}

const [carriageReturn, space, tab] = [0x0d, 0x20, 0x09];

/**
 * Removes the suffix from a part of an encoded snapshot. Equal states may have different suffixes: a restore turns a
 * constant of the program into a second object.
 */
export function withoutIdentitySuffix(part: Uint8Array): Uint8Array {
  const start = part.indexOf(carriageReturn);
  if (start === -1 || !part.includes(carriageReturn, start + 2)) return part;
  const isSuffix = part
    .subarray(start)
    .every((byte) => byte === carriageReturn || byte === space || byte === tab);
  return isSuffix ? part.subarray(0, start) : part;
}
