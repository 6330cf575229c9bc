/** A restore from a directory of backups. */

import assert from 'node:assert/strict';
import fs, { existsSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { member } from '../../../../src/store/api/maintenance.ts';
import { AccessControl } from '../../../../src/store/mvcc/access.ts';
import { runSync, stepByStep } from '../../../../src/store/mvcc/steps.ts';
import { BackupContents } from '../../../../src/store/server/backup/contents.ts';
import { ExternalSort } from '../../../../src/store/server/backup/external-sort.ts';
import { backupName } from '../../../../src/store/server/backup/names.ts';
import { sendFile } from '../../../../src/store/server/backup/send-file.ts';
import { blockingTempFile } from '../../../../src/store/server/backup/temp-file.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { restore } from '../../../../src/store/server/restore/restore.ts';
import { run } from '../../../support/process.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { putOf } from '../../mvcc/requests.ts';
import { program } from '../members.ts';

const root = mkdtempSync(join(tmpdir(), 'raftwright-backups-'));
after(() => rmSync(root, { recursive: true }));

/** A backup of a cluster whose only member has this id. */
async function backupAt(revision: number, ID: bigint): Promise<Buffer> {
  const keyspace = keyspaceInMemory();
  while (keyspace.revision < revision) runSync(keyspace.put(putOf('a', 'x'.repeat(1000))));
  const contents = new BackupContents({
    ...{
      keys: keyspace,
      leases: keyspace.leases,
      access: new AccessControl().save(),
      members: [member.create({ ID })],
    },
    ...{
      appliedIndex: 1,
      term: 1,
      createSort: () => new ExternalSort(blockingTempFile(root), 1e6),
    },
  });
  const blobs: Buffer[] = [];
  const send = (blob: Buffer): null => {
    blobs.push(Buffer.from(blob));
    return null;
  };
  await stepByStep(contents.sort(0), () => null);
  await stepByStep(sendFile(contents, send), () => null);
  return Buffer.concat(blobs);
}

const timeOf = (day: number): number => Date.UTC(2026, 0, day);

class BackupDirectory {
  readonly path = mkdtempSync(join(root, 'backups-'));
  readonly target = `${this.path}.data`;
  readonly skipped: string[] = [];
  #number = 0;

  /** Adds a backup that is named like a scheduled one, and resolves to its name. */
  async addScheduled(cluster: string, day: number, revision: number): Promise<string> {
    const name = backupName({ cluster, timeMs: timeOf(day), revision, number: ++this.#number });
    this.write(name, await backupAt(revision, BigInt(`0x${cluster[0]}`)), day);
    return name;
  }

  write(name: string, contents: Buffer | string, day = 1): void {
    writeFileSync(join(this.path, name), contents);
    utimesSync(join(this.path, name), new Date(timeOf(day)), new Date(timeOf(day)));
  }

  corrupt(name: string): void {
    writeFileSync(join(this.path, name), 'x', { flag: 'r+' });
  }

  /** Restores from this directory, and resolves to the name of the chosen backup. */
  async restore(skipHashCheck = false): Promise<string> {
    const onSkipped = (reason: string): void => void this.skipped.push(reason);
    const { choice } = await restore(
      { source: this.path, skipHashCheck, bumpRevision: null, onProgress() {}, onSkipped },
      parseMemberFlags(['--data-dir', this.target], {}),
    );
    rmSync(this.target, { recursive: true });
    return basename(choice?.used.path ?? '');
  }
}

test('restore picks the newest good backup regardless of timestamps, and reports the files that it skips', async () => {
  const directory = new BackupDirectory();
  await directory.addScheduled('a', 9, 2);
  const good = await directory.addScheduled('a', 1, 3);
  const corrupted = await directory.addScheduled('a', 2, 4);
  directory.corrupt(corrupted);
  directory.write('draft.part', await backupAt(9, 10n));
  directory.write('notes.txt', 'text');
  mkdirSync(join(directory.path, 'lost+found'));
  const members = '--initial-cluster=default=http://a:1,b=http://b:1';
  const args = ['restore', directory.path, '--data-dir', directory.target, members];
  const { status, stdout, stderr } = await run(program, args);
  assert.deepEqual([status, stderr], [0, '']);
  for (const line of [
    `Skipped: .*${corrupted} is damaged`,
    'Skipped: .*draft.part is an unfinished backup',
    'Skipped: .*notes.txt cannot be restored',
    `Used: .*${good} \\(revision 3, taken 2026-01-01`,
    'Every member must print this cluster name',
  ]) {
    assert.match(stdout, new RegExp(`^${line}`, 'm'));
  }
});

test('restoring from a directory without a valid backup fails, and leaves no files behind', async () => {
  const directory = new BackupDirectory();
  await assert.rejects(directory.restore(), /has no backups, and is not the data directory/);
  directory.corrupt(await directory.addScheduled('a', 1, 2));
  await assert.rejects(directory.restore(), /has no valid backup/);
  await assert.rejects(directory.restore(true), /--skip-hash-check would hide/);
  assert.ok(!existsSync(directory.target));
  directory.write('0000000001.wal', '');
  await assert.rejects(directory.restore(), /it has no store.json/);
});

test('restore never picks the backups of an accidentally bootstrapped empty cluster', async () => {
  const directory = new BackupDirectory();
  const real = await directory.addScheduled('a', 1, 5);
  await directory.addScheduled('b', 2, 1);
  assert.equal(await directory.restore(), real);
  assert.match(`${directory.skipped}`, /another cluster, which has never had a key/);
  const other = await directory.addScheduled('b', 3, 9);
  await assert.rejects(directory.restore(), new RegExp(`2 clusters.*${other}.*${real}`, 's'));
});

test('restore prefers backups of a restored cluster to those of the cluster it replaced, and fails if those are newer', async () => {
  const directory = new BackupDirectory();
  await directory.addScheduled('a', 1, 5);
  const successor = await directory.addScheduled('b-restored', 2, 50);
  assert.equal(await directory.restore(), successor);
  assert.match(`${directory.skipped}`, /which was replaced by a restored cluster/);
  await directory.addScheduled('a', 3, 6);
  await assert.rejects(directory.restore(), /has backups of 2 clusters/);
});

test('restore orders manual backups by revision, and assigns them to a cluster by their members', async () => {
  const directory = new BackupDirectory();
  directory.write('copied-last.snapshot', await backupAt(20, 10n), 9);
  directory.write('monday.db.gz', gzipSync(await backupAt(30, 10n)), 1);
  assert.equal(await directory.restore(), 'monday.db.gz');
  const scheduled = await directory.addScheduled('a', 2, 40);
  assert.equal(await directory.restore(), scheduled);
  directory.write('last.db', await backupAt(41, 10n), 3);
  assert.equal(await directory.restore(), 'last.db');
  directory.write('other.db', await backupAt(99, 11n), 4);
  await assert.rejects(directory.restore(), /has backups of 2 clusters/);
});

test('a restore aborts before it fills the disk, and does not try an older backup', async (t) => {
  const directory = new BackupDirectory();
  await directory.addScheduled('a', 1, 2);
  t.mock.method(fs, 'statfsSync', () => ({ frsize: 4096, blocks: 256_000, bavail: 2560 }));
  syncBuiltinESMExports();
  await assert.rejects(directory.restore(), /is too full: it needs at least 42 MB/);
  t.mock.restoreAll();
  syncBuiltinESMExports();
  assert.deepEqual([directory.skipped, existsSync(directory.target)], [[], false]);
});
