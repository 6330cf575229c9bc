/** `raftwright test --play` with real processes and a real browser. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, truncateSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { PlayState, RequestAction } from '../../../../src/lab/show/pages/play/protocol.ts';
import {
  Chromium,
  type Page,
  withoutChromium as skip,
  type Viewport,
} from '../../../support/browser/chromium.ts';
import { Child, repositoryFile, run } from '../../../support/process.ts';
import { buildShortRaft } from '../../teach/course/executable.ts';
import { linKv, nodeProgram, resultsOf, store } from './run-harness.ts';

const raftwright = repositoryFile('bin/raftwright');
const shortRaft = repositoryFile('bin/short-raft');

async function play(t: TestContext, bin: string, ...flags: string[]) {
  const child = new Child(raftwright, [
    'test',
    '--play',
    '--node-count',
    '3',
    '--store',
    store,
    '--bin',
    bin,
    ...flags,
  ]);
  t.after(() => {
    child.process.kill('SIGINT');
    return child.ended;
  });
  await child.until(({ stdout }) => stdout.includes('Ctrl-C'));
  return { child, url: /http:\S+/.exec(child.stdout)?.[0] ?? '' };
}

function open(t: TestContext, url: string, viewport?: Viewport): Promise<Page> {
  const browser = Chromium.launch();
  t.after(() => browser.close());
  return browser.open(url, viewport);
}

const find = (selector: string): string => `document.querySelector(${JSON.stringify(selector)})`;
const untilText = (page: Page, selector: string, pattern: RegExp) =>
  page.until(`${pattern}.test(${find(selector)}?.textContent)`);

/** Activates a control by keyboard, as soon as it exists. */
async function press(page: Page, selector: string): Promise<void> {
  await page.until(`(${find(selector)}?.focus(), document.activeElement === ${find(selector)})`);
  await page.send('Input.dispatchKeyEvent', { type: 'keyDown', key: 'Enter', text: '\r' });
}

/** Resolves with the status and the body of the response. */
async function post(url: string, body: unknown, headers = {}): Promise<string> {
  const options = { method: 'POST', headers: { 'Content-Type': 'application/json', ...headers } };
  const [response] = await once(
    request(`${url}actions`, options).end(JSON.stringify(body)),
    'response',
  );
  return `${response.statusCode} ${await text(response)}`;
}

const stateAt = async (url: string) => (await (await fetch(`${url}state`)).json()) as PlayState;

/** Sends a request, and waits for its outcome. */
async function send(url: string, action: RequestAction): Promise<void> {
  assert.equal(await post(url, [action]), '200 ');
  while (!(await stateAt(url)).requests[0]?.isComplete) await sleep(50);
}

/** Resends a request until it succeeds. */
async function sendUntilOk(url: string, action: RequestAction): Promise<void> {
  for (;;) {
    await send(url, action);
    if ((await stateAt(url)).requests[0]?.outcome.startsWith('ok')) return;
    await sleep(200);
  }
}

for (const [name, bin] of Object.entries({ 'lin-kv': linKv, 'a course solution': shortRaft })) {
  test(`the first guided experiment on the --play page deposes the leader of ${name}, and shows its entries being replaced`, {
    skip,
  }, async (t) => {
    const { child, url } = await play(t, bin);
    const page = await open(t, url);
    // On a slow machine, the leader may change just before it is isolated. The experiment is then repeated.
    const isReplaced = `/uncommitted entr.* replaced/.test(${find('#story')}.textContent)`;
    const isLost = `/index \\d+, term \\d+: lost/.test(${find('#requests')}.textContent)`;
    while (!(await page.evaluate(`${isReplaced} && ${isLost}`))) {
      await press(page, '#steps .next');
      await sleep(1500);
    }
    // A valid verdict needs a success of each operation, which a short random load may lack.
    await page.click('#heal');
    const target = { node: 'n0', key: 2000 };
    await sendUntilOk(url, { kind: 'write', ...target, value: 1 });
    await sendUntilOk(url, { kind: 'cas', ...target, from: 1, value: 1 });
    await sendUntilOk(url, { kind: 'read', ...target });
    await page.click('#stop');
    const ended = await child.ended;
    assert.equal(ended.status, 0, ended.stdout);
    assert.doesNotMatch(ended.stdout, /Violation/);
    await untilText(page, '#alerts .result.valid', /^VALID.*Copy the report’s address/);
    const report = readFileSync(join(resultsOf(ended), 'report.html'), 'utf8');
    assert.match(report, /\(manual\)/);
    assert.match(report, /You sent write\(1000, 101\)/);
  });
}

