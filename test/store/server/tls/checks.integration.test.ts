import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { type ConnectionOptions, connect, createServer } from 'node:tls';
import { discoverMembers, parseAddress } from '../../../../src/cluster/transport/index.ts';
import { linkProblem } from '../../../../src/store/server/cluster/link-problems.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { SecureServer } from '../../../../src/store/server/net/secure-server.ts';
import { watchCertificates } from '../../../../src/store/server/tls/certificate-watch.ts';
import {
  type Certificates,
  readCertificates,
} from '../../../../src/store/server/tls/certificates.ts';
import { RevocationList } from '../../../../src/store/server/tls/revocations.ts';
import { generateSelfSigned } from '../../../../src/store/server/tls/self-signed.ts';
import { mayConnectFrom } from '../../../../src/store/server/tls/source-address.ts';
import { certificatesIn, matchesHost, type Names } from '../../../../src/store/x509/index.ts';
import {
  addressOf,
  freeAddresses,
  listenLocally,
  openTestNode,
  stoppedClock,
  until,
} from '../../../cluster/transport/tcp-helpers.ts';
import { type Certificate, TestCa } from '../../client/certificates.ts';
import { issueCa, pemOf } from '../../x509/issue-certificates.ts';
import { recordProblems } from '../log/recorded-problems.ts';
import { filesOf, flagsOf } from './settings.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-checks-'));
after(() => rmSync(directory, { recursive: true }));

function saveFile(name: string, contents: string | Buffer): string {
  writeFileSync(join(directory, name), contents);
  return join(directory, name);
}

const root = new TestCa();
const intermediate = new TestCa(root);
const good = root.issue('good', { names: 'IP:127.0.0.1,DNS:*.db.example' });
const bad = root.issue('bad');
const elsewhere = root.issue('elsewhere', { names: 'IP:192.0.2.1' });
const fromIntermediate = intermediate.issue('below');
const chained = {
  key: fromIntermediate.key,
  cert: Buffer.concat([fromIntermediate.cert, intermediate.cert]),
};
const crlWithBad = root.revoke(bad);
const derOf = (pem: string): Buffer => Buffer.from(pem.replace(/-----.*/g, ''), 'base64');

// Overriding the system CAs is safe, because nothing else in this test process uses them.
process.env['SSL_CERT_FILE'] = root.certFile;
process.env['SSL_CERT_DIR'] = join(directory, 'none');

/** Opens a client port. `call` resolves to a connection's TLS version and cipher suite, or null if it is rejected. */
async function clientPort(t: TestContext, flags: readonly string[]) {
  const { problems, textOf } = recordProblems();
  const tls = readCertificates(
    filesOf('client', [...flagsOf('client', good, root.certFile), ...flags]),
  );
  const server = new SecureServer(tls, problems, (socket) => socket.end('welcome'));
  t.after(() => server.close());
  const { host, port } = parseAddress(addressOf(await listenLocally(server)));
  /** The last TLS session for each certificate, which the next connection tries to resume. */
  const sessions = new Map<object, Buffer>();
  const call = (options: ConnectionOptions): Promise<string | null> =>
    new Promise((resolve) => {
      const session = sessions.get(options);
      const socket = connect({
        host,
        port,
        ca: root.cert,
        ...options,
        ...(session && { session }),
      });
      socket.on('session', (made) => sessions.set(options, made));
      socket.on('data', () => resolve(`${socket.getProtocol()} ${socket.getCipher().name}`));
      socket.on('error', () => {}).on('close', () => resolve(null));
    });
  return { call, textOf, server, port };
}

