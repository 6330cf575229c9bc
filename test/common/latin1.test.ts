import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1 } from '../../src/common/latin1.ts';

test('latin1 decodes short and long input with all byte values exactly like Buffer', () => {
  const bytes = Buffer.from(Array.from({ length: 300 }, (_, at) => at));
  for (let from = 0; from < 256; from++) {
    for (let to = from; to < from + 40; to++) {
      assert.equal(latin1(bytes, from, to), bytes.toString('latin1', from, to));
    }
  }
});
