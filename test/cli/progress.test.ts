/** The progress line of long commands. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProgressLine } from '../../src/cli/progress.ts';

function writtenTo(output: { readonly isTTY?: boolean; readonly columns?: number }): string[] {
  const written: string[] = [];
  const line = new ProgressLine({ ...output, write: (text) => written.push(text) });
  line.show('waiting a while', 0, 0);
  for (const done of [500, 501, 2000]) line.show('saving', done, 1000);
  line.clear();
  return written;
}

test('the progress line is overwritten on each change and cleared at the end', () => {
  assert.deepEqual(writtenTo({ isTTY: true }), [
    'waiting a while\r',
    'saving: 50%    \r',
    'saving: 100%\r',
    '            \r',
  ]);
});

test('the progress line is truncated to the terminal width', () => {
  assert.deepEqual(writtenTo({ isTTY: true, columns: 5 }), [
    'wait\r',
    'savi\r',
    'savi\r',
    '    \r',
  ]);
});

test('progress is not written to a file or a pipe', () => {
  assert.deepEqual(writtenTo({}), []);
});
