import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger, type Random } from '../../../../src/raft/index.ts';
import { compress, decompress, maxInputBytes } from '../../../../src/store/server/state/lz4.ts';
import { valueFormat } from '../../../../src/store/server/state/records.ts';

/** Generates compressible text: random bytes mixed with short and long repeats. */
function randomText(random: Random, length: number): string {
  const randomBelow = (below: number): number => nextInteger(random, 0, below);
  let text = '';
  while (text.length < length) {
    const count = 1 + randomBelow(randomBelow(4) === 0 ? 600 : 20);
    if (text !== '' && randomBelow(2) === 0)
      text += ''.padEnd(count, text.slice(randomBelow(text.length)));
    else text += String.fromCharCode(...Array.from({ length: count }, () => randomBelow(256)));
  }
  return text.slice(0, length);
}

test('LZ4 round-trips input of any length', () => {
  const random = createRandom(1);
  const lengths = [...Array.from({ length: 300 }, (_, at) => at), 5000, maxInputBytes];
  for (const length of lengths) {
    for (const text of [randomText(random, length), '\0'.repeat(length), ''.padEnd(length, 'ab')])
      assert.equal(decompress(Uint8Array.from(compress(text))), text);
  }
  assert.throws(() => compress('a'.repeat(maxInputBytes + 1)), RangeError);
});

test('a block compressed by liblz4 1.9.4 can be decompressed', () => {
  const block =
    'ff016d657461646174613a6c6162656c733d10000d1f610100ff19fc05000102030405060708090a0b0c0d0e0f10111213' +
    '600190656e64206f66206974';
  const counting = String.fromCharCode(...Array(20).keys());
  const text = `${'metadata:labels='.repeat(3)}${'a'.repeat(300)}${counting}metadata:labels=end of it`;
  assert.equal(decompress(Buffer.from(block, 'hex')), text);
});

test('an LZ4 block that is truncated, or refers to bytes before its start, is rejected', () => {
  for (const block of ['', '5061', '1f610100', '10610000', '1061020000', `f0${'ff'.repeat(300)}00`])
    assert.throws(() => decompress(Buffer.from(block, 'hex')), Error, block);
});

test('a value is stored compressed only if that saves space', () => {
  const noise = createRandom(2);
  const values = [
    'word '.repeat(400),
    String.fromCharCode(...Array.from({ length: 2000 }, () => nextInteger(noise, 0, 256))),
  ];
  const lengths = values.map((text) => {
    const bytes = Buffer.from(valueFormat.encode(text));
    assert.deepEqual(valueFormat.encode(Buffer.from(text, 'latin1')), bytes);
    assert.equal(valueFormat.decode('', bytes), text);
    return bytes.length;
  });
  assert.deepEqual(lengths, [23, 2001]);
});
