/** Tests when the backup schedule takes a backup, and which old backups it deletes. */

import assert from 'node:assert/strict';
import { mkdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  authorTag,
  backupName,
  newDraftName,
  parseBackupName,
} from '../../../../src/store/server/backup/names.ts';
import { BackupDirectory } from '../../../../src/store/server/backup-schedule/backup-directory.ts';
import { minute, Schedules } from './scheduled.ts';

const year = 365 * 24 * 60 * minute;

test('the format of backup file names is stable', () => {
  const name = 'backup-20260301T120000.250Z-8e9e05c52164694d-restored-r5120-n731.db';
  const timeMs = Date.UTC(2026, 2, 1, 12, 0, 0, 250);
  const parts = { timeMs, cluster: '8e9e05c52164694d-restored', revision: 5120, number: 731 };
  assert.deepEqual(parseBackupName(name), { name, ...parts });
  assert.equal(backupName(parts), name);
  for (const other of [`${name}.gz`, `old-${name}`, name.replace('0301', '1399')])
    assert.equal(parseBackupName(other), null);
});

test('scheduled backups are taken at startup and at each interval, are private to their owner, and the newest are kept', async (t) => {
  const all = new Schedules(t);
  const { schedule, problems } = all.start();
  await all.pass(45 * minute);
  assert.deepEqual(all.numbers, [5, 4, 3]);
  assert.equal(all.names().length, 3);
  assert.equal(Math.round((schedule.ageMs ?? 0) / minute), 5);
  assert.equal(statSync(all.directory).mode & 0o777, 0o700);
  assert.equal(statSync(join(all.directory, all.names()[0] ?? '')).mode & 0o777, 0o600);
  assert.deepEqual([...problems], []);
});

test("a restart neither repeats nor delays a scheduled backup, and the last backup's age is known immediately", async (t) => {
  const all = new Schedules(t);
  for (let start = 0; start < 8; start++) {
    const { schedule } = all.start();
    await all.pass(0);
    assert.equal(Math.round((schedule.ageMs ?? -minute) / minute), (3 * start) % 10);
    await all.pass(3 * minute);
    await schedule.stop();
  }
  assert.deepEqual(all.numbers, [3, 2, 1]);
});

for (const [clocks, aheadMs] of [
  ['agree', 0],
  ['differ by years', year],
] as const) {
  test(`members that share a backup directory do not duplicate backups when their clocks ${clocks}`, async (t) => {
    const all = new Schedules(t);
    const members = ['a', 'b', 'c'].map((node, at) =>
      all.start({ node, aheadMs: (at - 1) * aheadMs, takesMs: 20_000 }),
    );
    await all.pass(35 * minute);
    assert.equal(all.authors.length, 4);
    assert.deepEqual(all.numbers, [4, 3, 2]);
    for (const { problems } of members) assert.deepEqual([...problems], []);
  });
}

test('members with separate backup directories each take backups', async (t) => {
  const all = new Schedules(t);
  const directories = ['a', 'b'].map((node) => join(all.root, node));
  for (const directory of directories) all.start({ node: directory, directory });
  await all.pass(15 * minute);
  for (const directory of directories) assert.equal(all.backups(directory).length, 2);
});

test('a clock jump does not affect the backup schedule', async (t) => {
  const all = new Schedules(t);
  const { traits } = all.start();
  for (const aheadMs of [0, year, -year, 0, 0]) {
    traits.aheadMs = aheadMs;
    await all.pass(7 * minute);
  }
  assert.deepEqual(all.numbers, [4, 3, 2]);
});

test('a backup dated in the future neither stops the schedule nor is kept for ever', async (t) => {
  const all = new Schedules(t);
  const early = all.start({ aheadMs: year });
  await all.pass(minute);
  await early.schedule.stop();
  all.start();
  await all.pass(25 * minute);
  assert.deepEqual(all.numbers, [4, 3, 2]);
});

test("the backup schedule never deletes another cluster's backups, so a new empty cluster cannot displace them", async (t) => {
  const all = new Schedules(t);
  const old = all.start();
  await all.pass(25 * minute);
  await old.schedule.stop();
  for (const name of ['backup.db', `${all.names()[0]}.gz`, newDraftName('c1', authorTag('a'))])
    writeFileSync(join(all.directory, name), '');
  const before = all.names();
  all.start({ cluster: 'c2', revision: 1, keep: 1 });
  await all.pass(25 * minute);
  assert.deepEqual(
    all.names().filter((name) => !name.includes('-c2-')),
    before,
  );
  assert.equal(all.names().length, before.length + 1);
});

test('a store that was rolled back keeps the backups of later revisions', async (t) => {
  const all = new Schedules(t);
  const { traits } = all.start({ keep: 1, revision: 100 });
  await all.pass(minute);
  traits.revision = 50;
  await all.pass(24 * minute);
  assert.deepEqual(all.numbers, [3, 1]);
  traits.revision = 101;
  await all.pass(10 * minute);
  assert.deepEqual(all.numbers, [4]);
});

test('a corrupt backup is reported and replaced, and does not count towards retention', async (t) => {
  const all = new Schedules(t);
  const { problems } = all.start({ keep: 2 });
  await all.pass(11 * minute);
  const damaged = join(all.directory, all.backups()[0]?.name ?? '');
  writeFileSync(damaged, 'x', { flag: 'r+' });
  await all.pass(minute);
  assert.ok(`${problems.get('backup-damaged')?.cause}`.includes(damaged));
  assert.deepEqual(all.numbers, [3, 2, 1]);
  rmSync(damaged);
  await all.pass(minute);
  assert.deepEqual([...problems], []);
});

