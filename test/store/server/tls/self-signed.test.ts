import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { generateSelfSigned } from '../../../../src/store/server/tls/self-signed.ts';

const ms = (date: string): number => Date.parse(date);

test('a self-signed certificate has the requested names and validity period, and a valid signature', () => {
  const hosts = ['localhost', '10.0.0.1', '::1', '2001:db8::5:0:1', '::', '1:2:3:4:5:6:7:8'];
  const range = { fromMs: ms('2049-12-31T23:59:59Z'), toMs: ms('2050-01-01T00:00:00Z') };
  const { cert, key } = generateSelfSigned({ hosts, ...range });
  const found = new X509Certificate(cert);
  assert.ok(found.verify(found.publicKey));
  assert.ok(found.checkPrivateKey(createPrivateKey(key)));
  assert.deepEqual([ms(found.validFrom), ms(found.validTo)], [range.fromMs, range.toMs]);
  assert.equal(found.checkHost('localhost'), 'localhost');
  assert.equal(found.checkHost('example.org'), undefined);
  for (const host of hosts.slice(1)) {
    assert.equal(found.checkIP(host), host);
  }
  assert.equal(found.checkIP('10.0.0.2'), undefined);
});

test('self-signed certificates encode DER lengths of one, two and three bytes', () => {
  for (const count of [1, 10, 1000, 5000]) {
    const hosts = Array.from({ length: count }, (_, at) => `host-${at}.example.org`);
    const found = new X509Certificate(generateSelfSigned({ hosts, fromMs: 0, toMs: 1000 }).cert);
    assert.ok(found.verify(found.publicKey));
    assert.equal(found.subjectAltName?.split(', ').length, count);
  }
});
