import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect as connectTls, createServer } from 'node:tls';
import { watchHandshakes } from '../../../../src/store/server/net/handshakes.ts';
import { watchCertificates } from '../../../../src/store/server/tls/certificate-watch.ts';
import { readCertificates } from '../../../../src/store/server/tls/certificates.ts';
import { selfSigned } from '../../../../src/store/server/tls/self-signed.ts';
import { parseAddress } from '../../../../src/transport/index.ts';
import { foreign, own, serverOnly } from '../../../transport/certificates.ts';
import { addressOf, listening, until } from '../../../transport/tcp-world.ts';
import { ended, told } from '../log/told.ts';
import { filesOf, flagsOf } from './settings.ts';

type Pair = typeof own;

/** A certificate that is valid between these days from now. */
function valid(from: number, to: number, hosts = ['db.example', '[::1]']): Pair {
  const [fromMs = 0, toMs = 0] = [from, to].map((days) => Date.now() + days * 86_400_000);
  return selfSigned({ hosts, fromMs, toMs });
}

/** A member that uses the same files for members and for clients. */
function watched(t: TestContext, first: Pair, authorities = own.cert) {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-certificates-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const [cert = '', key = '', ca = ''] = ['cert', 'key', 'ca'].map((name) => join(directory, name));
  const write = (pair: Pair): void => {
    // Other files are noticed even if the time of day stands still.
    writeFileSync(cert, pair.cert + '\n'.repeat(world.clock.now() / 1000));
    writeFileSync(key, pair.key);
  };
  const world = told();
  write(first);
  writeFileSync(ca, authorities);
  const shown = { certFile: cert, keyFile: key };
  const peerTls = filesOf('peer', flagsOf('peer', shown, ca));
  const clientTls = filesOf('client', flagsOf('client', shown, ca));
  const urls = ['https://db.example:1', 'https://[::1]:1', 'https://0.0.0.0:1', 'http://other:1'];
  const renew = (): void => {};
  watchCertificates({
    ...world,
    sides: [
      { side: 'peer', files: peerTls, urls: [], certificates: readCertificates(peerTls), renew },
      { side: 'client', files: clientTls, urls, certificates: readCertificates(clientTls), renew },
    ],
  });
  const textAbout = (file: string) => (): string => world.textOf(`certificate:${file}`);
  return { ...world, write, key, aboutCert: textAbout(cert), aboutAuthority: textAbout(ca) };
}

for (const [pair, problem] of [
  [valid(-9, -1), /has expired/],
  [valid(1, 400), /not valid yet/],
  [valid(-340, 25), /expires soon.*in 25.0 days/],
  [valid(-1, 2, ['elsewhere']), /expires soon/],
  [valid(-1, 400, ['db.example']), /not match.*not for ::1\./],
  [serverOnly, /lacks clientAuth/],
] as const) {
  test(`one warning until the certificate is replaced: ${problem.source}`, async (t) => {
    const { clock, lines, write, aboutCert } = watched(t, pair);
    assert.match(aboutCert(), problem);
    await clock.advance(60_000);
    write(valid(-1, 400));
    await clock.advance(5000);
    assert.deepEqual(lines.slice(1), ['info: new certificate', 'info: new certificate', ended]);
  });
}

test('short-lived certificates that are renewed in time are no problem', async (t) => {
  const { clock, write, aboutCert } = watched(t, valid(-1, 1));
  await clock.advance(5000);
  write(valid(-1, 1));
  await clock.advance(5000);
  assert.equal(aboutCert(), '');
});

test('an authority that has expired is reported, unless it has a successor', (t) => {
  const old = valid(-9, -1).cert;
  assert.match(watched(t, own, old).aboutAuthority(), /the authority .* expired/);
  assert.equal(watched(t, own, old + own.cert).aboutAuthority(), '');
});

test('files that cannot be used are reported, unless the next look finds them whole', async (t) => {
  const { clock, write, key, aboutCert } = watched(t, valid(-1, 400));
  rmSync(key);
  await clock.advance(5000);
  assert.equal(aboutCert(), '');
  await clock.advance(5000);
  assert.match(aboutCert(), /stays in use.*ENOENT/);
  write(valid(-1, 400));
  await clock.advance(5000);
  assert.equal(aboutCert(), '');
});

test('a renewal that fails does not hide that the earlier certificate expires', async (t) => {
  const { clock, key, problems } = watched(t, valid(-340, 25));
  rmSync(key);
  await clock.advance(10_000);
  assert.match(
    problems.open
      .map(({ what }) => what)
      .sort()
      .join(),
    /expires soon.*stays in use/,
  );
});

test('each kind of failed handshake of clients is one problem, and a probe is none', async (t) => {
  const { problems, textOf } = told();
  const server = createServer({ ...own, ca: own.cert, requestCert: true });
  t.after(() => server.close());
  watchHandshakes(server, problems);
  let failures = 0;
  server.on('tlsClientError', () => failures++);
  const { host, port } = parseAddress(addressOf(await listening(server)));
  const sockets: Socket[] = [
    connect(port, host).end(),
    connect(port, host).end('GET / HTTP/1.1\r\n\r\n'),
    ...[{}, {}, foreign].map((it) => connectTls({ host, port, ...it, rejectUnauthorized: false })),
  ];
  for (const socket of sockets) socket.on('error', () => {}).resume();
  await until('all have failed', () => failures === sockets.length);
  assert.equal(problems.open.length, 3);
  assert.match(textOf('client-tls:plain'), /use https/);
  assert.match(textOf('client-tls:no-certificate'), /--cert and --key/);
  assert.match(textOf('client-tls:authority'), /not trusted \(a caller from 127.0.0.1\)/);
});
