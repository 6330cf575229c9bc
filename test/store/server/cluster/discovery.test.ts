/** Member discovery through DNS and through a discovery service. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { realClock } from '../../../../src/replica/index.ts';
import { connect } from '../../../../src/store/client/index.ts';
import { findBootstrap } from '../../../../src/store/server/cluster/bootstrap.ts';
import { withDiscovered } from '../../../../src/store/server/cluster/discovery.ts';
import {
  discoverViaDns,
  type Resolver,
} from '../../../../src/store/server/cluster/dns-discovery.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { realHost } from '../../../../src/store/server/host.ts';
import { restore } from '../../../../src/store/server/restore/restore.ts';
import { hangMs } from '../../../support/process.ts';
import { Members } from '../members.ts';

const empty = mkdtempSync(join(tmpdir(), 'discovery-'));
after(() => rmSync(empty, { recursive: true }));

const parse = (...args: string[]) =>
  parseMemberFlags([`--data-dir=${join(empty, 'none')}`, ...args], {});
const discover = (...args: string[]) => withDiscovered(parse(...args), realClock, () => {});

/** A fake DNS resolver. `records` maps each SRV name to its target hosts, which all use port 1. */
function fakeResolver(records: { [name: string]: string[] }, settings = ''): Resolver {
  const hosts: { [host: string]: string[] } = { a: ['10.0.0.1'], alias: ['10.0.0.1'] };
  return {
    resolveSrv: async (name) =>
      records[name]?.map((host) => ({ name: host, port: 1, priority: 0, weight: 0 })) ??
      Promise.reject(new Error(`no ${name}`)),
    lookup: async (host) => (/^\d/.test(host) ? [host] : (hosts[host] ?? Promise.reject())),
    resolvConf: async () => settings,
  };
}

const dns = { kind: 'dns', domain: 'x', suffix: '' } as const;

test('DNS discovery gives all members the same list, including hosts that do not resolve yet', async () => {
  const records = fakeResolver({
    '_etcd-server._tcp.x': ['late', 'a'],
    '_etcd-server-ssl._tcp.x': ['B'],
  });
  const nodes = { 'a:1': ['http://a:1'], 'b:1': ['https://B:1'], 'late:1': ['http://late:1'] };
  const nodeByUrl = { 'http://10.0.0.1:1': 'a:1', 'https://b:1': 'b:1', 'http://late:1': 'late:1' };
  for (const [url, node] of Object.entries(nodeByUrl)) {
    const { bootstrapName, initialCluster } = await discoverViaDns(dns, [url], records);
    assert.deepEqual([bootstrapName, [...initialCluster]], [node, Object.entries(nodes)]);
  }
});

test('DNS discovery applies the resolv.conf search list and --discovery-srv-name', async () => {
  const records = { '_etcd-server-y._tcp.x.svc': ['a'], '_etcd-server-y._tcp.x': ['a', 'b'] };
  const { discovery } = parse('--discovery-srv=x', '--discovery-srv-name=y');
  assert.ok(discovery?.kind === 'dns');
  const count = async (settings: string): Promise<number> =>
    (await discoverViaDns(discovery, ['http://a:1'], fakeResolver(records, settings)))
      .initialCluster.size;
  assert.equal(await count('search ns.svc svc.\noptions ndots:5\n'), 1);
  assert.equal(await count('search ns.svc svc\n'), 2);
});

test('DNS discovery fails unless exactly one SRV record matches this member', async () => {
  const find = (url: string, hosts: string[]) =>
    discoverViaDns(dns, [url], fakeResolver({ '_etcd-server._tcp.x': hosts }));
  await assert.rejects(find('http://a:1', []), /found no members in x: no _etcd-server-ssl/);
  await assert.rejects(find('http://a:2', ['a']), /found http:\/\/a:1, but none of them is this/);
  await assert.rejects(find('https://a:1', ['a']), /none of them/);
  await assert.rejects(find('http://10.0.0.1:1', ['a', 'alias']), /more than one of them/);
});

