/** Makes real peer connections fail, and checks the advice that is logged for each cause. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Server, Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { type ConnectionOptions, connect } from 'node:tls';
import {
  discoverMembers,
  parseAddress,
  type TcpNetworkOptions,
  type TcpObserver,
} from '../../../../src/cluster/transport/index.ts';
import { dialErrorOf } from '../../../../src/cluster/transport/tcp/errors.ts';
import { frame } from '../../../../src/cluster/transport/tcp/frames.ts';
import { helloBody } from '../../../../src/cluster/transport/tcp/hello.ts';
import {
  type LinkFailure,
  linkProblem,
  unknownPeerProblem,
} from '../../../../src/store/server/cluster/link-problems.ts';
import type { ConnectionFailure } from '../../../../src/store/server/net/connection-failure.ts';
import { generateSelfSigned } from '../../../../src/store/server/tls/self-signed.ts';
import {
  clientOnly,
  serverOnly,
  trusted,
  untrusted,
} from '../../../cluster/transport/certificates.ts';
import {
  addressOf,
  eventLoopClock,
  freeAddresses,
  listenLocally,
  openTestNode,
  RawClient,
  stoppedClock,
  until,
} from '../../../cluster/transport/tcp-helpers.ts';

type Tls = TcpNetworkOptions['tls'];

const certificateValidBetween = (from: string, to: string) =>
  generateSelfSigned({ hosts: [from], fromMs: Date.parse(from), toMs: Date.parse(to) });
const expired = certificateValidBetween('2001', '2002');
const notYetValid = certificateValidBetween('2201', '2202');

function remedyOf(failure: LinkFailure): string {
  return `${linkProblem(failure, { name: 'a', url: 'http://10.0.0.1:2380' }, true).remedy}`;
}

async function remedyAt(address: string, tls?: Tls, clock = stoppedClock): Promise<string> {
  const request = { cluster: 'test', from: 'b', tls, clock, timeoutMs: 3000 };
  const reply = await discoverMembers({ address: parseAddress(address), ...request });
  return reply.kind === 'answer' ? reply.text : remedyOf(reply);
}

async function nodeWith(t: TestContext, tls: Tls, clock = stoppedClock) {
  const addresses = await freeAddresses('a');
  const introduction = async (): Promise<string> => 'the secret';
  const failures: ConnectionFailure[] = [];
  const observer: TcpObserver = {
    onTurnedAway: (_peer, reason, _about, caller) =>
      failures.push({ reason, cause: caller?.cause }),
  };
  const node = await openTestNode('a', addresses, {
    ...(tls && { tls }),
    clock,
    introduction,
    observer,
  });
  t.after(() => node.links.close());
  const remedy = async (): Promise<string> => {
    await until('the inbound connection is rejected', () => failures.length > 0);
    return failures.map((failure) => unknownPeerProblem(failure).remedy).join();
  };
  return { address: addresses['a'] ?? '', faults: failures, remedy };
}

async function startServer(t: TestContext, server: Server): Promise<string> {
  t.after(() => server.close());
  return addressOf(await listenLocally(server));
}

test('dialling a closed port, a silent port or an HTTP port as a peer each yields specific advice', async (t) => {
  assert.match(await remedyAt((await freeAddresses('a'))['a'] ?? ''), /^start a/);
  const silent = createServer((socket) => socket.on('error', () => {}).resume());
  assert.match(
    await remedyAt(await startServer(t, silent), undefined, eventLoopClock),
    /not stopped/,
  );
  assert.match(await remedyAt(await startServer(t, createHttpServer())), /not the peer port/);
});

test('a mismatch of http and https is reported by both peers', async (t) => {
  const tls = { ...trusted, ca: trusted.cert };
  const [plain, secure] = [await nodeWith(t, undefined), await nodeWith(t, tls)];
  assert.match(await remedyAt(plain.address, tls), /configure a to listen on https/);
  assert.match(await remedyAt(secure.address), /must begin with https/);
  for (const node of [plain, secure]) assert.match(await node.remedy(), /same scheme/);
});

for (const [what, inboundCertificate, serverCertificate, remedy] of [
  ['has expired', expired, expired, /^renew --peer-cert-file of WHO/],
  ['is not valid yet', notYetValid, notYetValid, /^check the clock.*--peer-cert-file of WHO/],
  [
    'is from an untrusted CA',
    untrusted,
    untrusted,
    /^give WHO a certificate signed by the cluster's/,
  ],
  [
    'lacks an extended key usage',
    serverOnly,
    clientOnly,
    /^give WHO .*both serverAuth and clientAuth/,
  ],
] as const) {
  const remedyFor = (who: string): RegExp => new RegExp(remedy.source.replace('WHO', who));

  test(`an inbound peer whose certificate ${what} is rejected, and both sides report how to fix it`, async (t) => {
    const ca = inboundCertificate === untrusted ? trusted.cert : inboundCertificate.cert;
    const node = await nodeWith(t, { ...trusted, ca });
    assert.match(
      await remedyAt(node.address, { ...inboundCertificate, ca: trusted.cert }),
      remedyFor('this member'),
    );
    assert.match(await node.remedy(), remedyFor('the peer'));
  });

  test(`a member does not query a peer whose certificate ${what}`, async (t) => {
    const node = await nodeWith(t, { ...serverCertificate, ca: trusted.cert });
    const ca = serverCertificate === untrusted ? trusted.cert : serverCertificate.cert;
    assert.match(await remedyAt(node.address, { ...trusted, ca }), remedyFor('a'));
  });
}

for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
  test(`a peer with an invalid certificate is still rejected when it resumes its session with ${maxVersion}`, async (t) => {
    const node = await nodeWith(t, { ...trusted, ca: trusted.cert });
    const { host, port } = parseAddress(node.address);
    const names = { cluster: 'test', from: 'b', to: 'a', incarnation: '', isDurable: true };
    for (const certificate of [{}, untrusted]) {
      const options: ConnectionOptions = { ...certificate, maxVersion, rejectUnauthorized: false };
      for (const isResumed of [false, true]) {
        const socket = connect({ host, port, ...options });
        socket.on('session', (session) => Object.assign(options, { session }));
        socket.write(frame('question', helloBody(names)));
        const [response] = await once(socket, 'data');
        assert.equal(socket.isSessionReused(), isResumed);
        assert.match(String(response), /no certificate|not trusted/);
        socket.destroy();
      }
    }
  });
}

test('an inbound connection that never starts its handshake is closed without a warning', async (t) => {
  const node = await nodeWith(t, { ...trusted, ca: trusted.cert });
  const idleClient = new RawClient(node.address);
  await until('the node closes the connection', () => idleClient.isClosed);
  assert.deepEqual(node.faults, []);
});

test('each simulated peer connection error yields the matching advice for the operator', () => {
  for (const [code, remedy] of [
    ['ENOTFOUND', /DNS/],
    ['EHOSTUNREACH', /firewall/],
    ['ETIMEDOUT', /firewall/],
    ['EMFILE', /ulimit/],
  ] as const) {
    const cause = dialErrorOf(new Socket(), Object.assign(new Error(code), { code }));
    assert.match(remedyOf({ kind: 'unreachable', reason: cause.message, cause }), remedy);
  }
});
