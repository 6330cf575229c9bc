import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSample } from '../../../src/observe/samples/parse-sample.ts';
import { someSample } from './recorded.ts';

test('parseSample rejects a truncated line, and missing or mistyped fields', () => {
  for (const line of ['', 'null', '[]', JSON.stringify(someSample).slice(0, -1)]) {
    assert.equal(parseSample(line), null, line);
  }
  for (const field of Object.keys(someSample)) {
    for (const value of [undefined, true, [null]]) {
      assert.equal(parseSample(JSON.stringify({ ...someSample, [field]: value })), null, field);
    }
  }
});

test('parseSample accepts unknown fields from later versions', () => {
  assert.equal(parseSample(JSON.stringify({ ...someSample, more: 1 }))?.node, 'n0');
});
