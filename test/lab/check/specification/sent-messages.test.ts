/** Tests how the specification verifies that each received message was really sent. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MessageView } from '../../../../src/lab/check/specification/message-view.ts';
import { SentMessages } from '../../../../src/lab/check/specification/sent-messages.ts';
import { SpecificationViolation } from '../../../../src/lab/check/specification/violation.ts';

const vote = (term: number): MessageView => ({
  kind: 'voteResponse',
  from: 'n1',
  to: 'n2',
  term,
  granted: true,
  lastLogIndex: 0,
  lastLogTerm: 0,
});

test('SentMessages allows delayed and duplicated delivery, but only to the recipient', () => {
  const network = new SentMessages();
  network.send(vote(1));
  network.receive('n2', vote(1));
  network.receive('n2', vote(1));
  assert.throws(() => network.receive('n3', vote(1)), SpecificationViolation);
});

test('SentMessages rejects the delivery of an unrecorded message, unless the records of its term were evicted', () => {
  const network = new SentMessages(10);
  // Send enough messages to fill three generations of records, which evicts the first generation.
  for (let term = 1; term <= 25; term += 2) network.send(vote(term));
  for (let term = 26; term <= 35; term++) network.send(vote(term));
  for (let term = 1; term <= 19; term++) network.receive('n2', vote(term));
  for (let term = 26; term <= 35; term++) network.receive('n2', vote(term));
  assert.throws(() => network.receive('n2', vote(22)), SpecificationViolation);
  assert.throws(() => network.receive('n2', vote(36)), SpecificationViolation);
});
