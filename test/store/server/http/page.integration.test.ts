/** The store's page in a browser. */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Chromium, type Page, withoutChromium } from '../../../support/browser/chromium.ts';
import { hasCurve } from '../../../support/browser/plots.ts';
import { Members, post } from '../members.ts';

const options = { skip: withoutChromium };
const text = (selector: string): string => `document.querySelector('${selector}').innerText`;
const base64 = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('base64');
const utf8 = (text: string): string => Buffer.from(text).toString('latin1');

let browser: Chromium | undefined;
after(() => browser?.close());

/** Opens the page with a phone-sized viewport. */
function open(port: number | undefined): Promise<Page> {
  browser ??= Chromium.launch();
  return browser.open(`http://127.0.0.1:${port}/`, { width: 390, height: 800, scheme: 'dark' });
}

const untilShown = (page: Page, selector: string, pattern: RegExp): Promise<void> =>
  page.until(`${pattern}.test(${text(selector)})`);

async function put(
  port: number | undefined,
  keys: readonly string[],
  value: string,
): Promise<void> {
  const success = keys.map((key) => ({ request_put: { key: base64(key), value: base64(value) } }));
  assert.equal((await post(port, 'kv/txn', { success })).status, 200);
}

test(
  'the web page plots calls made before it was opened, shows space usage, and lists keys in pages as plain text',
  options,
  async () => {
    // The keys are on disk.
    const { ports } = await Members.start(1, [
      '--keys-in-memory-bytes',
      '0',
      '--max-txn-ops',
      '999',
    ]);
    const [port] = ports;
    const markup = '<img src=x onerror=alert(1)>';
    for (const value of ['first', markup]) await put(port, [utf8('a/größe')], value);
    await put(port, ['b\0\xff', markup, 'w'.repeat(5000)], '\0\x01\xff');
    await put(
      port,
      Array.from({ length: 250 }, (_, at) => `many/${1000 + at}`),
      'v'.repeat(1000),
    );
    await post(port, 'lease/grant', { ID: 0xabc, TTL: 9999 });
    const page = await open(port);
    const lists = (): number =>
      page.requests.filter((url) => /browse\/list|kv\/range/.test(url)).length;

    await untilShown(page, '#space', /many\/\s+262 kB\s+250/);
    await untilShown(page, '#keys', /b\\x00\\xff\s+\\x00\\x01\\xff\s+3 B/);
    assert.ok((await page.evaluate<string>(text('#keys'))).includes(markup));
    await page.click('#keys a[href*=many]');
    await untilShown(page, '#keys', /1000[\s\S]*1099/);
    await page.click('a[rel=next]');
    await untilShown(page, '#keys', /1100[\s\S]*1199/);
    await page.click('a[rel=next]');
    await untilShown(page, '#keys', /1200[\s\S]*1249/);
    assert.equal(await page.evaluate(`document.querySelector('a[rel=next]')`), null);
    await page.click('a[rel=previous]');
    await untilShown(page, '#keys', /1100[\s\S]*1199/);
    assert.equal(lists(), 5);

    await page.evaluate(`prefix.value = 'a/gr\\\\xc3'`);
    await page.click('#search button');
    await untilShown(page, '#keys', /größe/);
    await page.click('#keys a');
    await untilShown(page, '#versions', /<img src=x onerror=alert\(1\)>[\s\S]*first/);

    // A folder's keys arrive only after the user has navigated away.
    await page.evaluate(`{
    const ask = fetch;
    fetch = async (path, request) => {
      const response = await ask(path, request);
      if (!request.body?.includes('${base64('many/')}')) return response;
      const json = await response.json();
      await new Promise((go) => { globalThis.release = go; });
      return { ok: true, json: () => json };
    };
    location.hash = '#prefix=many%2F';
  }`);
    await page.until('globalThis.release');
    await page.evaluate(`location.hash = ''`);
    await untilShown(page, '#keys', /250 keys/);
    await page.evaluate('release()');
    assert.match(await page.evaluate(text('#keys')), /250 keys/);
    assert.equal(await page.overflow(), 0);
    await untilShown(page, '#leases', /abc\s+\d+ s of 9999/);

    const hasLatency = `/Write latency\\s+median [\\d.]+ m?s/.test(${text('#plots')})`;
    while (!(await page.evaluate(hasLatency))) await put(port, ['c'], '');
    assert.deepEqual(page.errors, []);
    await page.close();
    // Nothing is written while this page is open.
    const later = await open(port);
    await later.until(hasCurve('Write latency'));
    await later.close();
  },
);