test('the --play page explains that an isolated node lacks a majority, and a short run is valid', async (t) => {
  const { child, url } = await play(t, linKv);
  await sendUntilOk(url, { kind: 'write', node: 'n0', key: 1000, value: 1 });
  await post(url, [{ kind: 'isolate', node: 'n0' }]);
  await send(url, { kind: 'write', node: 'n0', key: 1000, value: 2 });
  const [failed] = (await stateAt(url)).requests;
  assert.deepEqual(failed?.notes, ['Nodes on the side of n0: 1 of 3 (n0), but 2 are needed.']);
  await post(url, [{ kind: 'stop' }]);
  assert.match((await child.ended).stdout, /\nVALID/);
});

test('the --play page explains a shared key and a missing majority, and the report shows the latency', async (t) => {
  const { child, url } = await play(t, linKv);
  await sendUntilOk(url, { kind: 'write', node: 'n0', key: 0, value: 777 });
  await sendUntilOk(url, { kind: 'read', node: 'n0', key: 0 });
  const kills = ['n1', 'n2'].map((node) => ({ kind: 'kill', node }));
  await post(url, [{ kind: 'latency', ms: 500 }, ...kills]);
  await send(url, { kind: 'write', node: 'n0', key: 1000, value: 1 });
  const [failed, read] = (await stateAt(url)).requests;
  assert.deepEqual(failed?.notes, ['Running nodes: 1 of 3, but 2 are needed.']);
  assert.deepEqual(read?.notes, ['The background clients may also write to this key.']);
  assert.equal(read?.entryStatus, null);
  await post(url, [{ kind: 'stop' }]);
  const report = readFileSync(join(resultsOf(await child.ended), 'report.html'), 'utf8');
  assert.match(report, /"kind":"latency"[^}]*"text":"500 ms"/);
});

/** Builds a program that becomes leader without receiving any vote. */
function buildSelfElectingRaft(): string {
  const bin = join(store, 'broken.mjs');
  buildShortRaft(bin, [
    [' || !(isLater || isAsLong)', ' || true'],
    ['this.isMajority(this.votes.size)', 'true'],
  ]);
  return bin;
}

for (const nodeCount of [3, 5]) {
  test(`on a laptop, the --play page shows each experiment, ${nodeCount} nodes, their logs and an alert without scrolling`, {
    skip,
  }, async (t) => {
    const { url } = await play(t, buildSelfElectingRaft(), '--node-count', `${nodeCount}`);
    const page = await open(t, url);
    await untilText(page, '#alerts', /Violation/);
    await page.until(`document.querySelectorAll('#logs [data-node]').length === ${nodeCount}`);
    const resize = async (width: number, height: number): Promise<void> => {
      const metrics = { width, height, deviceScaleFactor: 1, mobile: false };
      await page.send('Emulation.setDeviceMetricsOverride', metrics);
      await page.until(`innerWidth === ${width}`);
    };
    for (const [width, height] of [
      [1366, 650],
      [1440, 790],
    ] as const) {
      await resize(width, height);
      for (const experiment of [0, 1, 2]) {
        // This is one expression, so that no poll can replace the long note before the measurement.
        const hidden = await page.evaluate(`(() => {
          ${find('#experiment')}.selectedIndex = ${experiment};
          ${find('#experiment')}.dispatchEvent(new Event('change'));
          ${find('#source')}.textContent = 'A long note. '.repeat(40);
          return ['#steps', '#explanation', '#picture', '#logs', '#alerts', '#send'].filter((id) => {
            const box = document.querySelector(id).getBoundingClientRect();
            return box.height === 0 || box.bottom > innerHeight || box.right > innerWidth;
          });
        })()`);
        assert.deepEqual(hidden, [], `experiment ${experiment + 1} at ${width}x${height}`);
      }
    }
    for (const width of [1200, 800, 390]) {
      await resize(width, 700);
      assert.equal(await page.overflow(), 0, `at a width of ${width}`);
      assert.ok(await page.evaluate(`${find('h1')}.clientWidth > 300`), `at a width of ${width}`);
    }
    assert.deepEqual(page.errors, []);
  });
}

test('the --play page marks the user’s stale read and wrong cas, and no correct request', {
  skip,
}, async (t) => {
  // Each node answers from its own memory.
  const { url } = await play(t, nodeProgram('central-kv'), '--rate', '0', '--', 'own');
  const page = await open(t, url);
  const key = '<b>';
  await sendUntilOk(url, { kind: 'write', node: 'n0', key, value: '<i>' });
  await sendUntilOk(url, { kind: 'write', node: 'n1', key, value: 2 });
  await sendUntilOk(url, { kind: 'read', node: 'n0', key });
  await sendUntilOk(url, { kind: 'read', node: 'n1', key });
  await send(url, { kind: 'cas', node: 'n0', key, from: 2, value: 3 });
  await untilText(page, '#requests li', /^cas.*Not linearizable/);
  const rows = await page.evaluate<{ text: string; background: string }[]>(
    `[...document.querySelectorAll('#requests li')].map((row) =>
      ({ text: row.textContent, background: getComputedStyle(row).backgroundColor }))`,
  );
  const marked = rows.filter(({ text }) => text.includes('Not linearizable'));
  assert.equal(marked.length, 2);
  assert.match(marked[1]?.text ?? '', /^read\("<b>"\) to n0: .*It returned "<i>"; .* held 2\.$/);
  assert.deepEqual(
    rows.filter(({ background }) => background !== 'rgba(0, 0, 0, 0)'),
    marked,
  );
  await untilText(page, '#alerts', /Your read of key "<b>" is not linearizable.*1 more/);
  assert.deepEqual(page.errors, []);
});

