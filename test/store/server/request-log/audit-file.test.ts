/** Tests the audit log file under log rotation, a full disk and a stalled disk. */

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { maxBufferedBytes, type OpenFile } from '../../../../src/store/server/log/line-file.ts';
import { Problems } from '../../../../src/store/server/log/problems.ts';
import { commandKinds } from '../../../../src/store/server/machine/commands.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import type { Member } from '../../../../src/store/server/member/member.ts';
import { AuditFile, openAuditFile } from '../../../../src/store/server/request-log/audit-file.ts';
import { AuditLog } from '../../../../src/store/server/request-log/audit-log.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';

const directory = fs.mkdtempSync(join(tmpdir(), 'raftwright-audit-'));
after(() => fs.rmSync(directory, { recursive: true }));

const textOf = (path: string): string => (fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : '');

/** Opens a real file on a fake disk that has `freeBytes` left, and whose writes block until `ready` resolves. */
async function setUp(name: string) {
  const path = join(directory, name);
  const clock = new VirtualClock();
  const problems = new Problems(clock, () => {});
  const disk = { freeBytes: Number.POSITIVE_INFINITY, ready: Promise.resolve(), failures: 0 };
  const real = await openAuditFile(path);
  const handle: OpenFile['handle'] = {
    async write(bytes, offset) {
      await disk.ready;
      if (disk.freeBytes === 0) {
        disk.failures++;
        throw Object.assign(new Error('ENOSPC: no space left on device, write'), {
          code: 'ENOSPC',
        });
      }
      const written = await real.handle.write(bytes.subarray(0, offset + disk.freeBytes), offset);
      disk.freeBytes -= written.bytesWritten;
      return written;
    },
    fd: real.handle.fd,
    datasync: () => real.handle.datasync(),
    close: () => real.handle.close(),
  };
  const until = async (holds: () => boolean): Promise<void> => {
    while (!holds()) await Promise.all([clock.advance(1000), setTimeout(1)]);
  };
  return { path, clock, problems, disk, until, file: { ...real, handle } };
}

test('the audit log continues at its path after the file is renamed, deleted or truncated', async () => {
  const { path, ...options } = await setUp('rotated');
  const file = new AuditFile(options);
  const rotations = [() => {}, () => fs.renameSync(path, `${path}.1`), fs.rmSync, fs.truncateSync];
  for (const [at, rotate] of rotations.entries()) {
    rotate(path);
    file.add(`line ${at}`);
    // Do not advance the virtual clock, because a periodic fsync could race with the rotation and write to the old
    // file.
    while (textOf(path) !== `line ${at}\n`) await setTimeout(1);
  }
  await file.close();
  assert.equal(textOf(`${path}.1`), 'line 0\n');
});

test('an audit line truncated by a crash does not corrupt the next line', async () => {
  fs.writeFileSync(join(directory, 'cut'), '{"ti');
  const { path, ...options } = await setUp('cut');
  const file = new AuditFile(options);
  file.add('next');
  await file.close();
  assert.equal(textOf(path), '{"ti\nnext\n');
});

for (const isEmptied of [false, true]) {
  test(`audit lines are buffered while the disk is full, and stay intact${isEmptied ? ' in an emptied file' : ''}`, async () => {
    const { path, until, disk, ...options } = await setUp(`full-${isEmptied}`);
    const file = new AuditFile(options);
    const { problems } = options;
    disk.freeBytes = 9;
    for (const line of ['first', 'second', 'third']) file.add(line);
    await until(() => /^ENOSPC/.test(problems.open[0]?.cause ?? ''));
    assert.match(problems.open[0]?.remedy ?? '', /free up space/);
    assert.equal(file.bufferedLines, 2);
    if (isEmptied) fs.truncateSync(path);
    // Wait for one more failed write, so that no write that saw the file's old contents is still in flight.
    const { failures } = disk;
    await until(() => disk.failures > failures);
    disk.freeBytes = 1000;
    await until(() => file.bufferedLines === 0 && problems.open.length === 0);
    await file.close();
    assert.equal(textOf(path), `${isEmptied ? '' : 'first\n'}second\nthird\n`);
  });
}

test('a stalled audit log uses bounded memory, raises a warning, and records the gap', async () => {
  const { path, until, disk, ...options } = await setUp('stalled');
  const { problems } = options;
  let unstall = (): void => {};
  disk.ready = new Promise((resolve) => {
    unstall = resolve;
  });
  const member = {
    machine: new StoreMachine(keyspaceInMemory),
    idOfMember: () => 1n,
  } as unknown as Member;
  const flags = { name: 'n'.repeat(1000), quotaBytes: 1 };
  const audit = new AuditLog({ member, flags, log: () => {}, ...options });
  const call = { timeoutMs: 0, fail: () => {} };
  for (let at = 0; at < 10_000; at++) {
    const onEnd = audit.onCommand(commandKinds.ownCompact, Buffer.of(), call);
    onEnd?.({ outcome: 'unknown', error: 'timed out' });
  }
  await until(() => problems.open.length === 2);
  assert.deepEqual(problems.open.map(({ what }) => what).sort(), [
    'the audit log cannot be written',
    'the audit log is dropping lines',
  ]);

  unstall();
  await until(() => problems.open.length === 0);
  await audit.close();
  const lines = textOf(path).trim().split('\n');
  const { operation, count } = JSON.parse(lines.pop() ?? '');
  assert.deepEqual([operation, count + lines.length], ['LinesLost', 10_000]);
  assert.ok(textOf(path).length < maxBufferedBytes + 3000);
  assert.equal(JSON.parse(lines[0] ?? '').outcome, 'unknown');
});
