/** Background I/O with the real thread pool, a real resolver, and a volume that really hangs. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { hangMs, repositoryFile } from '../support/process.ts';

const root = mkdtempSync(join(tmpdir(), 'raftwright-side-'));
after(() => rmSync(root, { recursive: true }));

/** Runs a script in its own mount, PID and network namespaces. `"$@"` runs the program. */
function isolated(script: string, program = '') {
  const cwd = mkdtempSync(join(root, 'run-'));
  const command = [process.execPath, repositoryFile(`test/common/${program}.ts`), cwd];
  const shell = ['bash', '-ec', `ip link set lo up; ${script}`, 'bash', ...command];
  return spawnSync('unshare', ['--net', '--pid', '--fork', '--mount-proc', ...shell], {
    cwd,
    encoding: 'utf8',
  });
}

const requiresScript = (script: string) => ({
  skip: isolated(script).status !== 0 && 'it needs root, ip and loop devices',
});

const resolverSetup = `
  printf 'nameserver 127.0.0.1\\nsearch other test\\noptions timeout:30 attempts:5\\n' >../resolv.conf
  printf '127.0.0.8 old # listed\\n127.0.0.9 first listed\\n' >../hosts
  for file in resolv.conf hosts; do mount --bind ../$file /etc/$file; done`;

test(
  'hanging system lookups do not block name resolution via DNS or /etc/hosts, or the store client',
  requiresScript(resolverSetup),
  () => {
    const { stdout, stderr } = isolated(`${resolverSetup}; "$@" || true`, 'silent-names');
    assert.equal(stdout, '127.0.0.1,127.0.0.1,127.0.0.9,v', stderr);
  },
);

const volumeSetup =
  'mkdir side; truncate -s 200M image; mkfs.ext4 -q image; mount -o loop image side';

test(
  'members start, serve and stop while their backup and log volume is frozen, and write to it once it thaws',
  requiresScript(volumeSetup),
  () => {
    // A process that waits for a frozen volume cannot be killed, so the shell must thaw it.
    const script = `${volumeSetup}
    trap 'fsfreeze --unfreeze side 2>/dev/null || true' EXIT
    (sleep ${hangMs / 1000}; exit 1) & "$@" & wait -n`;
    const { status, stderr } = isolated(script, 'frozen-volume');
    assert.deepEqual([status, stderr], [0, '']);
  },
);
