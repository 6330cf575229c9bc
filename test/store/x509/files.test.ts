/** Hand-edited PEM files. handshakes.integration.test.ts compares many more edits with etcd. */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import {
  certificatesIn,
  isTruncatedPem,
  keyIn,
  pemOf,
  revokedIn,
} from '../../../src/store/x509/index.ts';
import { issueCa, leaf, revoke } from './issue-certificates.ts';

const [old, current] = [issueCa(null), issueCa(null)];

const parsedCertificates = (contents: string): string[] =>
  certificatesIn(contents).map(({ x509 }) => String(x509));
const commented = (text: string): string => text.replace(/^(?=.)/gm, '# ');

test('a # before any line of a PEM certificate disables only that certificate', () => {
  const lines = old.cert.trimEnd().split('\n');
  const edited = lines.map((_, at) => `${lines.with(at, `#${lines[at]}`).join('\n')}\n`);
  for (const disabled of [...edited, commented(old.cert)]) {
    assert.deepEqual(parsedCertificates(disabled + current.cert + disabled), [current.cert]);
    assert.equal(isTruncatedPem(current.cert + disabled), false);
  }
});

test('the first PEM private key that is not commented out is used', () => {
  const secret = old.keys.privateKey.export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-256-cbc',
    passphrase: 'secret',
  });
  assert.equal(
    keyIn(commented(String(secret)) + current.cert + current.key + old.key),
    current.key,
  );
});

test('byte order marks and CRLF line endings do not hide a PEM certificate', () => {
  const saved = [old, current].map(({ cert }) => `\ufeff${cert.replaceAll('\n', '\r\n')}`);
  assert.deepEqual(parsedCertificates(saved.join('')), [old.cert, current.cert]);
});

test('the error for a PEM file without a certificate explains the likely cause', () => {
  const causes = [
    ['', /no certificate$/],
    [commented(old.cert), /no certificate$/],
    [String(new X509Certificate(old.cert).raw), /DER or UTF-16/],
    [String(Buffer.from(old.cert, 'utf16le')), /DER or UTF-16/],
    [old.cert.replace(/^/gm, '  '), /at the start of separate lines/],
    [old.cert.trimEnd() + current.cert, /at the start of separate lines/],
    [old.cert.replaceAll('\n', '\\n'), /at the start of separate lines/],
  ] as const;
  for (const [contents, cause] of causes) assert.throws(() => certificatesIn(contents), cause);
});

test('a partly written PEM file is recognized as truncated', () => {
  const whole = old.cert + current.cert.trimEnd();
  for (let end = old.cert.length + '-----BEGIN '.length + 1; end < whole.length; end++) {
    assert.ok(isTruncatedPem(whole.slice(0, end)), `${end}`);
  }
  assert.equal(isTruncatedPem(whole), false);
});

test('a PEM revocation list that is commented out with # is skipped, but a malformed one is an error', () => {
  const [first = '', second = ''] = [old, current].map((it) =>
    pemOf('X509 CRL', revoke(it, [leaf(it)])),
  );
  const countIn = (contents: string): number => revokedIn(Buffer.from(contents)).size;
  assert.equal(countIn(first + second), 2);
  for (const disabled of [`# ${first}`, commented(first)])
    assert.equal(countIn(disabled + second), 1);
  for (const broken of [` ${first}`, first.slice(0, -60), first.replace('\n', '\n?')]) {
    assert.throws(() => countIn(second + broken), /not a complete revocation list/);
  }
});
