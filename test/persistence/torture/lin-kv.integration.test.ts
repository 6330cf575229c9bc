/**
 * Kills a lin-kv node with a data directory, and makes its system calls fail. Acknowledged writes must survive the
 * restart. `make torture` runs this for minutes.
 */

import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createRandom, nextInteger } from '../../../src/raft/index.ts';
import { run } from '../../support/process.ts';
import { buildLibrary, createScratchDirectory } from './faults.ts';
import { KeyValueClient, LinKvProcess } from './lin-kv-process.ts';

const tortureSeconds = Number(process.env['TORTURE'] ?? 0);
const folder = createScratchDirectory();
const mounted: string[] = [];
after(async () => {
  for (const path of mounted) await run('umount', [path]);
  rmSync(folder, { recursive: true });
});
const library = buildLibrary(folder);
const path = library.kind === 'built' ? library.path : '';
const skip = library.kind === 'built' ? false : library.reason;

const keys = [0, 1, 2, 3, 4, 5, 6, 7];
const nodes: LinKvProcess[] = [];
let directories = 0;

function newDirectory(): string {
  return join(folder, `data${directories++}`);
}

async function startProcess(
  directory: string,
  client: KeyValueClient,
  env: Record<string, string> = {},
): Promise<LinKvProcess> {
  const node = new LinKvProcess(directory, client, env);
  nodes.push(node);
  const reply = await node.init();
  assert.equal(reply?.type, 'init_ok', `${JSON.stringify(reply)} ${node.child.stderr}`);
  return node;
}

afterEach(async () => {
  for (const node of nodes.splice(0)) await node.kill();
});

/** Starts 16 writers, each with one write in flight. A writer runs until `stop` is called or its write fails. */
function startLoad(node: LinKvProcess): {
  stop(): Promise<void>;
  readonly ended: Promise<unknown>;
} {
  let isStopped = false;
  const writer = async (number: number): Promise<void> => {
    while (!isStopped && (await node.write(keys[number % keys.length] ?? 0))) {}
  };
  const writers = Promise.all(Array.from({ length: 16 }, (_, number) => writer(number)));
  return {
    ended: writers,
    async stop() {
      isStopped = true;
      await writers;
    },
  };
}

test('lin-kv keeps acknowledged writes when it is killed at random under load', async () => {
  const random = createRandom(Number(process.env['TORTURE_SEED'] ?? 1));
  const client = new KeyValueClient();
  const directory = newDirectory();
  const endMs = performance.now() + 1000 * Math.max(2, tortureSeconds);
  let kills = 0;
  // A slow machine needs longer to acknowledge enough writes to check.
  while (performance.now() < endMs || kills < 3 || client.acknowledgements < 100) {
    const node = await startProcess(directory, client);
    assert.equal(await node.checkKeys(keys), null, `after ${kills} kills`);
    const { stop } = startLoad(node);
    await sleep(nextInteger(random, 1, 300));
    await node.kill();
    await stop();
    kills++;
  }
  const node = await startProcess(directory, client);
  assert.equal(await node.checkKeys(keys), null, `after ${kills} kills`);
  if (tortureSeconds > 0) {
    process.stderr.write(`${kills} kills, ${client.acknowledgements} acknowledged writes\n`);
  }
});

const faults = ['fdatasync 12 EIO', 'write 30+ ENOSPC', 'write 50 torn'];
for (let number = 2; tortureSeconds > 0 && number < 80; number += 3) {
  faults.push(`any ${number} kill`, `write ${number} EIO`, `fdatasync ${number} EIO`);
  faults.push(`any ${number} torn`, `any ${number} after`, `write ${number}+ ENOSPC`);
}

