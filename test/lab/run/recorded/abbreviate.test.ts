/** Maelstrom's messages are shortened without truncating Clojure data in the middle. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { abbreviate } from '../../../../src/lab/run/recorded/abbreviate.ts';

const message =
  'Invalid dest for message #maelstrom.net.message.Message{:id 71, :src "n1", :body {:type "read_ok", :value [1 2 {:a 3}]}}';

const results =
  '{:valid? false, :error-types (:lost-write), :lost-write {:count 3, :errs [1 2 3 4 5 6 7 8 9]}}';

const cases: readonly (readonly [maxLength: number, text: string, expected: string])[] = [
  [500, message, message],
  [112, message, message.replace('{:type "read_ok", :value [1 2 {:a 3}]}', '{…}')],
  [80, message, 'Invalid dest for message #maelstrom.net.message.Message{…}'],
  [40, message, 'Invalid dest for message …'],
  [80, results, '{:valid? false, :error-types (:lost-write), :lost-write {…}}'],
  [52, results, '{:valid? false, :error-types (…), :lost-write {…}}'],
  [30, '{:error "a ) in \\" a text", :more [1 2 3 4 5 6]}', '{…}'],
  [
    44,
    '{:error "a ) in \\" a text", :more [1 2 3 4 5 6]}',
    '{:error "a ) in \\" a text", :more […]}',
  ],
  [30, 'an unclosed (group that goes on and on', 'an unclosed (…)'],
  [10, 'abcdefghijklmnopqrstuvwxyz', 'abcdefgh …'],
];

for (const [maxLength, text, expected] of cases) {
  test(`abbreviate shortens "${text.slice(0, 30)}…" to at most ${maxLength} characters`, () => {
    assert.equal(abbreviate(text, maxLength), expected);
    assert.ok(expected.length <= maxLength);
  });
}

test('abbreviate shortens large data quickly', () => {
  const data = `{:valid? false, :errors [${'{:key 1, :ops [1 2 3]} '.repeat(100_000)}]}`;
  assert.equal(abbreviate(data, 100), '{:valid? false, :errors […]}');
});