test(
  'the web page shows a user the cluster health, and only the keys and usage that the user may read',
  options,
  async () => {
    const [port] = (await Members.start(1, ['--cors', 'https://other.test'])).ports;
    await put(port, ['app/ann/a', 'app/ann/b', 'app/secret/a', 'app/secret/b', 'secret'], 'v');
    const perm = { key: base64('app/ann/'), range_end: base64('app/ann0') };
    await post(port, 'auth/user/add', { name: 'root', options: { no_password: true } });
    await post(port, 'auth/user/grant', { user: 'root', role: 'root' });
    await post(port, 'auth/user/add', { name: 'ann', password: 'word' });
    await post(port, 'auth/role/add', { name: 'own' });
    await post(port, 'auth/role/grant', { name: 'own', perm });
    await post(port, 'auth/user/grant', { user: 'ann', role: 'own' });
    await post(port, 'auth/enable', {});
    const page = await open(port);
    await untilShown(page, '#verdict', /No verdict\s+Log in/);
    await untilShown(page, '#refusal', /Log in/);
    await untilShown(page, '#space-refusal', /Log in/);

    await page.evaluate(`user.value = 'ann'; password.value = 'word'`);
    await page.click('#login button');

    await untilShown(page, '#members', /n0 \(this one\)\s+up\s+leader/);
    await untilShown(page, '#keys', /app\/\s+2 keys/);
    await untilShown(page, '#space', /all keys\s+100 B[\s\S]*app\/ann\//);
    assert.doesNotMatch(await page.evaluate(text('body')), /secret|Log in/);
    await page.evaluate(`location.hash = '#key=secret'`);
    await untilShown(page, '#refusal', /permission denied/);
    assert.deepEqual(
      page.errors.filter((error) => !/status of 40[03]/.test(error)),
      [],
    );
    await page.close();
  },
);

test(
  'the web page shows failed members, and an outage if the quorum is lost or the member serving the page fails',
  options,
  async () => {
    const members = await Members.start(3);
    await put(members.ports[0], ['kept'], 'v');
    const page = await open(members.ports[0]);
    await untilShown(
      page,
      '#members',
      /(\sup\s+(leader|follower)\s+0 entries\s+\d+\.\d+\.\d+[\s\S]*){3}/,
    );
    await untilShown(page, '#round-trips', /to n2\s+n0\s+–\s+\d[\s\S]*n2\s+\d.*–$/);

    await members.kill(2);
    await untilShown(page, '#members', /n2\s+unreachable\s+voter/);
    await untilShown(page, '#verdict', /Needs attention[\s\S]*n2[\s\S]*Remedy/);

    await members.kill(1);
    await untilShown(page, '#members', /n1\s+unreachable[\s\S]*n2\s+unreachable/);
    await page.until(`document.title.includes('Outage')`);
    await page.evaluate(`location.hash = '#key=kept'`);
    await untilShown(page, '#versions', /1 B/);
    assert.equal(await page.overflow(), 0);
    assert.deepEqual(page.errors, []);

    await members.kill(0);
    await untilShown(
      page,
      '#verdict',
      /This member is not responding[\s\S]*another member:\s*n1\s*n2/,
    );
    assert.doesNotMatch(await page.evaluate(text('#members')), /\sup\s|leader|follower/);

    await Promise.all([members.restart(0), members.restart(1)]);
    await untilShown(page, '#verdict', /Needs attention/);
    await page.close();
  },
);
