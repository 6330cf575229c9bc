import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { asNodeId } from '../../src/raft/index.ts';
import { RelayingTransport } from '../../src/replica/relaying/relaying-transport.ts';

test('a node whose latency is too high to finish a link probe still stops routing through a crashed relay', () => {
  const [far, leader, dead] = [asNodeId('far'), asNodeId('leader'), asNodeId('dead')];
  const hops: string[] = [];
  const transport = new RelayingTransport<never, string>({
    id: far,
    nodes: [far, leader, dead],
    clock: new VirtualClock(),
    life: 1,
    sendOver: (to, { kind }) => kind !== 'survey' && hops.push(to),
    encode: String,
    decode: () => null,
    deliver() {},
    onLost() {},
  });
  for (const word of [
    { number: 1, heard: { leader: [dead], dead: [far] } },
    { number: 2, heard: { leader: [] } },
    { number: 3, heard: { leader: [] } },
  ]) {
    transport.receive(leader, { kind: 'survey', word });
    transport.carry(leader, 'an answer');
  }
  assert.deepEqual(hops, [dead, dead, leader]);
});
