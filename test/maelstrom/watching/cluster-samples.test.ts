/** Tests collecting metric samples from peers whose ports are closed, unresponsive or used by other programs. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';
import {
  ClusterSamples,
  samplesContentType,
} from '../../../src/maelstrom/watching/cluster-samples.ts';
import { RecentLines } from '../../../src/maelstrom/watching/recent-lines.ts';
import type {
  ClusterResponseHeader,
  Reachability,
} from '../../../src/observe/pages/cluster/response-header.ts';
import { parseSample } from '../../../src/observe/samples/parse-sample.ts';
import { recordedDirectory, recordedSamples } from '../../observe/samples/recorded.ts';
import { freePort } from '../../support/free-ports.ts';

function collector(port: number | null, folder: string | null = null): ClusterSamples {
  const ownSamples = new RecentLines(100);
  ownSamples.add(1, 'own\n');
  return new ClusterSamples({
    node: 'n0',
    nodes: ['n0', 'n1'],
    run: 'a',
    folder,
    ownSamples,
    portOf: () => port,
  });
}

async function startServer(t: TestContext, listener: RequestListener): Promise<number> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** Returns the reported reachability of peer n1. Retries if a slow host makes the peer appear paused. */
async function peerReachability(port: number | null): Promise<Reachability | undefined> {
  const [first = ''] = (await collector(port).allSamples(new URLSearchParams(), 0)).split('\n');
  const reach = (JSON.parse(first) as ClusterResponseHeader).members[1]?.reach;
  return reach === 'paused' ? peerReachability(port) : reach;
}

test('a node rejects a request for metric samples that is meant for another node or test run', () => {
  const responses = ['', 'node=n0&run=a', 'node=n1', 'run=b'].map((query) =>
    collector(null).localSamples(new URLSearchParams(query)),
  );
  assert.deepEqual(responses, ['own\n', 'own\n', null, null]);
});

test('the cluster page shows a closed peer port as down, and a foreign listener as unreachable', async (t) => {
  const foreignPort = await startServer(t, (_, response) => response.end('hello'));
  const endlessPort = await startServer(t, (_, response) => {
    response.writeHead(200, { 'Content-Type': samplesContentType }).write('x'.repeat(3e6));
  });
  assert.equal(await peerReachability(await freePort()), 'down');
  for (const port of [null, foreignPort, endlessPort])
    assert.equal(await peerReachability(port), 'unreachable');
});

test('an unresponsive peer gets only one request for metric samples at a time', async (t) => {
  let requests = 0;
  const samples = collector(await startServer(t, () => requests++));
  for (let count = 0; count < 3; count++) {
    assert.match(await samples.allSamples(new URLSearchParams(), 0), /"reach":"paused"/);
  }
  while (requests === 0) await wait(10);
  assert.equal(requests, 1);
});

test("the cluster page gets a dead node's remaining metric samples from its sample file", async () => {
  const [known, ...missed] = recordedSamples.get('n1')?.slice(-4) ?? [];
  const samples = collector(await freePort(), join(recordedDirectory, 'node-metrics'));
  const text = await samples.allSamples(new URLSearchParams(`after=1,${known?.atMs}`), 0);
  assert.deepEqual(
    text.split('\n').flatMap((line) => parseSample(line) ?? []),
    missed,
  );
});

test('a metric sample file is not resent if the cluster page already has newer samples', async () => {
  const afterMs = (recordedSamples.get('n1')?.at(-1)?.atMs ?? 0) + 5000;
  const samples = collector(await freePort(), join(recordedDirectory, 'node-metrics'));
  assert.doesNotMatch(
    await samples.allSamples(new URLSearchParams(`after=1,${afterMs}`), 0),
    /atMs/,
  );
});
