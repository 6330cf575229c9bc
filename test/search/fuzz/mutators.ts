/** Mutates valid values, strings and bytes. */

import { nextInteger, type Random } from '../../../src/raft/index.ts';
import {
  edgeCaseNumerals,
  invalidNumerals,
  pick,
  randomNumeral,
  randomText,
  specialNames,
  withProbability,
} from './generators.ts';

/** Generates a boundary value of a random type. */
export function boundaryValue(random: Random): unknown {
  const numbers = [
    0,
    -1,
    1,
    0.5,
    2 ** 31,
    2 ** 32,
    2 ** 53,
    2 ** 53 - 1,
    1e300,
    Infinity,
    -Infinity,
  ];
  const type = nextInteger(random, 0, 6);
  if (type === 0) return pick(random, ...numbers, Number.NaN);
  if (type === 1) return randomText(random).slice(0, 1000);
  if (type === 2) return pick<unknown>(random, null, undefined, true, false);
  if (type === 3) return pick<unknown>(random, [], [null], ['n1', 'n1'], [[]], [{}], [0, 1, 2]);
  if (type === 4)
    return { [pick(random, ...specialNames)]: pick<unknown>(random, 1, null, {}, 'x') };
  return pick<unknown>(random, {}, { kind: { toString: 1, valueOf: 1 } }, { kind: 'constructor' });
}

/**
 * Returns a copy in which one property or array element is replaced, removed, duplicated, renamed, wrapped in an array,
 * or slightly changed.
 */
export function mutateValue(random: Random, value: unknown): unknown {
  const isInside = typeof value === 'object' && value !== null && withProbability(random, 0.8);
  if (!isInside) return replacement(random, value);
  if (Array.isArray(value)) {
    const at = nextInteger(random, 0, value.length + 1);
    if (at === value.length) return [...value, boundaryValue(random)];
    const kind = nextInteger(random, 0, 6);
    if (kind === 0) return value.toSpliced(at, 1);
    if (kind === 1) return value.toSpliced(at, 0, value[at]);
    if (kind === 2) return value.toReversed();
    return value.with(at, mutateValue(random, value[at]));
  }
  const members: [string, unknown][] = Object.entries(value);
  const at = nextInteger(random, 0, members.length + 1);
  const [name, part] = members[at] ?? [pick(random, ...specialNames), null];
  const kind = nextInteger(random, 0, 8);
  if (at === members.length) members.push([name, boundaryValue(random)]);
  else if (kind === 0) members.splice(at, 1);
  else if (kind === 1) members[at] = [pick(random, ...specialNames), part];
  else members[at] = [name, mutateValue(random, part)];
  return Object.fromEntries(members);
}

/** Like `mutateValue`, but picks a part at any depth. */
export function mutateAnywhere(random: Random, value: unknown): unknown {
  const paths: (readonly string[])[] = [];
  const walk = (part: unknown, path: readonly string[]): void => {
    paths.push(path);
    if (typeof part !== 'object' || part === null) return;
    for (const [name, inside] of Object.entries(part)) walk(inside, [...path, name]);
  };
  walk(value, []);
  return changedAt(value, pick(random, ...paths), (part) => mutateValue(random, part));
}

function changedAt(
  value: unknown,
  [name, ...rest]: readonly string[],
  change: (part: unknown) => unknown,
): unknown {
  if (name === undefined) return change(value);
  const inside = (value as { readonly [name: string]: unknown })[name];
  const changed = changedAt(inside, rest, change);
  if (Array.isArray(value)) return value.with(Number(name), changed);
  const members = Object.entries(value as object);
  return Object.fromEntries(members.map(([it, part]) => [it, it === name ? changed : part]));
}

function replacement(random: Random, value: unknown): unknown {
  if (typeof value === 'number' && withProbability(random, 0.6)) {
    return pick<unknown>(
      random,
      value + 1,
      value - 1,
      0 - value,
      value + 0.5,
      value * 2 ** 53,
      `${value}`,
    );
  }
  if (typeof value === 'string' && withProbability(random, 0.4)) {
    return pick(random, `${value} `, value.slice(1), value.toUpperCase(), `\ufeff${value}`);
  }
  return withProbability(random, 0.15) ? [value] : boundaryValue(random);
}

