import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1 } from '../../src/common/latin1.ts';

test('short and long texts of all bytes are those of Buffer', () => {
  const bytes = Buffer.from(Array.from({ length: 300 }, (_, at) => at));
  for (let from = 0; from < 256; from++) {
    for (let to = from; to < from + 40; to++) {
      assert.equal(latin1(bytes, from, to), bytes.toString('latin1', from, to));
    }
  }
});
