/** `--wal-dir` and `--force-new-cluster`. */

import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readDirectory } from '../../../../src/store/server/backup/read-directory.ts';
import { discardStore } from '../../../../src/store/server/cluster/discard.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { logStoreDisk } from '../../../../src/store/server/directory/log-directory.ts';
import { prepareDirectory } from '../../../../src/store/server/start/prepare-directory.ts';
import { repositoryFile, run } from '../../../support/process.ts';
import { StoreClient, writeSampleData } from '../backups.ts';
import { Members, post, program } from '../members.ts';
import {
  directoryWith,
  etcdDirectory,
  newDirectory,
  runRestore,
  stateOf,
} from '../takeover/states.ts';

const segment = '0000000001.wal';

const prepare = (data: string, ...flags: readonly string[]): Promise<void> =>
  prepareDirectory(parseMemberFlags(['--data-dir', data, ...flags], {}), () => {});

function copyOf(directory: string): string {
  const copy = newDirectory();
  cpSync(directory, copy, { recursive: true });
  return copy;
}

function moveLog(from: string, to: string): void {
  for (const name of readdirSync(from).filter((it) => it.endsWith('.wal'))) {
    renameSync(join(from, name), join(to, name));
  }
}

const copyOfFixture = (): string => copyOf(repositoryFile('test/store/server/restored-member'));
const expected = await stateOf(copyOfFixture());
const bootstrapOf = (data: string): { readonly cluster: string; readonly first: string[] } =>
  JSON.parse(readFileSync(join(data, 'members.json'), 'utf8'));

test('the WAL is moved into --wal-dir, and a member refuses to start if that flag no longer points to its WAL', async () => {
  const [data, wal, other] = [copyOfFixture(), join(newDirectory(), 'wal'), newDirectory()];
  await prepare(data, '--wal-dir=');
  await prepare(data, '--wal-dir', `${data}/`);
  assert.ok(!existsSync(join(data, 'log-directory')));
  await prepare(data, '--wal-dir', wal);
  assert.deepEqual(
    [data, wal].map((it) => existsSync(join(it, segment))),
    [false, true],
  );
  assert.deepEqual(await stateOf(data), expected);
  await runRestore(data, '--data-dir', newDirectory());

  await assert.rejects(prepare(data), /the log of .* is in .*mkdir -p .* && mv /);
  await assert.rejects(prepare(data, '--wal-dir', other), /the log of .* is in/);
  await assert.rejects(prepare(newDirectory(), '--wal-dir', wal), /does not belong to/);
  moveLog(wal, other);
  await assert.rejects(stateOf(data), /segments of the log are missing. If you have moved them/);
  await assert.rejects(prepare(data), /is not in/);
  await prepare(data, '--wal-dir', other);
  assert.deepEqual(await stateOf(data), expected);
  moveLog(other, data);
  await prepare(data);
  assert.deepEqual(await stateOf(data), expected);
});

test('moving the log to --wal-dir resumes after a crash, but never overwrites another log', async () => {
  for (const isDeleted of [false, true]) {
    const data = copyOfFixture();
    const wal = directoryWith({ [segment]: readFileSync(join(data, segment)) });
    if (isDeleted) rmSync(join(data, segment));
    await prepare(data, '--wal-dir', wal);
    assert.deepEqual(await stateOf(data), expected);
  }
  const data = copyOfFixture();
  const older = directoryWith({ [segment]: readFileSync(join(data, segment)).subarray(0, 400) });
  await assert.rejects(prepare(data, '--wal-dir', older), /both .* contain a log/);
  await assert.rejects(
    prepare(data, '--wal-dir', directoryWith({ [segment]: 'x' })),
    /does not belong/,
  );
});

test("a copy of a data directory cannot use the original's --wal-dir, even if the original has been moved", async () => {
  const [first, data, wal] = [copyOfFixture(), newDirectory(), newDirectory()];
  await prepare(first, '--wal-dir', wal);
  renameSync(first, data);
  await prepare(data, '--wal-dir', wal);
  const copy = copyOf(data);
  await assert.rejects(prepare(copy, '--wal-dir', wal, '--force-new-cluster'), /, but to /);
  await assert.rejects(prepare(copy), (error) => !`${error}`.includes(wal));
  await prepare(copy, '--wal-dir', copyOf(wal), '--force-new-cluster');
  assert.deepEqual(await stateOf(data), expected);
});

test('--force-new-cluster preserves the pending revision bump of a restore', async () => {
  const [bumped, kept] = [newDirectory(), etcdDirectory()];
  await runRestore(copyOfFixture(), '--data-dir', bumped);
  await runRestore(kept, '--data-dir', kept);
  for (const data of [bumped, kept]) {
    await prepare(data, '--force-new-cluster');
    const { files, isRaisePending } = await readDirectory(
      logStoreDisk(data),
      newDirectory(),
      () => {},
    );
    await files.close();
    assert.equal(isRaisePending, data === bumped);
  }
});

