import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mayArriveTwice, withDecodedParts } from '../../../../src/lab/simulate/raft/bundles.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';

const command = { type: 'forwardRequest', id: 1 };
const append = { type: 'appendRequest', term: 1 };
const bundle = (...parts: Body[]): Body => ({ type: 'bundle', parts: JSON.stringify(parts) });
const relay = (message: object): Body =>
  ({ type: 'relay', origin: 'n0', number: 7, path: [], message }) as Body;

test('mayArriveTwice is false for a forwarded command, whether it is sent alone, bundled or relayed', () => {
  for (const body of [append, relay(append), relay(bundle(append, append))])
    assert.equal(mayArriveTwice(body), true, JSON.stringify(body));
  for (const body of [command, bundle(append, command)]) {
    assert.equal(mayArriveTwice(body), false, JSON.stringify(body));
    assert.equal(mayArriveTwice(relay(body)), false, JSON.stringify(body));
  }
});

test('withDecodedParts decodes a bundle, also inside a relayed message', () => {
  const decoded = { type: 'bundle', parts: [append, command] };
  assert.deepEqual(withDecodedParts(bundle(append, command)), decoded);
  assert.deepEqual(withDecodedParts(relay(bundle(append, command))), relay(decoded));
  assert.deepEqual(withDecodedParts(append), append);
});
