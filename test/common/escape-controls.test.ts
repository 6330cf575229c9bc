import assert from 'node:assert/strict';
import { test } from 'node:test';
import { escapeControls, escapeControlsInLines } from '../../src/common/escape-controls.ts';

const controls = '\0\x07\x1b\x7f\x85\x9b\u061c\u200e\u2028\u2029\u202e\u2066\r\n\t';
const escaped = String.raw`\u0000\u0007\u001b\u007f\u0085\u009b\u061c\u200e\u2028\u2029\u202e\u2066\r`;

test('escapeControls escapes control characters and leaves other text unchanged', () => {
  assert.equal(escapeControls(controls), `${escaped}\\n\\t`);
  assert.equal(escapeControlsInLines(controls), `${escaped}\n\t`);
  const text = `é ש 👩\u200d🔬 "\\ ${escaped}`;
  assert.equal(escapeControls(text), text);
});

test('escapeControls preserves the meaning of JSON', () => {
  assert.equal(JSON.parse(escapeControls(JSON.stringify(controls))), controls);
});
