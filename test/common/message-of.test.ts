/** The text of errors, including those without a message. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageOf } from '../../src/common/message-of.ts';

test("messageOf joins the messages of an AggregateError's causes", () => {
  const errors = ['connect ECONNREFUSED ::1:7', 'connect ECONNREFUSED 127.0.0.1:7'].map(
    (message) => new Error(message),
  );
  assert.equal(messageOf(new AggregateError(errors)), errors.map(messageOf).join('; '));
  const outer = new AggregateError([new AggregateError(errors.slice(0, 1)), errors[0]], 'no way');
  assert.equal(messageOf(outer), 'no way: connect ECONNREFUSED ::1:7');
});

test("messageOf returns an error's message and converts other values to strings", () => {
  assert.equal(messageOf(new RangeError('too far')), 'too far');
  assert.equal(messageOf(new RangeError()), 'RangeError');
  assert.equal(messageOf(new AggregateError([])), 'AggregateError');
  assert.equal(messageOf('a text'), 'a text');
});
