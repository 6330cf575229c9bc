import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  fragmentOf,
  parseSelection,
} from '../../../src/observe/pages/browser/store/key-selection.ts';
import {
  keyOf,
  keyText,
  utf8Of,
  valueText,
} from '../../../src/observe/pages/browser/store/text.ts';
import { createRandom, nextInteger } from '../../../src/raft/index.ts';

test('the store page escapes invalid UTF-8, and control and bidirectional characters', () => {
  assert.equal(keyText(utf8Of('größe 日本 🙂')), 'größe 日本 🙂');
  assert.equal(keyText('\0\xff\n\\x'), '\\x00\\xff\\x0a\\\\x');
  assert.equal(keyText(utf8Of('\ufeffa\u202eb')), '\\xef\\xbb\\xbfa\\xe2\\x80\\xaeb');
  assert.equal(valueText('a\n\\\x1b', 4), 'a\n\\\\x1b');
  assert.equal(valueText(utf8Of('a日').slice(0, 3), 4), 'a…');
});

test('keys round-trip through their display text and their URL', () => {
  const random = createRandom(1);
  const bytes = '\0\n +&=#%\\x41\x80\xa0\xbf\xc2\xe0\xed\xf0\xf4\xff';
  for (let left = 5000; left > 0; left--) {
    const key = Array.from({ length: 5 }, () => bytes[nextInteger(random, 0, bytes.length)]).join(
      '',
    );
    assert.equal(keyOf(keyText(key)), key);
    const selection = { prefix: '', from: key, key };
    assert.deepEqual(parseSelection(fragmentOf(selection)), selection);
  }
});

test('the store page parses even a malformed URL fragment to a valid byte string', () => {
  assert.deepEqual(parseSelection('#key=a%2F%E6%97%A5%'), {
    prefix: 'a/',
    from: '',
    key: utf8Of('a/日%'),
  });
});
