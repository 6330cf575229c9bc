import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  bigLeb128At,
  leb128Bytes,
  readLeb128,
  writeBigLeb128,
  writeLeb128,
} from '../../src/common/leb128.ts';

const read = (hex: string, end?: number): number =>
  readLeb128({ bytes: Buffer.from(hex, 'hex'), at: 0 }, end);

test('LEB128 encodes seven bits per byte, least significant first', () => {
  const encodings = { '00': 0, '7f': 127, '8001': 128, e58e26: 624_485, '8080808010': 2 ** 32 };
  for (const [hex, value] of Object.entries({ ...encodings, ffffffffffffff0f: 2 ** 53 - 1 })) {
    const bytes = Buffer.alloc(10);
    assert.equal(bytes.toString('hex', 0, writeLeb128(bytes, 0, value)), hex);
    assert.equal(leb128Bytes(value), hex.length / 2);
    assert.equal(read(hex), value);
  }
});

test('LEB128 decodes a 64-bit number exactly as a bigint', () => {
  const bytes = Buffer.alloc(11);
  assert.equal(writeBigLeb128(bytes, 1, 2n ** 64n - 2n), 11);
  assert.equal(bytes.toString('hex', 1), 'feffffffffffffffff01');
  assert.equal(bigLeb128At(bytes, 1, 11), 2n ** 64n - 2n);
});

test('a truncated or overlong LEB128 number does not decode to a safe integer', () => {
  assert.deepEqual([read(''), read('80'), read('8001', 1)], Array(3).fill(Number.NaN));
  assert.equal(read(`${'80'.repeat(10)}00`), Number.POSITIVE_INFINITY);
});
