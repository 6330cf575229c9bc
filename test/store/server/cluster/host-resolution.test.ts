/** Host names that resolve late, or to an outdated address. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { ClusterSearch } from '../../../../src/store/server/cluster/cluster-search.ts';
import { findSelf } from '../../../../src/store/server/cluster/introduction.ts';
import { waitForListenHosts } from '../../../../src/store/server/cluster/listen-hosts.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { Problems } from '../../../../src/store/server/log/problems.ts';

const minuteMs = 60_000;
const flagsOf = (line: string) => parseMemberFlags(line.split(' '), {});

test('a member waits until its listen host name resolves to a local address', async () => {
  const clock = new VirtualClock();
  const flags = flagsOf(
    '--listen-peer-urls http://pod:2380 --listen-metrics-urls http://[::1]:1,http://localhost:2',
  );
  const lines: string[] = [];
  const waiting = waitForListenHosts(
    flags,
    clock,
    (_, msg) => void lines.push(msg),
    async (host) => {
      assert.equal(host, 'pod');
      const code = ['EAI_AGAIN', 'ENOTFOUND', 'EADDRNOTAVAIL'][Math.floor(clock.now() / minuteMs)];
      return code === undefined ? null : Object.assign(new Error(code), { code });
    },
  );
  await clock.advance(3 * minuteMs - 1);
  assert.deepEqual(lines, ['this member is waiting for its host name to resolve']);
  await clock.advance(1000);
  await waiting;
  assert.deepEqual(lines.slice(1), ['a problem has ended']);
});

for (const [url, more, minutes] of [
  ['http://10.0.0.2:2380', '', 1],
  ['http://b:2380', '', 30],
  ['http://10.0.0.2:2380', ' --rejoin', Number.POSITIVE_INFINITY],
] as const) {
  test(`a member keeps searching for its cluster at ${url}${more} for ${minutes} minutes`, async () => {
    const clock = new VirtualClock();
    const flags = flagsOf(`--name a --initial-cluster a=http://a:2380,b=${url}${more}`);
    const search = new ClusterSearch(flags, clock, new Problems(clock, () => {}));
    search.recordResult(url, { kind: 'unreachable', reason: 'there is no route to the host' });
    for (let minute = 1; minute <= 40; minute++) {
      await clock.advance(minuteMs);
      assert.equal(search.hasTimedOut, minute > minutes);
    }
  });
}

test('a rejoining member does not adopt the identity of a same-named member if --initial-cluster-token differs', () => {
  const member = { node: 'a', name: 'a', peerURLs: ['http://a.test:2380'], hasStarted: true };
  const found = {
    cluster: 'test',
    identity: null,
    node: 'b',
    isNewest: true,
    first: ['a'],
    level: 5,
    members: [member],
  };
  const line = '--name a --initial-cluster a=http://a.live:2380 --initial-cluster-state existing';
  const selfWith = (more: string): unknown => findSelf(found, flagsOf(`${line} --rejoin${more}`));
  assert.equal(selfWith(' --initial-cluster-token live'), undefined);
  assert.equal(selfWith(' --initial-cluster-token test'), member);
  assert.equal(selfWith(''), member);
});
