/** Scheduled backups, with real members. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { startStore } from '../../../../src/store/embedded/index.ts';
import { newestFirst, parseBackupName } from '../../../../src/store/server/backup/names.ts';
import { run } from '../../../support/process.ts';
import { changesIn, StoreClient, writeSampleData } from '../backups.ts';
import { Members, post, program } from '../members.ts';
import { put } from '../operator.ts';
import { RestorableStore } from '../restorable-store.ts';

const root = mkdtempSync(join(tmpdir(), 'raftwright-scheduled-'));
after(() => rmSync(root, { recursive: true, maxRetries: 5 }));

const backupsIn = (directory: string) =>
  (existsSync(directory) ? readdirSync(directory) : [])
    .flatMap((name) => parseBackupName(name) ?? [])
    .sort(newestFirst);

async function untilBackup(directory: string, revision: number): Promise<void> {
  while ((backupsIn(directory)[0]?.revision ?? 0) < revision) await setTimeout(20);
}

const doctor = async ({ ports }: Members, at = 0): Promise<string> =>
  JSON.stringify((await post(ports[at], 'maintenance/doctor', {})).body);

test('a scheduled backup equals the file from snapshot save, and its age is known after a restart', async () => {
  const directory = join(root, 'one');
  const members = await Members.start(1);
  const first = await StoreClient.of(members);
  await writeSampleData(first);
  first.close();
  members.setFlags(0, '--backup-dir', directory);
  await members.kill(0);
  await members.restart(0, /saved a backup/);
  await members.kill(0);
  await members.restart(0);
  const age = /^raftwright_backup_age_seconds \d/m;
  const metrics = async () => (await fetch(`http://127.0.0.1:${members.ports[0]}/metrics`)).text();
  while (!age.test(await metrics())) await setTimeout(20);
  assert.match(await metrics(), /^raftwright_backup_interval_seconds 21600$/m);
  assert.match(await doctor(members), /last valid backup, at n0, is .* old, .* is 6 hours/);
  const [backup, ...others] = backupsIn(directory);
  assert.deepEqual([backup?.revision, others], [24, []]);
  const path = join(directory, backup?.name ?? '');
  const client = await StoreClient.of(members);
  assert.deepEqual(changesIn(readFileSync(path)), changesIn(await client.backup()));
  client.close();
  if (spawnSync('etcdutl', ['version']).status !== 0) return;
  const args = ['snapshot', 'restore', path, '--data-dir', join(root, 'etcd')];
  const { status, stderr } = await run('etcdutl', args);
  assert.equal(status, 0, stderr);
});

test('scheduled backups continue after the leader fails, stop without a quorum, and can restore a cluster', async () => {
  const directory = join(root, 'three');
  const members = await Members.start(3, [`--backup-dir=${directory}`, '--backup-interval=200ms']);
  const statuses = await Promise.all(
    members.ports.map((port) => post(port, 'maintenance/status', {})),
  );
  const leader = statuses.findIndex(({ body }) =>
    JSON.stringify(body['header']).includes(`"member_id":"${body['leader']}"`),
  );
  const [last, other] = [(leader + 1) % 3, (leader + 2) % 3];
  await members.kill((leader + 3) % 3);
  const write = () => post(members.ports[last], 'kv/put', { key: btoa('a'), value: btoa('1') });
  while ((await write()).status !== 200);
  await untilBackup(directory, 2);
  await members.kill(other);
  await members.untilLogged(last, /a backup is overdue/);
  // On a slow machine, that log line may stem from the failover, so wait for the warning to be current.
  const warning = /"attention","what":"n\d: a backup is overdue"/;
  while (!warning.test(await doctor(members, last))) await setTimeout(20);
  await members.kill(last);
  const restored = await Members.startFromBackup(2, directory);
  const client = await StoreClient.of(restored);
  assert.equal((await client.all()).kvs[0]?.value, '1');
  client.close();
});

test('a partitioned member takes no scheduled backup, even if it had caught up before', async () => {
  const directory = join(root, 'cut-off');
  const members = await Members.start(2);
  await members.kill(0);
  members.setFlags(0, `--backup-dir=${directory}`, '--backup-interval=200ms');
  await members.restart(0, /saved a backup/);
  await members.kill(1);
  const newest = (): number => backupsIn(directory)[0]?.timeMs ?? 0;
  // A backup may still be in progress.
  const seen = new Set([newest()]);
  while (!/a backup is overdue.*this member cannot reach a quorum/.test(await doctor(members))) {
    assert.ok(seen.add(newest()).size <= 2, 'no new backup may start without a quorum');
    await setTimeout(20);
  }
});

test('a rejoining member takes no scheduled backup until it has caught up', async () => {
  const directory = join(root, 'rejoined');
  const members = await Members.start(3, ['--rejoin']);
  await put(members.ports[0], 'a');
  await members.kill(2);
  rmSync(members.dataOf(2), { recursive: true });
  members.setFlags(2, '--backup-dir', directory);
  await members.restart(2, /saved a backup/);
  assert.deepEqual(
    backupsIn(directory).map(({ revision }) => revision),
    [2],
  );
});

test('members restored from different backups report the mismatch, and work once restored from the same file', async () => {
  const store = await RestorableStore.start(2);
  const { members } = store;
  const older = await store.backup();
  await store.put('a', '1');
  const newer = await store.backup();
  await store.replace(newer);
  const restoreSecond = async (file: string): Promise<void> => {
    await members.kill(1);
    rmSync(members.dataOf(1), { recursive: true });
    const cluster = `--initial-cluster=n0=${members.peerUrlOf(0)},n1=${members.peerUrlOf(1)}`;
    await run(program, ['restore', file, '--name=n1', '--data-dir', members.dataOf(1), cluster]);
  };
  await restoreSecond(older);
  await Promise.all([0, 1].map((at) => members.restart(at, /all members from the same file/)));
  await restoreSecond(newer);
  await members.restart(1);
});

test('startStore takes scheduled backups, and starts from a directory restored from them', async () => {
  const [directory, data] = [join(root, 'embedded'), join(root, 'embedded.data')];
  const store = await startStore({ backups: { directory, intervalMs: 100, keep: 1 } });
  await store.client.put('a', '1');
  await untilBackup(directory, 2).finally(() => store.stop());
  const { status, stderr } = await run(program, ['restore', directory, '--data-dir', data]);
  assert.equal(status, 0, stderr);
  const restored = await startStore({ directory: data });
  assert.equal(await restored.client.get('a').finally(() => restored.stop()), '1');
});

test('startStore rejects an invalid backups option by name', async () => {
  const directory = join(root, 'never');
  for (const [backups, message] of [
    [directory, /backups must be an object/],
    [{ keep: 2 }, /backups.directory must be a path, got undefined/],
    [{ directory, interval: 5 }, /did you mean intervalMs/],
    [{ directory, intervalMs: '1h' }, /intervalMs must be a number/],
    [{ directory, intervalMs: Number.NaN }, /backups.intervalMs must be at least 100/],
    [{ directory, keep: 0 }, /backups.keep must be a positive integer, got 0/],
  ] as const) {
    await assert.rejects(startStore({ backups: backups as never }), { name: 'TypeError', message });
  }
  await assert.rejects(startStore({ directory, backups: { directory } }), {
    message: /backups.directory needs a directory of its own/,
  });
});
