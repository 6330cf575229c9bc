import assert from 'node:assert/strict';
import { test } from 'node:test';
import { quoteName } from '../../src/maelstrom/quoted-names.ts';

test('quoteName matches JSON.stringify, with and without a cache hit', () => {
  const names = ['n1', '', '__proto__', 'constructor', 'é', '\ud800', 'a"b\\c\n', 'x'.repeat(5000)];
  for (const name of [...names, ...names]) assert.equal(quoteName(name), JSON.stringify(name));
});

test('quoteName stays correct when its cache overflows', () => {
  for (let at = 0; at < 5000; at++) assert.equal(quoteName(`c${at}`), `"c${at}"`);
  assert.equal(quoteName('c0'), '"c0"');
});
