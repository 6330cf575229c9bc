import assert from 'node:assert/strict';
import { createHmac, generateKeyPairSync, type KeyObject, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { SignedTokens } from '../../../../src/store/server/auth/signed-tokens.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-tokens-'));
after(() => rmSync(directory, { recursive: true }));

function fileOf(name: string, contents: string | Buffer): string {
  const file = join(directory, name);
  writeFileSync(file, contents);
  return file;
}

function pairOf(
  name: string,
  { publicKey, privateKey }: { readonly publicKey: KeyObject; readonly privateKey: KeyObject },
): readonly [publicKeyFile: string, privateKeyFile: string] {
  return [
    fileOf(`${name}.pub`, publicKey.export({ type: 'spki', format: 'pem' })),
    fileOf(`${name}.key`, privateKey.export({ type: 'pkcs8', format: 'pem' })),
  ];
}

const rsa = pairOf('rsa', generateKeyPairSync('rsa', { modulusLength: 2048 }));
const p256 = pairOf('p256', generateKeyPairSync('ec', { namedCurve: 'P-256' }));
const p384 = pairOf('p384', generateKeyPairSync('ec', { namedCurve: 'P-384' }));
const p521 = pairOf('p521', generateKeyPairSync('ec', { namedCurve: 'P-521' }));
const ed25519 = pairOf('ed25519', generateKeyPairSync('ed25519'));
const secret = fileOf('secret', randomBytes(64));

const hour = 3_600_000;
const tokensOf = (
  method: string,
  publicKeyFile: string | null,
  privateKeyFile: string | null,
  nowMs: () => number = () => 0,
) => new SignedTokens({ method, publicKeyFile, privateKeyFile, ttlMs: hour }, nowMs);

const ann = { username: 'ann', revision: 7 };
const claims = { ...ann, exp: 3600 };

test('with each signing method, a JWT verifies with the matching key, and with no other', () => {
  const methods = [
    ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'].map((name) => [name, rsa] as const),
    ...([
      ['ES256', p256],
      ['ES384', p384],
      ['ES512', p521],
      ['EdDSA', ed25519],
    ] as const),
  ];
  const signed = methods.map(([name, [, privateKeyPath]]) => [
    name,
    tokensOf(name, null, privateKeyPath).create(ann),
  ]);
  for (const [name, [publicKeyPath]] of methods) {
    const verifier = tokensOf(name, publicKeyPath, null);
    for (const [other, token = ''] of signed) {
      assert.deepEqual(verifier.read(token), other === name ? claims : null, `${name}, ${other}`);
    }
    assert.throws(() => verifier.create(ann), /verify-only key/);
  }
  for (const name of ['HS256', 'HS384', 'HS512']) {
    const token = tokensOf(name, null, secret).create(ann);
    assert.deepEqual(tokensOf(name, null, secret).read(token), claims);
    const other = fileOf('other-secret', randomBytes(64));
    assert.equal(tokensOf(name, null, other).read(token), null);
  }
});

test('a JWT expires after its TTL, even if it was verified before', () => {
  let nowMs = 0;
  const tokens = tokensOf('EdDSA', ...ed25519, () => nowMs);
  const token = tokens.create(ann);
  nowMs = hour - 1;
  assert.deepEqual(tokens.read(token), claims);
  nowMs = hour;
  assert.equal(tokens.read(token), null);
  assert.equal(tokensOf('EdDSA', ...ed25519, () => nowMs).read(token), null);
});

test('a JWT is rejected if it was tampered with, or specifies a different algorithm', () => {
  const [publicKeyPath, privateKeyPath] = rsa;
  const tokens = tokensOf('RS256', publicKeyPath, privateKeyPath);
  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');
  const [header, body, signature] = tokens.create(ann).split('.');
  const root = encode({ ...claims, username: 'root' });
  // Algorithm confusion: a verifier that trusted the token's header would use the public key as an HMAC secret.
  const forged = `${encode({ alg: 'HS256', typ: 'JWT' })}.${root}`;
  const hash = createHmac('sha256', readFileSync(publicKeyPath));
  const invalid = [
    ...['', '.', '..', 'simple.12', `${header}.${body}.`, `${header}.${body}`],
    ...[`${header}.${root}.${signature}`, `${encode({ alg: 'none' })}.${root}.`],
    `${forged}.${hash.update(forged).digest('base64url')}`,
  ];
  for (const token of invalid) assert.equal(tokens.read(token), null, token);
});

test('invalid JWT keys are rejected with the reason, without revealing the secret', () => {
  const [publicKeyPath, privateKeyPath] = rsa;
  const weak = pairOf('weak', generateKeyPairSync('rsa', { modulusLength: 1024 }));
  const short = fileOf('short', 'hunter2');
  const invalid: [method: string, shared: string | null, own: string | null, reason: RegExp][] = [
    [
      '',
      publicKeyPath,
      privateKeyPath,
      /^--auth-token needs a sign-method: one of HS256, .*EdDSA$/,
    ],
    ['none', publicKeyPath, privateKeyPath, /needs a sign-method/],
    ['RS256', null, null, /needs pub-key or priv-key for RS256$/],
    ['RS256', null, join(directory, 'nowhere'), /cannot use priv-key=.*nowhere: ENOENT/],
    ['RS256', short, null, /cannot use pub-key=.*short: /],
    ['RS256', ed25519[0], null, /RS256 requires a key of type rsa, not ed25519$/],
    ['ES256', null, p384[1], /ES256 requires a key of type prime256v1, not secp384r1$/],
    ['PS256', null, weak[1], /PS256 needs at least 2048 bits, but the key has 1024$/],
    ['RS256', weak[0], privateKeyPath, /RS256 needs at least 2048 bits/],
    ['EdDSA', pairOf('second', generateKeyPairSync('ed25519'))[0], ed25519[1], /do not match/],
    [
      'HS256',
      null,
      short,
      /cannot use priv-key=.*short: HS256 needs at least 256 bits, but the key has 56$/,
    ],
    ['HS256', publicKeyPath, secret, /needs priv-key and no pub-key for HS256/],
  ];
  for (const [method, publicKeyFile, privateKeyFile, reason] of invalid) {
    assert.throws(
      () => tokensOf(method, publicKeyFile, privateKeyFile),
      ({ message }: Error) => reason.test(message) && !message.includes('hunter2'),
      String(reason),
    );
  }
});
