/** The cluster page in a real browser, while real nodes are cut off, paused and killed. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, before, type TestContext, test } from 'node:test';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { text as textReply } from '../../../src/observe/metrics/routes.ts';
import { serveWithRoutes } from '../../../src/observe/metrics/server.ts';
import { renderClusterPage } from '../../../src/observe/pages/cluster.ts';
import { Chromium, type Page, withoutChromium } from '../../support/browser/chromium.ts';
import { freePort } from '../../support/free-ports.ts';
import '../../lab/run/harness/long-startup-timeout.ts';
import { LiveCluster } from '../../maelstrom/live-cluster.ts';
import { hangMs, longTimeoutFlags } from '../../support/process.ts';
import { someSample } from '../samples/recorded.ts';

const options = { skip: withoutChromium, timeout: hangMs };
let browser: Chromium;

before(() => {
  if (withoutChromium === false) browser = Chromium.launch();
});
after(() => browser?.close());

async function startCluster(t: TestContext, basePort: number): Promise<LiveCluster> {
  const cluster = await LiveCluster.start({
    nodeCount: 3,
    latency: { meanMs: 0, distribution: 'constant' },
    args: [...longTimeoutFlags, '--metrics-port', String(basePort)],
  });
  t.after(() => cluster.stop());
  while (cluster.metricsPorts.length < 3) await cluster.wait(50);
  return cluster;
}

async function pageOf(t: TestContext, cluster: LiveCluster, node: string): Promise<Page> {
  const port = cluster.metricsPorts[cluster.nodes.indexOf(node)];
  const page = await browser.open(`http://127.0.0.1:${port}/`);
  t.after(() => page.close());
  await page.until(cluster.nodes.map((it) => has(`#logs [data-node=${it}] .committed`)).join('&&'));
  return page;
}

const has = (selector: string): string => `document.querySelector('${selector}') !== null`;
const textMatches = (selector: string, pattern: string): string =>
  `/${pattern}/.test(document.querySelector('${selector}').textContent)`;

/** Isolates the leader and gives it uncommitted entries. Retries if load on the host has just caused an election. */
async function cutOffLeader(cluster: LiveCluster): Promise<string> {
  for (;;) {
    const { leader, nodes } = cluster;
    const url = `http://127.0.0.1:${cluster.metricsPorts[nodes.indexOf(leader)]}/status`;
    cluster.isolate(leader);
    for (let value = 0; value < 4; value++)
      void cluster.ask(leader, { type: 'write', key: 1, value });
    await cluster.settle(nodes.filter((node) => node !== leader));
    const status = (await (await fetch(url)).json()) as { readonly pendingProposals: number };
    // Writes that arrive together share an entry.
    if (status.pendingProposals > 0) return leader;
    cluster.network.heal();
    await cluster.settle(nodes);
  }
}

test(
  'the cluster page shows a partition, and the replacement of the minority’s entries',
  options,
  async (t) => {
    const cluster = await startCluster(t, 0);
    const page = await pageOf(t, cluster, 'n1');
    const old = await cutOffLeader(cluster);
    await page.until(() => has(`#picture .cut[data-tip^="${old} → ${cluster.leader}"]`));
    await page.until(() => has(`#picture .carrying[data-tip^="${cluster.leader} →"]`));
    await page.until(has(`#logs [data-node=${old}] .uncommitted`));
    await page.until(textMatches('#story', `A partition began: ${old} cut off`));
    await page.until(textMatches('#story', `${old} lost its majority`));
    await page.until(() => textMatches('h1', `^${cluster.leader} leads term`));

    cluster.network.heal();
    await page.until(`${has(`#logs [data-node=${old}] .replaced`)} && !(${has('#picture .cut')})`);
    assert.deepEqual(page.errors, []);

    const later = await pageOf(t, cluster, 'n2');
    await later.until(
      textMatches('#story', `\\d+ uncommitted entr(y|ies) of ${old} (was|were) replaced`),
    );
    await cluster.ask('n0', { type: 'read', key: 'none' });
    await later.until(textMatches('#answers', 'ok1negative reply'));
    await later.click('#picture [data-node=n0] circle');
    await later.until(`document.querySelector('#head h1')?.textContent === 'n0'`);
  },
);

test(
  'the cluster page keeps updating while its node is paused or killed, even if a port changes',
  options,
  async (t) => {
    const basePort = await freePort();
    const otherServer = createServer((_, response) => response.end('hello')).listen(
      basePort,
      '127.0.0.1',
    );
    t.after(() => otherServer.close().closeAllConnections());
    await once(otherServer, 'listening');
    const cluster = await startCluster(t, basePort);
    const home = cluster.leader;
    const page = await pageOf(t, cluster, home);
    const shows = (words: string): string =>
      has(`#picture [data-node=${home}][data-tip*="${words}"]`);

    await page.until(has('#story a[href^=blob]'));
    cluster.processes.pause([home]);
    await page.until(shows('paused'));
    await page.until(() =>
      cluster.leader === home ? 'false' : textMatches('h1', `^${cluster.leader} leads`),
    );
    // On a busy machine, the node may have stepped down just before the pause.
    assert.equal(
      await page.evaluate(shows('deposed leader')),
      await page.evaluate(shows('leader')),
    );
    cluster.processes.kill([home]);
    await page.until(shows('down'));
    cluster.processes.startAll();
    await page.until(textMatches('#story', `${home} restarted in term`));
    cluster.processes.kill(cluster.nodes);
    await page.until(
      `!document.querySelector('#silence').hidden && ${textMatches('#silence', 'raftwright report')}`,
    );
    const guide = await browser.open(
      await page.evaluate(`document.querySelector('#story a').href`),
    );
    await guide.until(has('h2:target'));
  },
);

test('only loopback origins may read the cluster samples', options, async (t) => {
  const { metricsPorts } = await startCluster(t, 0);
  const isAllowed = async (origin: string): Promise<boolean> => {
    const { headers } = await fetch(`http://127.0.0.1:${metricsPorts[0]}/cluster`, {
      headers: { origin },
    });
    return headers.has('access-control-allow-origin');
  };
  assert.equal(await isAllowed('http://localhost:9500'), true);
  assert.equal(await isAllowed('http://localhost.example:9500'), false);
});

test(
  'the cluster page fits 25 nodes, and renders their names as plain text',
  options,
  async (t) => {
    const members = Array.from({ length: 25 }, (_, position) => ({
      node: `<img src=x>${position}`,
      port: null,
      reach: ['up', 'down', 'paused', 'unreachable'][position % 4],
    }));
    const head = { servedBy: '', run: '', nowMs: someSample.atMs + 9000, members };
    const samples = members.slice(2).map(({ node }) => ({ ...someSample, node }));
    const body = [head, ...samples].map((line) => JSON.stringify(line)).join('\n');
    const server = await serveWithRoutes(
      new Map([
        ['cluster', () => textReply(200, body)],
        ['guide.html', () => textReply(200, '')],
      ]),
      {
        registry: new Registry(),
        page: renderClusterPage,
        basePort: 0,
        position: 0,
        log: () => {},
      },
    );
    t.after(() => server?.close());
    const page = await browser.open(`http://127.0.0.1:${server?.port}/`, {
      width: 390,
      height: 900,
      scheme: 'light',
    });
    await page.until(`document.querySelectorAll('#picture [data-node]').length === 25`);
    assert.equal(await page.evaluate(has('img')), false);
    assert.equal(await page.overflow(), 0);
    assert.deepEqual(page.errors, []);
    await page.close();
  },
);
