/** Performs real TLS handshakes with each certificate chain in chains.ts, against both the store and etcd. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createTcpServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { connect, createServer, type SecureVersion, type TlsOptions } from 'node:tls';
import {
  type DiscoveryReply,
  discoverMembers,
  parseAddress,
} from '../../../src/cluster/transport/index.ts';
import { connectSecurely } from '../../../src/store/client/tls-connect.ts';
import { readTls } from '../../../src/store/client/tls-options.ts';
import { SecureServer } from '../../../src/store/server/net/secure-server.ts';
import { readCertificates } from '../../../src/store/server/tls/certificates.ts';
import {
  addressOf,
  stoppedClock as clock,
  freeAddresses,
  listenLocally,
  openTestNode,
} from '../../cluster/transport/tcp-helpers.ts';
import { freePorts } from '../../support/free-ports.ts';
import { Child } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';
import { needsEtcd } from '../client/stores.ts';
import { filesOf, flagsOf, type Side } from '../server/tls/settings.ts';
import { type ChainCase, cases, inboundCases } from './chains.ts';
import { issueCa, leaf, pemOf, revoke, rsa } from './issue-certificates.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-chains-'));
after(() => rmSync(directory, { recursive: true }));

function saveFile(name: string, contents: string | Buffer): string {
  writeFileSync(join(directory, name), contents);
  return join(directory, name);
}

const root = issueCa(null);
const own = leaf(root);
const pair = { certFile: saveFile('own.crt', own.cert), keyFile: saveFile('own.key', own.key) };
const ca = saveFile('ca.crt', pemOf([root, ...inboundCases.flatMap(({ trusted }) => trusted)]));
const revoked = inboundCases.flatMap((it) => it.revoked ?? []);
const crl = saveFile('revoked.crl', revoke(root, revoked));
const flags = (side: Side): string[] => [...flagsOf(side, pair, ca), `--${side}-crl-file=${crl}`];
const settings = (side: Side) => readCertificates(filesOf(side, flags(side)));

/** TLS options that send exactly this chain, however weak, and accept any peer. */
const presentChain = ({ presented }: ChainCase) =>
  ({
    cert: pemOf(presented),
    key: presented[0].key,
    ca: [],
    ciphers: 'DEFAULT:@SECLEVEL=0',
    rejectUnauthorized: false,
  }) satisfies TlsOptions;

/** Compares actual and expected results as lists of test case names, so that a failure shows all differences. */
async function compare(
  all: readonly ChainCase[],
  purpose: 'clientAuth' | 'serverAuth',
  isAccepted: (each: ChainCase) => Promise<boolean>,
): Promise<void> {
  const wrong: string[] = [];
  for (const each of all) {
    const isRight = (await isAccepted(each)) === (each.rejectionFor(purpose) === null);
    if (!isRight) wrong.push(each.name);
  }
  assert.deepEqual(wrong, []);
}

/** ML-DSA is defined only for TLS 1.3. */
const worksWithTls12 = (name: string): boolean => !name.startsWith('ML-DSA');

/** Checks for each chain whether the port accepts a client that presents it. */
async function compareInbound(port: number, all = inboundCases): Promise<void> {
  for (const maxVersion of ['TLSv1.3', 'TLSv1.2'] satisfies SecureVersion[]) {
    const usable = all.filter(({ name }) => maxVersion === 'TLSv1.3' || worksWithTls12(name));
    await compare(usable, 'clientAuth', (each) => {
      const socket = connect({ host: '127.0.0.1', port, ...presentChain(each), maxVersion });
      socket.on('error', () => {}).write('GET /version HTTP/1.0\r\n\r\n');
      return new Promise((resolve) => {
        socket.on('data', () => resolve(true)).on('close', () => resolve(false));
      });
    });
  }
}

test('the client port accepts exactly the certificate chains that etcd accepts', async (t) => {
  const server = new SecureServer(settings('client'), undefined, (socket) => {
    socket.once('data', () => socket.end('welcome'));
  });
  t.after(() => server.close());
  await compareInbound(parseAddress(addressOf(await listenLocally(server))).port);
});

const discoveryOptions = { cluster: 'test', from: 'a', clock, timeoutMs: 1 };

function wasAccepted(reply: DiscoveryReply, rejection: RegExp | null): boolean {
  if (reply.kind !== 'answer' && rejection !== null) assert.match(reply.reason, rejection);
  return reply.kind === 'answer';
}

async function startPeer(t: TestContext, tls: ReturnType<typeof settings | typeof presentChain>) {
  const addresses = await freeAddresses('a', 'b');
  const introduction = async (): Promise<string> => 'welcome';
  const { links, network } = await openTestNode('b', addresses, { tls, clock, introduction });
  t.after(() => links.close());
  return { address: parseAddress(addresses['b'] ?? ''), network };
}

test('the peer port accepts the same certificate chains as etcd, and sends the reason for a rejection', async (t) => {
  const { address } = await startPeer(t, settings('peer'));
  await compare(inboundCases, 'clientAuth', async (each) => {
    const reply = await discoverMembers({ ...discoveryOptions, address, tls: presentChain(each) });
    return wasAccepted(reply, each.rejectionFor('clientAuth'));
  });
});

test('a member that dials a peer accepts the same certificate chains as etcd', async (t) => {
  const { address, network } = await startPeer(t, {
    ...settings('peer'),
    rejectUnauthorized: false,
  });
  const tls = settings('peer');
  await compare(cases, 'serverAuth', async (each) => {
    network.renewTls(presentChain(each));
    return wasAccepted(
      await discoverMembers({ ...discoveryOptions, address, tls }),
      each.rejectionFor('serverAuth'),
    );
  });
});

