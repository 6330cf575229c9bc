/** The node page in a real browser, for real nodes and for a node with unusual data. */

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { text as textReply } from '../../../src/observe/metrics/routes.ts';
import { type ServeOptions, serveWithRoutes } from '../../../src/observe/metrics/server.ts';
import { renderLivePage } from '../../../src/observe/pages/live.ts';
import type { LiveStatus } from '../../../src/observe/pages/live-status.ts';
import { LiveCluster } from '../../maelstrom/live-cluster.ts';
import { Chromium, type Page, withoutChromium } from '../../support/browser/chromium.ts';
import { hasCurve } from '../../support/browser/plots.ts';
import { deepTest } from '../../support/tiers.ts';
import '../../lab/run/harness/long-startup-timeout.ts';
import { hangMs, longTimeoutFlags } from '../../support/process.ts';

const skip = withoutChromium;
const timeout = hangMs;
const directory = mkdtempSync(join(tmpdir(), 'raftwright-live-page-'));
/** A base port that is probably free. If it is taken, the nodes choose other ports and report them. */
const basePort = 20_000 + (process.pid % 10_000);
let browser: Chromium;
let cluster: LiveCluster;

before(async () => {
  if (skip !== false) return;
  browser = Chromium.launch();
  cluster = await LiveCluster.start({
    nodeCount: 3,
    latency: { meanMs: 0, distribution: 'constant' },
    args: [...longTimeoutFlags, '--metrics-port', String(basePort), '--metrics-targets', directory],
  });
});

after(async () => {
  await cluster?.stop();
  await browser?.close();
  rmSync(directory, { recursive: true });
});

function urlOf(node: string): string {
  const [group] = JSON.parse(readFileSync(join(directory, `raftwright-${node}.json`), 'utf8'));
  return `http://${group.targets[0]}/`;
}

async function statusOf(node: string): Promise<LiveStatus> {
  return (await (await fetch(`${urlOf(node)}status`)).json()) as LiveStatus;
}

function someFollower(): string {
  return cluster.nodes.find((node) => node !== cluster.leader) ?? '';
}

/** Serves the page of a fake node. Returns its URL. */
async function serveLive(
  t: TestContext,
  options: Partial<ServeOptions>,
  recent = '',
): Promise<string> {
  const server = await serveWithRoutes(new Map([['recent', () => textReply(200, recent)]]), {
    registry: new Registry(),
    page: renderLivePage,
    basePort: 0,
    position: 0,
    log: () => {},
    ...options,
  });
  assert.ok(server !== null);
  t.after(() => server.close());
  return `http://127.0.0.1:${server.port}/`;
}

const text = (selector: string): string => `document.querySelector('${selector}')?.textContent`;

/**
 * A browser expression: whether the page names the current leader. It is rebuilt for each poll, because load on the
 * host can cause elections.
 */
const showsLeader = (node: string) => (): string => {
  const { leader } = cluster;
  return `${text('#head')}.includes('${leader === node ? 'this node' : leader} leads')`;
};

/** Retries the scenario if it fails and the leader has changed meanwhile. */
async function retryOnLeaderChange(scenario: (leader: string) => Promise<void>): Promise<void> {
  for (;;) {
    const { length } = cluster.elections;
    try {
      return await scenario(cluster.leader);
    } catch (error) {
      await cluster.settle(cluster.nodes);
      if (cluster.elections.length === length) throw error;
    }
  }
}

/** Waits until `expression` is true in the page. Throws if a node other than `leader` is elected meanwhile. */
async function untilWhileLeader(leader: string, page: Page, expression: string): Promise<void> {
  await page.until(() => (cluster.leader === leader ? expression : 'true'));
  assert.equal(cluster.leader, leader);
}

async function openNodePage(node: string): Promise<Page> {
  const page = await browser.open(`${urlOf(node)}node`);
  await page.until(`${text('h1')} === '${node}'`);
  return page;
}

test('the node page shows the state of its node, and contacts no other server', {
  skip,
  timeout,
}, async () => {
  await retryOnLeaderChange(assertShowsState);
});

