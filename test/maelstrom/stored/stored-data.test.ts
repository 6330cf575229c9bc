/**
 * `bin/lin-kv` opens the data of each stored format. In each fixture, key 1 has the value 10, and key 12 the value 120.
 *
 * data-dir-0.7.0.json has the files that version 0.7.0 wrote for a cluster of one node, without their trailing zeros.
 * Key 1 is in its snapshot, and key 12 in its log. Neither has batches.
 */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { longTimeoutFlags, repositoryFile } from '../../support/process.ts';

const fixture = (name: string): string => repositoryFile(`test/maelstrom/stored/${name}`);

function tempDirectory(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'raftwright-stored-'));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

function writeVersion070(directory: string): void {
  mkdirSync(directory, { recursive: true });
  const files = JSON.parse(readFileSync(fixture('data-dir-0.7.0.json'), 'utf8'));
  for (const { name, bytes, base64 } of files)
    writeFileSync(join(directory, name), Buffer.concat([Buffer.from(base64, 'base64')], bytes));
}

/** Starts a node, reads keys 1 and 12, and kills the node. */
async function readKeys(temp: string, args: readonly string[] = []): Promise<unknown[]> {
  const child = spawn(
    process.execPath,
    [repositoryFile('bin/lin-kv'), ...longTimeoutFlags, ...args],
    {
      env: { ...process.env, TMPDIR: temp, RAFTWRIGHT_RUN: args.length === 0 ? 'run' : '' },
      stdio: ['pipe', 'pipe', 'ignore'],
    },
  );
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const ask = async (
    body: object,
  ): Promise<{ readonly value?: unknown; readonly text?: string }> => {
    child.stdin.write(
      `${JSON.stringify({ src: 'c0', dest: 'n0', body: { ...body, msg_id: 1 } })}\n`,
    );
    return JSON.parse(`${(await lines.next()).value}`).body;
  };
  try {
    assert.equal((await ask({ type: 'init', node_id: 'n0', node_ids: ['n0'] })).text, undefined);
    return [
      (await ask({ type: 'read', key: 1 })).value,
      (await ask({ type: 'read', key: 12 })).value,
    ];
  } finally {
    child.kill('SIGKILL');
    await once(child, 'exit');
  }
}

/** Lets a node create the directory of a test run, and returns it empty. */
async function createRunDirectory(temp: string): Promise<string> {
  assert.deepEqual(await readKeys(temp), [undefined, undefined]);
  const names = readdirSync(temp, { recursive: true, encoding: 'utf8' });
  const journal = join(temp, names.find((name) => name.endsWith('journal')) ?? '');
  rmSync(journal);
  return dirname(journal);
}

test('a node opens a --data-dir of version 0.7.0, and again after it has added to it', async (t) => {
  const temp = tempDirectory(t);
  writeVersion070(join(temp, 'n0'));
  for (let start = 0; start < 2; start++)
    assert.deepEqual(await readKeys(temp, ['--data-dir', temp]), [10, 120]);
});

test('a node recovers a journal of format 1', async (t) => {
  const temp = tempDirectory(t);
  cpSync(fixture('journal-1.txt'), join(await createRunDirectory(temp), 'journal'));
  assert.deepEqual(await readKeys(temp), [10, 120]);
});
