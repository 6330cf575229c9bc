/** Starting a member on a real file system that is completely full. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { startStore } from '../../../../src/store/embedded/index.ts';
import { Members } from '../members.ts';
import { needsSmallDisk, SmallDisk } from '../space/small-disk.ts';

const waiting = /the member waits for disk space.*ENOSPC.*at least [\d.]+ ?Mi?B/;

async function onFullDisk() {
  const disk = await SmallDisk.mount(64);
  disk.fillFreeSpace();
  const members = await Members.unstarted(1);
  members.setFlags(0, '--data-dir', join(disk.path, 'n0'));
  return { disk, members };
}

test(
  'a first start on a full disk logs the required space once, and resumes automatically',
  needsSmallDisk,
  async () => {
    const { disk, members } = await onFullDisk();
    const file = join(disk.path, 'log');
    members.setFlags(0, '--log-outputs', `stderr,${file}`);
    await members.restart(0, waiting);
    const logged = members.logOf(0);
    await setTimeout(2000);
    assert.equal(members.logOf(0), logged);

    disk.release();

    await members.untilLogged(0, /ready to serve/);
    assert.doesNotMatch(members.logOf(0), /damaged/);
    while (!existsSync(file) || !waiting.test(readFileSync(file, 'utf8'))) await setTimeout(50);
  },
);

test('SIGTERM stops a member that is waiting for disk space', needsSmallDisk, async () => {
  const { members } = await onFullDisk();
  await members.restart(0, waiting);
  assert.equal(await members.kill(0, 'SIGTERM'), 'SIGTERM');
});

test('startStore rejects on a full disk instead of waiting for space', needsSmallDisk, async () => {
  const { disk } = await onFullDisk();
  await assert.rejects(startStore({ directory: join(disk.path, 'own') }), { code: 'ENOSPC' });
});
