/** The steps of docs/library/cluster.md that enable TLS in a running cluster. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { TcpNetworkOptions } from '../../src/cluster/transport/tcp/options.ts';
import { startNode, TcpNetwork } from '../../src/library/index.ts';
import { trusted, untrusted } from '../cluster/transport/certificates.ts';
import { freeAddresses } from '../cluster/transport/tcp-helpers.ts';
import { Sum } from './cluster.ts';
import { longTimeout, TcpCluster } from './tcp-cluster.ts';

const tls = { ...trusted, ca: trusted.cert };
const ids = ['a', 'b', 'c'];

type Addresses = TcpNetworkOptions['addresses'];

const plain = (addresses: Addresses): Addresses =>
  Object.fromEntries(ids.map((id) => [id, `tcp://${addresses[id]}`]));

/** Starts a cluster without TLS, in which every node has a client that submits one command after another. */
async function startBusyCluster(t: TestContext) {
  const cluster = new TcpCluster(t, () => ({ machine: () => new Sum() }));
  await cluster.bootstrap(0);
  let doneCount = 0;
  let isFinished = false;
  const clients: Promise<void>[] = [];
  const runClient = async (id: string): Promise<void> => {
    const node = cluster.nodeOf(id);
    while (!isFinished) {
      const outcome = await node.submit({ kind: 'command', command: 1 }, longTimeout);
      if (outcome.kind === 'done') doneCount++;
      else return assert.deepEqual(outcome, { kind: 'refused', reason: 'stopped' });
    }
  };
  clients.push(...ids.map(runClient));
  return {
    addresses: cluster.addresses,
    async restart(id: string, options: TcpNetworkOptions): Promise<TcpNetwork> {
      await cluster.nodeOf(id).leave();
      // The other two nodes must form a quorum.
      for (const other of ids)
        if (other !== id) await cluster.nodeOf(other).command(0, longTimeout);
      const network = new TcpNetwork(options);
      await (await cluster.start(id, { network })).ready;
      clients.push(runClient(id));
      return network;
    },
    /** Stops the clients, and checks that exactly the acknowledged commands took effect. */
    async finish(): Promise<void> {
      isFinished = true;
      await Promise.all(clients);
      assert.ok(doneCount > 0);
      for (const id of ids)
        assert.equal(await cluster.nodeOf(id).query('sum', longTimeout), doneCount);
    },
  };
}

test('three rolling restarts move a busy cluster to TLS on a second port', async (t) => {
  const { addresses: old, restart, finish } = await startBusyCluster(t);
  const addresses = await freeAddresses(...ids);
  const listenOf = (id: string): string => `tcp://${old[id]},${addresses[id]}`;
  for (const id of ids) await restart(id, { tls, listen: listenOf(id), addresses: plain(old) });
  for (const id of ids) await restart(id, { tls, listen: listenOf(id), addresses });
  for (const id of ids) await restart(id, { tls, addresses });
  await finish();
});

test('two rolling restarts and moveNode move a busy cluster to TLS on the same port', async (t) => {
  const { addresses: secure, restart, finish } = await startBusyCluster(t);
  const addresses = { ...plain(secure) };
  const networks = new Map<string, TcpNetwork>();
  for (const id of ids) networks.set(id, await restart(id, { tls, addresses }));
  for (const [id, address] of Object.entries(secure)) {
    for (const [other, network] of networks) if (other !== id) network.moveNode(id, address);
    addresses[id] = address;
    networks.set(id, await restart(id, { tls, addresses }));
  }
  await finish();
});

test('when TLS rejects every peer, the error and explain() give the reason', async (t) => {
  const addresses = await freeAddresses(...ids);
  const start = (id: string, own: typeof trusted) =>
    startNode({
      id,
      nodes: ids,
      machine: () => new Sum(),
      storage: 'memory',
      network: new TcpNetwork({ addresses, tls: { ...own, ca: own.cert } }),
    });
  const nodes = [await start('a', trusted), await start('b', untrusted)] as const;
  t.after(() => Promise.all(nodes.map((node) => node.stop())));
  const reason =
    /the connection to b fails: its certificate is signed by an authority that is not trusted/;
  while (!reason.test(nodes[0].explain())) await setTimeout(20);
  assert.doesNotMatch(nodes[0].explain(), /connection to c/, 'c is only down');
  await assert.rejects(nodes[0].command(1, { timeoutMs: 100 }), {
    reason: 'noLeader',
    message: reason,
  });
});
