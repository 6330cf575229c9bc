/** Tests reading backups that are compressed, or piped to standard input. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { deflateRawSync, gzipSync } from 'node:zlib';
import { readBackup } from '../../../../src/store/server/backup/read-backup.ts';
import { Child } from '../../../support/process.ts';
import { program } from '../members.ts';
import { directoryWith, fixture, newDirectory } from '../takeover/states.ts';

const backup = fixture('last.db');
const hashOf = (file: Buffer): Promise<string> =>
  readBackup(join(directoryWith({ file }), 'file'), {}, ({ sha256 }) => sha256);

test('backups compressed with gzip or zip can be read', async () => {
  // A zip archive as Go writes it, with the file sizes after the data instead of in the header.
  const head = Buffer.from(`504b0304140008000800${'00'.repeat(16)}02000000`, 'hex');
  const zip = Buffer.concat([
    head,
    Buffer.from('db'),
    deflateRawSync(backup),
    Buffer.from('PK\x07\x08'),
  ]);
  for (const file of [gzipSync(backup), zip]) {
    assert.equal(await hashOf(file), backup.subarray(-32).toString('hex'));
    await assert.rejects(hashOf(file.subarray(0, 500)), /damaged or truncated/);
  }
});

test('a file in any other format is rejected with one message', async () => {
  const tar = Buffer.alloc(10_240);
  tar.write('ustar', 257);
  for (const file of [Buffer.from('28b52ffd00', 'hex'), Buffer.from('BZh9'), tar, gzipSync(tar)])
    await assert.rejects(hashOf(file), /cannot be restored: it is not a bbolt file/);
});

test('restore reads a backup from standard input', async () => {
  const child = new Child(program, ['restore', '-', '--data-dir', join(newDirectory(), 'a/b')]);
  child.process.stdin.end(gzipSync(backup));
  const { status, stderr } = await child.ended;
  assert.equal(status, 0, stderr);
});
