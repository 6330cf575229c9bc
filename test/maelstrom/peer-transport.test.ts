import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Body } from '../../src/maelstrom/message.ts';
import { bundleBody, mayArriveTwice } from '../../src/maelstrom/transport/peer-packets.ts';

test('mayArriveTwice is false for a forwarded command, whether it is sent alone, bundled or relayed', () => {
  const command = { type: 'forwardRequest', id: 1 };
  const append = { type: 'appendRequest', term: 1 };
  const relay = (message: object) => ({
    type: 'relay',
    origin: 'n0',
    number: 7,
    path: [],
    message,
  });
  const asBody = (body: object) => body as Body;
  const bundle = (...parts: object[]) => bundleBody(parts.map(asBody));
  for (const body of [append, relay(append), bundle(append, relay(append))]) {
    assert.equal(mayArriveTwice(asBody(body)), true, JSON.stringify(body));
  }
  for (const body of [command, relay(command), bundle(append, command), bundle(relay(command))]) {
    assert.equal(mayArriveTwice(asBody(body)), false, JSON.stringify(body));
  }
  assert.equal(mayArriveTwice(asBody(relay(bundle(append, command)))), false);
});
