/** A key or value comes back as it was, or the call throws. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { keyOf } from '../../../src/store/client/arguments.ts';
import { fromByteString } from '../../../src/store/client/byte-strings.ts';
import { connect, json, text } from '../../../src/store/client/index.ts';

const codec = json<unknown>();
const signature = { usage: 'get(key)', names: [] };

test('the text codec refuses bytes that are not UTF-8, and keeps a byte order mark and U+FFFD', () => {
  for (const hex of ['ff', '1f8b', 'e282', 'eda080', 'c080'])
    assert.throws(() => text.decode(Buffer.from(hex, 'hex')), /not valid UTF-8.*bytes codec/);
  assert.equal(text.decode(text.encode('\ufeff\ufffd😀')), '\ufeff\ufffd😀');
});

test('json() refuses a value that would change, at any depth', () => {
  const changing = [Infinity, NaN, undefined, 1n, Symbol(), () => {}, new Date(), new Set([1])];
  const objects = [Buffer.of(1), new (class User {})(), new URL('a:b'), { toJSON: () => 1 }];
  const arrays = ['a'.match(/a/), new (class Stack extends Array {})()];
  const hidden = [{ [Symbol()]: 1 }, Object.defineProperty({}, 'id', { value: 1 })];
  for (const part of [...changing, ...objects, ...arrays, ...hidden]) {
    for (const value of [part, [part], { deep: [{ part }] }])
      assert.throws(() => codec.encode(value), /^TypeError: JSON cannot represent/);
  }
  assert.throws(() => codec.encode({ limit: Infinity }), /Infinity at "limit"/);
  assert.throws(() => codec.encode(new Array(1)), /undefined/);
});

test('json() keeps plain data, including large numbers and objects of another realm', () => {
  const shared = { a: [] };
  const numbers = [-0, 2 ** 53, -(2 ** 63), 1e21, 1e308, 0.1 + 0.2, 5e-324];
  const value = [shared, shared, {}, null, '\ud83d', '"12345678901234567891\\', ...numbers];
  assert.deepEqual(codec.decode(codec.encode(value)), value);
  assert.deepEqual(codec.decode(codec.encode(runInNewContext('({ a: [1] })'))), { a: [1] });
});

test('json() reads an integer that a number would round as a bigint, and writes it back', () => {
  const stored = '{"host":"12345678901234567891","ids":[9007199254740993,-12345678901234567891,7]}';
  const value = codec.decode(Buffer.from(stored));
  const ids = [9007199254740993n, -12345678901234567891n, 7];
  assert.deepEqual(value, { host: '12345678901234567891', ids });
  assert.equal(codec.encode(value).toString(), stored);
});

test('json() refuses to read a number that would become infinite', () => {
  assert.throws(() => codec.decode(Buffer.from('["\\"",1e999]')), /^RangeError: .*text codec/);
});

test('every key is read as a string that names the same key', () => {
  const alphabet = [...'a\x00\x80\x8f\xa0\xbf\xc0\xc3\xe0\xed\xef\xf0\xf4\xf8\xff'];
  let keys = [''];
  for (let length = 1; length <= 4; length++) {
    keys = keys.flatMap((key) => alphabet.map((byte) => key + byte));
    for (const key of keys) assert.equal(keyOf(signature, fromByteString(key)), key);
  }
  assert.equal(fromByteString('\xc3\xa4/\xff\xf0\x9f\x92\x80'), 'ä/\udcff💀');
});

test('a key with lone surrogates that no read returns is refused', () => {
  for (const key of ['\ud83d', '\udc41', '\udcc3\udca4'])
    assert.throws(() => keyOf(signature, key), /lone surrogate/);
});

test('connect refuses an unset tls option, unless each endpoint has a scheme', () => {
  const unset = { tls: undefined } as object;
  assert.throws(() => connect({ endpoints: ['127.0.0.1:1'], ...unset }), /tls is undefined/);
  connect({ endpoints: ['http://127.0.0.1:1', 'https://127.0.0.1:2'], ...unset }).close();
});
