import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import {
  type Chain,
  certificatesIn,
  type VerifyFailure,
  verify,
} from '../../../src/store/x509/index.ts';
import { PeerChains } from '../../../src/store/x509/peer-chains.ts';
import { der, type IssuedCertificate, issueCa, leaf } from './issue-certificates.ts';

const root = issueCa(null);
const intermediate = issueCa(root);
const verifyOptions = { caCertificates: certificatesIn(root.cert), purpose: 'clientAuth' } as const;
const check = (chain: Chain): VerifyFailure | null =>
  verify(chain, { ...verifyOptions, nowMs: Date.now() }).fault;

/** Creates fake TLS sockets. With `isLeaking`, they mimic a Node.js version that leaks intermediate certificates. */
function fakeSockets(isLeaking: boolean) {
  const chains = new PeerChains(100_000);
  const counts = { leaked: 0 };
  const linked = ([first, ...rest]: readonly IssuedCertificate[]): object | undefined =>
    first &&
    Object.defineProperty(new X509Certificate(first.cert), 'issuerCertificate', {
      value: linked(rest),
    });
  /** @param path the number of certificates that OpenSSL can link */
  const call = (all: readonly IssuedCertificate[], path = all.length): string | null => {
    let kept = all;
    const socket = {
      getPeerCertificate: () => linked(kept.slice(0, path)) ?? {},
      getPeerX509Certificate() {
        const chain = linked(kept);
        if (isLeaking) counts.leaked += kept.slice(1).length;
        if (isLeaking) kept = kept.slice(0, 1);
        return chain;
      },
    };
    return chains.failureOf(socket as unknown as TLSSocket, check)?.text ?? null;
  };
  return { call, counts };
}

test('clients cannot make Node.js leak unbounded memory through certificate chains', () => {
  const { call, counts } = fakeSockets(true);
  const unknownCa = issueCa(null);
  const unusual = (): IssuedCertificate[] => [leaf(intermediate), unknownCa, intermediate];
  const [usual, early, late] = [leaf(intermediate), unusual(), unusual()];
  assert.equal(call(early, 1), null);
  for (let round = 0; round < 30; round++) assert.equal(call([usual, intermediate]), null);
  for (let round = 0; round < 30; round++) assert.equal(call(late, 1), null);
  assert.ok(counts.leaked < 10, 'accepted clients stop leaking memory');
  for (let round = 0; round < 30; round++) {
    assert.match(String(call([leaf(unknownCa), unknownCa])), /is not trusted/);
  }
  assert.ok(counts.leaked < 25, 'rejected clients stop leaking memory');
  assert.equal(call([leaf(intermediate), intermediate]), null);
  for (const known of [early, late]) assert.equal(call(known, 1), null);
  assert.match(String(call(unusual(), 1)), /not trusted.*restart/);
  assert.equal(call([]), 'is missing');
});

test('the whole peer certificate chain is always read if the Node.js version can do so without leaking memory', () => {
  const { call } = fakeSockets(false);
  for (let round = 0; round < 30; round++)
    assert.equal(call([leaf(intermediate), intermediate], 1), null);
});

test("a certificate that embeds another's PEM in an extension cannot impersonate it", () => {
  const { call } = fakeSockets(true);
  const extensions = [{ id: '1.2.3.4', value: der(0x04, `\n${leaf(root).cert}`) }];
  const forged = leaf(null, { extensions });
  // Repeat, because the way in which chains are read depends on how much memory has leaked.
  for (let round = 0; round < 30; round++) {
    assert.notEqual(call([forged]), null);
    call([leaf(intermediate), intermediate]);
  }
});
