/** The store's page in a browser. */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Chromium, withoutChromium } from '../../../browser/chromium.ts';
import { Members, post } from '../members.ts';

const view = { width: 1100, height: 900, scheme: 'light' } as const;
const text = (selector: string): string => `document.querySelector('${selector}').innerText`;
const base64 = (bytes: string): string => Buffer.from(bytes).toString('base64');

test('the page shows keys as texts, their history, and asks for a user', {
  skip: withoutChromium,
}, async () => {
  const { ports } = await Members.start(1);
  const [port] = ports;
  for (const value of ['first', '<img src=x onerror=alert(1)>']) {
    await post(port, 'kv/put', { key: base64('a/größe'), value: base64(value) });
  }
  await post(port, 'kv/put', { key: base64('b'), value: 'AAH/' });
  const browser = Chromium.launch();
  after(() => browser.close());
  const page = await browser.open(`http://127.0.0.1:${port}/`, view);
  await page.until(`${text('#keys')}.includes('a/') && ${text('#keys')}.includes('00 01 ff')`);
  await page.until(`${text('#members')}.includes('n0 (this one)')`);
  await page.click('#keys a');
  await page.until(`${text('#keys')}.includes('größe')`);
  await page.click('#keys a');
  await page.until(`${text('#versions')}.includes('first')`);
  assert.match(await page.evaluate(text('#versions')), /<img src=x onerror=alert\(1\)>/);

  // The keys of a folder come only after the reader has gone on. Counters fall, as after a restart.
  await page.evaluate(`{
    const ask = fetch;
    globalThis.held = [];
    fetch = async (path, request) => {
      const isOfFolder = location.hash === '#prefix=a%2F' && /"limit"/.test(request?.body);
      if (isOfFolder) await new Promise((go) => held.push(go));
      if (path !== 'metrics') return ask(path, request);
      return new Response('grpc_server_handled_total{grpc_method="Range"} ' + -performance.now());
    };
    location.hash = '#prefix=a%2F';
  }`);
  await page.until('held.length > 0');
  await page.evaluate(`location.hash = ''`);
  await page.until(`${text('#keys')}.includes('00 01 ff')`);
  await page.evaluate('held.forEach((go) => go())');
  await page.until(`${text('#tiles')}.includes('–\\nreads')`);

  await post(port, 'auth/user/add', { name: 'root', password: 'secret' });
  await post(port, 'auth/user/grant', { user: 'root', role: 'root' });
  await post(port, 'auth/enable', {});
  await page.until(`!document.querySelector('#login').hidden`);
  assert.match(await page.evaluate(text('#keys')), /00 01 ff/);
  await page.evaluate(`user.value = 'root'; password.value = 'secret'`);
  await page.click('#login button');
  await page.until(`document.querySelector('#login').hidden`);
  assert.deepEqual(
    page.errors.filter((error) => !/status of 400/.test(error)),
    [],
  );
});
