import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConnectionError } from '../../../../src/common/connection-error.ts';
import { ClusterSearch } from '../../../../src/store/server/cluster/cluster-search.ts';
import { LinkMonitor } from '../../../../src/store/server/cluster/link-monitor.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { ended, recordProblems } from '../log/recorded-problems.ts';

const url = 'http://10.0.0.2:2380';
const cause = new ConnectionError(
  'portClosed',
  'the connection was refused (connect ECONNREFUSED)',
);
const closedPort = { reason: cause.message, cause };
const expiry = new ConnectionError('expired', 'the certificate of the caller has expired');
const expired = { reason: expiry.message, cause: expiry };

/** Creates a link monitor that is connected to node b, whose member name is bert. */
function setUp() {
  const recorder = recordProblems();
  const peers = new Map([['b', url]]);
  const names = { nameOf: () => 'bert', idOf: () => 0xb0bn };
  const links = new LinkMonitor({ ...recorder, ...names, hasTls: false, peers: () => peers });
  recorder.clock.every(250, () => links.poll());
  const connect = (): void => {
    links.recordConnected('b');
    links.recordInbound('b', url);
  };
  const disconnect = (): void => {
    links.recordDisconnected('b', closedPort);
    links.recordInboundClosed('b');
  };
  connect();
  return { ...recorder, peers, links, connect, disconnect };
}

test('a quick peer restart causes no warning, and a long outage causes one', async () => {
  const { clock, lines, textOf, connect, disconnect } = setUp();
  disconnect();
  await clock.advance(9000);
  connect();
  await clock.advance(1000);
  assert.equal(lines.length, 0);
  clock.every(200, () => clock.now() < 300_000 && disconnect());
  await clock.advance(300_000);
  assert.match(textOf('peer:bert'), /10.0.0.2:2380: .*refused.*start bert.*member update b0b/);
  connect();
  await clock.advance(1000);
  assert.deepEqual(lines, ['warn: a member cannot be reached', ended]);
});

test('the warning about an unreachable member clears when that member is removed', async () => {
  const { clock, peers, lines, disconnect } = setUp();
  disconnect();
  await clock.advance(11_000);
  peers.clear();
  await clock.advance(1000);
  assert.equal(lines.at(-1), ended);
});

test('a rejected peer connection is reported promptly, naming the member that needs fixing', async () => {
  const { clock, links, textOf } = setUp();
  links.recordOutboundRejected('b', { kind: 'refused', reason: expired.reason });
  links.recordDisconnected('b', { reason: 'not welcome', cause: expiry });
  await clock.advance(4000);
  assert.match(textOf('peer:bert'), /refuses this one.*renew --peer-cert-file of this member/);
});

test('a peer with no inbound connection is reported, with the rejection reason if there is one', async () => {
  const { clock, links, problems, textOf } = setUp();
  links.recordInboundClosed('b');
  await clock.advance(11_000);
  assert.match(textOf('peer:bert'), /does not connect to this one/);
  links.recordInboundRejected({ host: '10.0.0.2', name: 'b' }, expired);
  await clock.advance(250);
  assert.match(textOf('peer:bert'), /refuses another one.*renew --peer-cert-file of bert/);
  assert.equal(problems.open.length, 1);
});

test('an unknown peer that claims the name of a dead member does not hide that the member is down', async () => {
  const { clock, links, textOf, disconnect } = setUp();
  disconnect();
  clock.every(2000, () => links.recordInboundRejected({ host: '10.0.0.7', name: 'b' }, expired));
  await clock.advance(11_000);
  assert.match(textOf('peer:bert'), /connection was refused/);
  assert.match(textOf('caller:10.0.0.7'), /expired/);
});

test('the warning about a peer that advertises a different address includes the member update command', async () => {
  const { clock, links, textOf, disconnect } = setUp();
  disconnect();
  links.recordInbound('b', 'http://10.0.0.9:2380');
  await clock.advance(11_000);
  assert.match(textOf('peer:bert'), /member update b0b --peer-urls=http:\/\/10.0.0.9:2380/);
});

for (const [name, cause] of [
  ['b', expiry],
  [
    'new',
    new ConnectionError('unknownPeer', 'new is no peer of a, which was not told its address'),
  ],
] as const) {
  const reason = cause.message;
  test(`rejected inbound connections are reported only if they persist, and are not blamed on a member: ${reason}`, async () => {
    const { clock, links, lines } = setUp();
    clock.every(2000, () =>
      links.recordInboundRejected({ host: '10.0.0.7', name }, { reason, cause }),
    );
    await clock.advance(name === 'b' ? 4000 : 9000);
    assert.equal(lines.length, 0);
    await clock.advance(100_000);
    assert.deepEqual(lines, ['warn: a connection to the peer port was rejected']);
  });
}

test('a joining member reports why each peer address is unreachable', async () => {
  const { clock, problems, lines, textOf } = recordProblems();
  const cluster = `a=http://127.0.0.1:2380,bert=${url}`;
  const flags = parseMemberFlags(['--name', 'a', '--initial-cluster', cluster], {});
  const search = new ClusterSearch(flags, clock, problems);
  clock.every(250, () => {
    search.recordResult(url, { kind: 'unreachable', ...closedPort });
    search.reportBlocker({ code: 'NO_MAJORITY', cause: 'nobody answers', remedy: 'wait' });
  });
  await clock.advance(50_000);
  assert.match(textOf(`peer:${url}`), /start bert/);
  assert.deepEqual(search.causes, [`${url}: ${closedPort.reason}`]);
  search.end();
  const warnings = ['warn: a member cannot be reached', 'warn: this member cannot join yet'];
  assert.deepEqual(lines, [...warnings, ended, ended]);
});