/** Mutates one span of a string. `tokens` are the tokens of its language. */
export function mutateText(random: Random, text: string, tokens: readonly string[] = []): string {
  const numerals = tokens.filter((word) => /^\d/.test(word));
  const from = nextInteger(random, 0, text.length + 1);
  const to = Math.min(text.length, from + nextInteger(random, 0, pick(random, 2, 8, 40)));
  const [before, middle, after] = [text.slice(0, from), text.slice(from, to), text.slice(to)];
  switch (nextInteger(random, 0, 9)) {
    case 0:
      return before + after;
    case 1:
      return before + middle + middle + after;
    case 2:
      return before;
    case 3:
      return before + randomText(random) + after;
    case 4: {
      const brackets = ['"', ',', ':', '[', ']', '{', '}', '\n', '\r\n', ' ', '\ufeff', '\u0000'];
      return before + pick(random, ...tokens, ...brackets) + after;
    }
    case 5:
      return text + pick(random, '', '\n', ' ') + text.slice(from);
    case 6:
      return replaceOne(random, text, /-?\d+(\.\d+)?/g, () =>
        pick(random, randomNumeral(random), ...edgeCaseNumerals, ...invalidNumerals, ...numerals),
      );
    case 7:
      return replaceOne(random, text, /[A-Za-z_]+/g, () =>
        pick(random, ...specialNames, ...tokens),
      );
    // Duplicate an object member.
    default:
      return replaceOne(random, text, /"[^"]*":[^,{}[\]]*,/g, (member) => member + member);
  }
}

/** Replaces a string in JSON text with a numeral. If the string was a key, the result is invalid JSON. */
export function withBareNumeral(random: Random, text: string): string {
  return replaceOne(random, text, /"[^"]*"/g, () =>
    pick(random, ...edgeCaseNumerals, ...invalidNumerals, '0012345678901234567890'),
  );
}

function replaceOne(
  random: Random,
  text: string,
  pattern: RegExp,
  replace: (found: string) => string,
): string {
  const found = [...text.matchAll(pattern)];
  const match = found[nextInteger(random, 0, found.length)];
  if (match === undefined) return text;
  const [word] = match;
  return text.slice(0, match.index) + replace(word) + text.slice(match.index + word.length);
}

/** Returns a copy of `bytes` in which a few bytes are changed, removed or inserted, or the end is truncated. */
export function mutateBytes(random: Random, bytes: Uint8Array): Buffer {
  const from = nextInteger(random, 0, bytes.length + 1);
  const to = Math.min(bytes.length, from + nextInteger(random, 1, pick(random, 2, 10, 100)));
  const [before, after] = [bytes.subarray(0, from), bytes.subarray(to)];
  const any = Array.from({ length: nextInteger(random, 1, 6) }, () =>
    pick(random, 0, 0x0a, 0x0d, 0x7f, 0x80, 0xc0, 0xed, 0xf5, 0xff, nextInteger(random, 0, 256)),
  );
  switch (nextInteger(random, 0, 5)) {
    case 0:
      return Buffer.concat([before, after]);
    case 1:
      return Buffer.concat([before, Buffer.from(any), after]);
    case 2:
      return Buffer.concat([before, Buffer.from(any), bytes.subarray(from)]);
    case 3:
      return Buffer.from(before);
    default:
      return Buffer.concat([bytes, bytes.subarray(from, to)]);
  }
}

/** Splits bytes at random offsets, often into single bytes. */
export function splitBytes(random: Random, bytes: Uint8Array): Buffer[] {
  const parts: Buffer[] = [];
  const max = pick(random, 2, 3, 10, 100, 5000);
  for (let from = 0; from < bytes.length;) {
    const to = from + nextInteger(random, 1, max);
    parts.push(Buffer.from(bytes.subarray(from, to)));
    from = to;
  }
  return parts;
}