test('an invariant violation appears on the --play page, and after Ctrl-C in the summary and the report', {
  skip,
}, async (t) => {
  const { child, url } = await play(t, buildSelfElectingRaft(), '--rate', '0');
  await untilText(await open(t, url), '#alerts', /Violation of election-safety/);
  child.process.kill('SIGINT');
  const ended = await child.ended;
  assert.notEqual(ended.status, 1, 'no client saw the violation');
  assert.match(ended.stdout, /Violation of election-safety.*AppendEntries.*guide\.html#/s);
  assert.match(readFileSync(join(resultsOf(ended), 'report.html'), 'utf8'), /id="violations"/);
});

test('the --play page is operable by keyboard, and escapes HTML in values', { skip }, async (t) => {
  const { child, url } = await play(t, shortRaft, '--rate', '0');
  const page = await open(t, url);
  await untilText(page, '#persistence', /A kill loses/);
  for (const action of ['Isolate', 'Reconnect', 'Pause', 'Resume', 'Kill', 'Restart']) {
    await press(page, `[aria-label="${action} n2"]`);
  }
  await untilText(page, '#story', /n2 restarted/);
  await press(page, '#link');
  await untilText(page, '#story', /n0 ↔ n1/);
  await press(page, '#heal');
  await page.evaluate(`${find('#latency')}.focus()`);
  await page.send('Input.dispatchKeyEvent', {
    type: 'keyDown',
    key: 'ArrowRight',
    windowsVirtualKeyCode: 39,
  });
  await untilText(page, '#story', /latency to 25 ms/);
  await page.evaluate(`${find('#value')}.value = '<img src=x>'`);
  await press(page, '#value');
  await untilText(page, '#requests', /<img src=x>/);
  assert.deepEqual(page.errors, []);
  await press(page, '#stop');
  const history = readFileSync(join(resultsOf(await child.ended), 'history.jsonl'), 'utf8');
  assert.equal(
    Array.from(history.matchAll(/"f":"(.*?)"/g), ([, f]) => f).join(' '),
    'start-partition stop-partition pause resume kill start restarted start-partition stop-partition write write',
  );
});

test('the --play server rejects cross-origin, invalid and over-limit requests without performing their actions', async (t) => {
  const { url } = await play(t, nodeProgram('central'));
  const kill = { kind: 'kill', node: 'n0' };
  assert.match(url, /^http:\/\/127\.0\.0\.1:/);
  for (const headers of [
    { Host: 'localhost.example' },
    { Origin: 'http://127.0.0.1:1' },
    { Origin: 'null' },
  ]) {
    assert.match(await post(url, [kill], headers), /^403 /);
  }
  assert.match(await post(url, [kill], { 'Content-Type': 'text/plain' }), /^415 /);
  assert.match(await post(url, Array(200).fill(kill)), /^413 /);
  assert.match(await post(url, kill), /^400 .* array/);
  assert.match(await post(url, [kill, { ...kill, node: 'n9' }]), /^400 node must be one of/);
  assert.match(await post(url, [{ kind: 'latency', ms: 1e9 }]), /^400 ms must be/);
  assert.match(
    await post(url, Array(21).fill({ kind: 'read', node: 'n0', key: 1 })),
    /^400 at most 20/,
  );
  for (let batch = 0; batch < 10; batch++)
    assert.equal(await post(url, Array(200).fill({ kind: 'heal' })), '200 ');
  assert.match(await post(url, [kill]), /^400 .* limited to 2000 actions/);
  const { faults, requests, note } = await stateAt(url);
  assert.deepEqual([faults, requests], [[], []]);
  assert.match(note ?? '', /message-formats\.md/);
  assert.equal(await post(url, [{ kind: 'stop' }]), '200 ');
});

test('a --play run stops with a report when its files reach the size limit', async (t) => {
  const { child } = await play(t, nodeProgram('central'));
  truncateSync(join(store, 'latest/node-logs/n0.log'), 128 * 2 ** 20);
  assert.match((await child.ended).stdout, /limit of 128 MiB.*report: /s);
});

test('--play rejects workloads other than lin-kv, and automatic fault injection', async () => {
  for (const flag of ['--workload=echo', '--nemesis=kill', '--isolate-leader', '--test-count=2']) {
    const { status, stderr } = await run(raftwright, ['test', '--play', '--bin', linKv, flag]);
    assert.equal(status, 254);
    assert.match(stderr, /--play (supports only|cannot be combined)/);
  }
});
