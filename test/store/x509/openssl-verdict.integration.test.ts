/** Tests that OpenSSL is a second line of defence, using a copy of the code whose own verifier accepts every chain. */

import assert from 'node:assert/strict';
import { appendFileSync, cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { connect, createServer, type SecureVersion, type Server } from 'node:tls';
import { pathToFileURL } from 'node:url';
import { discoverMembers, parseAddress } from '../../../src/cluster/transport/index.ts';
import { connectTo } from '../../../src/cluster/transport/tcp/hello.ts';
import type * as Trusting from '../../../src/store/client/tls-connect.ts';
import { readTls } from '../../../src/store/client/tls-options.ts';
import { SecureServer } from '../../../src/store/server/net/secure-server.ts';
import type * as Certificates from '../../../src/store/server/tls/certificates.ts';
import {
  addressOf,
  stoppedClock as clock,
  freeAddresses,
  listenLocally,
  openTestNode,
} from '../../cluster/transport/tcp-helpers.ts';
import { repositoryFile } from '../../support/process.ts';
import { filesOf, flagsOf, type Side } from '../server/tls/settings.ts';
import {
  address,
  type CertificateSpec,
  commonName,
  critical,
  der,
  has,
  host,
  type IssuedCertificate,
  issueCa,
  leaf,
  pemOf,
  sequence,
} from './issue-certificates.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-accept-all-'));
after(() => rmSync(directory, { recursive: true }));

function saveFile(name: string, contents: string): string {
  writeFileSync(join(directory, name), contents);
  return join(directory, name);
}

cpSync(repositoryFile('src'), directory, { recursive: true });
saveFile('package.json', '{ "type": "module" }');
// The stub verifier ends its chain at a trusted CA with the issuer's name, if any, so that the chain looks valid.
appendFileSync(
  join(directory, 'store/x509/verify.ts'),
  `
  verify = (shown, { caCertificates }) => ({
    path: [...shown, ...caCertificates.filter((it) => it.subject === shown.at(-1).issuer)],
    fault: null,
  });`,
);
const load = (file: string) => import(pathToFileURL(join(directory, file)).href);
const { readCertificates }: typeof Certificates = await load('store/server/tls/certificates.ts');
const { connectSecurely }: typeof Trusting = await load('store/client/tls-connect.ts');

const root = issueCa(null);
const intermediate = issueCa(issueCa(null));
const ca = pemOf([root, intermediate]);
const own = leaf(root);
const pair = { certFile: saveFile('own.crt', own.cert), keyFile: saveFile('own.key', own.key) };
const caFile = saveFile('ca.crt', ca);
const settings = (side: Side) => readCertificates(filesOf(side, flagsOf(side, pair, caFile)));

type Chain = readonly [IssuedCertificate, ...IssuedCertificate[]];

const below = (issuer: IssuedCertificate, spec: CertificateSpec): Chain => [
  leaf(issuer, spec),
  issuer,
];
const expired: CertificateSpec = { days: [-9, -1] };

/** Issues a chain from a CA, or a self-signed one. `spec` applies to its top certificate. */
type Shape = (issuer: IssuedCertificate | null, spec?: CertificateSpec) => Chain;

const onlySubject = has.constraints([der(0xa4, sequence(commonName('other')))]);

/**
 * The kinds of chains to test. All but the first cause an OpenSSL error that is tolerated for compatibility with etcd.
 */
const shapes: { readonly [name: string]: Shape } = {
  plain: (issuer, spec) => [leaf(issuer, spec)],
  nsCertType: (issuer, spec) => [leaf(issuer, { ...spec, extensions: [has.nsCertType(0x20)] })],
  'wrong issuer serial': (issuer, spec) => [
    leaf(issuer, { ...spec, extensions: [has.issuerSerial(5)] }),
  ],
  'subject constraint': (issuer, spec) =>
    below(issueCa(issuer, { ...spec, extensions: [onlySubject] }), {}),
};

