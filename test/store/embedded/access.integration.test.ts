/** Nobody reaches the data of an embedded store by being early, with a client's certificate, or from a web page. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect } from '../../../src/store/client/index.ts';
import { type Store, startStore } from '../../../src/store/embedded/index.ts';
import { trusted } from '../../cluster/transport/certificates.ts';
import { freePorts } from '../../support/free-ports.ts';
import { hangMs } from '../../support/process.ts';

const longTimeout = { timeoutMs: hangMs, log() {} };

function tempDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-access-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

async function twoPeers(): Promise<{ readonly [name: string]: string }> {
  const [a, b] = await freePorts(2);
  return { a: `127.0.0.1:${a}`, b: `127.0.0.1:${b}` };
}

test("calls that arrive before the cluster has formed need the password, and root's own succeed", async (t) => {
  const options = { ...longTimeout, peers: await twoPeers(), rootPassword: 'secret' };
  await using a = await startStore({ ...options, name: 'a', directory: tempDirectory(t) });
  using stranger = connect({ endpoints: a.endpoints, timeoutMs: hangMs });
  const refusal = /user name is empty|authentication is being enabled/;
  const refused = Promise.all([
    assert.rejects(stranger.watch('token', { from: 1 }).next(), refusal),
    assert.rejects(stranger.get('token'), refusal),
    assert.rejects(stranger.put('planted', '')),
  ]);
  const written = a.client.put('token', 'value');
  // Once this call has timed out, the others have had their chance to arrive.
  await a.client.health();
  await using b = await startStore({ ...options, name: 'b', directory: tempDirectory(t) });
  await Promise.all([refused, written, a.ready, b.ready]);
  assert.deepEqual([await b.client.get('token'), await b.client.count('planted')], ['value', 0]);
});

test("with tls, peers and a password, the flags must say which certificates are the members'", async (t) => {
  const directory = tempDirectory(t);
  const [certFile, keyFile] = [join(directory, 'cert.pem'), join(directory, 'key.pem')];
  writeFileSync(certFile, trusted.cert);
  writeFileSync(keyFile, trusted.key);
  writeFileSync(join(directory, 'members.pem'), trusted.cert);
  const tls = { certFile, keyFile, caFile: certFile };
  const options = { ...longTimeout, name: 'a', directory, peers: await twoPeers(), tls };
  const rootPassword = 'secret';
  for (const more of [
    { rootPassword },
    { rootPassword, flags: ['--peer-cert-allowed-cn='] },
    { auth: { name: 'app', password: 'secret' } },
  ]) {
    const refusal = { code: 'INVALID_OPTION', message: /--peer-cert-allowed-cn=member/ };
    await assert.rejects(startStore({ ...options, ...more }), refusal);
  }
  for (const more of [
    {},
    { rootPassword, flags: ['--peer-cert-allowed-cn=member'] },
    { rootPassword, flags: ['--peer-cert-allowed-hostname', 'member.example'] },
    { rootPassword, flags: [`--peer-trusted-ca-file=${join(directory, 'members.pem')}`] },
  ]) {
    await (await startStore({ ...options, ...more })).stop();
  }
});

/** Sends a put as a browser would, and returns the status and the origin that may read the response. */
async function put({ endpoints }: Store, headers: Record<string, string>): Promise<unknown[]> {
  const sent = request(`${endpoints[0]}/v3/kv/put`, { method: 'POST', headers, agent: false });
  const [response] = (await once(sent.end('{"key":"aw=="}'), 'response')) as [IncomingMessage];
  return [response.resume().statusCode, response.headers['access-control-allow-origin']];
}

test('an embedded store refuses web pages of other origins, even after DNS rebinding', async () => {
  await using store = await startStore(longTimeout);
  for (const headers of [
    { origin: 'http://site.example' },
    { origin: 'null' },
    { origin: 'http://127.0.0.1:1' },
    { origin: 'http://site.example:80', host: 'site.example' },
    { origin: 'http://site.example', host: 'site.example', 'sec-fetch-site': 'same-origin' },
  ]) {
    assert.deepEqual(await put(store, headers), [403, undefined], JSON.stringify(headers));
  }
  assert.equal(await store.client.count('k'), 0);
  for (const headers of [
    { origin: store.endpoints[0] ?? '' },
    { origin: 'http://localhost:2379', host: 'localhost:2379' },
    { host: 'store.example' },
  ]) {
    assert.deepEqual(await put(store, headers), [200, undefined], JSON.stringify(headers));
  }
});

test('--cors and --host-whitelist open an embedded store to the listed pages', async () => {
  const flags = ['--cors=http://admin.example', '--host-whitelist=127.0.0.1,store.example'];
  await using store = await startStore({ ...longTimeout, flags });
  const origin = 'http://admin.example';
  assert.deepEqual(await put(store, { origin }), [200, origin]);
  const ownPage = { origin: 'http://store.example', host: 'store.example' };
  assert.deepEqual(await put(store, ownPage), [200, undefined]);
});

test('every file of an embedded store is private, even in a directory that was not empty', async (t) => {
  const umask = process.umask(0o022);
  t.after(() => process.umask(umask));
  const directory = tempDirectory(t);
  writeFileSync(join(directory, '.gitkeep'), '', { mode: 0o600 });
  const store = await startStore({ ...longTimeout, directory });
  await store.client.put('token', 'value');
  await store.stop();
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' }))
    assert.equal(statSync(join(directory, name)).mode & 0o077, 0, name);
});
