/** Nodes and their input from the network: snapshots, new members, invalid messages. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { encodeCbor } from '../../src/cluster/transport/cbor.ts';
import { decodePacket } from '../../src/cluster/transport/packets.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import {
  LocalNetwork,
  type Network,
  type NetworkPlace,
  type RaftNode,
  startNode,
  TcpNetwork,
} from '../../src/library/index.ts';
import { Registry } from '../../src/observe/metrics/registry.ts';
import { eventLoopClock, freeAddresses, until } from '../cluster/transport/tcp-helpers.ts';
import { advanceUntilSettled, leaderOf, Sum, startSumCluster } from './cluster.ts';

test('a new node receives a snapshot in chunks if the entries it needs have been compacted', async () => {
  const settings = { snapshotEntries: 5, trailingEntries: 1, maxSnapshotChunkBytes: 7 };
  const cluster = await startSumCluster({ settings });
  const { clock, nodes, start } = cluster;
  for (let amount = 1; amount <= 20; amount++) {
    await advanceUntilSettled(clock, nodes[0]?.command(amount) ?? Promise.reject());
  }
  const d = await start('d', { isJoining: true });
  await advanceUntilSettled(clock, leaderOf(cluster).changeMembership(['a', 'b', 'c', 'd']));
  assert.ok(d.status().snapshotIndex > 0, 'd has installed a snapshot');
  assert.equal(d.queryStale('sum'), 210);
});

/** A custom network into which a test injects messages. */
function scriptedNetwork(): Network & { endpoint: NetworkPlace | null; readonly sent: string[] } {
  const sent: string[] = [];
  return {
    maxMessageBytes: 2 ** 24,
    endpoint: null,
    sent,
    async open(endpoint) {
      this.endpoint = endpoint;
      return {
        peers: ['b', 'c'],
        send(to, message) {
          const packet = decodePacket(message);
          const payload = packet.kind === 'direct' ? packet.payload : packet;
          sent.push(`${to} ${JSON.stringify(payload)}`);
        },
        close: async () => {},
      };
    },
  };
}

test('malformed peer messages are dropped and reported to the observer', async () => {
  const network = scriptedNetwork();
  const clock = new VirtualClock();
  const errors: string[] = [];
  const node = await startNode({
    id: 'a',
    nodes: ['a', 'b', 'c'],
    machine: () => new Sum(),
    storage: 'memory',
    network,
    clock,
    observer: { onMalformedMessage: (from, fault) => errors.push(`${from}: ${fault}`) },
  });
  const command = Uint8Array.of(9);
  const malformed: Uint8Array[] = [
    Buffer.from('no CBOR'),
    ...[null, { kind: 'other' }, { type: 'other' }].map(encodeCbor),
    ...[
      { type: 'relay', origin: 'b' },
      { type: 'voteRequest', term: -1 },
    ].map(encodeCbor),
    encodeCbor({ type: 'survey', number: 1, heard: [['b'], 7] }),
    encodeCbor({ type: 'forwardRequest', id: 1, attempt: 1, timeoutMs: 1, command }),
  ];
  for (const bytes of malformed) network.endpoint?.receive('b', bytes);
  assert.equal(errors.length, malformed.length, errors.join('\n'));
  assert.ok(errors.every((fault) => fault.startsWith('b: ')));
  await clock.advance(1000);
  assert.ok(
    network.sent.some((line) => line.includes('preVoteRequest')),
    'the node keeps running',
  );
  await node.stop();
});

for (const relaying of [true, false]) {
  test(`with relaying ${relaying}, a follower without a link to the leader ${relaying ? 'serves queries' : 'fails queries'}`, async () => {
    const inner = new LocalNetwork();
    const kinds = new Set<string>();
    let cut: string[] = [];
    const network: Network = {
      maxMessageBytes: inner.maxMessageBytes,
      open: (endpoint) =>
        inner.open({
          ...endpoint,
          receive(from, message) {
            kinds.add(decodePacket(message).kind);
            if (!cut.includes(from) || !cut.includes(endpoint.id)) endpoint.receive(from, message);
          },
        }),
    };
    const cluster = await startSumCluster({ network, relaying });
    const { clock, nodes } = cluster;
    await clock.advance(1000);
    const leader = leaderOf(cluster);
    const follower = nodes.find((node) => node !== leader) ?? assert.fail();
    cut = [leader.id, follower.id];
    await clock.advance(3000);
    assert.equal(await advanceUntilSettled(clock, leader.command(1)), 1);
    const read = advanceUntilSettled(clock, follower.query('sum', { timeoutMs: 1000 }));
    if (relaying) assert.equal(await read, 1);
    else await assert.rejects(read, { reason: 'noLeader' });
    assert.deepEqual([...kinds].sort(), relaying ? ['direct', 'probe', 'relayed'] : ['direct']);
    cut = [];
    assert.equal(await advanceUntilSettled(clock, follower.command(2)), 3);
  });
}

test('a node with relaying: false does not join a cluster that has relaying enabled', async () => {
  const cluster = await startSumCluster();
  await cluster.clock.advance(1000);
  const d = await cluster.start('d', { isJoining: true, relaying: false });
  await advanceUntilSettled(
    cluster.clock,
    leaderOf(cluster).changeMembership(['a', 'b', 'c'], ['d']),
  );
  await cluster.clock.advance(3000);
  assert.equal(d.status().currentTerm, 0);
});

