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
import { minute, ScheduleFixture } from './schedule-fixture.ts';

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

test('scheduled backups run at startup and at each interval, only their owner can read them, and old ones are deleted', async (t) => {
  const fixture = new ScheduleFixture(t);
  const { schedule, problems } = fixture.start();
  await fixture.advance(45 * minute);
  assert.deepEqual(fixture.numbers, [5, 4, 3]);
  assert.equal(fixture.names().length, 3);
  assert.equal(Math.round((schedule.ageMs ?? 0) / minute), 5);
  assert.equal(statSync(fixture.directory).mode & 0o777, 0o700);
  assert.equal(statSync(join(fixture.directory, fixture.names()[0] ?? '')).mode & 0o777, 0o600);
  assert.deepEqual([...problems], []);
});

test("a restart neither repeats nor delays a scheduled backup, and the last backup's age is known immediately", async (t) => {
  const fixture = new ScheduleFixture(t);
  for (let start = 0; start < 8; start++) {
    const { schedule } = fixture.start();
    await fixture.advance(0);
    assert.equal(Math.round((schedule.ageMs ?? -minute) / minute), (3 * start) % 10);
    await fixture.advance(3 * minute);
    await schedule.stop();
  }
  assert.deepEqual(fixture.numbers, [3, 2, 1]);
});

for (const [clocks, aheadMs] of [
  ['agree', 0],
  ['differ by years', year],
] as const) {
  test(`members that share a backup directory do not duplicate backups when their clocks ${clocks}`, async (t) => {
    const fixture = new ScheduleFixture(t);
    const members = ['a', 'b', 'c'].map((node, at) =>
      fixture.start({ node, aheadMs: (at - 1) * aheadMs, takesMs: 20_000 }),
    );
    await fixture.advance(35 * minute);
    assert.equal(fixture.authors.length, 4);
    assert.deepEqual(fixture.numbers, [4, 3, 2]);
    for (const { problems } of members) assert.deepEqual([...problems], []);
  });
}

test('members with separate backup directories each take backups', async (t) => {
  const fixture = new ScheduleFixture(t);
  const directories = ['a', 'b'].map((node) => join(fixture.root, node));
  for (const directory of directories) fixture.start({ node: directory, directory });
  await fixture.advance(15 * minute);
  for (const directory of directories) assert.equal(fixture.backups(directory).length, 2);
});

test('a clock jump does not affect the backup schedule', async (t) => {
  const fixture = new ScheduleFixture(t);
  const { member } = fixture.start();
  for (const aheadMs of [0, year, -year, 0, 0]) {
    member.aheadMs = aheadMs;
    await fixture.advance(7 * minute);
  }
  assert.deepEqual(fixture.numbers, [4, 3, 2]);
});

test('a backup dated in the future neither stops the schedule nor is kept for ever', async (t) => {
  const fixture = new ScheduleFixture(t);
  const early = fixture.start({ aheadMs: year });
  await fixture.advance(minute);
  await early.schedule.stop();
  fixture.start();
  await fixture.advance(25 * minute);
  assert.deepEqual(fixture.numbers, [4, 3, 2]);
});

test("the backup schedule never deletes another cluster's backups, so a new empty cluster cannot displace them", async (t) => {
  const fixture = new ScheduleFixture(t);
  const old = fixture.start();
  await fixture.advance(25 * minute);
  await old.schedule.stop();
  for (const name of ['backup.db', `${fixture.names()[0]}.gz`, newDraftName('c1', authorTag('a'))])
    writeFileSync(join(fixture.directory, name), '');
  const before = fixture.names();
  fixture.start({ cluster: 'c2', revision: 1, keep: 1 });
  await fixture.advance(25 * minute);
  assert.deepEqual(
    fixture.names().filter((name) => !name.includes('-c2-')),
    before,
  );
  assert.equal(fixture.names().length, before.length + 1);
});

test('a store that was rolled back keeps the backups of later revisions', async (t) => {
  const fixture = new ScheduleFixture(t);
  const { member } = fixture.start({ keep: 1, revision: 100 });
  await fixture.advance(minute);
  member.revision = 50;
  await fixture.advance(24 * minute);
  assert.deepEqual(fixture.numbers, [3, 1]);
  member.revision = 101;
  await fixture.advance(10 * minute);
  assert.deepEqual(fixture.numbers, [4]);
});

test('a corrupt backup is reported and replaced, and does not count towards retention', async (t) => {
  const fixture = new ScheduleFixture(t);
  const { problems } = fixture.start({ keep: 2 });
  await fixture.advance(11 * minute);
  const damaged = join(fixture.directory, fixture.backups()[0]?.name ?? '');
  writeFileSync(damaged, 'x', { flag: 'r+' });
  await fixture.advance(minute);
  assert.ok(`${problems.get('backup-damaged')?.cause}`.includes(damaged));
  assert.deepEqual(fixture.numbers, [3, 2, 1]);
  rmSync(damaged);
  await fixture.advance(minute);
  assert.deepEqual([...problems], []);
});

test('a new backup is taken if the last one cannot be read, and the read error is not reported as corruption', async (t) => {
  const fixture = new ScheduleFixture(t);
  const first = fixture.start();
  await fixture.advance(minute);
  await first.schedule.stop();
  const [unreadable] = fixture.names();
  t.mock.method(BackupDirectory.prototype, 'isIntact', async (name: string) => {
    if (name === unreadable)
      throw Object.assign(new Error('EIO'), { code: 'EIO', syscall: 'read' });
    return true;
  });
  const { problems } = fixture.start();
  await fixture.advance(minute);
  assert.deepEqual([fixture.numbers, [...problems]], [[2, 1], []]);
});

