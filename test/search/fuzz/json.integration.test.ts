/**
 * Compares the JSON parser with two references: JSON.parse, which rounds numbers, and the
 * checker's reader, which was written independently and is exact.
 */

import assert from 'node:assert/strict';
import {
  canonicalLosslessJson as checkerText,
  parseLosslessJson as readExactly,
} from '../../../src/lab/check/checker/lossless-json.ts';
import {
  canonicalJson,
  ExactNumber,
  type Json,
  maxJsonDepth,
  parseJson,
} from '../../../src/machine/json.ts';
import { deepText, jsonText, pick, withProbability } from './generators.ts';
import { fuzz } from './harness.ts';
import { mutateText, withBareNumeral } from './mutators.ts';

const tokens = ['null', 'true', 'false', '[1.0]', '1.0', '"1.0"', '{}'];

fuzz<string>({
  name: 'the JSON parser agrees with the built-in one, but keeps numbers exact',
  file: import.meta.url,
  seeds: 625,
  generate(random) {
    if (withProbability(random, 0.02)) return deepText(random, [maxJsonDepth]);
    const text = jsonText(random);
    if (withProbability(random, 0.2)) return withBareNumeral(random, text);
    return withProbability(random, 0.4) ? mutateText(random, text, tokens) : text;
  },
  check(text) {
    const reference = outcomeOf(() => JSON.parse(text));
    const read = outcomeOf(() => parseJson(text));
    const checked = outcomeOf(() => readExactly(text));
    if (!reference.ok) {
      assert.ok(!checked.ok, 'the checker must reject invalid JSON');
      return assert.deepEqual(read, reference, 'the error must match that of JSON.parse');
    }
    if (!checked.ok) assert.match(checked.error, /appears twice|nested deeper/);
    if (!read.ok) {
      const isTooDeep = /nested/.test(read.error) && depthOf(text) > maxJsonDepth;
      const isTooLarge = /exponent/.test(read.error) && /[eE][+-]?\d{13}/.test(text);
      return assert.ok(isTooDeep || isTooLarge, `valid JSON was rejected: ${read.error}`);
    }
    const value = read.value as Json;
    assert.ok(nestingOf(value) <= maxJsonDepth, 'nesting beyond maxJsonDepth must be rejected');
    compare(value, reference.value);

    const written = JSON.stringify(value);
    assert.doesNotMatch(written, /[\n\r]/, 'the output must be a single line');
    const rounded = JSON.stringify(reference.value);
    assert.equal(
      JSON.stringify(JSON.parse(written)),
      rounded,
      'serializing must preserve the value',
    );
    assert.deepEqual(parseJson(written), value, 'the value must round-trip');
  },
});

interface Pair {
  readonly one: string;
  readonly other: string;
}

fuzz<Pair>({
  name: 'JSON values have the same canonical form exactly when they are equal',
  file: import.meta.url,
  seeds: 500,
  generate(random) {
    const one = jsonText(random, 2);
    const spelledAgain = (): string => respelled(one);
    const changed = (): string => mutateText(random, one, tokens);
    const reordered = (): string => JSON.stringify(withMembersReversed(JSON.parse(one)));
    return {
      one,
      other: pick(random, spelledAgain, reordered, changed, () => jsonText(random, 0))(),
    };
  },
  check({ one, other }) {
    const [a, b] = [one, other].map((text) => outcomeOf(() => canonicalJson(parseJson(text))));
    // Input that the reference parser rejects, such as duplicate keys, cannot be compared.
    const [c, d] = [one, other].map((text) => outcomeOf(() => checkerText(readExactly(text))));
    if (!a?.ok || !b?.ok || !c?.ok || !d?.ok) return;
    assert.equal(
      a.value === b.value,
      c.value === d.value,
      'canonicalJson and the checker must agree on equality',
    );
    const again = canonicalJson(parseJson(String(a.value)));
    assert.equal(again, a.value, 'canonicalization must be idempotent');
  },
});

type Attempt =
  { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly error: string };

/** Runs a parser, which may throw only SyntaxError. */
function outcomeOf(read: () => unknown): Attempt {
  try {
    return { ok: true, value: read() };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return { ok: false, error: error.message };
  }
}

/** Asserts deep equality, comparing exact numbers by their nearest double. */
function compare(read: Json, reference: unknown): void {
  if (read instanceof ExactNumber) {
    assert.equal(typeof reference, 'number', 'JSON.parse must also return a number');
    assert.ok(Object.is(Number(read.text), reference), 'the number must match that of JSON.parse');
    const exponent = Number(read.text.split(/e/i)[1] ?? 0);
    assert.ok(Math.abs(exponent) <= 1e12, 'exponents beyond 1e12 must be rejected');
    assert.notEqual(
      String(reference),
      read.text,
      'a number that fits a double must not be an ExactNumber',
    );
  } else if (typeof read === 'object' && read !== null) {
    assert.equal(
      Array.isArray(read),
      Array.isArray(reference),
      'both must be arrays, or both objects',
    );
    const [ours, theirs] = [Object.entries(read), Object.entries(reference as object)];
    assert.deepEqual(names(ours), names(theirs), 'the keys must match those of JSON.parse');
    for (const [at, [, part]] of ours.entries()) compare(part as Json, theirs[at]?.[1]);
  } else {
    assert.ok(Object.is(read, reference), 'the value must match that of JSON.parse');
  }
}

const names = (members: [string, unknown][]): string[] => members.map(([name]) => name);

/** Returns the maximum bracket nesting depth of the text. */
function depthOf(text: string): number {
  let [depth, maxDepth] = [0, 0];
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"|[[{\]}]/g)) {
    if (token === '[' || token === '{') maxDepth = Math.max(maxDepth, ++depth);
    else if (token === ']' || token === '}') depth--;
  }
  return maxDepth;
}

function nestingOf(value: unknown): number {
  if (typeof value !== 'object' || value === null || value instanceof ExactNumber) return 0;
  return 1 + Math.max(0, ...Object.values(value).map(nestingOf));
}

function withMembersReversed(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(withMembersReversed);
  const members = Object.entries(value).reverse();
  return Object.fromEntries(members.map(([name, part]) => [name, withMembersReversed(part)]));
}

/** Rewrites short numbers in another notation: 12 becomes 120e-1, and 1.5 becomes 0.15e1. */
function respelled(text: string): string {
  return text.replaceAll(/"(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?![\d.eE])/g, (token) => {
    if (token.startsWith('"')) return token;
    return token.includes('.') ? `${token}0e0` : `${token}0e-1`;
  });
}
