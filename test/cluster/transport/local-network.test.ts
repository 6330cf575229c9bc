/** Tests what LocalNetwork does with in-flight messages when a node stops. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LocalNetwork } from '../../../src/cluster/transport/local-network.ts';
import type { Links } from '../../../src/cluster/transport/network.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { createRandom } from '../../../src/raft/index.ts';

test("LocalNetwork drops a stopped node's in-flight messages, even if the node restarts", async () => {
  const clock = new VirtualClock();
  const network = new LocalNetwork({ delayMs: 10 });
  const received: string[] = [];
  const open = (id: string): Promise<Links> =>
    network.open({
      id,
      cluster: 'test',
      isDurable: true,
      clock,
      random: createRandom(1),
      receive: (from, message) => received.push(`${from}: ${Buffer.from(message).toString()}`),
      lost() {},
      added() {},
    });
  const [first] = [await open('a'), await open('b')];
  first.send('b', Buffer.from('of the first incarnation'));
  await first.close();
  const second = await open('a');
  await first.close(); // A repeated close must not affect the restarted node.
  await clock.advance(20);
  assert.deepEqual(received, []);
  second.send('b', Buffer.from('of the second'));
  await clock.advance(20);
  assert.deepEqual(received, ['a: of the second']);
});
