/** The diagnosis of a member's own certificates, at startup and in `restore --dry-run`. */

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { checkMemberCertificates } from '../../../../src/store/server/start/key-material.ts';
import { cases, type TestChain } from '../../x509/chains.ts';
import { curve, has, issueCa, leaf, pemOf, revoke } from '../../x509/issue-certificates.ts';
import { flagsOf, type Side } from './settings.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-judge-'));
after(() => rmSync(directory, { recursive: true }));

function saveFile(name: string, contents: string | Buffer): string {
  writeFileSync(join(directory, name), contents);
  return join(directory, name);
}

const root = issueCa(null);

function diagnose(
  side: Side,
  { presented, trusted }: TestChain,
  ...more: readonly string[]
): string {
  const pair = {
    certFile: saveFile('cert', pemOf(presented)),
    keyFile: saveFile('key', presented[0].key),
  };
  const flags = flagsOf(side, pair, saveFile('ca', pemOf([...trusted, root])));
  const listen = `--listen-${side}-urls=https://127.0.0.1:1`;
  return checkMemberCertificates(parseMemberFlags([listen, ...flags, ...more], {}))
    .map(({ isFatal, what, cause }) => `${isFatal ? 'fatal' : 'warning'}: ${what}: ${cause}`)
    .join('\n');
}

test('the certificate self-check passes chains that etcd accepts, and reports the true cause for all others', () => {
  for (const each of cases) {
    const rejection = each.rejectionFor('serverAuth') ?? each.rejectionFor('clientAuth');
    // Expired certificates and missing key usages have their own messages.
    const expected = rejection && new RegExp(`${rejection.source}|has expired|lacks \\w+Auth`);
    assert.match(diagnose('peer', each), expected ?? /^$/, each.name);
  }
});

const signedByRoot = (spec = {}): TestChain => ({ presented: [leaf(root, spec)], trusted: [] });

test('the certificate self-check allows an unknown CA on the client port, but not a weak signature', () => {
  const unknownCa = issueCa(null);
  assert.equal(diagnose('client', { presented: [leaf(unknownCa)], trusted: [] }), '');
  const weak = issueCa(unknownCa, { hash: 'sha1' });
  assert.match(diagnose('client', { presented: [leaf(weak), weak], trusted: [] }), /^fatal.*SHA-1/);
});

test('the certificate self-check reports keys that Go supports and Node.js does not', () => {
  assert.match(diagnose('client', signedByRoot({ keys: curve('P-224') })), /^fatal.*P-224/);
  const encipherOnly = signedByRoot({ extensions: [has.usage('encipher')] });
  assert.match(diagnose('client', encipherOnly), /^warning.*lacks digitalSignature/);
  assert.equal(diagnose('client', encipherOnly, '--tls-min-version=TLS1.3'), '');
  assert.equal(diagnose('peer', encipherOnly), '');
  assert.match(
    diagnose('peer', encipherOnly, '--tls-max-version=TLS1.2'),
    /^fatal.*lacks digitalSignature/,
  );
});

test('the certificate self-check warns that Go clients cannot use a certificate that is signed with ML-DSA', () => {
  const keys = generateKeyPairSync('ml-dsa-44');
  assert.equal(diagnose('client', signedByRoot({ keys })), '');
  const ca = issueCa(null, { keys });
  const chain = { presented: [leaf(ca)] as const, trusted: [ca] };
  assert.match(diagnose('client', chain), /^warning.*signed with ML-DSA/);
  assert.equal(diagnose('peer', chain), '');
});

test("the certificate self-check applies the member's own allowed names and revocation list", () => {
  const own = signedByRoot();
  assert.match(diagnose('peer', own, '--peer-cert-allowed-cn=other'), /^warning.*not allowed/);
  const list = `--peer-crl-file=${saveFile('crl', revoke(root, own.presented))}`;
  assert.match(diagnose('peer', own, list), /^fatal.*is revoked/);
  saveFile('crl', 'no list');
  assert.match(diagnose('peer', own, list), /^fatal.*list cannot be used/);
});

test('a member rejects certificates with OpenSSL trust settings, which may mark them as untrusted', () => {
  const der = Buffer.from(root.cert.replace(/-----.*/g, ''), 'base64');
  const rejected = Buffer.concat([der, Buffer.from('3008a0060604551d2500', 'hex')]);
  const [begin, end] = ['BEGIN', 'END'].map((word) => `-----${word} TRUSTED CERTIFICATE-----\n`);
  const cert = `${begin}${rejected.toString('base64').replace(/.{1,64}/g, '$&\n')}${end}`;
  const trusted = [{ ...root, cert }];
  assert.match(diagnose('client', { ...signedByRoot(), trusted }), /^fatal.*trust settings/);
});

test('the certificate self-check does not generate self-signed certificates', () => {
  const data = join(directory, 'data');
  const flags = ['--auto-tls', '--listen-client-urls=https://127.0.0.1:1', `--data-dir=${data}`];
  assert.deepEqual(checkMemberCertificates(parseMemberFlags(flags, {})), []);
  assert.equal(existsSync(data), false);
});
