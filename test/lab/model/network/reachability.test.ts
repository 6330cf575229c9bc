/** Tests which nodes a partition isolates. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isolatedNodes } from '../../../../src/lab/model/network/reachability.ts';

const nodes = ['n0', 'n1', 'n2'];

/** @param ignored for each receiver, the senders whose messages are dropped */
const isolated = (ignored: { readonly [receiver: string]: readonly string[] }): string[] =>
  isolatedNodes(
    new Map(Object.entries(ignored).map(([node, senders]) => [node, new Set(senders)])),
    nodes,
  );

test('no node is isolated without a partition', () => {
  assert.deepEqual(isolated({}), []);
});

test('a node is isolated if it cannot receive or cannot send', () => {
  assert.deepEqual(isolated({ n0: ['n1', 'n2'] }), ['n0']);
  assert.deepEqual(isolated({ n1: ['n0'], n2: ['n0'] }), ['n0']);
});

test('a node that reaches a majority through another node is not isolated', () => {
  assert.deepEqual(isolated({ n0: ['n1'], n1: ['n0'] }), []);
});