test('a backup with a read error is replaced, but not reported as corrupt', async (t) => {
  const all = new Schedules(t);
  const first = all.start();
  await all.pass(minute);
  await first.schedule.stop();
  const [unread] = all.names();
  t.mock.method(BackupDirectory.prototype, 'isIntact', async (name: string) => {
    if (name === unread) throw Object.assign(new Error('EIO'), { code: 'EIO', syscall: 'read' });
    return true;
  });
  const { problems } = all.start();
  await all.pass(minute);
  assert.deepEqual([all.numbers, [...problems]], [[2, 1], []]);
});

test('a member takes a backup at startup if all existing backups are corrupt', async (t) => {
  const all = new Schedules(t);
  const first = all.start();
  await all.pass(minute);
  await first.schedule.stop();
  truncateSync(join(all.directory, all.names()[0] ?? ''), 0);
  all.start();
  await all.pass(0);
  assert.deepEqual(all.numbers, [2, 1]);
});

test('a backup that fails verification is discarded, and no older backup is deleted', async (t) => {
  const all = new Schedules(t);
  const { traits, problems, schedule } = all.start({ keep: 1 });
  await all.pass(minute);
  const before = all.names();
  traits.writesWrong = true;
  await all.pass(10 * minute);
  assert.deepEqual(all.names(), before);
  assert.match(
    `${problems.get('backup-failed')?.cause}`,
    /failed verification when it was read back/,
  );
  assert.ok(schedule.failures > 1);
  traits.writesWrong = false;
  await all.pass(minute);
  assert.deepEqual([all.numbers, [...problems]], [[2], []]);
});

for (const [cause, change] of [
  ['this member is damaged', { blockedReason: 'this member is damaged' }],
  ['this member cannot reach a quorum', { hasMajority: false }],
] as const) {
  test(`no backup is taken, and one becomes overdue, while ${cause}`, async (t) => {
    const all = new Schedules(t);
    const { traits, problems } = all.start();
    await all.pass(minute);
    Object.assign(traits, change);
    await all.pass(18 * minute);
    assert.deepEqual([...problems], []);
    await all.pass(2 * minute);
    assert.match(`${problems.get('backup-overdue')?.cause}`, new RegExp(`2\\d minutes.*${cause}`));
    Object.assign(traits, { blockedReason: null, hasMajority: true });
    await all.pass(minute);
    assert.deepEqual([all.numbers, [...problems]], [[2, 1], []]);
  });
}

test('a backup in progress is discarded if its member detects corruption or stops', async (t) => {
  const all = new Schedules(t);
  const { traits, schedule } = all.start({ takesMs: 500 });
  await all.pass(100);
  traits.obstacle = 'this member is damaged';
  await all.pass(1000);
  assert.deepEqual(all.names(), []);
  traits.obstacle = null;
  while (all.names().length === 0) await all.pass(100);
  await Promise.all([schedule.stop(), all.pass(1000)]);
  assert.deepEqual([all.names(), schedule.failures], [[], 0]);
});

for (const [whose, author, isConnected, withinMs] of [
  ['this member before its crash', 'a', true, 0],
  ['a member that is disconnected', 'b', false, 5000],
  ['a member that has stopped writing it', 'b', true, 3 * minute],
] as const) {
  test(`the schedule deletes an unfinished backup left by ${whose}`, async (t) => {
    const all = new Schedules(t);
    mkdirSync(all.directory, { recursive: true });
    writeFileSync(join(all.directory, newDraftName('c1', authorTag(author))), 'half');
    all.start({ isConnected });
    await all.pass(withinMs);
    assert.deepEqual([all.numbers, all.names().length], [[1], 1]);
  });
}

test("a slow member's unfinished backup is not deleted, even if its peers cannot reach it", async (t) => {
  const all = new Schedules(t);
  all.start({ takesMs: minute });
  await all.pass(0);
  all.start({ node: 'b', isConnected: false });
  await all.pass(2 * minute);
  assert.deepEqual([all.authors, all.numbers], [['a'], [1]]);
});

test('lowering --backup-keep lets scheduled backups resume on a full disk', async (t) => {
  const all = new Schedules(t);
  const availableSpace = async (): Promise<number> => 10_000 * (3 - all.numbers.length);
  const full = all.start({ availableSpace });
  await all.pass(31 * minute);
  assert.deepEqual(all.numbers, [3, 2, 1]);
  assert.match(`${full.problems.get('backup-failed')?.remedy}`, /lower --backup-keep/);
  await full.schedule.stop();
  const { problems } = all.start({ availableSpace, keep: 2 });
  await all.pass(minute);
  assert.deepEqual([all.numbers, [...problems]], [[4, 3], []]);
});

test('a backup path that is not a directory is reported until it is fixed', async (t) => {
  const all = new Schedules(t);
  writeFileSync(join(all.root, 'some'), '');
  const { problems } = all.start();
  await all.pass(minute);
  assert.match(`${problems.get('backup-failed')?.remedy}`, /correct the path/);
  rmSync(join(all.root, 'some'));
  await all.pass(minute);
  assert.deepEqual([all.numbers, [...problems]], [[1], []]);
});

test('a hanging backup directory aborts the backup, and gets no further I/O until it responds', async (t) => {
  const all = new Schedules(t);
  const answers: ((bytes: number) => void)[] = [];
  const { traits, problems } = all.start({
    availableSpace: () =>
      new Promise((resolve) => {
        answers.push(resolve);
        all.isHanging = true;
      }),
  });
  await all.pass(8 * minute);
  assert.match(`${problems.get('backup-failed')?.cause}`, /has not responded for more than 30/);
  assert.equal(answers.length, 1);
  traits.availableSpace = async () => 1e9;
  all.isHanging = false;
  answers[0]?.(1e9);
  await all.pass(minute);
  assert.deepEqual([all.numbers, all.names().length, [...problems]], [[1], 1, []]);
});
