/** The request rate in the heading of the cluster page. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noGraphs, replyRateAt } from '../../../src/observe/pages/cluster/graphs.ts';

test('the request rate adds up all outcomes, and averages the sampled part of the last three seconds', () => {
  const stretches = [0, 1, 2, 3, 4].map((at) => ({ fromMs: 1000 * at, toMs: 1000 * (at + 1) }));
  const curves = [
    { name: 'ok', colour: 'ok', values: [500, 500, 80, 100, null] },
    { name: 'failed', colour: 'fail', values: [0, 0, 20, 0, null] },
  ];
  const ofClients = [{ title: 'Replies', unit: 'perSecond', curves } as const];
  assert.equal(replyRateAt({ stretches, ofClients, ofNodes: [] }, 5000), 100);
  assert.equal(replyRateAt({ stretches, ofClients, ofNodes: [] }, 2000), 500);
  assert.equal(replyRateAt(noGraphs, 5000), null);
});
