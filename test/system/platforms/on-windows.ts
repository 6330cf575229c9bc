/**
 * End-to-end Windows tests. `windows.deep.test.ts` runs this file under Wine. On Windows itself, run it after the build:
 * `node test/system/platforms/on-windows.ts`. It needs Python.
 * Node.js 22, which runs it under Wine, cannot parse `await using`.
 */

import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { startNode, TcpNetwork } from '../../../src/library/index.ts';
import { nodeDisk } from '../../../src/persistence/index.ts';
import { startCluster, startStore } from '../../../src/store/embedded/index.ts';
import { freeAddresses, until } from '../../cluster/transport/tcp-helpers.ts';
import { Sum } from '../../library/cluster.ts';
import { firstFileEndingIn, flipBit } from '../../library/tcp-cluster.ts';
import { Child, hangMs, longTimeoutFlags, repositoryFile, run } from '../../support/process.ts';

const root = mkdtempSync(join(tmpdir(), 'raftwright Zoë '));
after(() => rmSync(root, { recursive: true }));

const longTimeoutOptions = { timeoutMs: hangMs, log() {} };
const raftwright = (...args: string[]) =>
  run(process.execPath, [repositoryFile('bin/raftwright'), ...args]);

/** The Node.js arguments that run `body` as a program with `startStore` imported. */
function programOf(body: string): string[] {
  const entry = new URL('../../../src/store/embedded/index.ts', import.meta.url);
  return ['--input-type=module', '-e', `import { startStore } from '${entry}';\n${body}`];
}

test('three nodes recover their state from snapshots and logs after a restart', async () => {
  const addresses = await freeAddresses('a', 'b', 'c');
  const nodes = Object.keys(addresses);
  for (const total of [50, 100]) {
    const start = (id: string) =>
      startNode({
        id,
        nodes,
        machine: () => new Sum(),
        storage: { directory: join(root, 'nodes', id) },
        network: new TcpNetwork({ addresses }),
        settings: { snapshotEntries: 10 },
      });
    const all = await Promise.all(nodes.map(start));
    for (let at = 0; at < 50; at++) await all[at % 3]?.command(1, { timeoutMs: hangMs });
    assert.equal(await all[0]?.query('sum', { timeoutMs: hangMs }), total);
    await Promise.all(all.map((node) => node.stop()));
  }
});

test('replacing an open file succeeds once its reader closes it', async () => {
  for (const name of ['old', 'new']) writeFileSync(join(root, name), name);
  const [disk, reader] = [nodeDisk(root), await open(join(root, 'old'))];
  setTimeout(() => reader.close(), 50);
  await disk.rename('new', 'old');
  assert.equal(String(await disk.read('old')), 'new');
});

test('a data directory is locked by one store at a time, and a kill releases the lock', async () => {
  const options = { ...longTimeoutOptions, directory: join(root, 'one', 'data') };
  const other = new Child(
    process.execPath,
    programOf(`const { client } = await startStore(${JSON.stringify(options)});
      await client.put('kept', 'yes');
      console.log('written');`),
  );
  await other.until(({ stdout }) => stdout.includes('written'));
  await assert.rejects(startStore(options), /in use by process \d+/);
  other.process.kill();
  await other.ended;
  // Windows reuses PIDs quickly. Simulate that by putting an unrelated live process's PID into the stale lock file.
  appendFileSync(join(options.directory, 'lock'), `\n${process.ppid}  1\n`);
  const store = await startStore(options);
  assert.equal(await store.client.get('kept'), 'yes');
  await assert.rejects(startStore(options), /in use by process \d+ \(this one\)/);
  await store.stop();
});

test('a store with its keys on disk takes backups that can be restored', async () => {
  const [directory, backups] = [join(root, 'tables'), join(root, 'backups')];
  const flags = ['--keys-in-memory-bytes=0', '--memtable-bytes=16K', '--snapshot-count=20'];
  const filled = await startStore({ ...longTimeoutOptions, directory, flags });
  for (let at = 0; at < 300; at++) await filled.client.put(`k${at % 100}`, `${at}`.repeat(300));
  await filled.stop();
  const schedule = { directory: backups, intervalMs: 100 };
  const backedUp = await startStore({ ...longTimeoutOptions, directory, flags, backups: schedule });
  await until('the backup directory exists', () => readdirSync(root).includes('backups'));
  await until('a backup is complete', () =>
    readdirSync(backups).some((name) => name.endsWith('.db')),
  );
  await backedUp.stop();
  for (const source of [backups, directory]) {
    const restored = `${source} restored`;
    const { status, stderr } = await raftwright('restore', source, '--data-dir', restored);
    assert.equal(status, 0, stderr);
    const store = await startStore({ ...longTimeoutOptions, directory: restored });
    assert.equal(await store.client.get('k99'), '299'.repeat(300));
    await store.stop();
  }
});

