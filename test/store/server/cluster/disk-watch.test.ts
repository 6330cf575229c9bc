import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskWatch } from '../../../../src/store/server/cluster/disk-watch.ts';
import { ended, told } from '../log/told.ts';

function watched() {
  const world = told();
  const membership = { voters: ['a', 'b'] };
  const status = { durableIndex: 5, lastIndex: 5, role: 'leader', membership, transfers: 0 };
  const replica = { status: () => status, transferLeadership: async () => status.transfers++ };
  const watch = new DiskWatch(world);
  watch.begin(replica as unknown as Parameters<DiskWatch['begin']>[0]);
  return { ...world, status, observer: watch.observing({}) };
}

test('a leader whose disk does not answer hands over, and one with a slow disk does not', async () => {
  const { clock, status, lines, textOf } = watched();
  for (let at = 0; at < 20; at++) {
    status.lastIndex++;
    await clock.advance(500);
    status.durableIndex = status.lastIndex - 1;
  }
  assert.equal(status.transfers, 0, 'slow, but it makes progress');
  await clock.advance(2000);
  assert.equal(status.transfers, 1);
  status.role = 'follower';
  await clock.advance(5000);
  assert.equal(status.transfers, 1);
  assert.match(textOf('disk'), /stalled for 6.75 s/);
  status.durableIndex = status.lastIndex;
  await clock.advance(11_000);
  assert.equal(lines.at(-1), ended);
});

test('a disk that stalls again and again is one problem', async () => {
  const { clock, status, lines } = watched();
  status.role = 'follower';
  for (let at = 0; at < 20; at++) {
    status.durableIndex = status.lastIndex++;
    await clock.advance(3000);
  }
  assert.deepEqual(lines, ['warn: the disk is slow']);
});

test('many slow syncs in a row are a problem, and single ones are not', async () => {
  const { clock, observer, lines, textOf } = watched();
  for (let at = 0; at < 100; at++) observer.onPersisted?.(1, 0, at % 5 === 4 ? 1 : 400);
  assert.deepEqual(lines, []);
  for (let at = 0; at < 10; at++) observer.onPersisted?.(1, 50, 150);
  assert.match(textOf('disk'), /10 syncs of the log took 200 ms/);
  await clock.advance(11_000);
  assert.equal(textOf('disk'), '');
});