async function assertShowsState(leader: string): Promise<void> {
  for (let count = 0; count < 30; count++) {
    await cluster.ask(leader, { type: 'write', key: 1, value: count });
  }
  const page = await openNodePage(leader);
  assert.equal(await page.evaluate(text('#role')), 'leader');
  assert.match(await page.evaluate(text('#head')), /term \d+, this node leads/);
  assert.match(
    await page.evaluate(text('#explanation')),
    new RegExp(`${leader} is leader in term`),
  );
  assert.equal(await page.evaluate(`document.querySelectorAll('#checks li.failed').length`), 0);
  for (const other of cluster.nodes.filter((node) => node !== leader)) {
    assert.ok((await page.evaluate<string>(text('#logs'))).includes(other));
    assert.ok((await page.evaluate<string>(text('#figures'))).includes(other));
  }
  assert.match(await page.evaluate(text('#changes')), /a majority voted for it/);
  await untilWhileLeader(leader, page, `document.querySelectorAll('.plot').length >= 6`);
  const links = await page.evaluate<string[]>(
    `[...document.querySelectorAll('#nodes a')].slice(1).map((link) => link.href)`,
  );
  const { members } = await statusOf(leader);
  const ports = members.map(({ port }) => String(port));
  assert.deepEqual(
    links.map((link) => new URL(link).port),
    ports,
  );
  assert.deepEqual(page.errors, []);
  const foreignRequests = page.requests.filter(
    (url) => new URL(url).origin !== new URL(urlOf(leader)).origin,
  );
  assert.deepEqual(
    foreignRequests.filter((url) => !url.startsWith('data:')),
    [],
  );
  await page.close();
}

test('the page of a follower links to the page of the leader', { skip, timeout }, () =>
  retryOnLeaderChange(async (leader) => {
    const page = await openNodePage(someFollower());
    await untilWhileLeader(leader, page, `${text('#leader a')} === '${leader}'`);
    await untilWhileLeader(
      leader,
      page,
      `/last heard from leader \\w+ \\d+ ms ago/.test(${text('#explanation')})`,
    );
    await page.click('#leader a');
    await untilWhileLeader(leader, page, `${text('h1')} === '${leader}'`);
    await page.close();
  }),
);

test('the node page names the leader without a link if its port is unknown', {
  skip,
  timeout,
}, async (t) => {
  const members = ['n0', 'n1'].map((node) => ({ node, part: 'voter' as const, port: null }));
  const url = await serveLive(t, {
    status: () => ({ ...extremeStatus, node: 'n0', role: 'follower', leader: 'n1', members }),
  });
  const page = await browser.open(url);
  await page.until(`/n1 leads$/.test(${text('#leader')})`);
  assert.equal(await page.evaluate(`document.querySelector('#leader a')`), null);
  await page.close();
});

test('the node page shows request rates under load', { skip, timeout }, () =>
  retryOnLeaderChange(async (leader) => {
    const page = await openNodePage(leader);
    const stop = cluster.load(100, ['read', 'write']);
    const first = `document.querySelector('.plot strong')?.textContent`;
    try {
      await untilWhileLeader(leader, page, `/^[1-9]/.test(${first})`);
    } finally {
      stop();
    }
    await untilWhileLeader(leader, page, `/^0/.test(${first})`);
    await page.close();
  }),
);

test('the node page plots metrics from before it was opened', { skip, timeout }, async (t) => {
  const recent = async () => await (await fetch(`${urlOf('n0')}recent`)).text();
  while ((await recent()).split('\n').length < 4) await cluster.wait(500);
  // This stand-in for the node serves no current metrics, so any plotted line must come from `/recent`.
  const [history, status] = [await recent(), await statusOf('n0')];
  const page = await browser.open(await serveLive(t, { status: () => status }, history));
  await page.until(`${text('h1')} === 'n0'`);
  assert.equal(await page.evaluate(hasCurve('Memory')), true);
  await page.close();
});

