/** Splitting a gateway request body into JSON objects. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsonSplitter } from '../../../../src/store/server/http/json-splitter.ts';
import { hangMs } from '../../../support/process.ts';

function valuesIn(text: string, partBytes: number): unknown[] {
  const bytes = Buffer.from(text);
  const found: unknown[] = [];
  const values = new JsonSplitter(bytes.length, (value) => found.push(value));
  const deadlineMs = performance.now() + hangMs;
  for (let at = 0; at < bytes.length; at += partBytes) {
    values.push(bytes.subarray(at, at + partBytes));
    assert.ok(performance.now() < deadlineMs, 'timed out splitting the body');
  }
  values.end();
  return found;
}

test('JsonSplitter yields the same objects wherever the body is split', () => {
  const objects = [{ text: '"}\\', inner: { é: '{' } }, {}, { last: '\\"' }];
  const text = objects.map((object) => `${JSON.stringify(object)}\r\n`).join('');
  for (let partBytes = 1; partBytes <= text.length; partBytes++) {
    assert.deepEqual(valuesIn(text, partBytes), objects);
  }
});

test('JsonSplitter handles a large object that arrives byte by byte', () => {
  // An implementation that recopied its buffer for each chunk would copy terabytes here.
  const object = { value: 'x'.repeat(3_000_000) };
  assert.deepEqual(valuesIn(JSON.stringify(object), 1), [object]);
});

test('JsonSplitter keeps large integers exact, without accepting invalid JSON', () => {
  assert.deepEqual(valuesIn('{"ID":9007199254740993}', 100), [{ ID: '9007199254740993' }]);
  for (const text of ['{9007199254740993:1}', '{"ID":0000000000000001}']) {
    assert.throws(() => valuesIn(text, 100), SyntaxError, text);
  }
});
