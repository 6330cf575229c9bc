/** On a disk of limited size, `statfs` and each way of writing agree on the free space. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';
import { limitVariable } from './disk-limit.ts';

/**
 * For each write API, tries to write one byte more than the free space and then exactly the free space, and reports the
 * results and the space left.
 */
const program = `
  import { closeSync, openSync, rmSync, write, writeFileSync, writeSync } from 'node:fs';
  import { open, statfs, writeFile } from 'node:fs/promises';
  import { promisify } from 'node:util';
  const free = async () => (await statfs('.')).bavail * 4096;
  const withFile = (use) => async (data) => {
    const file = await open('file', 'w');
    try { await use(file, data); } finally { await file.close(); }
  };
  for (const way of [
    async (data) => writeFileSync('file', data.toString()),
    (data) => writeFile('file', data),
    withFile((file, data) => file.write(data, 0, data.length, 0)),
    withFile((file, data) => file.appendFile(data)),
    withFile(({ fd }, data) => writeSync(fd, data)),
    withFile(({ fd }, data) => promisify(write)(fd, data, 0, data.length, 0)),
  ]) {
    const attempt = (bytes) => way(Buffer.alloc(bytes)).then(() => 'ok', (error) => error.code);
    const bytes = await free();
    console.log(bytes, await attempt(bytes + 1), await attempt(bytes), await free());
    const reader = openSync('file');
    rmSync('file');
    console.log('deleted, and open:', await free());
    closeSync(reader);
  }
`;

test('a size-limited test disk accepts exactly as many bytes as statfs reports as free', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-limited-disk-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const limit = { directory, sizeBytes: 65_536, takenBytes: 4096 };
  const disk = repositoryFile('test/rigs/store-test/preload.ts');
  const { stdout, stderr } = spawnSync(
    process.execPath,
    ['--import', disk, '--input-type=module', '--eval', program],
    { cwd: directory, encoding: 'utf8', env: { [limitVariable]: JSON.stringify(limit) } },
  );
  assert.equal(stdout, '61440 ENOSPC ok 0\ndeleted, and open: 0\n'.repeat(6), stderr);
});
