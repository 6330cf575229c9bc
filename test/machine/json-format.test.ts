/** Values that JSON would silently change are rejected, with their path and a suggested fix. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ExactNumber } from '../../src/machine/json.ts';
import { bytesFormat, jsonFormat } from '../../src/machine/json-format.ts';
import { findJsonProblem } from '../../src/machine/json-problem.ts';

const format = jsonFormat((value) => value as unknown);

const serializable: readonly unknown[] = [
  null,
  true,
  0,
  -0,
  -1.5e300,
  Number.MAX_SAFE_INTEGER + 1,
  '',
  '\ud800 alone',
  [],
  [[1, 'two'], { three: null }],
  { a: { b: { c: [] } }, __proto: 1 },
  JSON.parse('{"__proto__":{"x":1},"toString":1}'),
];

test('jsonFormat round-trips JSON values', () => {
  for (const value of serializable) {
    assert.deepEqual(format.decode(format.encode(value)), value);
  }
});

test('jsonFormat preserves numbers that a double cannot represent', () => {
  const value = { big: new ExactNumber('9007199254740993') };
  assert.deepEqual(format.decode(format.encode(value)), value);
});

class Point {
  x = 1;
}

const circular: { self?: unknown } = {};
circular.self = circular;

const invalidValues: readonly [value: unknown, fault: RegExp][] = [
  [undefined, /^it is undefined/],
  [Number.NaN, /^it is NaN/],
  [[1, Number.POSITIVE_INFINITY], /^\[1\] is Infinity/],
  [{ a: { b: undefined } }, /^\.a\.b is undefined: leave it out, or use null/],
  [{ id: 10n }, /^\.id is a bigint: convert it to a string/],
  [{ f: () => 1 }, /^\.f is a function/],
  [[Symbol('x')], /^\[0\] is a symbol/],
  [new Map(), /^it is a Map: use \[\.\.\.map\]/],
  [{ tags: new Set() }, /^\.tags is a Set/],
  [{ at: new Date(0) }, /^\.at is a Date: use date.getTime/],
  [[new Uint8Array(1)], /^\[0\] is an instance of Uint8Array: use base64/],
  [{ p: new Point() }, /^\.p is an instance of Point: use plain data/],
  [new Array(2), /^\[0\] is undefined/],
  [{ [Symbol('x')]: 1 }, /a symbol key/],
  ['a'.match(/a/), /^it is an array with the property "groups": use \[\.\.\.array\]/],
  [{ toJSON: () => 1 }, /a toJSON/],
  [circular, /nested more than 500 levels deep: is there a circular reference\?/],
];

for (const [value, fault] of invalidValues) {
  test(`jsonFormat rejects a non-JSON value with the error: ${fault.source}`, () => {
    assert.match(findJsonProblem(value) ?? '', fault);
    assert.throws(() => format.encode(value), {
      name: 'TypeError',
      message: /JSON cannot represent/,
    });
  });
}

test('bytesFormat copies bytes when encoding and decoding', () => {
  const bytes = Uint8Array.of(1, 2);
  const written = bytesFormat.encode(bytes);
  bytes[0] = 9;
  const read = bytesFormat.decode(written);
  written[0] = 9;
  assert.deepEqual([...read], [1, 2]);
  assert.throws(() => bytesFormat.encode('no bytes' as never), /can only encode a Uint8Array/);
});

test('jsonFormat explains the error when data exceeds the maximum string length', (t) => {
  const tooLong = { name: 'RangeError', message: /longer than 512 MiB.*linesFormat.*bytesFormat/ };
  // The buffer is never written, so it uses no physical memory.
  assert.throws(() => format.decode(new Uint8Array(2 ** 31)), tooLong);
  t.mock.method(TextDecoder.prototype, 'decode', () => {
    throw Object.assign(new Error('Cannot create a string'), { code: 'ERR_STRING_TOO_LONG' });
  });
  assert.throws(() => format.decode(new Uint8Array(10)), tooLong);
  t.mock.method(JSON, 'stringify', () => {
    throw new RangeError('Invalid string length');
  });
  assert.throws(() => format.encode('x'), tooLong);
});

test('bytesFormat copies a Buffer, and the copy is a Buffer', () => {
  for (const convert of [bytesFormat.encode, bytesFormat.decode]) {
    const original = Buffer.from('abc');
    const copy = convert(original);
    original.fill(0);
    assert.deepEqual(copy, Buffer.from('abc'));
  }
});