test('only the TLS versions and cipher suites in the flags are accepted', async (t) => {
  const old = { ...good, maxVersion: 'TLSv1.2' } as const;
  const one = await clientPort(t, ['--cipher-suites=TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305']);
  assert.equal(await one.call(old), 'TLSv1.2 ECDHE-ECDSA-CHACHA20-POLY1305');
  assert.equal(await one.call({ ...old, ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256' }), null);
  assert.match(String(await one.call(good)), /^TLSv1.3/);
  const newest = await clientPort(t, ['--cipher-suites=TLS_AES_128_GCM_SHA256']);
  assert.equal(await newest.call({ ...old }), null);
  const capped = await clientPort(t, ['--tls-max-version=TLS1.2']);
  assert.match(String(await capped.call(good)), /^TLSv1.2/);
});

test('a client is rejected as soon as the CRL lists it, and all clients are rejected while the CRL is missing', async (t) => {
  const file = saveFile('clients.crl', root.revoke());
  const { call, textOf } = await clientPort(t, [`--client-crl-file=${file}`]);
  assert.ok(await call(bad));
  writeFileSync(file, derOf(crlWithBad));
  assert.equal(await call(bad), null);
  assert.match(textOf('client-tls:revoked'), /is revoked \(serial number \w+\).*--client-crl-file/);
  for (const each of [good, chained, chained]) assert.ok(await call(each));
  rmSync(file);
  assert.equal(await call(good), null);
  assert.match(textOf('client-tls:revocation-list'), /repair/);
});

test('the last CRL stays in use while reads of its file hang', async (t) => {
  const file = saveFile('hanging.crl', crlWithBad);
  const { call } = await clientPort(t, [`--client-crl-file=${file}`]);
  rmSync(file);
  // Simulate a hanging file with a FIFO, whose reads block until it has a writer.
  execFileSync('mkfifo', [file]);
  const outcomes = [await call(good), await call(bad)];
  const pipe = openSync(file, 'w');
  renameSync(saveFile('next.crl', root.revoke()), file);
  closeSync(pipe);
  assert.deepEqual(outcomes.map(Boolean), [true, false]);
  while (!(await call(bad)));
});

test('revoking a CA rejects its clients, even if they try to resume a TLS session', async (t) => {
  const file = saveFile('both.crl', crlWithBad + root.revoke(intermediate));
  const { call } = await clientPort(t, [`--client-crl-file=${file}`]);
  for (const each of [chained, chained, bad]) assert.equal(await call(each), null);
  assert.ok(await call(good));
});

test('TLS sessions are not resumed, so a client loses access when its CA is removed', async (t) => {
  const { call, server } = await clientPort(t, []);
  const clients = [chained, { ...chained, maxVersion: 'TLSv1.2' }] as const;
  for (const each of [...clients, ...clients]) assert.ok(await call(each));
  const others = flagsOf('client', good, new TestCa().certFile);
  server.renew(readCertificates(filesOf('client', others)));
  for (const each of clients) assert.equal(await call(each), null);
});

test('a client cannot renegotiate TLS after it was verified', async (t) => {
  const tls = readCertificates(filesOf('client', flagsOf('client', good, root.certFile)));
  const server = new SecureServer(tls, undefined, (socket) => socket.resume().write('welcome'));
  t.after(() => server.close());
  const { host, port } = parseAddress(addressOf(await listenLocally(server)));
  const socket = connect({ host, port, ca: root.cert, ...good, maxVersion: 'TLSv1.2' });
  t.after(() => socket.destroy());
  await once(socket, 'data');
  const outcome = await new Promise((resolve) =>
    socket.on('error', resolve).renegotiate({}, resolve),
  );
  assert.match(String(outcome), /no renegotiation/);
});

test('a client without a certificate gets the matching TLS alert', async (t) => {
  const { port } = await clientPort(t, []);
  const [error] = await once(connect({ host: '127.0.0.1', port, ca: root.cert }).resume(), 'error');
  assert.match(String(error), /certificate required/);
});

test('CAs that cross-sign each other are not passed to OpenSSL', () => {
  const [one, other] = [issueCa(null), issueCa(null)];
  const crossed = [issueCa(other, one), issueCa(one, other)];
  const file = saveFile('crossed.pem', pemOf([...crossed, one, other]));
  const { ca, caCertificates } = readCertificates(filesOf('client', flagsOf('client', good, file)));
  assert.deepEqual(ca, [one.cert, other.cert]);
  assert.equal(caCertificates.length, 4);
});

test('a truncated or invalid CRL rejects all certificates, and is reported', () => {
  const der = derOf(crlWithBad);
  const wrong = [root.cert, derOf(String(root.cert)), crlWithBad.slice(0, -60)];
  for (let length = 0; length < der.length; length += 7) wrong.push(der.subarray(0, length));
  for (const contents of wrong) {
    assert.match(
      String(new RevocationList(saveFile('cut.crl', contents)).serials),
      /not a complete/,
    );
  }
  const world = recordProblems();
  const file = join(directory, 'cut.crl');
  const files = filesOf('peer', [
    ...flagsOf('peer', good, root.certFile),
    `--peer-crl-file=${file}`,
  ]);
  watchCertificates({
    isAuthEnabled: () => false,
    ...world,
    sides: [{ side: 'peer', files, urls: [], certificates: readCertificates(files), renew() {} }],
  });
  assert.match(world.textOf(`certificate:${file}`), /list cannot be used.*every certificate/);
});

test('only client certificates for an allowed host are accepted, also with the system CAs', async (t) => {
  const { call, textOf } = await clientPort(t, [
    ...['--trusted-ca-file=', '--client-cert-auth'],
    '--client-cert-allowed-hostname=other,A.db.example',
  ]);
  assert.ok(await call(good));
  for (const each of [elsewhere, elsewhere, {}]) assert.equal(await call(each), null);
  assert.match(textOf('client-tls:host'), /but for IP Address:192.0.2.1/);
});

test('a PEM file may contain both certificate and key, CRLF and byte order marks', async (t) => {
  const parts = [fromIntermediate.key, fromIntermediate.cert, intermediate.cert].map(
    (part) => `\ufeff${part}`,
  );
  const both = saveFile('both.pem', parts.join('').replaceAll('\n', '\r\n'));
  const ca = saveFile('ca.pem', `\ufeff${root.cert}`.replaceAll('\n', '\r\n'));
  const { call } = await clientPort(t, flagsOf('client', { certFile: both, keyFile: both }, ca));
  assert.ok(await call(good));
});

const member = (presented: Certificate, ...flags: readonly string[]): Certificates =>
  readCertificates(filesOf('peer', [...flagsOf('peer', presented, root.certFile), ...flags]));

/** The result when one member requests another's introduction, or opens a link to it. */
async function outcome(dialer: Certificates, listener: Certificates): Promise<string> {
  const addresses = await freeAddresses('a', 'b');
  const clock = stoppedClock;
  const b = await openTestNode('b', addresses, {
    tls: listener,
    clock,
    introduction: async () => 'welcome',
  });
  const a = await openTestNode('a', addresses, { tls: dialer, clock });
  const address = parseAddress(addresses['b'] ?? '');
  const reply = await discoverMembers({
    address,
    cluster: 'test',
    from: 'a',
    tls: dialer,
    clock,
    timeoutMs: 1,
  });
  const result = reply.kind === 'answer' ? reply.text : reply.reason;
  const linkEvent = (): string | undefined =>
    a.events.find((line) => /^(\w*connected|refused by) b/.test(line));
  await until('the link connects or fails', () => linkEvent() !== undefined);
  const link = linkEvent() ?? '';
  await Promise.all([a.links.close(), b.links.close()]);
  assert.ok(link.endsWith(result === 'welcome' ? 'connected b' : result), link);
  if (reply.kind === 'answer') return result;
  return `${result} | ${linkProblem(reply, { name: 'b', url: 'https://b:1' }, true).remedy}`;
}

for (const [flag, refusal] of [
  [`--peer-crl-file=${saveFile('peers.crl', crlWithBad)}`, /is revoked.*--peer-crl-file/],
  ['--peer-cert-allowed-cn=other,good', /not allowed: "bad".*--peer-cert-allowed-cn/],
  ['--peer-cert-allowed-hostname=a.db.example', /no host that.*--peer-cert-allowed-hostname/],
] as const) {
  test(`members verify certificates on both inbound and outbound peer connections: ${flag.split('=', 1)}`, async () => {
    const strict = member(good, flag);
    assert.equal(await outcome(strict, strict), 'welcome');
    assert.match(await outcome(member(bad), strict), refusal);
    assert.match(await outcome(strict, member(bad)), refusal);
  });
}

test('by default, members compare certificates with addresses on inbound and outbound connections', async () => {
  assert.match(await outcome(member(elsewhere), member(good)), /not for the address.*--peer-skip/);
  assert.match(await outcome(member(good), member(elsewhere)), /not for the host 127.0.0.1/);
});

test('--peer-skip-client-san-verification applies only to inbound connections, as in etcd', async () => {
  const lenient = member(good, '--peer-skip-client-san-verification');
  assert.equal(await outcome(member(elsewhere), lenient), 'welcome');
  assert.match(await outcome(lenient, member(elsewhere)), /not for the host 127.0.0.1/);
});

test('a member can use a separate certificate for outbound peer connections', async () => {
  const dialer = member(
    bad,
    `--peer-client-cert-file=${good.certFile}`,
    `--peer-client-key-file=${good.keyFile}`,
  );
  assert.equal(await outcome(dialer, member(good, '--peer-cert-allowed-cn=good')), 'welcome');
});

test('without a peer CA, a dialling member needs no certificate, and verifies the host with the system CAs', async () => {
  const { peerTls } = parseMemberFlags(['--initial-advertise-peer-urls=https://proxy:1'], {});
  assert.ok(peerTls);
  const anonymous = readCertificates(peerTls);
  const without = '--peer-trusted-ca-file=';
  assert.equal(await outcome(anonymous, member(good, without)), 'welcome');
  assert.match(await outcome(anonymous, member(elsewhere, without)), /not for the host/);
  assert.match(await outcome(anonymous, member(fromIntermediate, without)), /not trusted/);
  assert.match(await outcome(anonymous, member(good)), /has no certificate/);
});

test('a member sends SNI for host names, but not for IP addresses', async (t) => {
  const names: unknown[] = [];
  const certificate = root.issue('named', { names: 'IP:127.0.0.1,DNS:localhost' });
  const server = createServer(certificate, (socket) => {
    names.push((socket as { readonly servername?: unknown }).servername);
    socket.destroy();
  });
  t.after(() => server.close());
  const { port } = parseAddress(addressOf(await listenLocally(server)));
  for (const host of ['localhost', '127.0.0.1']) {
    const address = { host, port, isPlain: false };
    await discoverMembers({
      address,
      cluster: '',
      from: '',
      tls: member(good),
      clock: stoppedClock,
      timeoutMs: 1,
    });
  }
  assert.deepEqual(names, ['localhost', false]);
});

const certificateFor = (...hosts: readonly string[]): Names =>
  certificatesIn(generateSelfSigned({ hosts, fromMs: 0, toMs: 1000 }).cert)[0].names;

test('a certificate wildcard matches one label, and a comma does not split a name', () => {
  const certificate = certificateFor('*.Local', '::1', 'x, DNS:forged');
  const hosts = ['a.local.', '[::1]', '0::1', 'a.b.local', 'local', 'forged', '127.0.0.1'];
  assert.deepEqual(
    hosts.filter((host) => matchesHost(certificate, host)),
    hosts.slice(0, 3),
  );
});

test("a certificate is matched to the peer's IP address by forward or reverse DNS, and one matching lookup is enough", async () => {
  const resolver = {
    addressesOf: (name: string) =>
      name === 'slow'
        ? new Promise<never>(() => {})
        : Promise.resolve([{ a: '192.0.2.1', near: 'fe80::1' }[name] ?? '']),
    nameOf: async (address: string) =>
      address === '192.0.2.2' ? 'b.pods.example' : Promise.reject(new Error('unknown')),
  };
  const mayConnect = (address: string, ...hosts: string[]) =>
    mayConnectFrom(certificateFor(...hosts), address, resolver);
  assert.ok(await mayConnect('192.0.2.1', 'slow', 'a'));
  assert.ok(await mayConnect('192.0.2.2', '*.example'));
  assert.ok(
    await mayConnectFrom(certificatesIn(String(root.cert))[0].names, '192.0.2.3', resolver),
  );
  assert.ok(await mayConnect('fe80::1%eth0', 'near'));
  assert.equal(await mayConnect('192.0.2.3', '192.0.2.1', 'a', '*.example'), false);
});

test("with SRV discovery and no CA file, a member's certificate must also name the domain", async (t) => {
  const server = createServer(good, (socket) => socket.on('error', () => {}));
  t.after(() => server.close());
  const { host, port } = parseAddress(addressOf(await listenLocally(server)));
  const rejectionWith = async (domain: string, ...flags: string[]): Promise<string | null> => {
    const pair = [`--peer-cert-file=${good.certFile}`, `--peer-key-file=${good.keyFile}`];
    const { peerTls } = parseMemberFlags([...pair, `--discovery-srv=${domain}`, ...flags], {});
    const { ca, verifier } = readCertificates(peerTls ?? assert.fail('no peer TLS'));
    const socket = connect({ host, port, ca });
    await once(socket, 'secureConnect');
    const rejection = verifier.ofCalled(socket, host);
    socket.destroy();
    return rejection && String(rejection);
  };
  assert.equal(await rejectionWith('eu.db.example'), null);
  assert.match(`${await rejectionWith('other.example')}`, /is not for the host other\.example/);
  assert.equal(
    await rejectionWith('other.example', `--peer-trusted-ca-file=${root.certFile}`),
    null,
  );
});