test('a member takes a backup at startup if all existing backups are corrupt', async (t) => {
  const fixture = new ScheduleFixture(t);
  const first = fixture.start();
  await fixture.advance(minute);
  await first.schedule.stop();
  truncateSync(join(fixture.directory, fixture.names()[0] ?? ''), 0);
  fixture.start();
  await fixture.advance(0);
  assert.deepEqual(fixture.numbers, [2, 1]);
});

test('a backup that fails verification is discarded, and no older backup is deleted', async (t) => {
  const fixture = new ScheduleFixture(t);
  const { member, problems, schedule } = fixture.start({ keep: 1 });
  await fixture.advance(minute);
  const before = fixture.names();
  member.writesWrong = true;
  await fixture.advance(10 * minute);
  assert.deepEqual(fixture.names(), before);
  assert.match(
    `${problems.get('backup-failed')?.cause}`,
    /failed verification when it was read back/,
  );
  assert.ok(schedule.failures > 1);
  member.writesWrong = false;
  await fixture.advance(minute);
  assert.deepEqual([fixture.numbers, [...problems]], [[2], []]);
});

for (const [cause, change] of [
  ['this member is damaged', { blockedReason: 'this member is damaged' }],
  ['this member cannot reach a quorum', { hasMajority: false }],
] as const) {
  test(`no backup is taken, and one becomes overdue, while ${cause}`, async (t) => {
    const fixture = new ScheduleFixture(t);
    const { member, problems } = fixture.start();
    await fixture.advance(minute);
    Object.assign(member, change);
    await fixture.advance(18 * minute);
    assert.deepEqual([...problems], []);
    await fixture.advance(2 * minute);
    assert.match(`${problems.get('backup-overdue')?.cause}`, new RegExp(`2\\d minutes.*${cause}`));
    Object.assign(member, { blockedReason: null, hasMajority: true });
    await fixture.advance(minute);
    assert.deepEqual([fixture.numbers, [...problems]], [[2, 1], []]);
  });
}

test('a backup in progress is discarded if its member detects corruption or stops', async (t) => {
  const fixture = new ScheduleFixture(t);
  const { member, schedule } = fixture.start({ takesMs: 500 });
  await fixture.advance(100);
  member.blockedReason = 'this member is damaged';
  await fixture.advance(1000);
  assert.deepEqual(fixture.names(), []);
  member.blockedReason = null;
  while (fixture.names().length === 0) await fixture.advance(100);
  await Promise.all([schedule.stop(), fixture.advance(1000)]);
  assert.deepEqual([fixture.names(), schedule.failures], [[], 0]);
});

for (const [whose, author, isConnected, withinMs] of [
  ['this member before its crash', 'a', true, 0],
  ['a member that is disconnected', 'b', false, 5000],
  ['a member that has stopped writing it', 'b', true, 3 * minute],
] as const) {
  test(`the schedule deletes an unfinished backup left by ${whose}`, async (t) => {
    const fixture = new ScheduleFixture(t);
    mkdirSync(fixture.directory, { recursive: true });
    writeFileSync(join(fixture.directory, newDraftName('c1', authorTag(author))), 'half');
    fixture.start({ isConnected });
    await fixture.advance(withinMs);
    assert.deepEqual([fixture.numbers, fixture.names().length], [[1], 1]);
  });
}

test("a slow member's unfinished backup is not deleted, even if its peers cannot reach it", async (t) => {
  const fixture = new ScheduleFixture(t);
  fixture.start({ takesMs: minute });
  await fixture.advance(0);
  fixture.start({ node: 'b', isConnected: false });
  await fixture.advance(2 * minute);
  assert.deepEqual([fixture.authors, fixture.numbers], [['a'], [1]]);
});

test('lowering --backup-keep lets scheduled backups resume on a full disk', async (t) => {
  const fixture = new ScheduleFixture(t);
  const availableSpace = async (): Promise<number> => 10_000 * (3 - fixture.numbers.length);
  const full = fixture.start({ availableSpace });
  await fixture.advance(31 * minute);
  assert.deepEqual(fixture.numbers, [3, 2, 1]);
  assert.match(`${full.problems.get('backup-failed')?.remedy}`, /lower --backup-keep/);
  await full.schedule.stop();
  const { problems } = fixture.start({ availableSpace, keep: 2 });
  await fixture.advance(minute);
  assert.deepEqual([fixture.numbers, [...problems]], [[4, 3], []]);
});

test('a backup path that is not a directory is reported until it is fixed', async (t) => {
  const fixture = new ScheduleFixture(t);
  writeFileSync(join(fixture.root, 'some'), '');
  const { problems } = fixture.start();
  await fixture.advance(minute);
  assert.match(`${problems.get('backup-failed')?.remedy}`, /correct the path/);
  rmSync(join(fixture.root, 'some'));
  await fixture.advance(minute);
  assert.deepEqual([fixture.numbers, [...problems]], [[1], []]);
});

test('a backup is aborted if its directory hangs, and no further I/O is issued until the directory responds', async (t) => {
  const fixture = new ScheduleFixture(t);
  const resolvers: ((bytes: number) => void)[] = [];
  const { member, problems } = fixture.start({
    availableSpace: () =>
      new Promise((resolve) => {
        resolvers.push(resolve);
        fixture.isHanging = true;
      }),
  });
  await fixture.advance(8 * minute);
  assert.match(`${problems.get('backup-failed')?.cause}`, /has not responded for more than 30/);
  assert.equal(resolvers.length, 1);
  member.availableSpace = async () => 1e9;
  fixture.isHanging = false;
  resolvers[0]?.(1e9);
  await fixture.advance(minute);
  assert.deepEqual([fixture.numbers, fixture.names().length, [...problems]], [[1], 1, []]);
});
