import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { readCertificates } from '../../../../src/store/server/tls/certificates.ts';
import { generateSelfSigned } from '../../../../src/store/server/tls/self-signed.ts';
import { trusted, untrusted } from '../../../cluster/transport/certificates.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { repositoryFile, run } from '../../../support/process.ts';
import { TestCa } from '../../client/certificates.ts';
import { Members } from '../members.ts';
import { filesOf, flagsOf } from './settings.ts';

/** Requests a member's health. Resolves to the response, and the name in the member's certificate. */
function health(
  port: number,
  certificate: ConnectionOptions,
): Promise<{ readonly status: number | undefined; readonly name: unknown }> {
  return new Promise((resolve, reject) => {
    // The certificates for tests are self-signed, and name no host.
    const checkServerIdentity = (): undefined => undefined;
    const tls = { ca: trusted.cert, ...certificate, checkServerIdentity, agent: false };
    const request = get({ host: '127.0.0.1', port, path: '/health', ...tls }, (response) => {
      response.resume();
      const { subject } = (response.socket as TLSSocket).getPeerCertificate();
      resolve({ status: response.statusCode, name: subject.CN });
    });
    request.on('error', reject);
  });
}

test('peer and client connections use TLS, and members reload certificates without a restart', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-tls-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const [cert, key, ca] = ['cert', 'key', 'ca'].map((name) => join(directory, name)) as [
    string,
    string,
    string,
  ];
  // The only CA that members trust is not a root.
  const issuingCa = new TestCa(new TestCa());
  const trust = { ca: issuingCa.cert, allowPartialTrustChain: true };
  const write = (name: string): ConnectionOptions => {
    const issued = issuingCa.issue(name);
    writeFileSync(key, issued.key);
    writeFileSync(cert, issued.cert);
    return { ...trust, cert: issued.cert, key: issued.key };
  };
  const first = write('first');
  writeFileSync(ca, issuingCa.cert);
  const members = await Members.start(3, [
    ...['--cert-file', cert, '--key-file', key, '--trusted-ca-file', ca, '--client-cert-auth'],
    ...['--peer-cert-file', cert, '--peer-key-file', key, '--peer-trusted-ca-file', ca],
  ]);
  const [port = 0] = members.ports;
  assert.deepEqual(await health(port, first), { status: 200, name: 'first' });
  await assert.rejects(health(port, trust), 'a client without a certificate is refused');
  await assert.rejects(fetch(`http://127.0.0.1:${port}/health`), 'a plaintext client is refused');

  const second = write('second');
  while ((await health(port, first)).name !== 'second') {
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  // A restarted member is presented with the others' new certificates.
  await members.kill(0);
  await members.restart(0);
  assert.equal((await health(port, second)).status, 200);
});

test('a running member does not load certificate files that are empty, truncated or mismatched', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-tls-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const read = (contents: { readonly [file: string]: string }): unknown => {
    const file = (name: 'cert' | 'key' | 'ca'): string => join(directory, name);
    const all = {
      cert: trusted.cert,
      key: trusted.key,
      ca: trusted.cert + untrusted.cert,
      ...contents,
    };
    for (const [name, text] of Object.entries(all)) writeFileSync(join(directory, name), text);
    return readCertificates(
      filesOf(
        'client',
        flagsOf('client', { certFile: file('cert'), keyFile: file('key') }, file('ca')),
      ),
      { texts: new Map(), revocations: undefined },
    );
  };
  read({});
  // An empty CA file must be an error, or Node.js would fall back to trusting all of its built-in CAs.
  assert.throws(() => read({ ca: '' }), /cannot use .*ca: it has no certificate/);
  assert.throws(
    () => read({ ca: (trusted.cert + untrusted.cert).slice(0, -100) }),
    /cannot use .*ca/,
  );
  assert.throws(() => read({ cert: '' }), /cannot use .*cert/);
  const { privateKey } = generateKeyPairSync('ed25519');
  const pkcs8 = { type: 'pkcs8', format: 'pem' } as const;
  const key = String(privateKey.export(pkcs8));
  assert.throws(() => read({ key }), /the key in .* does not match the certificate/);
  const secret = { ...pkcs8, cipher: 'aes-256-cbc', passphrase: 'secret' };
  assert.throws(() => read({ key: String(privateKey.export(secret)) }), /password-protected keys/);
});

test('with auto-TLS, members generate certificates, and reuse them until they expire', async () => {
  const members = await Members.start(3, ['--auto-tls', '--peer-auto-tls']);
  const file = (name: string): string => join(members.directoryOf(0), 'fixtures/client', name);
  /** Requests the member's health, and verifies that its certificate matches its address. */
  const status = (ca: string | undefined): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const [port] = members.ports;
      const options = { host: '127.0.0.1', port, path: '/health', agent: false, ...(ca && { ca }) };
      get(options, (response) => resolve(response.resume().statusCode)).on('error', reject);
    });
  const first = readFileSync(file('cert.pem'), 'utf8');
  assert.equal(await status(first), 200);
  await assert.rejects(status(undefined), /self-signed certificate/);
  const args = ['ctl', 'get', 'a', '--endpoints', `https://127.0.0.1:${members.ports[0]}`];
  const { stderr } = await run(repositoryFile('bin/raftwright'), args);
  assert.match(stderr, /not issued by a CA in --cacert/);
  assert.equal(statSync(file('key.pem')).mode & 0o77, 0, 'only its owner can read the key');

  const restart = async (): Promise<string> => {
    await members.kill(0);
    await members.restart(0);
    return readFileSync(file('cert.pem'), 'utf8');
  };
  assert.equal(await restart(), first);
  const expired = generateSelfSigned({ hosts: ['127.0.0.1'], fromMs: 0, toMs: 1000 });
  writeFileSync(file('cert.pem'), expired.cert);
  writeFileSync(file('key.pem'), expired.key);
  const second = await restart();
  assert.notEqual(second, expired.cert);
  assert.equal(await status(second), 200);
});

test('a member with TLS can also serve local clients on a plaintext address', async () => {
  const [secure = 0, open = 0] = await freePorts(2);
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-tls-'));
  const [cert, key] = [join(directory, 'cert'), join(directory, 'key')];
  writeFileSync(cert, trusted.cert);
  writeFileSync(key, trusted.key);
  await Members.start(1, [
    ...['--listen-client-urls', `https://127.0.0.1:${secure},http://127.0.0.1:${open}`],
    ...['--cert-file', cert, '--key-file', key, '--peer-cert-file', cert, '--peer-key-file', key],
    ...['--peer-trusted-ca-file', cert],
  ]);
  rmSync(directory, { recursive: true });
  assert.equal((await health(secure, trusted)).status, 200);
  assert.equal((await fetch(`http://127.0.0.1:${open}/health`)).status, 200);
});