const valid = new Map<string, Chain>();
const invalid = new Map<string, Chain>();
for (const [name, shape] of Object.entries(shapes)) {
  const foreign = issueCa(null);
  invalid.set(`${name}, self-signed`, shape(null));
  invalid.set(`${name}, foreign`, shape(foreign));
  invalid.set(`${name}, foreign with its root`, [...shape(foreign), foreign]);
  for (const [kind, trusted] of Object.entries({ root, intermediate })) {
    const title = `${name}, trusted ${kind}`;
    const forged = issueCa(null, { subject: trusted.subject });
    const via = (issuer: IssuedCertificate): Chain => [...shape(issuer), issuer];
    const last = issueCa(trusted, { extensions: [has.ca(0)] });
    valid.set(title, shape(trusted));
    invalid.set(`${title}, expired`, shape(trusted, expired));
    invalid.set(`${title}, not valid yet`, shape(trusted, { days: [1, 9] }));
    invalid.set(`${title}, expired CA`, via(issueCa(trusted, expired)));
    invalid.set(`${title}, forged signature`, shape(forged));
    invalid.set(`${title}, forged CA`, via(forged));
    invalid.set(`${title}, foreign with the trusted CA`, [...shape(foreign), trusted]);
    invalid.set(`${title}, issued by a leaf`, via(leaf(trusted)));
    invalid.set(`${title}, too long`, [...via(issueCa(last)), last]);
  }
}
const constrained = issueCa(root, { extensions: [has.constraints([host('example.org')])] });
const otherHost = has.names(address(127, 0, 0, 1), host('example.com'));
invalid.set('forbidden host', below(constrained, { extensions: [otherHost] }));
invalid.set('critical extension', [leaf(root, { extensions: [critical(has.unknown())] })]);
// Only the real verifier rejects this chain, so accepting it proves that the stub is in use.
valid.set('SHA-224', [leaf(root, { hash: 'sha224' })]);

const peerOptions = (chain: Chain, maxVersion: SecureVersion) => ({
  cert: pemOf(chain),
  key: chain[0].key,
  ca: [],
  maxVersion,
  rejectUnauthorized: false,
});

async function assertVerdicts(
  accepts: (peer: ReturnType<typeof peerOptions>) => Promise<boolean>,
): Promise<void> {
  for (const version of ['TLSv1.3', 'TLSv1.2'] as const) {
    const accepted: string[] = [];
    for (const [name, chain] of [...valid, ...invalid]) {
      if (await accepts(peerOptions(chain, version))) accepted.push(name);
    }
    assert.deepEqual(accepted, [...valid.keys()]);
  }
}

const sendWelcome = (socket: Socket) => socket.on('error', () => {}).end('welcome');

function receivesData(socket: Socket): Promise<boolean> {
  return new Promise((resolve) => {
    socket.on('error', () => {});
    socket.on('data', () => resolve(true));
    socket.on('close', () => resolve(false));
  });
}

async function listen(t: TestContext, server: Server) {
  t.after(() => server.close());
  return parseAddress(addressOf(await listenLocally(server)));
}

test('the client port rejects untrusted certificates even if the built-in verifier wrongly accepts them', async (t) => {
  const address = await listen(t, new SecureServer(settings('client'), undefined, sendWelcome));
  await assertVerdicts((peer) => receivesData(connect({ ...address, ...peer })));
});

test('the peer port rejects untrusted certificates even if the built-in verifier wrongly accepts them', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const introduction = async (): Promise<string> => 'welcome';
  const { links } = await openTestNode('b', addresses, {
    tls: settings('peer'),
    clock,
    introduction,
  });
  t.after(() => links.close());
  const address = parseAddress(addresses['b'] ?? '');
  const discoveryOptions = { cluster: 'test', from: 'a', clock, timeoutMs: 1, address };
  await assertVerdicts(
    async (tls) => (await discoverMembers({ ...discoveryOptions, tls })).kind === 'answer',
  );
});

test('a member dialing a peer rejects untrusted certificates even if the built-in verifier wrongly accepts them', async (t) => {
  const server = createServer(sendWelcome);
  const address = await listen(t, server);
  const tls = settings('peer');
  await assertVerdicts((peer) => {
    server.setSecureContext(peer);
    return receivesData(connectTo(address, tls, () => {}));
  });
});

test('the client rejects untrusted certificates even if the built-in verifier wrongly accepts them', async (t) => {
  const server = createServer(sendWelcome);
  const address = await listen(t, server);
  const tls = readTls({ ca });
  await assertVerdicts((peer) => {
    server.setSecureContext(peer);
    return receivesData(connectSecurely(address, tls));
  });
});
