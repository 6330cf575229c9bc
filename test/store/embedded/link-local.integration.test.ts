/** Members and clients at link-local IPv6 addresses, which need a zone. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryFile, run } from '../../support/process.ts';

const zone = 'Ve-0.1';
const networkSetup = `
  ip link add ${zone} type veth peer name other
  for link in lo other ${zone}; do ip link set $link up; done
  for host in 1 2; do ip address add fe80::$host/64 dev ${zone} nodad; done
  until ip link show ${zone} | grep -q 'state UP'; do :; done
  exec "$@"`;
const unshareArgs = ['--map-root-user', '--net', 'sh', '-ec', networkSetup, 'sh'];
const skip =
  spawnSync('unshare', [...unshareArgs, 'true']).status !== 0 &&
  'it needs root or user namespaces, and ip';

for (const scheme of ['http', 'https']) {
  test(`members form a cluster over ${scheme} at link-local addresses, with each IPv6 zone syntax`, {
    skip,
  }, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'raftwright-link-local-'));
    t.after(() => rmSync(directory, { recursive: true, force: true }));
    const program = [process.execPath, repositoryFile('test/store/embedded/link-local.ts')];
    const { status, stderr } = await run('unshare', [
      ...unshareArgs,
      ...program,
      directory,
      zone,
      scheme,
    ]);
    assert.deepEqual([status, stderr], [0, '']);
  });
}
