/** Detects an idle but running etcd on overlayfs, from another PID namespace. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { run } from '../../../support/process.ts';
import { program } from '../members.ts';
import { newDirectory } from './states.ts';

const namespaces = ['--map-root-user', '--net', '--mount', '--pid', '--fork', '--mount-proc'];

/** The layers are on two file systems, as in most containers. All processes end with the shell. */
const mountScript = `
  cd "$1"; mkdir lower layers merged
  mount -t tmpfs none layers; mkdir layers/upper layers/work
  mount -t overlay none -o lowerdir=lower,upperdir=layers/upper,workdir=layers/work,xino=off merged`;

const inNamespaces = (script: string): string[] => [
  ...[...namespaces, 'sh', '-ec', script, 'sh', newDirectory(), program],
];

const skip =
  spawnSync('unshare', inNamespaces(mountScript)).status !== 0 &&
  'it needs root, to mount overlayfs';

test('restore refuses to migrate an etcd that is still running in another PID namespace', {
  skip,
}, async () => {
  const script = `${mountScript}
    PATH=$PATH:/usr/sbin; ip link set lo up
    etcd --data-dir merged/etcd 2>log & etcd=$!
    until grep -q "serving client traffic" log; do sleep 0.1; done
    kill -STOP $etcd
    for path in merged/etcd layers/upper/etcd; do
      unshare --pid --fork --mount-proc "$2" restore $path --data-dir $path 2>&1 || true
    done
    kill -9 $etcd; wait $etcd || true
    "$2" restore merged/etcd --data-dir merged/etcd`;
  const { status, stdout, stderr } = await run('unshare', inNamespaces(script));
  assert.equal(status, 0, stdout + stderr);
  assert.equal(stdout.match(/etcd is still running/g)?.length, 2, stdout);
});
