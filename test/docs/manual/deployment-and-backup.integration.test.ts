/** Runs the commands of docs/store/deploy.md and docs/store/backup.md as they are written. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../support/free-ports.ts';
import { repositoryFile } from '../../support/process.ts';
import { isReady, Machine } from './machines.ts';

const has = (program: string): boolean =>
  spawnSync('sh', ['-c', `command -v ${program}`]).status === 0;
const skip = has('etcdctl') && has('openssl') ? false : 'etcdctl or openssl is not installed';

/** Returns a page's shell code blocks, by heading. */
function blocksOf(page: string): ReadonlyMap<string, string[]> {
  const sections = readFileSync(repositoryFile(`docs/store/${page}`), 'utf8').split(/^## /m);
  return new Map(
    sections.map((section) => [
      section.slice(0, section.indexOf('\n')),
      [...section.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block),
    ]),
  );
}

test("the manual's commands deploy a cluster, restore it, and rebuild it from its last member", {
  skip,
}, async (t) => {
  const blocks = new Map([...blocksOf('deploy.md'), ...blocksOf('backup.md')]);
  const next = (heading: string): string =>
    blocks.get(heading)?.shift() ?? assert.fail(`"${heading}" has no more commands`);
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-manual-'));
  const [ownPort, ownPeerPort, ...free] = await freePorts(8);
  const addresses = [1, 2, 3].flatMap((host) => [`10.0.0.${host}:2379`, `10.0.0.${host}:2380`]);
  const ports = new Map(addresses.map((address, at) => [address, free[at] ?? 0]));
  const machine = (name: string): Machine => new Machine(join(directory, name), ports);
  const [workstation, n1, n2, n3] = [machine('desk'), machine('n1'), machine('n2'), machine('n3')];
  const all = [n1, n2, n3];
  const onEach = (commands: string) => Promise.all(all.map((each) => each.run(commands)));
  t.after(async () => {
    await Promise.all(all.map((each) => each.stop('SIGKILL')));
    rmSync(directory, { recursive: true });
  });

  await workstation.run(next('Certificates'));
  const [install, flags] = [next('Members'), next('Members')];
  const setUp = async (each: Machine): Promise<void> => {
    const host = all.indexOf(each) + 1;
    const own = each.localize(`10.0.0.${host}`);
    const files = { 'ca.crt': 'ca.crt', 'member.crt': `${own}.crt`, 'member.key': `${own}.key` };
    for (const [to, from] of Object.entries(files)) {
      copyFileSync(workstation.path(`root/${from}`), each.path(`etc/raftwright/${to}`));
    }
    await each.run(install);
    const differing = /(?<=^ETCD_NAME=n|^ETCD_LISTEN_\w+=https:\/\/10\.0\.0\.)1/gm;
    each.write('etc/raftwright/member.env', flags.replace(differing, `${host}`));
  };
  await Promise.all(all.map(setUp));
  await onEach(next('Members'));
  const users = next('Users');
  await n1.run(users);
  const variables = users.match(/^export .*\n/gm)?.join('') ?? '';
  const greeting = async (each: Machine): Promise<string> => {
    const only = `ETCDCTL_ENDPOINTS=https://10.0.0.${all.indexOf(each) + 1}:2379`;
    return (await each.run(`${variables}${only} etcdctl get greeting --print-value-only`)).trim();
  };
  await n2.run(variables + next('Upgrade'));
  const version = next('Upgrade');
  if (has('curl')) assert.match(await n1.run(version), /etcdcluster/);

  await n1.run(variables + next('Take a backup'));
  await n1.run(`${variables}etcdctl put greeting lost`);
  // This block ends with `serve`, which keeps running. The environment variables override its default addresses.
  const standalone = n1.shell(next('Restore it').replace(/^(?=\S+ serve )/m, 'exec '), {
    ETCD_LISTEN_CLIENT_URLS: `http://127.0.0.1:${ownPort}`,
    ETCD_LISTEN_PEER_URLS: `http://127.0.0.1:${ownPeerPort}`,
  });
  await standalone.until(isReady);
  standalone.process.kill('SIGKILL');
  await standalone.ended;
  assert.match(standalone.stdout, /has the 1 keys/);
  for (const each of [n2, n3]) copyFileSync(n1.path('root/backup.db'), each.path('root/backup.db'));
  await onEach(next('Restore it'));
  await onEach(next('Restore it'));
  assert.equal(await greeting(n2), 'hello');

  await n1.run(`${variables}etcdctl put greeting last`);
  assert.equal(await greeting(n3), 'last');
  await Promise.all([n1.wipe(), n2.wipe()]);
  await n3.run(variables + next('When a majority is lost'));
  assert.ok(readFileSync(n3.path('root/last.db')).includes('last'));
  await n3.run(variables + next('When a majority is lost'));
  const add = variables + next('When a majority is lost');
  for (const each of [n1, n2]) {
    await setUp(each);
    let ended = await each.attempt(add);
    while (ended.status !== 0 && ended.stderr.includes('unhealthy cluster')) {
      ended = await each.attempt(add);
    }
    assert.equal(ended.status, 0, ended.stderr);
  }
  assert.deepEqual(await Promise.all(all.map(greeting)), ['last', 'last', 'last']);
  assert.deepEqual([...blocks.values()].flat(), [], 'every documented command must be run');
});