test('the log-directory file stores a relative path if the WAL directory is inside the data directory', async () => {
  const data = copyOfFixture();
  mkdirSync(join(data, 'wal'));
  moveLog(data, join(data, 'wal'));
  writeFileSync(join(data, 'log-directory'), 'wal\n');
  assert.deepEqual(await stateOf(data), expected);
  const moved = copyOfFixture();
  await prepare(moved, '--wal-dir', join(moved, 'wal'));
  assert.equal(readFileSync(join(moved, 'log-directory'), 'utf8'), 'wal\n');
});

test('a member that resets its data directory also deletes its log in --wal-dir', async () => {
  const [data, wal] = [copyOfFixture(), newDirectory()];
  await prepare(data, '--wal-dir', wal);
  discardStore(data);
  assert.deepEqual(readdirSync(wal), ['data-directory']);
  await prepare(data, '--wal-dir', wal);
  assert.deepEqual(readdirSync(data).sort(), ['log-directory', 'store.json.tmp']);
});

test('--force-new-cluster keeps all data, and is ignored on later starts until the member has started once without it', async () => {
  const [data, wal] = [copyOfFixture(), ['--wal-dir', newDirectory()]];
  const clusterAfter = async (flag: string): Promise<string> => {
    await prepare(data, flag, '--name=a', '--initial-cluster=a=http://a:1,b=http://b:1', ...wal);
    return bootstrapOf(data).cluster;
  };
  const first = bootstrapOf(data).cluster;
  assert.equal(await clusterAfter('--force-new-cluster=false'), first);
  const second = await clusterAfter('--force-new-cluster');
  assert.notEqual(second, first);
  assert.deepEqual(bootstrapOf(data).first, ['a']);
  assert.deepEqual((await stateOf(data)).keys, expected.keys);
  assert.equal(await clusterAfter('--force-new-cluster'), second);
  assert.equal(await clusterAfter('--force-new-cluster=false'), second);
  assert.notEqual(await clusterAfter('--force-new-cluster'), second);
});

test('a crash during --force-new-cluster leaves either the old cluster or the new one', async () => {
  const forced = copyOfFixture();
  await prepare(forced, '--force-new-cluster');
  const names = readdirSync(forced).sort();
  const crashed = (data: string, stage: string): string => {
    cpSync(forced, join(data, stage), { recursive: true });
    return data;
  };
  const early = crashed(copyOfFixture(), 'new-cluster.tmp');
  await prepare(early);
  assert.deepEqual(readdirSync(early), readdirSync(copyOfFixture()));

  const halfDeleted = crashed(copyOfFixture(), 'new-cluster-complete.snapshot');
  rmSync(join(halfDeleted, 'store.json'));
  const halfMoved = crashed(newDirectory(), 'new-cluster-moving.snapshot');
  renameSync(join(halfMoved, 'new-cluster-moving.snapshot', segment), join(halfMoved, segment));
  for (const data of [
    crashed(copyOfFixture(), 'new-cluster-complete.snapshot'),
    halfDeleted,
    halfMoved,
  ]) {
    await prepare(data, '--force-new-cluster');
    assert.deepEqual(readdirSync(data).sort(), names);
    assert.deepEqual(bootstrapOf(data), bootstrapOf(forced));
    assert.deepEqual((await stateOf(data)).keys, expected.keys);
  }
});

test('with --force-new-cluster, one survivor of three continues alone, rejects a former member, and can add members', async () => {
  const members = await Members.start(3);
  const client = await StoreClient.of(members);
  await writeSampleData(client);
  const before = await client.all();
  await Promise.all([0, 1, 2].map((at) => members.kill(at)));
  const wal = newDirectory();
  members.setFlags(0, '--force-new-cluster', '--wal-dir', wal);
  await members.restart(0);
  await members.restart(1, /refus|port was rejected|another cluster/);
  const alone = await StoreClient.of(members);
  assert.deepEqual(await alone.all(), before);
  await alone.put('alone', 'yes');
  await members.add();
  await members.kill(0);
  assert.equal((await run(program, ['wal', 'verify', members.dataOf(0)])).status, 0);
  assert.match((await run(program, ['wal', 'verify', wal])).stderr, /specify its data directory/);
  await members.restart(0);
  const { body } = await post(members.ports[0], 'cluster/member/list', {});
  assert.deepEqual((body['members'] as { name: string }[]).map(({ name }) => name).sort(), [
    'n0',
    'n3',
  ]);
  assert.equal((await (await StoreClient.of(members, 3)).all()).revision, before.revision + 1);
});
