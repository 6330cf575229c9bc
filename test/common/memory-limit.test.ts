/** Tests reading memory limits from Linux cgroup files. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cgroupLimit } from '../../src/common/memory-limit.ts';

/** @param files file contents, keyed by path below /sys/fs/cgroup */
function limitOf(membership: string, files: { readonly [path: string]: string }): number {
  return cgroupLimit((path) => {
    const text = path === '/proc/self/cgroup' ? membership : files[path.slice(15)];
    return text === undefined ? '' : `${text}\n`;
  });
}

test('cgroup v2: the lowest memory limit of a cgroup and its ancestors applies', () => {
  const service = '0::/a.slice/b.slice/store.service';
  const files = {
    'a.slice/b.slice/store.service/memory.max': 'max',
    'a.slice/b.slice/memory.max': '900',
    'a.slice/memory.max': '500',
    'a.slice/other.slice/memory.max': '100',
  };
  assert.equal(limitOf(service, files), 500);
  assert.equal(limitOf(service, { ...files, 'a.slice/b.slice/memory.high': '300' }), 300);
  assert.equal(limitOf('0::/init.scope', { 'memory.max': '700' }), 700);
  assert.equal(limitOf('0::/', { 'memory.max': '700' }), 700);
});

test('cgroup v1: the lowest memory limit applies, even if a container sees only its own cgroup', () => {
  const membership = '5:cpu,cpuacct:/c\n4:memory:/a/b:c\n0::/';
  const unlimited = '9223372036854771712';
  const parent = { 'memory/a/memory.limit_in_bytes': '500' };
  const own = { 'memory/a/b:c/memory.limit_in_bytes': unlimited };
  assert.equal(limitOf(membership, { ...own, ...parent }), 500);
  const stat = `cache 10\nhierarchical_memory_limit 400\nhierarchical_memsw_limit ${unlimited}`;
  assert.equal(limitOf(membership, { 'memory/memory.stat': stat }), 400);
  assert.equal(limitOf('3:cpu,memory:/a', parent), 500);
});

test('without a cgroup or a readable limit, memory is unlimited', () => {
  for (const membership of ['', 'nonsense', '0::/../other', '1:name=memory:/']) {
    const files = { 'memory.max': '700', 'memory/memory.limit_in_bytes': '700' };
    assert.equal(limitOf(membership, files), Number.POSITIVE_INFINITY, membership);
  }
  for (const text of ['max', '', '-1', '12 kB']) {
    assert.equal(limitOf('0::/', { 'memory.max': text }), Number.POSITIVE_INFINITY, text);
  }
});