async function startOverTcp(t: TestContext): Promise<{
  nodes: RaftNode<number, 'sum' | 'nonsense', number>[];
  networks: TcpNetwork[];
  addresses: { readonly [node: string]: string };
}> {
  const addresses = await freeAddresses('a', 'b', 'c');
  const names = Object.keys(addresses);
  const networks = names.map(() => new TcpNetwork({ addresses }));
  const nodes = await Promise.all(
    names.map((id, position) => {
      const network = networks[position] as TcpNetwork;
      const machine = () => new Sum();
      const clock = eventLoopClock;
      return startNode({ id, nodes: names, machine, storage: 'memory', network, clock });
    }),
  );
  t.after(() => Promise.all(nodes.map((node) => node.stop())));
  return { nodes, networks, addresses };
}

test('a TCP cluster serves requests, adds a node, and removes a node', async (t) => {
  const { nodes, networks, addresses } = await startOverTcp(t);
  const sums = await Promise.all(nodes.map((node) => node.command(1)));
  assert.deepEqual([...sums].sort(), [1, 2, 3]);

  const { d: addressOfD = '' } = await freeAddresses('d');
  for (const network of networks) network.addNode('d', addressOfD);
  const d = await startNode({
    id: 'd',
    nodes: Object.keys(addresses),
    isJoining: true,
    machine: () => new Sum(),
    storage: 'memory',
    network: new TcpNetwork({ addresses: { ...addresses, d: addressOfD } }),
    clock: eventLoopClock,
  });
  t.after(() => d.stop());
  const leader = nodes.find((node) => node.leader === node.id);
  const removed = nodes.find((node) => node !== leader);
  const rest = nodes.filter((node) => node !== removed).map(({ id }) => id);
  await leader?.changeMembership([...rest, 'd']);
  await removed?.stop();
  await leader?.stop();
  // One initial member and the new node are a majority of three.
  assert.equal(await d.command(1), 4);
  await until('d knows the new leader', () => d.leader !== null && d.leader !== leader?.id);
});

test("over TCP, each node's metrics include the round-trip times to its peers", async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const nodes = Object.keys(addresses);
  const registries = await Promise.all(
    nodes.map(async (id) => {
      const metrics = { registry: new Registry(), version: '1' };
      const network = new TcpNetwork({ addresses });
      const options = { id, nodes, network, metrics, clock: eventLoopClock };
      const node = await startNode({ ...options, machine: () => new Sum(), storage: 'memory' });
      t.after(() => node.stop());
      return metrics.registry;
    }),
  );
  const hasRoundTrip = (registry: Registry): boolean =>
    registry
      .collect()
      .some(({ name, samples }) => name === 'raft_link_round_trip_seconds' && samples.length === 1);
  await until('both nodes have measured a round trip', () => registries.every(hasRoundTrip));
});

test('a follower resends a forwarded command as soon as the network reports possible message loss', async () => {
  const network = scriptedNetwork();
  const clock = new VirtualClock();
  const node = await startNode({
    id: 'a',
    nodes: ['a', 'b', 'c'],
    machine: () => new Sum(),
    storage: 'memory',
    network,
    clock,
  });
  const heartbeat = {
    type: 'heartbeatRequest',
    term: 1,
    commitIndex: 0,
    round: 1,
    electionTicks: 14,
  };
  network.endpoint?.receive('b', encodeCbor(heartbeat));
  await clock.advance(1);
  assert.equal(node.leader, 'b');
  const forwarded = (): number =>
    network.sent.filter((line) => line.startsWith('b ') && line.includes('forwardRequest')).length;
  const before = forwarded();
  assert.ok(before > 0, 'the follower forwards a request to open a session');
  network.endpoint?.lost('c');
  assert.equal(forwarded(), before);
  network.endpoint?.lost('b');
  assert.equal(forwarded(), before + 1);
  await node.stop();
});

/** A view of the network that lacks the address of `unknown`, so there is no direct link to it. */
function withoutAddress(network: LocalNetwork, unknown: string): Network {
  return {
    maxMessageBytes: network.maxMessageBytes,
    async open(endpoint) {
      const links = await network.open({
        ...endpoint,
        receive: (from, message) => from !== unknown && endpoint.receive(from, message),
        added: (peer) => peer !== unknown && endpoint.added(peer),
      });
      return {
        get peers() {
          return links.peers.filter((peer) => peer !== unknown);
        },
        send: (to, message) => to !== unknown && links.send(to, message),
        close: () => links.close(),
      };
    },
  };
}

test('messages to a member with an unknown address are relayed through a third node', async () => {
  const network = new LocalNetwork({ delayMs: 1 });
  const cluster = await startSumCluster({}, (id) => ({
    network: id === 'b' ? withoutAddress(network, 'a') : network,
  }));
  const { clock, nodes } = cluster;
  const [a, b] = nodes;
  assert.ok(a !== undefined && b !== undefined);
  assert.equal(await advanceUntilSettled(clock, a.command(1)), 1);
  if (leaderOf(cluster) !== a)
    await advanceUntilSettled(clock, leaderOf(cluster).transferLeadership('a'));
  await clock.advance(3000);
  assert.equal(await advanceUntilSettled(clock, b.command(1)), 2);
  assert.equal(leaderOf(cluster), a);
  await Promise.all(nodes.map((node) => advanceUntilSettled(clock, node.stop())));
});

test('changeMembership settles even if the leader is partitioned', async () => {
  const cluster = await startSumCluster();
  const { clock, network, nodes } = cluster;
  await advanceUntilSettled(clock, nodes[0]?.command(1) ?? Promise.reject());
  const leader = leaderOf(cluster);
  const change = leader.changeMembership(['a', 'b']);
  while (leader.status().membership.outgoing.length === 0) await clock.advance(0.5);
  network.isolate(leader.id);
  await assert.rejects(advanceUntilSettled(clock, change), {
    reason: 'leadershipLost',
    mayHaveHappened: true,
  });
  await Promise.all(nodes.map((node) => advanceUntilSettled(clock, node.stop())));
});