test('two members connect if etcd accepts both of their certificate chains', async (t) => {
  const { address, network } = await startPeer(t, settings('peer'));
  const usable = cases.filter(
    ({ rejectionFor }) => !rejectionFor('serverAuth') && !rejectionFor('clientAuth'),
  );
  await compare(usable, 'serverAuth', async ({ name, presented, trusted }) => {
    const certFile = saveFile('member.crt', pemOf(presented));
    const files = { certFile, keyFile: saveFile('member.key', presented[0].key) };
    const member = flagsOf('peer', files, saveFile('members.crt', pemOf(trusted)));
    const tls = readCertificates(filesOf('peer', member));
    network.renewTls(tls);
    const versions = worksWithTls12(name)
      ? [tls, { ...tls, maxVersion: 'TLSv1.2' } as const]
      : [tls];
    const replies = await Promise.all(
      versions.map((it) => discoverMembers({ ...discoveryOptions, address, tls: it })),
    );
    return replies.every(({ kind }) => kind === 'answer');
  });
});

test('the client library accepts the servers that etcd accepts, and no others', async (t) => {
  const server = createServer((socket) => socket.on('error', () => {}).end('welcome'));
  t.after(() => server.close());
  const { host, port } = parseAddress(addressOf(await listenLocally(server)));
  await compare(cases, 'serverAuth', (each) => {
    server.setSecureContext(presentChain(each));
    const socket = connectSecurely({ host, port }, readTls({ ca: pemOf([root, ...each.trusted]) }));
    return new Promise((resolve) => {
      socket.on('data', () => resolve(true)).on('error', () => resolve(false));
    });
  });
});

/**
 * Go 1.27 rejects IPv4-mapped addresses in certificates. The store accepts them, as Go 1.26 does. Node.js does not present
 * a certificate with an ML-DSA signature to Go 1.27: see `goClientProblems`.
 */
const isReadByGo = ({ name }: ChainCase): boolean => !/written as IPv6|ML-DSA/.test(name);

/** @param others further members, as in --initial-cluster */
async function startEtcd(t: TestContext, others = ''): Promise<{ child: Child; ports: number[] }> {
  const ports = [...(await freePorts(2))];
  const [client, peer] = ports.map((port) => `https://127.0.0.1:${port}`);
  const child = new Child('etcd', [
    ...['--name=e', `--data-dir=${mkdtempSync(join(directory, 'etcd-'))}`],
    ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
    ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
    ...[`--initial-cluster=e=${peer}${others}`, ...flags('client'), ...flags('peer')],
  ]);
  t.after(async () => {
    child.process.kill('SIGKILL');
    await child.ended;
  });
  return { child, ports };
}

test(
  'real etcd accepts and rejects the test certificate chains as expected on inbound connections',
  needsEtcd,
  async (t) => {
    const { child, ports } = await startEtcd(t);
    await child.until(({ stderr }) => /serving client traffic securely/.test(stderr));
    for (const port of ports) await compareInbound(port, inboundCases.filter(isReadByGo));
  },
);

deepTest(
  'real etcd accepts and rejects the test certificate chains as expected when it dials a peer',
  needsEtcd,
  async (t) => {
    const front = createTcpServer();
    t.after(() => front.close());
    const { port } = parseAddress(addressOf(await listenLocally(front)));
    let onConnection: ((socket: Socket) => void) | undefined;
    front.on('connection', (socket) => (onConnection ? onConnection(socket) : socket.destroy()));
    await startEtcd(t, `,other=https://127.0.0.1:${port}`);
    await compare(cases.filter(isReadByGo), 'serverAuth', async (each) => {
      const socket = await new Promise<Socket>((resolve) => {
        onConnection = (inbound) => {
          onConnection = undefined;
          resolve(inbound);
        };
      });
      const isAccepted = await new Promise<boolean>((resolve) => {
        createServer(presentChain(each), () => resolve(true))
          .on('tlsClientError', () => resolve(false))
          .emit('connection', socket);
      });
      socket.destroy();
      return isAccepted;
    });
  },
);

test('members and clients omit the CA from the chain that they send, because its serial number may match a CRL entry', async (t) => {
  const list = saveFile('collision.crl', revoke(root, [leaf(root, { serial: root.serial })]));
  const tls = readCertificates(filesOf('peer', [...flags('peer'), `--peer-crl-file=${list}`]));
  const { address } = await startPeer(t, tls);
  const { options } = readTls({ ca: root.cert, cert: own.cert, key: own.key });
  for (const outbound of [settings('peer'), { ca: options.ca, cert: options.cert, key: own.key }]) {
    assert.equal(
      (await discoverMembers({ ...discoveryOptions, address, tls: outbound })).kind,
      'answer',
    );
  }
});

test('a CA with a 1024-bit RSA key is accepted when only TLS 1.3 cipher suites are enabled', async (t) => {
  const weak = issueCa(null, { keys: rsa(1024) });
  const { cert, key } = leaf(weak);
  const server = createServer({ cert, key }, (socket) => socket.end('welcome'));
  t.after(() => server.close());
  const address = parseAddress(addressOf(await listenLocally(server)));
  const tls = readTls({ ca: weak.cert, ciphers: 'TLS_AES_128_GCM_SHA256' });
  assert.equal(String(await once(connectSecurely(address, tls), 'data')), 'welcome');
});
