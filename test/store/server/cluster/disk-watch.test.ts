import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/testbed/virtual-clock.ts';
import { watchDisk } from '../../../../src/store/server/cluster/disk-watch.ts';

test('a leader whose disk does not answer hands over, and one with a slow disk does not', async () => {
  const clock = new VirtualClock();
  const status = {
    durableIndex: 5,
    lastIndex: 5,
    role: 'leader',
    membership: { voters: ['a', 'b'] },
  };
  let transfers = 0;
  const messages: string[] = [];
  const replica = {
    status: () => status,
    transferLeadership: async () => {
      transfers++;
    },
  };
  watchDisk({
    replica: replica as unknown as Parameters<typeof watchDisk>[0]['replica'],
    clock,
    log: (_, message) => messages.push(message),
  });
  for (let at = 0; at < 20; at++) {
    status.lastIndex++;
    await clock.advance(500);
    status.durableIndex = status.lastIndex - 1;
  }
  assert.deepEqual(messages, [], 'slow, but it makes progress');
  await clock.advance(2000);
  assert.equal(transfers, 1);
  status.role = 'follower';
  await clock.advance(5000);
  assert.equal(transfers, 1);
  status.durableIndex = status.lastIndex;
  await clock.advance(500);
  assert.equal(messages.at(-1), 'the disk answers again');
});
