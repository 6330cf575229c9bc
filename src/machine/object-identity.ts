/**
 * Preserves what JSON omits about the objects and arrays of a snapshot: that one of them occurs in several places, or
 * has no prototype. Otherwise a restore would split an object that is in two indexes, and later commands would update
 * only one of the copies. A frozen object counts as a constant: each occurrence becomes a copy that the machine may modify.
 *
 * The JSON text has every occurrence in full, and is followed by a *suffix* of whitespace, so that any JSON parser still
 * reads it. Objects and arrays are numbered from 1, in the order in which they open. The suffix is a list of pairs:
 *
 * 1. the number of an object, minus that of the previous pair
 * 2. the number of its first occurrence, or 0 if this is the first occurrence and it has no prototype
 *
 * Each number is a carriage return followed by binary digits: a space for 0, and a tab for 1.
 */

import { ExactNumber } from './json.ts';

/** An object or an array. */
export type Container = { [key: string]: unknown };

export function isContainer(value: unknown): value is Container {
  return typeof value === 'object' && value !== null && !(value instanceof ExactNumber);
}

/** Lists the objects and arrays within `parent`, in the order in which they open. It must not be circular. */
export function containersIn(parent: object, found: Container[] = []): Container[] {
  for (const value of Array.isArray(parent) ? parent : Object.values(parent)) {
    if (!isContainer(value)) continue;
    found.push(value);
    containersIn(value, found);
  }
  return found;
}

const noPrototype = 0;

/** Encoding a part takes a few milliseconds. */
const containersPerPart = 16_384;

/** A Map in V8 holds at most 2^24 entries. */
const maxMapSize = 2 ** 23;

/** Yields the suffix in parts, which are empty if there is nothing to preserve. */
export function* identitySuffix(containers: readonly Container[]): Iterable<string> {
  let latest = new Map<Container, number>();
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
      if (!Object.isFrozen(container)) latest.set(container, number);
      if (Object.getPrototypeOf(container) === null) original = noPrototype;
    }
    if (original !== undefined) {
      text += encodeNumber(number - previous) + encodeNumber(original);
      previous = number;
    }
    if (number % containersPerPart === 0) {
      yield text;
      text = '';
    }
  }
  yield text;
}

function encodeNumber(number: number): string {
  let digits = '';
  for (let rest = number; rest > 0 || digits === ''; rest = Math.floor(rest / 2)) {
    digits = (rest % 2 === 0 ? ' ' : '\t') + digits;
  }
  return `\r${digits}`;
}

/** Yields the pairs of a suffix, with absolute numbers. */
function* pairsIn(suffix: string): Iterator<readonly [number: number, original: number]> {
  let number = 0;
  for (const [, distance = '', original = ''] of suffix.matchAll(/\r([ \t]+)\r([ \t]+)/g)) {
    number += decodeNumber(distance);
    yield [number, decodeNumber(original)];
  }
}

function decodeNumber(digits: string): number {
  let number = 0;
  for (const digit of digits) number = 2 * number + (digit === '\t' ? 1 : 0);
  return number;
}

/**
 * Applies a suffix to freshly parsed values, in place.
 *
 * @param text the JSON text of the last value, with the suffix
 * @throws SyntaxError if the suffix refers to an object that does not exist
 */
export function restoreIdentities(values: unknown[], text: string): void {
  const suffix = text.slice(text.trimEnd().length);
  if (suffix === '') return;
  const pairs = pairsIn(suffix);
  let pair = pairs.next();
  const containers: Container[] = [];
  const visit = (parent: Container): void => {
    for (const key of Array.isArray(parent) ? parent.keys() : Object.keys(parent)) {
      const value = parent[key];
      if (pair.done === true) return;
      if (!isContainer(value)) continue;
      const [number, original] = pair.value;
      if (containers.push(value) === number && original < number) {
        const first = containers[original - 1];
        if (original === noPrototype) Object.setPrototypeOf(value, null);
        // A generator may yield one object repeatedly, with different contents.
        else if (JSON.stringify(first) === JSON.stringify(value)) parent[key] = first;
        pair = pairs.next();
      }
      visit(value);
    }
  };
  if (isContainer(values)) visit(values);
  if (pair.done !== true) throw new SyntaxError('the snapshot refers to an object that it lacks');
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
