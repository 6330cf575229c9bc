import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { asNodeId, type NodeId } from '../../src/raft/index.ts';
import { Router } from '../../src/replica/relaying/router.ts';

const [far, leader, relay] = [asNodeId('far'), asNodeId('leader'), asNodeId('relay')];

/** A node that has just learned that it reaches the leader only through the relay. */
function relayedNode() {
  const hops: NodeId[] = [];
  const losses: NodeId[] = [];
  const transport = new Router<string>({
    id: far,
    nodes: [far, leader, relay],
    clock: new VirtualClock(),
    incarnation: 1,
    sendOver: (to, { kind }) => kind !== 'probe' && hops.push(to),
    isRelaying: true,
    deliver: () => [],
    onLost: (peer) => losses.push(peer),
  });
  const receiveProbe = (number: number, heard: Record<string, NodeId[]>): void =>
    transport.receive(leader, { kind: 'probe', probe: { number, heard } });
  /** Sends a message to the leader. Returns its first hop, and the losses reported since the last call. */
  function send() {
    transport.carry(leader, 'a message');
    return { hop: hops.pop(), losses: losses.splice(0) };
  }
  receiveProbe(1, { leader: [relay], relay: [far] });
  assert.deepEqual(send(), { hop: relay, losses: [leader] });
  return { transport, receiveProbe, send };
}

test('a node whose latency is too high to finish a link probe still abandons a crashed relay, and reports lost messages', () => {
  const { receiveProbe, send } = relayedNode();
  receiveProbe(2, { leader: [] });
  assert.deepEqual(send(), { hop: relay, losses: [] });
  receiveProbe(3, { leader: [] });
  assert.deepEqual(send(), { hop: leader, losses: [leader] });
});

test('a node abandons a relay that is removed from the cluster, and reports lost messages', () => {
  const { transport, send } = relayedNode();
  transport.remove(relay);
  assert.deepEqual(send(), { hop: leader, losses: [leader] });
});

test('a stopped transport reports no lost messages when its relay is removed', () => {
  const { transport, send } = relayedNode();
  transport.stop();
  transport.remove(relay);
  assert.deepEqual(send().losses, []);
});