test('a member repairs a corrupt log from its peers', async () => {
  const peers = await freeAddresses('a', 'b', 'c');
  const lines: string[] = [];
  const log = ({ msg }: { readonly msg: string }): void => void lines.push(msg);
  const start = (name: string) =>
    startStore({
      ...longTimeoutOptions,
      name,
      peers,
      log,
      flags: ['--rejoin'],
      directory: join(root, name),
    });
  const [a, b, c] = [await start('a'), await start('b'), await start('c')];
  await Promise.all([a.ready, b.ready, c.ready]);
  await a.client.put('key', 'kept');
  await flipBit(firstFileEndingIn(join(root, 'a'), '.wal'), 250);
  await until('a quarantines its corrupt files', () =>
    lines.some((line) => /quarantined its damaged files/.test(line)),
  );
  assert.equal(await a.client.get('key'), 'kept');
  for (const member of [c, b, a]) await member.stop();
});

test('temporary stores start and stop, and a program can exit without stopping one', async () => {
  const cluster = await startCluster(3, longTimeoutOptions);
  await cluster.client.put('key', 'value');
  await assert.rejects(startStore({ listen: 'unix://store' }), /does not support on Windows/);
  const exiting = programOf('await startStore(); process.exit();');
  const { status, stderr } = await run(process.execPath, exiting, { TEMP: root });
  assert.deepEqual([status, stderr], [0, '']);
  await cluster.stop();
});

/** Starts lin-kv, sends it `init` and the requests one at a time, and kills it. Returns the last reply. */
async function askLinKv(name: string, ...requests: object[]): Promise<string> {
  const args = [repositoryFile('bin/lin-kv'), '--snapshot-entries=2', ...longTimeoutFlags];
  const node = new Child(process.execPath, args, { TEMP: root, RAFTWRIGHT_RUN: name });
  const init = { type: 'init', node_id: 'n0', node_ids: ['n0'] };
  for (const [msg_id, body] of [init, ...requests].entries()) {
    node.write(`${JSON.stringify({ src: 'c0', dest: 'n0', body: { ...body, msg_id } })}\n`);
    await node.until(({ lines }) => lines.length > msg_id);
  }
  node.process.kill();
  await node.ended;
  return node.lines.at(-1) ?? '';
}

test('a killed lin-kv node recovers its writes in a named run, and otherwise refuses init', async () => {
  const writes = [1, 2, 3, 4, 5].map((value) => ({ type: 'write', key: 1, value }));
  for (const name of ['run', '']) assert.match(await askLinKv(name, ...writes), /write_ok/);
  assert.match(await askLinKv('run', { type: 'read', key: 1 }), /"value":5/);
  assert.match(await askLinKv(''), /cannot tell a restart from a new test/);
});

async function assertPasses(stage: number, ...words: string[]): Promise<void> {
  const flags = ['--up-to', `${stage}`, '--hang-timeout', `${hangMs / 1000}`];
  const { status, stdout, stderr } = await raftwright('course', 'check', ...flags, ...words);
  assert.equal(status, 0, stdout + stderr);
}

for (const language of ['python', 'javascript']) {
  test(`the ${language} course skeleton passes stage 0 when checked with the suggested command`, async () => {
    const directory = join(root, language);
    const { stdout } = await raftwright('course', 'start', directory, '--language', language);
    const [, line = ''] = /Check your program with: (.*)/.exec(stdout) ?? [];
    assert.match(execSync(`${line} --stage 0`, { encoding: 'utf8' }), /Stage 0 passes/);
  });
}

test('the course grader accepts a source file, a command, a command line and a batch file', async () => {
  await assertPasses(3, repositoryFile('course/raft.py'));
  const program = repositoryFile('bin/short-raft');
  writeFileSync(join(root, 'run.cmd'), `@node "${program}"\r\n`);
  await assertPasses(0, '--', 'node', program);
  await assertPasses(0, `node "${program}"`);
  await assertPasses(0, join(root, 'run'));
});

test('the course grader kills a program that hangs', async () => {
  const file = join(root, 'loop.mjs');
  writeFileSync(file, 'for (;;);');
  const { status, stdout } = await raftwright('course', 'check', '--hang-timeout=1', file);
  assert.deepEqual([status, /infinite\s+loop/.test(stdout)], [1, true], stdout);
});
