/** A dry run reports what would fail during or after the restore, and writes nothing. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { userEntries } from '../../../../src/store/server/backup/users.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { dryRun } from '../../../../src/store/server/restore/dry-run.ts';
import { checkMemberCertificates } from '../../../../src/store/server/start/key-material.ts';
import { run } from '../../../support/process.ts';
import { integrationTest } from '../../../support/tiers.ts';
import { encodeBoltFile } from '../../bolt/files.ts';
import { program } from '../members.ts';
import {
  directoryWith,
  firstSegment,
  newDirectory,
  recordedEtcd,
  runRestore,
} from '../takeover/states.ts';

/** Runs a restore dry run, and returns its warnings and failures, one per line. */
async function dryRunProblems(source: string, ...flags: readonly string[]): Promise<string> {
  const options = { source, skipHashCheck: true, bumpRevision: undefined, onProgress() {} };
  const { findings } = await dryRun(options, parseMemberFlags(flags, {}), checkMemberCertificates);
  return findings
    .filter(({ verdict }) => verdict !== 'ok')
    .map(({ verdict, topic, text }) => `${verdict} ${topic}: ${text}`)
    .join('\n');
}

/** Returns a recorded etcd data directory, and the flags that etcd ran with. */
function etcdWithFlags(recording: string): readonly [data: string, ...flags: string[]] {
  const { data, name, served } = recordedEtcd(recording);
  const peer = served.voters.find((it) => it.startsWith(`${name}=`))?.split('=')[1];
  return [data, `--data-dir=${data}`, `--name=${name}`, `--listen-peer-urls=${peer}`];
}

const timesIn = (directory: string): string[] =>
  ['.', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })].map(
    (path) => `${path} ${statSync(join(directory, path), { bigint: true }).ctimeNs}`,
  );

test("a restore dry run with etcd's flags passes and writes nothing", async () => {
  const [data, ...flags] = etcdWithFlags('upgraded-3.5.16');
  const [before, other] = [timesIn(data), newDirectory()];
  assert.equal(await dryRunProblems(data, ...flags), '');
  await dryRunProblems(data, ...flags, `--data-dir=${other}/new`, `--backup-dir=${other}/backups`);
  assert.deepEqual([timesIn(data), readdirSync(other)], [before, []]);
});

test('a restore dry run reports each invalid flag', async () => {
  const etcd = etcdWithFlags('upgraded-3.5.16');
  const missing = join(newDirectory(), 'missing', 'file');
  const tls = [
    '--listen-client-urls=https://127.0.0.1:1',
    `--cert-file=${missing}`,
    `--key-file=${missing}`,
  ];
  for (const [flags, expected] of [
    [
      ['--name=other'],
      /^failure members: etcd's voters are .* --name must be one of the voter names/,
    ],
    [['--listen-peer-urls=http://127.0.0.1:1'], /^failure members: the address of f is/],
    [['--force-new-cluster'], /^warning members: this creates a new cluster/],
    [['--quota-backend-bytes=100'], /^failure quota: .* puts will be refused/],
    [[`--data-dir=${directoryWith({ file: '' })}`], /^failure directory: .* is not empty/m],
    [tls, /^failure certificates: .*missing/],
    [[`--audit-log=${missing}`], /^failure flags: cannot write to --audit-log/],
    [[`--log-outputs=${missing}`], /^failure flags: cannot write to --log-outputs/],
    [[`--auth-token=jwt,sign-method=HS256,priv-key=${missing}`], /^failure flags: .*missing/],
    [
      ['--auto-compaction-mode=revision', '--auto-compaction-retention=1h'],
      /^warning flags: .*no effect/,
    ],
  ] as const) {
    assert.match(await dryRunProblems(...etcd, ...flags), expected);
  }
  const all = await dryRunProblems(...etcd, '--name=other', '--quota-backend-bytes=100', ...tls);
  assert.deepEqual(
    all.match(/^failure \w+/gm),
    ['members', 'quota', 'certificates'].map((it) => `failure ${it}`),
  );
});

test('a restore dry run reports etcd learners, corruption, and a directory that was already migrated', async () => {
  assert.match(
    await dryRunProblems(...etcdWithFlags('grown-3.6')),
    /^warning members: the learner .*$/,
  );
  const [data, ...flags] = etcdWithFlags('restored-3.6');
  await runRestore(data, ...flags);
  assert.match(
    await dryRunProblems(data, ...flags),
    /^failure directory: .* move these files away/,
  );
  assert.match(await dryRunProblems(data, '--data-dir', newDirectory()), /--dry-run cannot read/);
  const segment = join(data, firstSegment);
  writeFileSync(segment, readFileSync(segment).fill(1, 300, 301));
  assert.match(await dryRunProblems(data, ...flags), /^failure data: .* is damaged at byte/);
});

test('a restore dry run lists the users in a backup who would be unable to log in', async () => {
  const backupWith = (password: string): string => {
    const users = [{ name: 'root', password, since: 1, roles: ['root'] }];
    const buckets = Object.entries(
      userEntries({ isEnabled: true, revision: 3, users, roles: [] }, 1),
    ).map(
      ([name, entries]) =>
        [
          name,
          entries
            .map(({ key, value }) => [key, Buffer.from(value).toString('latin1')] as const)
            .sort(),
        ] as const,
    );
    return join(directoryWith({ db: encodeBoltFile([...buckets, ['key', []]]) }), 'db');
  };
  const target = `--data-dir=${newDirectory()}`;
  assert.equal(await dryRunProblems(backupWith('scrypt:'), target), '');
  assert.match(
    await dryRunProblems(backupWith('$9$'), target),
    /^failure users: .* password hash for user root/,
  );
  assert.match(
    await dryRunProblems(backupWith(''), target),
    /^failure users: no user with the root role/,
  );
  assert.doesNotMatch(
    await dryRunProblems(backupWith(''), target, '--client-cert-auth'),
    /^failure/m,
  );
});

integrationTest(
  'restore --dry-run prints a line per check, and fails if any check fails',
  async () => {
    const etcd = etcdWithFlags('users-3.6');
    const good = await run(program, ['restore', ...etcd, '--dry-run']);
    const topics = ['data', 'members', 'directory', 'quota', 'users', 'certificates', 'flags'];
    assert.deepEqual([good.status, good.stdout.match(/(?<=^ok +)\w+/gm)], [0, topics]);
    const bad = await run(program, [
      'restore',
      '--dry-run',
      '--quota-backend-bytes=9',
      ...etcd.toReversed(),
    ]);
    assert.deepEqual([bad.status, bad.stdout.match(/^failure +\w+/gm)], [1, ['failure  quota']]);
    const { stdout } = await run(program, ['restore', ...etcd, '--dry-run=false']);
    assert.match(
      stdout,
      /rejected, as etcd would reject them: 2\.\n {2}1: user name is empty\n {2}1: permission denied\n/,
    );
  },
);
