/** Nobody reaches the data of an embedded store by being early, through the peer port, or from a web page. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect } from '../../../src/store/client/index.ts';
import { type Store, startCluster, startStore } from '../../../src/store/embedded/index.ts';
import { routes } from '../../../src/store/server/http/gateway-routes.ts';
import { freePort, freePorts } from '../../support/free-ports.ts';
import { hangMs } from '../../support/process.ts';
import { TestCa } from '../client/certificates.ts';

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
  const password = { rootPassword: 'secret', allowOpenPeerPort: true };
  const options = { ...longTimeout, ...password, peers: await twoPeers() };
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

test('with peers and a password, startStore refuses a peer port that checks no certificates', async (t) => {
  const { certFile, keyFile } = new TestCa().issue('member');
  const peers = await twoPeers();
  const secure = { a: `https://${peers['a']}`, b: `https://${peers['b']}` };
  const pair = [`--peer-cert-file=${certFile}`, `--peer-key-file=${keyFile}`];
  const verified = [...pair, `--peer-trusted-ca-file=${certFile}`];
  const options = {
    ...longTimeout,
    name: 'a',
    directory: tempDirectory(t),
    rootPassword: 'secret',
  };
  for (const more of [
    { peers },
    { peers: { a: peers['a'] ?? '' } },
    { peers, allowOpenPeerPort: false },
    { flags: [`--listen-peer-urls=http://${peers['a']}`] },
    { peers, flags: verified },
    { peers: { ...peers, a: secure.a }, flags: verified },
    { peers: secure, flags: [...pair, '--peer-cert-allowed-cn=member'] },
    { peers: secure, flags: ['--peer-auto-tls'] },
  ]) {
    const refusal = { code: 'INVALID_OPTION', message: /option tls.*allowOpenPeerPort: true/ };
    await assert.rejects(startStore({ ...options, ...more }), refusal, JSON.stringify(more));
  }
  await (await startStore({ ...options, peers: secure, flags: verified })).stop();
});

/** The TCP ports at which this process listens, on any thread. */
function listeningPorts(): number[] {
  const descriptors = readdirSync('/proc/self/fd').map((name) => `/proc/self/fd/${name}`);
  const inodes = descriptors.map((path) => statSync(path, { throwIfNoEntry: false })?.ino);
  const rows = readFileSync('/proc/self/net/tcp', 'utf8').split('\n');
  return rows.flatMap((row) => {
    const [, address = '', , state, , , , , , inode] = row.trim().split(/\s+/);
    const isOwn = state === '0A' && inodes.includes(Number(inode));
    return isOwn ? Number.parseInt(address.split(':')[1] ?? '', 16) : [];
  });
}

const needsProc = { skip: !existsSync('/proc/self/net/tcp') && 'needs /proc' };
const portOf = (endpoint: string): number => Number(new URL(endpoint).port);

test('a store without peers has no peer port', needsProc, async () => {
  await using store = await startStore(longTimeout);
  assert.deepEqual(listeningPorts(), store.endpoints.map(portOf));
});

test(
  'a test cluster with a password has no peer ports, and restarts a killed member',
  needsProc,
  async () => {
    await using cluster = await startCluster(3, { ...longTimeout, rootPassword: 'secret' });
    assert.deepEqual(new Set(listeningPorts()), new Set(cluster.endpoints.map(portOf)));
    await cluster.members[0]?.kill();
    await cluster.members[0]?.restart();
    await cluster.client.put('token', 'value');
  },
);

test('the certificate of a test cluster need not cover loopback', async () => {
  const ca = new TestCa();
  const { certFile, keyFile } = ca.issue('member', { names: 'IP:192.0.2.1' });
  const tls = { certFile, keyFile, caFile: ca.certFile };
  for (const password of [{}, { rootPassword: 'secret' }]) {
    await using cluster = await startCluster(2, { ...longTimeout, tls, ...password });
    await cluster.client.put('token', 'value');
  }
});

test('without the password, no HTTP route of the client or metrics port returns a key or a value', async () => {
  const metricsUrl = `http://127.0.0.1:${await freePort()}`;
  const flags = [`--listen-metrics-urls=${metricsUrl}`];
  await using store = await startStore({ ...longTimeout, rootPassword: 'secret', flags });
  await store.client.put('canary/key', 'canary');
  const leak = /canary|Y2FuYXJ5/;
  const pages = ['', 'metrics', 'health', 'readyz?verbose', 'version', 'debug/vars', 'recent'];
  for (const url of [store.endpoints[0], metricsUrl]) {
    for (const page of pages)
      assert.doesNotMatch(await (await fetch(`${url}/${page}`)).text(), leak, page);
    for (const name of Object.keys(routes).filter((it) => it !== 'watch')) {
      const response = await fetch(`${url}/v3/${name}`, { method: 'POST', body: '{}' });
      assert.match(await response.text(), /user name is empty|authentication failed|^404/, name);
    }
  }
});

test("with tls, peers and a password, the flags must say which certificates are the members'", async (t) => {
  const directory = tempDirectory(t);
  const ca = new TestCa();
  const { certFile, keyFile } = ca.issue('member');
  writeFileSync(join(directory, 'copy.pem'), ca.cert);
  const tls = { certFile, keyFile, caFile: ca.certFile };
  const options = { ...longTimeout, name: 'a', directory, peers: await twoPeers(), tls };
  const rootPassword = 'secret';
  for (const more of [
    { rootPassword },
    { rootPassword, flags: ['--peer-cert-allowed-cn='] },
    { rootPassword, flags: [`--peer-trusted-ca-file=${join(directory, 'copy.pem')}`] },
    { rootPassword, flags: ['--peer-trusted-ca-file=', '--peer-client-cert-auth'] },
    { auth: { name: 'app', password: 'secret' } },
  ]) {
    const refusal = { code: 'INVALID_OPTION', message: /--peer-cert-allowed-cn=member/ };
    await assert.rejects(startStore({ ...options, ...more }), refusal);
  }
  for (const more of [
    {},
    { rootPassword, flags: ['--peer-cert-allowed-cn=member'] },
    { rootPassword, flags: ['--peer-cert-allowed-hostname', 'member.example'] },
    { rootPassword, flags: [`--peer-trusted-ca-file=${new TestCa().certFile}`] },
    { rootPassword, allowOpenPeerPort: true },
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
