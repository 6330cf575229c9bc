/** Parsing of the flags that take URLs and addresses. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress } from '../../../../src/cluster/transport/index.ts';
import { formatAddress } from '../../../../src/common/socket-address.ts';
import {
  type KeepPublishedOptions,
  keepPublished,
} from '../../../../src/store/server/cluster/publish.ts';
import { defaultHost } from '../../../../src/store/server/config/default-host.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { hostNameOf } from '../../../../src/store/server/config/http-flags.ts';
import {
  bindingsOf,
  dialAddressOf,
  hostOf,
  isSecure,
  listenAddressesOf,
  urlOf,
} from '../../../../src/store/server/config/urls.ts';

const parse = (...args: string[]) => parseMemberFlags(args, {});

test('URL list flags tolerate spaces, empty items, duplicates and upper-case schemes', () => {
  const list = ' HTTP://b:1, http://a:2,,http://b:1,';
  const flags = parse(
    ...[
      'listen-client',
      'advertise-client',
      'listen-metrics',
      'listen-peer',
      'initial-advertise-peer',
    ].map((name) => `--${name}-urls=${list}`),
    '--initial-cluster=default=HTTP://b:1/, default=http://a:2,default=http://b:1, n2 = unix://n2:0,',
  );
  const urls = ['http://b:1', 'http://a:2'];
  const { listenClientUrls, listenMetricsUrls, listenPeerUrls, advertisePeerUrls } = flags;
  for (const found of [listenClientUrls, listenMetricsUrls, listenPeerUrls, advertisePeerUrls]) {
    assert.deepEqual(found, urls);
  }
  assert.deepEqual(flags.advertiseClientUrls, urls.toSorted());
  assert.deepEqual(Object.fromEntries(flags.initialCluster), {
    default: urls,
    n2: ['unix://n2:0'],
  });
  assert.deepEqual(parse('--listen-client-urls=').listenClientUrls, ['http://127.0.0.1:2379']);
});

test('an invalid URL is rejected with an error that names its flag', () => {
  for (const url of ['http://h', 'ftp://h:1', 'http://h:1/path', 'http://h:65536', 'http://:1']) {
    assert.throws(() => parse(`--listen-peer-urls=${url}`), /--listen-peer-urls expects URLs such/);
  }
  const long = `--listen-metrics-urls=unix:///${'x'.repeat(107)}`;
  assert.throws(() => parse(long), /--listen-metrics-urls: .* is too long/);
  for (const flag of ['client', 'metrics']) {
    assert.throws(() => parse(`--listen-${flag}-urls=unixs://s`), /unixs:\/\/s needs --cert-file/);
  }
});

test('the metrics listener can use TLS when the client listener does not', () => {
  assert.ok(parse('--listen-metrics-urls=https://127.0.0.1:1', '--auto-tls').clientTls);
});

test("etcd's default --initial-cluster works with any member name", () => {
  const { initialCluster } = parse(
    ...['--name=x', '--initial-cluster=default=http://localhost:2380'],
    '--initial-advertise-peer-urls=http://h:1',
  );
  assert.deepEqual([...initialCluster], [['x', ['http://h:1']]]);
});

test('a member that listens at 0.0.0.0 advertises the address of its host', () => {
  const flags = parse(
    '--listen-client-urls=http://0.0.0.0:1',
    '--listen-peer-urls=http://0.0.0.0:2',
  );
  assert.deepEqual(flags.advertiseClientUrls, [`http://${defaultHost()}:1`]);
  assert.deepEqual(flags.advertisePeerUrls, [`http://${defaultHost()}:2`]);
});

test('an auto-detected peer URL replaces an earlier auto-detected one, but not one set by `member update`', () => {
  const isPublishedOver = (listed: string): boolean => {
    let isPublished = false;
    const member = {
      node: 'default',
      hasCaughtUp: true,
      machine: { roster: new Map([['default', { peerURLs: [listed] }]]) },
      command() {
        isPublished = true;
      },
    };
    const published = { name: 'default', peerURLs: ['http://0.0.0.0:2'], generation: 0 };
    keepPublished({
      member,
      flags: parse('--listen-peer-urls=http://0.0.0.0:2'),
      guard: { cluster: null },
      clock: { every: (_: number, poll: () => void) => poll() },
      addressBook: { published, recordPublished: () => {} },
    } as unknown as KeepPublishedOptions);
    return isPublished;
  };
  assert.deepEqual(['http://0.0.0.0:2', 'http://h:2'].map(isPublishedOver), [true, false]);
});

test('listen URLs share a socket unless that would expose plaintext or TLS on an address where it was not requested', () => {
  const sockets = (...urls: string[]): string[] =>
    bindingsOf(urls).map(({ address, hasPlain, hasTls }) =>
      [formatAddress(address), hasPlain ? 'plain' : [], hasTls ? 'tls' : []].flat().join(' '),
    );
  assert.deepEqual(sockets('http://LocalHost:1', 'https://127.0.0.1:1'), ['127.0.0.1:1 plain tls']);
  assert.deepEqual(sockets('unix:///s', 'unixs:/s', 'unix://s'), ['/s plain tls', 's plain']);
  assert.deepEqual(sockets('http://0.0.0.0:1', 'http://[::1]:1', 'http://h:2'), [
    'h:2 plain',
    '*:1 plain',
  ]);
  assert.deepEqual(sockets('http://[::]:1', 'http://0.0.0.0:1'), ['*:1 plain']);
  assert.deepEqual(sockets('https://0.0.0.0:1', 'http://[::1]:1'), ['[::1]:1 plain', '*:1 tls']);
  assert.deepEqual(sockets('http://h:0', 'https://h:0'), ['h:0 plain', 'h:0 tls']);
  assert.equal(
    listenAddressesOf(['https://0.0.0.0:443', 'http://localhost:1', 'unixs:/s']),
    'tcp://127.0.0.1:1,unixs:///s,*:443',
  );
});

test('a peer URL round-trips through its host and TLS flag, and converts to a dial address', () => {
  for (const url of [
    'http://unix:1',
    'https://[::1]:443',
    'unix://localhost:1',
    'unixs:///run/s',
  ]) {
    assert.equal(urlOf(hostOf(url), isSecure(url)), url);
    const { isPlain, path } = parseAddress(dialAddressOf(url));
    assert.deepEqual([isPlain, path !== undefined], [!isSecure(url), url.startsWith('unix')]);
  }
});

test('an IPv6 zone is preserved from the flag to the socket, and omitted from certificates', () => {
  for (const zone of ['eth0', 'Br-0.100', '25x', '3']) {
    const url = `https://[FE80:0::1%25${zone}]:2380`;
    const flags = parse(`--listen-peer-urls=${url}`, '--peer-auto-tls');
    const address = { host: `fe80::1%${zone}`, port: 2380, isPlain: false };
    assert.deepEqual(flags.advertisePeerUrls, [url]);
    assert.equal(urlOf(hostOf(url), true), `https://[fe80::1%25${zone}]:2380`);
    assert.deepEqual(parseAddress(dialAddressOf(url)), address);
    assert.deepEqual(parseAddress(listenAddressesOf([url])), address);
    assert.deepEqual(flags.peerTls?.own?.hosts, ['fe80::1']);
  }
  assert.equal(parseAddress('[fe80::1%eth0]:7000').host, 'fe80::1%eth0');
  assert.equal(hostNameOf('[fe80::1%25eth0]:2379'), 'fe80::1');
});

test('an IPv6 zone is rejected if it is unescaped, on the wrong kind of host, or unsupported by Node.js', () => {
  for (const host of ['[fe80::1%eth0]', '[fe80::1%25]', '[10.0.0.1%25a]', '[fe80::1%25br_0]']) {
    assert.throws(() => parse(`--listen-peer-urls=http://${host}:1`), /A zone is written as in/);
  }
});
