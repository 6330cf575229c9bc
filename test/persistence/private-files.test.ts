/** Other users of the machine cannot read a node's files, whatever the umask is. */

import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Disk, FileStore, nodeDisk } from '../../src/persistence/index.ts';
import { textFormat } from './text-commands.ts';

process.umask(0);

function tempDirectory(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'raftwright-modes-'));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

const modeOf = (...path: readonly string[]): number => statSync(join(...path)).mode & 0o777;

async function openAndClose(disk: Disk): Promise<void> {
  const store = new FileStore({ disk, node: 'a', format: textFormat, segmentBytes: 4096 });
  await store.load();
  await store.close();
}

test('nodeDisk creates a private directory and private files', async (t) => {
  const path = join(tempDirectory(t), 'parent', 'data');
  await openAndClose(nodeDisk(path));
  assert.equal(modeOf(path), 0o700);
  for (const name of readdirSync(path)) assert.equal(modeOf(path, name), 0o600, name);
});

test('opening a store makes its world-readable files private, and leaves other files alone', async (t) => {
  const path = tempDirectory(t);
  await openAndClose(nodeDisk(path));
  const names = readdirSync(path);
  for (const name of names) chmodSync(join(path, name), 0o644);
  writeFileSync(join(path, 'notes.txt'), '', { mode: 0o644 });
  chmodSync(path, 0o755);
  await openAndClose(nodeDisk(path));
  for (const name of names) assert.equal(modeOf(path, name), 0o600, name);
  assert.deepEqual([modeOf(path), modeOf(path, 'notes.txt')], [0o755, 0o644]);
});

test('opening a store keeps access that was granted only to a group', async (t) => {
  const path = tempDirectory(t);
  await openAndClose(nodeDisk(path));
  chmodSync(join(path, 'store.json'), 0o640);
  await openAndClose(nodeDisk(path));
  assert.equal(modeOf(path, 'store.json'), 0o640);
});
