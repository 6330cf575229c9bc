/** Membership changes while one member is down, and enabling peer TLS, with real members. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../../../support/process.ts';
import { TestCa } from '../../client/certificates.ts';
import { Members, post, program } from '../members.ts';
import { headerAt, keysAt, listMembers, put } from '../operator.ts';
import { flagsOf } from '../tls/settings.ts';

const names = async (port: number | undefined): Promise<string> =>
  (await listMembers(port))
    .map(({ name }) => name)
    .sort()
    .join(' ');

test('removing a healthy member while another is dead is rejected, and never takes effect', async () => {
  const members = await Members.start(3);
  const [port] = members.ports;
  const [healthy, dead] = [await headerAt(members.ports[1]), await headerAt(members.ports[2])];
  await members.kill(2);
  await put(port, 'x');
  const remove = async ({ member_id: ID }: typeof dead): Promise<string> => {
    for (;;) {
      const { message = 'done' } = (await post(port, 'cluster/member/remove', { ID })).body;
      if (!/no leader|timed out/.test(String(message))) return String(message);
    }
  };
  assert.equal(await remove(healthy), 'etcdserver: unhealthy cluster');
  assert.match(await remove(dead), /done|member not found/);
  await put(port, 'y');
  assert.equal(await names(port), 'n0 n1');
});

test('with --strict-reconfig-check=false, a removal that lacks a quorum has an unknown outcome and is listed as pending', async () => {
  const members = await Members.start(3, ['--strict-reconfig-check=false']);
  const [port] = members.ports;
  const id = BigInt((await headerAt(members.ports[1])).member_id).toString(16);
  // A leader that recently heard from the dead member would start the change and lose its quorum. Restarting the others
  // rules that out.
  for (const at of [2, 1, 0]) await members.kill(at);
  await Promise.all([members.restart(0), members.restart(1)]);
  await put(port, 'x');
  const ctl = (...args: string[]) =>
    run(program, ['ctl', ...args, '--endpoints', `127.0.0.1:${port}`]);
  let removeStderr = '';
  while (!(await listMembers(port)).some(({ pending }) => pending === 'removal')) {
    removeStderr = (await ctl('member', 'remove', id, '--command-timeout', '2')).stderr;
  }
  assert.match(removeStderr, /The change may have taken effect/);
  const { stdout } = await ctl('member', 'list', '--command-timeout', '600');
  assert.match(stdout, /n1 +voter, removal pending/);
  await members.restart(2);
  assert.match(await members.untilEnded(1), /was removed from the cluster/);
  assert.equal(await names(port), 'n0 n2');
});

test('peer TLS can be enabled by a rolling restart', async () => {
  const members = await Members.start(3);
  const ca = new TestCa();
  const flags = flagsOf('peer', ca.issue('member'), ca.certFile);
  for (const at of [0, 1, 2]) {
    await members.kill(at, 'SIGTERM');
    members.setFlags(at, ...flags);
    await members.restart(at);
    assert.match(
      members.logOf(at),
      /an http peer address accepts connections without certificates/,
    );
  }
  for (const at of [0, 1, 2]) {
    const url = members.peerUrlOf(at).replace('http', 'https');
    const request = { ID: (await headerAt(members.ports[at])).member_id, peerURLs: [url] };
    while ((await post(members.ports[at], 'cluster/member/update', request)).status !== 200);
    await members.kill(at, 'SIGTERM');
    await put(members.ports[(at + 1) % 3], `${at}`); // the other two members must form a quorum
    members.setFlags(at, '--listen-peer-urls', url, '--initial-advertise-peer-urls', url);
    await members.restart(at);
    await put(members.ports[at], `${at}`);
  }
  assert.deepEqual(await keysAt(members.ports[0]), ['0', '1', '2']);
});