test('the node page updates when the leader changes', { skip, timeout }, async () => {
  const old = cluster.leader;
  const follower = someFollower();
  const page = await openNodePage(follower);
  await page.until(showsLeader(follower));
  cluster.isolate(old);
  await page.until(() => (cluster.leader === old ? 'false' : showsLeader(follower)()));
  await page.close();
  // The page of the isolated node shows that it has no leader.
  const isolatedPage = await openNodePage(old);
  await isolatedPage.until(`${text('#head')}.includes('no leader')`);
  await isolatedPage.until(`${text('#checks')}.includes('no leader is known')`);
  assert.deepEqual(isolatedPage.errors, []);
  cluster.network.heal();
  await isolatedPage.until(`${text('#head')}.includes('leads')`);
  await isolatedPage.close();
});

deepTest(
  'the node page reports a paused node as unresponsive, and recovers when it resumes',
  {
    skip,
    timeout,
  },
  async () => {
    const node = someFollower();
    const page = await openNodePage(node);
    cluster.processes.pause([node]);
    await page.until(`/No answer since/.test(${text('#silence')})`);
    assert.equal(await page.evaluate(`document.querySelector('#silence').hidden`), false);
    assert.equal(await page.evaluate(text('h1')), node, 'the last status is still shown');
    cluster.processes.resumeAll();
    await page.until(`document.querySelector('#silence').hidden`);
    await page.until(`(() => {
      const timeline = document.querySelector('#timeline');
      const { left, right, top } = timeline.getBoundingClientRect();
      return Array.from({ length: right - left }, (_, x) => left + x).some((clientX) => {
        timeline.dispatchEvent(new PointerEvent('pointermove', { clientX, clientY: top + 18 }));
        return [...document.querySelectorAll('.tip')].some((it) => /no answer for/.test(it.textContent));
      });
    })()`);
    await page.close();
  },
);

test('the node page reports a killed node as unresponsive, and keeps its history after the restart', {
  skip,
  timeout,
}, async () => {
  const node = someFollower();
  const page = await openNodePage(node);
  const { process: first } = await statusOf(node);
  cluster.processes.kill([node]);
  await page.until(`/No answer since/.test(${text('#silence')})`);
  cluster.processes.startAll();
  await page.until(`document.querySelector('#silence').hidden`);
  const { process: second } = await statusOf(node);
  assert.notEqual(first, second);
  await page.until(`${text('#head')}.includes('process ${second}')`);
  const starts = `${text('#changes')}.match(/the node was started/g).length`;
  await page.until(`${starts} === 2`);
  await page.close();
});

test('the node page rejects responses from a server that is not a raftwright node', {
  skip,
  timeout,
}, async (t) => {
  let currentStatus: object = { node: 'n9' };
  const registry = new Registry();
  registry.gauge({ name: 'process_resident_memory_bytes', help: 'x' }).set(1e6);
  const url = await serveLive(t, {
    registry,
    status: () => currentStatus,
  });
  const page = await browser.open(url);
  await page.until(`/has not answered yet/.test(${text('#silence')})`);
  currentStatus = await statusOf('n1');
  await page.until(`${text('h1')} === 'n1'`);
  await page.until(`document.querySelector('.plot canvas')?.ariaLabel.endsWith('the last 1 min')`); // since its first response
  currentStatus = { members: 'none' };
  await page.until(`/No answer since/.test(${text('#silence')})`);
  assert.deepEqual(page.errors, []);
  await page.close();
});

const hostile = '<img src=x onerror="document.title=1">';

