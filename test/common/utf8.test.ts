import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeUtf8 } from '../../src/common/utf8.ts';

test('encodeUtf8 matches TextEncoder for short and long strings', () => {
  for (const text of ['', 'a\0\x7f', 'a\x80', 'größe', '\ud800', 'x'.repeat(64), 'x'.repeat(65)]) {
    assert.deepEqual(encodeUtf8(text), new TextEncoder().encode(text));
  }
});