test('a member discovered through DNS uses the node ID that its peers derive for it', async () => {
  const flags = {
    ...parse('--name=n1'),
    bootstrapName: 'a:1',
    initialCluster: new Map([['a:1', ['http://a:1']]]),
  };
  const { node, first } = await findBootstrap(flags, null, realHost);
  assert.deepEqual([node, first], ['a:1', ['a:1']]);
});

test('discovery stays off unless a flag selects a method, and combining two bootstrap methods is an error', () => {
  const inactiveFlags = [
    'discovery=',
    'discovery-srv=',
    'discovery-fallback=proxy',
    'discovery-user=u',
  ];
  assert.equal(parse(...inactiveFlags.map((flag) => `--${flag}`)).discovery, null);
  const srv = '--discovery-srv=x';
  assert.ok(parse(srv, '--initial-cluster=default=http://localhost:2380').discovery);
  assert.throws(() => parse(srv, '--initial-cluster=default=http://h:1'), /use only one/);
  assert.throws(() => parse('--discovery-token=t'), /needs --discovery-endpoints/);
  assert.throws(() => parse('--discovery-endpoints=h:1'), /needs --discovery-token/);
});

test('a configuration file can set the connection options of the discovery service', () => {
  const file = join(empty, 'etcd.json');
  const client = {
    endpoints: ['h:1'],
    secure: { cacert: 'ca' },
    auth: { username: 'u', password: 'p' },
  };
  writeFileSync(file, JSON.stringify({ 'discovery-config': { token: 't', client } }));
  const { discovery } = parseMemberFlags(['--config-file', file], {});
  assert.ok(discovery?.kind === 'service');
  assert.deepEqual([discovery.files.ca, discovery.auth], ['ca', { name: 'u', password: 'p' }]);
});

test('restore rejects discovery, and requires an explicit member list', async () => {
  const options = { source: empty, skipHashCheck: false, bumpRevision: 0, onProgress: () => {} };
  await assert.rejects(restore(options, parse('--discovery-srv=x')), /cannot use discovery/);
});

test('unusable bootstrap flags are ignored once the member has data', async () => {
  const v2 = '--discovery=http://127.0.0.1:1/token';
  await assert.rejects(discover(v2), /needs the v2 API/);
  writeFileSync(join(empty, 'members.json'), '{}');
  await discover(v2, `--data-dir=${empty}`);
  const others = parse('--initial-cluster=other=http://h:1', `--data-dir=${empty}`);
  await withDiscovered(others, realClock, () => {});
  rmSync(join(empty, 'members.json'));
  await assert.rejects(
    withDiscovered(others, realClock, () => {}),
    /does not contain this member's name/,
  );
});

test('the first members to register with the discovery service form the cluster', async () => {
  const { endpoints } = await Members.start(1);
  const register = (token: string, name: string, port: number) =>
    discover(
      ...[`--discovery-endpoints=${endpoints}`, `--discovery-token=${token}`, `--name=${name}`],
      `--initial-advertise-peer-urls=http://h:${port}`,
    );
  await assert.rejects(
    register('t', 'a', 1),
    /no valid cluster size in \/_etcd\/registry\/t\/_config\/size/,
  );
  const store = connect({ endpoints: [endpoints], timeoutMs: hangMs });
  for (const token of ['t', 'u']) await store.put(`/_etcd/registry/${token}/_config/size`, '2');
  store.close();
  const [a, b] = await Promise.all([register('t', 'a', 1), register('t', 'b', 2)]);
  assert.deepEqual(Object.fromEntries(a.initialCluster), { a: ['http://h:1'], b: ['http://h:2'] });
  assert.deepEqual([...b.initialCluster], [...a.initialCluster]);
  assert.equal(a.clusterToken, 't');
  await assert.rejects(register('t', 'c', 3), /is full/);
  assert.deepEqual((await register('t', 'a', 1)).initialCluster, a.initialCluster);
  await Promise.all([1, 2].map((port) => assert.rejects(register('u', 'a', port), /same --name/)));
});
