import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Network } from '../../../src/cluster/transport/index.ts';
import { Rng } from '../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { createRandom } from '../../../src/raft/index.ts';
import { Hosts } from './hosts.ts';

/** Connects n1 to n2. Each of n1's connection attempts first waits `lookupMs` for a DNS lookup. */
async function connectTwoHosts(lookupMs = 0) {
  const clock = new VirtualClock();
  const rng = new Rng(1);
  const hosts = new Hosts(clock, rng, 1);
  const addresses = new Map(['n1', 'n2'].map((node) => [node, node]));
  const counts = { connections: 0 };
  const observer = {
    onConnected: () => void counts.connections++,
    onDisconnected: (_: string, reason: string) =>
      void (reason === 'closed' && counts.connections--),
  };
  const open = (network: Network, id: string) =>
    network.open({
      id,
      cluster: '',
      isDurable: true,
      clock,
      random: createRandom(1),
      receive() {},
      lost() {},
      added() {},
    });
  await open(hosts.networkAt('n2', addresses), 'n2');
  const network = hosts.networkAt('n1', addresses, { observer }, (_, connect) => {
    clock.after(lookupMs, connect);
  });
  const links = await open(network, 'n1');
  await clock.advance(1000);
  const reopen = async (): Promise<void> => {
    await links.close();
    await open(network, 'n1');
  };
  return { clock, network, counts, reopen };
}

test('a network that is closed and reopened has one connection to its peer', async () => {
  const { clock, counts, reopen } = await connectTwoHosts();
  await reopen();
  await clock.advance(20_000);
  assert.equal(counts.connections, 1);
});

test('a DNS lookup that ends after its network was closed and reopened does not open a second connection', async () => {
  const { clock, counts, reopen } = await connectTwoHosts(2000);
  await reopen();
  await clock.advance(20_000);
  assert.equal(counts.connections, 1);
});

test('a peer that is removed and added again at once gets one connection', async () => {
  const { clock, network, counts } = await connectTwoHosts();
  network.removeNode('n2');
  network.addNode('n2', 'n2');
  await clock.advance(20_000);
  assert.equal(counts.connections, 1);
});
