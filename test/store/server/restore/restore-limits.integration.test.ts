/** Restores of data larger than the heap, and restores that are interrupted. */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { type KeyValue, keyValue } from '../../../../src/store/api/kv.ts';
import { revisionKey } from '../../../../src/store/server/backup/schema.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { restore } from '../../../../src/store/server/restore/restore.ts';
import { prepareDirectory } from '../../../../src/store/server/start/prepare-directory.ts';
import { run } from '../../../support/process.ts';
import { encodeBoltFile } from '../../bolt/files.ts';
import { changesIn, StoreClient } from '../backups.ts';
import { Members, program } from '../members.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-restore-limits-'));
after(() => rmSync(directory, { recursive: true }));

/** Writes a backup in which each revision puts one key. `wrong` replaces fields of each pair. */
function backupWith(
  name: string,
  count: number,
  valueBytes: number,
  wrong: Partial<KeyValue> = {},
): string {
  const entries = Array.from({ length: count }, (_, at): [string, string] => {
    const main = at + 2;
    const value = `${at}`.padEnd(valueBytes, '.');
    const kv = {
      key: `key ${at}`,
      value,
      createRevision: main,
      modRevision: main,
      version: 1,
      ...wrong,
    };
    return [
      revisionKey({ main, sub: 0, isDeletion: false }),
      keyValue.encode(kv).toString('latin1'),
    ];
  });
  const file = encodeBoltFile([['key', entries]]);
  const path = join(directory, name);
  writeFileSync(path, Buffer.concat([file, createHash('sha256').update(file).digest()]));
  return path;
}

test('a backup and a data directory that are larger than the heap are restored', async () => {
  const source = backupWith('large', 100, 500_000);
  const [first, second] = [join(directory, 'first'), join(directory, 'second')];
  for (const [from, to] of [
    [source, first],
    [first, second],
  ] as const) {
    const args = ['restore', from, '--data-dir', to, '--name', 'n0', '--mark-compacted=false'];
    const { stdout, stderr } = await run(program, args, {
      NODE_OPTIONS: '--max-old-space-size=32',
    });
    assert.equal(stderr, '', 'progress is printed only to a terminal');
    assert.match(stdout, /has the 100 keys of revision 101\./);
  }
  const members = await Members.startOnCopy(second, ['--keys-in-memory-bytes', '1000000']);
  const client = await StoreClient.of(members);
  assert.deepEqual(changesIn(await client.backup()), changesIn(readFileSync(source)));
  client.close();
});

test('a restore that is aborted in any of its steps leaves the directory as it was', async () => {
  const file = backupWith('small', 10, 10);
  const complete = join(directory, 'complete');
  const attempt = async (
    source: string,
    dataDir: string,
    abortStep: string | null,
  ): Promise<string[]> => {
    const steps = new Set<string>();
    const onProgress = (step: string): void => {
      if (step === abortStep) throw new Error('enough');
      steps.add(step);
    };
    const options = { source, skipHashCheck: false, bumpRevision: 0, onProgress };
    await restore(options, parseMemberFlags(['--data-dir', dataDir], {}));
    return [...steps];
  };
  const empty = join(directory, 'empty');
  mkdirSync(empty);
  for (const [source, target] of [
    [file, complete],
    [complete, `${complete} again`],
  ] as const) {
    for (const step of await attempt(source, target, null)) {
      for (const dataDir of [empty, join(empty, 'new', 'data')]) {
        await assert.rejects(attempt(source, dataDir, step), /enough/, step);
        assert.deepEqual(readdirSync(empty), [], step);
      }
    }
  }
});

test('a restore leaves no files after a signal, and no directory that looks complete after SIGKILL', async () => {
  const source = backupWith('signals', 10, 10);
  const dataDir = join(directory, 'signalled');
  const args = ['restore', source, '--data-dir', dataDir];
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGKILL']) {
    // The process fakes a terminal to enable progress output, and signals itself when that output shows a restore step.
    const preload = join(directory, `${signal}.cjs`);
    writeFileSync(
      preload,
      `process.stderr.isTTY = true;
      process.stderr.write = (text) => /^indexing the keys: 0%/.test(text) && process.kill(process.pid, '${signal}');`,
    );
    const ended = await run(program, [...args, '--mark-compacted=false'], {
      NODE_OPTIONS: `--require ${preload}`,
    });
    assert.equal(ended.signal, signal);
    assert.equal(existsSync(dataDir), signal === 'SIGKILL');
  }
  assert.match((await run(program, args)).stderr, /an incomplete restore/);
  const flags = parseMemberFlags(['--data-dir', dataDir], {});
  await assert.rejects(
    prepareDirectory(flags, () => {}),
    /an incomplete restore/,
  );
});

test('corruption found late in a restore is reported, and no files are left behind', async () => {
  const target = join(directory, 'target');
  const assertRestoreFails = async (source: string, cause: RegExp): Promise<void> => {
    const { status, stderr } = await run(program, ['restore', source, '--data-dir', target]);
    assert.equal(status, 1);
    assert.match(stderr, cause);
    assert.ok(!existsSync(target));
  };
  await assertRestoreFails(
    backupWith('shifted', 3, 10, { modRevision: 3 }),
    /a key-value pair with mod revision 3 is stored at revision 2/,
  );
  await assertRestoreFails(backupWith('negative', 3, 10, { version: -1 }), /has a negative number/);
  const corrupt = join(directory, 'damaged');
  await run(program, ['restore', backupWith('whole', 3, 10), '--data-dir', corrupt]);
  const name = readdirSync(join(corrupt, 'state')).find((file) => file.endsWith('.table')) ?? '';
  const table = readFileSync(join(corrupt, 'state', name));
  writeFileSync(join(corrupt, 'state', name), table.fill(77, 0, 4));
  await assertRestoreFails(
    corrupt,
    /damaged.state.\d+\.table, byte 0 is damaged: checksum mismatch/,
  );
});

test('snapshot status verifies a backup, and summarizes its contents', async () => {
  const path = backupWith('status', 5, 10);
  const status = (...flags: string[]) =>
    run(program, ['ctl', 'snapshot', 'status', path, ...flags]);
  const { revision, versions, bytes } = JSON.parse((await status('--json')).stdout);
  assert.deepEqual([revision, versions, bytes], [6, 5, readFileSync(path).length]);
  assert.match((await status()).stdout, /^REVISION +VERSIONS.*\n6 +5 +0 +0 /);
  writeFileSync(path, readFileSync(path).fill(1, 5000, 5001));
  const refusal = await status();
  assert.equal(refusal.status, 1);
  assert.match(refusal.stderr, /do not match the SHA-256/);
});