test('lin-kv keeps acknowledged writes when system calls fail', { skip }, async () => {
  for (const fault of faults) {
    const client = new KeyValueClient();
    const directory = newDirectory();
    const env = { LD_PRELOAD: path, FAULT_DIRECTORY: directory, FAULT: fault };
    const failing = new LinKvProcess(directory, client, env);
    nodes.push(failing);
    const reply = await failing.init();
    const { stop, ended } = startLoad(failing);
    // Other faults may hit an operation that can be retried: preparing the next segment, or saving a snapshot.
    const isFatal = /^fdatasync|\+/.test(fault);
    await (isFatal ? ended : Promise.race([sleep(250), ended]));
    if (isFatal && reply?.type === 'init_ok') {
      assert.equal(await failing.write(1), false, `${fault}: no write succeeds after the failure`);
    }
    const { stderr } = failing.child;
    await failing.kill();
    await stop();
    if (isFatal) assert.match(stderr, /EIO|ENOSPC/, fault);
    const next = await startProcess(directory, client);
    assert.equal(await next.checkKeys(keys), null, fault);
    assert.equal(await next.write(1), true, fault);
    await next.kill();
  }
});

test('a second lin-kv process on the same directory fails with an error that names the first', async () => {
  const client = new KeyValueClient();
  const directory = newDirectory();
  const first = await startProcess(directory, client);
  await first.write(1);
  const second = new LinKvProcess(directory, client);
  nodes.push(second);
  const refusal = await second.init();
  assert.equal(refusal?.type, 'error');
  assert.match(refusal?.text ?? '', new RegExp(`in use by process ${first.child.process.pid}\\b`));
  assert.equal(await first.write(1), true);
  await first.kill();
  const third = await startProcess(directory, client);
  assert.equal(await third.checkKeys(keys), null);
});

test('lin-kv reports a clear error if its data directory is a file', async () => {
  const file = newDirectory();
  writeFileSync(file, 'this is a file');
  const node = new LinKvProcess(file, new KeyValueClient());
  nodes.push(node);
  const reply = await node.init();
  assert.equal(reply?.type, 'error');
  assert.match(reply?.text ?? '', /ENOTDIR|EEXIST/);
  assert.ok(reply?.text?.includes(file), reply?.text);
});

/** Mounts a tmpfs, or returns the reason why it cannot. */
async function mount(options: string): Promise<{ path: string } | { reason: string }> {
  const path = newDirectory();
  mkdirSync(path);
  const command = `mount -t tmpfs -o ${options} raftwright-torture ${path}`;
  const { status, stderr } = await run('sh', ['-c', command]);
  if (status !== 0) return { reason: `it needs root to mount a tmpfs: ${stderr.trim()}` };
  mounted.push(path);
  return { path };
}

test('a full file system stops lin-kv, which recovers once space is freed', async (t) => {
  const small = await mount('size=20m');
  if ('reason' in small) return t.skip(small.reason);
  const client = new KeyValueClient();
  const node = await startProcess(small.path, client);
  const value = 'x'.repeat(200_000);
  let written = 0;
  while ((await node.request('write', { key: 100, value }))?.type === 'write_ok') written++;
  assert.ok(written > 20, `${written} large values`);
  assert.match(node.child.stderr, /ENOSPC/);
  assert.equal(await node.write(1), false);
  await node.kill();
  await run('mount', ['-o', 'remount,size=60m', small.path]);
  const next = await startProcess(small.path, client);
  assert.equal(await next.checkKeys(keys), null);
  const reply = await next.request('read', { key: 100 });
  assert.equal(String(reply?.value).length, 200_000);
  assert.equal(await next.write(1), true);
});

test('lin-kv reports a clear error if its data directory is not writable', async (t) => {
  const readOnly = await mount('size=1m,ro');
  if ('reason' in readOnly) return t.skip(readOnly.reason);
  const node = new LinKvProcess(readOnly.path, new KeyValueClient());
  nodes.push(node);
  const reply = await node.init();
  assert.equal(reply?.type, 'error');
  assert.match(reply?.text ?? '', /EROFS/);
});