/** A status with extreme values and HTML in its strings. */
const extremeStatus: Omit<LiveStatus, 'checks'> = {
  node: hostile,
  version: hostile,
  process: 1,
  nowMs: 1e12,
  startedMs: 1e12 - 5e6,
  uptimeSeconds: 5000,
  role: 'leader',
  term: 12_345_678,
  votedFor: hostile,
  leader: hostile,
  transferTarget: 'n3',
  haltReason: null,
  pendingProposals: 3,
  pendingReads: 4,
  electionTimeoutMs: 140,
  explanation: [hostile, `  ${'x'.repeat(400)}`],
  members: [
    { node: hostile, part: 'voter', port: 1 },
    ...Array.from({ length: 14 }, (_, n) => ({
      node: `a-rather-long-name-${n}`,
      part: (['voter', 'learner', 'outgoing', 'none'] as const)[n % 4] ?? 'none',
      port: n % 2 === 0 ? null : 9500 + n,
    })),
  ],
  marks: {
    firstIndex: 1,
    lastIndex: 123_456_789,
    lastTerm: 7,
    durableIndex: 123_456_000,
    commitIndex: 123_455_000,
    appliedIndex: 123_000_000,
    snapshotIndex: 0,
    leaderCommit: 0,
  },
  terms: [[7, 1, 123_456_789]],
  peers: Array.from({ length: 14 }, (_, n) => ({
    node: `a-rather-long-name-${n}`,
    mode: (['probe', 'replicate', 'snapshot'] as const)[n % 3] ?? 'probe',
    matchIndex: n * 5_000_000,
    nextIndex: n * 5_000_000 + 1000,
    inflightAppends: n,
    silentMs: n % 2 === 0 ? 100_000 : 10,
  })),
  roleChanges: Array.from({ length: 256 }, (_, n) => ({
    atMs: 1e12 - 1000 * (256 - n),
    role: (['follower', 'preCandidate', 'candidate', 'leader'] as const)[n % 4] ?? 'leader',
    term: n >> 2,
    leader: n % 4 === 3 ? hostile : null,
    reason: 'electionTimeout' as const,
  })),
  roleChangesForgotten: 1000,
};

deepTest('the node page does not redraw unchanged elements', { skip, timeout }, async (t) => {
  const url = await serveLive(t, {
    status: () => extremeStatus,
  });
  const page = await browser.open(url);
  await page.until(`${text('h1')} === ${JSON.stringify(hostile)}`);
  const circle = `document.querySelector('#cluster circle')`;
  await page.evaluate(`void (window.kept = ${circle}, window.touched = 0,
    new MutationObserver((all) => { window.touched += all.length; })
      .observe(document.querySelector('#cluster'), { subtree: true, childList: true,
        attributes: true, characterData: true }))`);
  const requestCount = page.requests.length;
  while (page.requests.length < requestCount + 6) await page.evaluate('1');
  assert.equal(await page.evaluate(`window.kept === ${circle}`), true);
  assert.equal(await page.evaluate('window.touched'), 0);
  await page.close();
});

deepTest(
  'the node page shows HTML and extreme values in a status as plain text, without overflowing',
  { skip, timeout },
  async (t) => {
    const registry = new Registry();
    const labels = ['op', 'code'] as const;
    registry
      .counter({ name: 'kv_requests_total', help: 'x', labels })
      .labels(hostile, hostile)
      .inc();
    let haltReason: string | null = null;
    const url = await serveLive(t, {
      registry,
      status: () => ({ ...extremeStatus, haltReason }),
      readyz: [{ name: 'leader', check: () => ({ ok: false, reason: hostile }) }],
    });
    for (const scheme of ['light', 'dark'] as const) {
      for (const width of [1280, 390]) {
        const viewport = { width, height: 900, scheme };
        const page = await browser.open(url, viewport);
        await page.until(`${text('h1')} === ${JSON.stringify(hostile)}`);
        await page.evaluate(
          `document.querySelectorAll('details').forEach((one) => one.open = true)`,
        );
        await page.click('#ranges button:last-child');
        assert.equal(await page.evaluate(`document.querySelectorAll('img').length`), 0);
        assert.notEqual(await page.evaluate('document.title'), '1');
        assert.equal(await page.overflow(), 0, `${scheme}, ${width} px`);
        assert.deepEqual(page.errors, []);
        await page.close();
      }
    }
    haltReason = hostile;
    const page = await browser.open(url);
    await page.until(`${text('#role')} === 'stopped permanently'`);
    await page.close();
  },
);
