/** Only one process can use a directory, and a dead process does not block it. */

import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs, {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Server } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { DirectoryLock } from '../../src/persistence/disk/directory-lock.ts';
import { quotaError } from '../common/quota-error.ts';
import { integrationTest } from '../support/tiers.ts';

/** The claims in a lock's file, one per line. */
function claimsIn(path: string): string[] {
  return readFileSync(path, 'latin1').trim().split(/\n+/);
}

/** A process's start time in the lock file's format, or empty without /proc. (proc(5)) */
function startedAt(pid: number | undefined): string {
  if (!existsSync('/proc/self/stat')) return '';
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').slice(0, 8);
  return `${boot}-${stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19]}`;
}

const unshareFlags = ['--pid', '--fork', '--kill-child', '--mount-proc'];
const canUnshare = spawnSync('unshare', [...unshareFlags, 'true']).status === 0;

/** Tries to acquire the lock as PID 1 of a new PID namespace, as in a container. */
async function holdInNamespace(
  t: TestContext,
  path: string,
): Promise<{ readonly child: ChildProcess; readonly output: string }> {
  const node = [process.execPath, '--input-type=module', '-e', holdingScript, path];
  const child = spawn('unshare', [...unshareFlags, ...node], { detached: true });
  t.after(() => child.kill('SIGKILL'));
  return { child, output: String((await once(child.stdout, 'data'))[0]) };
}

function lockFile(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'raftwright-lock-'));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return join(path, 'lock');
}

const inUseError = { name: 'StoreRefusal', problem: 'inUse' };
const lockModule = new URL('../../src/persistence/disk/directory-lock.ts', import.meta.url).href;
const holdingScript = `
  const { DirectoryLock } = await import(${JSON.stringify(lockModule)});
  const path = process.argv[1];
  const lock = await DirectoryLock.acquire(path, 'here').catch((error) => error);
  console.log(lock instanceof Error ? lock.message : 'holds it');
  if (lock instanceof Error) process.exit(0);
  setInterval(() => {}, 1000);
`;

test('acquiring a held directory lock fails with an error that names the holder', async (t) => {
  const path = lockFile(t);
  const first = await DirectoryLock.acquire(path, 'here');
  const message = new RegExp(`^here: directory is in use by process ${process.pid} \\(this one\\)`);
  await assert.rejects(DirectoryLock.acquire(path, 'here'), { ...inUseError, message });
  await first.release();
  const third = await DirectoryLock.acquire(path, 'here');
  await third.release();
  assert.ok(!existsSync(path), 'the lock file is removed');
});

test('a killed process loses the directory lock, but a running or stopped one keeps it', async (t) => {
  const path = lockFile(t);
  const child = spawn(process.execPath, ['--input-type=module', '-e', holdingScript, path]);
  t.after(() => child.kill('SIGKILL'));
  const [output] = await once(child.stdout, 'data');
  assert.equal(String(output), 'holds it\n');
  child.kill('SIGSTOP');
  const message = new RegExp(`in use by process ${child.pid}\\.`);
  await assert.rejects(DirectoryLock.acquire(path, 'here'), { ...inUseError, message });
  child.kill('SIGKILL');
  await once(child, 'exit');
  const lock = await DirectoryLock.acquire(path, 'here');
  await lock.release();
});

test('a live process that failed to get the directory lock does not block later attempts', async (t) => {
  const path = lockFile(t);
  const first = await DirectoryLock.acquire(path, 'here');
  const script = holdingScript.replace('process.exit(0)', 'setInterval(() => {}, 1000)');
  const child = spawn(process.execPath, ['--input-type=module', '-e', script, path]);
  t.after(() => child.kill('SIGKILL'));
  const [output] = await once(child.stdout, 'data');
  assert.match(String(output), new RegExp(`in use by process ${process.pid}`));
  // A killed process leaves the lock file behind.
  copyFileSync(path, `${path}.copy`);
  await first.release();
  renameSync(`${path}.copy`, path);
  const second = await DirectoryLock.acquire(path, 'here');
  await second.release();
});

test('the directory lock works even if the lock file ends with a truncated line', async (t) => {
  const path = lockFile(t);
  appendFileSync(path, '12');
  const lock = await DirectoryLock.acquire(path, 'here');
  await assert.rejects(DirectoryLock.acquire(path, 'here'), inUseError);
  await lock.release();
});

test('a reused process ID does not keep the directory lock held', async (t) => {
  const path = lockFile(t);
  appendFileSync(
    path,
    `${process.ppid} 0badb007-1 1\n${process.pid} 0badb007-1 1\n1 - 1\nrubbish\n`,
  );
  const lock = await DirectoryLock.acquire(path, 'here');
  assert.equal(claimsIn(path).length, 1, 'the claims of dead processes are removed');
  await lock.release();
});

test('the directory lock respects a running holder from an earlier version, which has no lock socket', async (t) => {
  const path = lockFile(t);
  const child = spawn('sleep', ['1000']);
  t.after(() => child.kill('SIGKILL'));
  await once(child, 'spawn');
  appendFileSync(path, `\n${child.pid} ${startedAt(child.pid)} 1\n`);
  const message = new RegExp(`in use by process ${child.pid}\\.`);
  await assert.rejects(DirectoryLock.acquire(path, 'here'), { ...inUseError, message });
  child.kill('SIGKILL');
  await once(child, 'exit');
  const lock = await DirectoryLock.acquire(path, 'here');
  await lock.release();
});

test('the lock file format stays readable by earlier versions', async (t) => {
  const path = lockFile(t);
  const lock = await DirectoryLock.acquire(path, 'here');
  const [claim = ''] = claimsIn(path);
  assert.match(claim, /^[0-9]+ [0-9a-f-]* [0-9]+$/);
  assert.ok(claim.startsWith(`${process.pid} ${startedAt(process.pid)} `), claim);
  await lock.release();
});

integrationTest(
  'the directory lock excludes processes in different PID namespaces',
  {
    skip: canUnshare ? false : 'it needs root to create namespaces',
  },
  async (t) => {
    const path = lockFile(t);
    const first = await holdInNamespace(t, path);
    assert.equal(first.output, 'holds it\n');
    const message = /directory is in use by process 1 in another container\./;
    await assert.rejects(DirectoryLock.acquire(path, 'here'), { ...inUseError, message });
    // Both processes have PID 1, each in its own namespace.
    assert.match(
      (await holdInNamespace(t, path)).output,
      /^here: directory is in use by process 1/,
    );
    process.kill(-(first.child.pid ?? 0), 'SIGKILL');
    await once(first.child, 'close');
    const lock = await DirectoryLock.acquire(path, 'here');
    const second = await holdInNamespace(t, path);
    assert.match(
      second.output,
      new RegExp(`in use by process ${process.pid} in another container`),
    );
    await lock.release();
    assert.deepEqual(readdirSync(dirname(path)), [], 'the lock file and socket are removed');
  },
);

/** Tries to acquire the lock in a thread, which then ends. */
async function acquireInThread(path: string): Promise<string> {
  const script = `
    import(${JSON.stringify(lockModule)}).then(({ DirectoryLock }) =>
      DirectoryLock.acquire(${JSON.stringify(path)}, 'here')
    ).then(() => 'holds it', (error) => error.message)
     .then((said) => require('node:worker_threads').parentPort.postMessage(said));`;
  const worker = new Worker(script, { eval: true });
  const [result] = await once(worker, 'message');
  await worker.terminate();
  return result;
}

test('the directory lock excludes other threads of the same process', async (t) => {
  const path = lockFile(t);
  const lock = await DirectoryLock.acquire(path, 'here');
  assert.match(await acquireInThread(path), /in use by process [0-9]+ \(this one\)/);
  await lock.release();
  assert.equal(await acquireInThread(path), 'holds it');
  await (await DirectoryLock.acquire(path, 'here')).release();
});

test('the directory lock has a socket even if its path is too long for a socket address', async (t) => {
  const path = join(dirname(lockFile(t)), ...Array<string>(20).fill('a long name'), 'lock');
  mkdirSync(dirname(path), { recursive: true });
  const lock = await DirectoryLock.acquire(path, 'here');
  assert.equal(readdirSync(dirname(path)).length, 2);
  assert.match(await acquireInThread(path), /in use by process/);
  await assert.rejects(DirectoryLock.acquire(path, 'here'), inUseError);
  await lock.release();
  assert.deepEqual(readdirSync(dirname(path)), []);
});

test('the directory lock works on a file system without Unix sockets', async (t) => {
  const path = lockFile(t);
  t.mock.method(Server.prototype, 'listen', function (this: Server) {
    queueMicrotask(() => this.emit('error', new Error('listen EOPNOTSUPP')));
    return this;
  });
  const lock = await DirectoryLock.acquire(path, 'here');
  assert.deepEqual(readdirSync(dirname(path)), ['lock']);
  await assert.rejects(DirectoryLock.acquire(path, 'here'), inUseError);
  await lock.release();
});

test("a process notices that it lost the directory lock, and does not release the new holder's lock", async (t) => {
  const path = lockFile(t);
  const [first, second] = [await DirectoryLock.acquire(path, 'here'), `${path}.other`];
  assert.ok(first.isHeld());
  // On another host neither the process nor its socket can be seen.
  renameSync(path, second);
  const other = await DirectoryLock.acquire(path, 'here');
  assert.ok(!first.isHeld() && other.isHeld());
  await first.release();
  assert.ok(other.isHeld());
  await other.release();
});

test('exactly one of many concurrent lock attempts succeeds', async (t) => {
  const path = lockFile(t);
  for (let round = 0; round < 20; round++) {
    const claims = await Promise.allSettled(
      Array.from({ length: 8 }, () => DirectoryLock.acquire(path, 'here')),
    );
    const locks = claims.flatMap((claim) => (claim.status === 'fulfilled' ? [claim.value] : []));
    assert.equal(locks.length, 1);
    await locks[0]?.release();
  }
});

test('one of several competing processes gets the directory lock, and the others name the holder', async (t) => {
  const path = lockFile(t);
  const children = Array.from({ length: 4 }, () =>
    spawn(process.execPath, ['--input-type=module', '-e', holdingScript, path]),
  );
  t.after(() => {
    for (const child of children) child.kill('SIGKILL');
  });
  const output = await Promise.all(
    children.map(async ({ stdout }) => String((await once(stdout, 'data'))[0])),
  );
  const winner = children[output.indexOf('holds it\n')];
  assert.equal(output.filter((text) => text === 'holds it\n').length, 1, output.join(''));
  for (const text of output) assert.match(text, new RegExp(`holds it|process ${winner?.pid}\\.`));
});

test('a deleted lock file is restored, unless another process has taken the lock', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-lock-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'lock');
  const first = await DirectoryLock.acquire(path, directory);
  rmSync(path);
  first.check();
  assert.equal(first.takeRepaired()?.where, path);
  await assert.rejects(DirectoryLock.acquire(path, directory), { problem: 'inUse' });

  rmSync(path);
  const second = await DirectoryLock.acquire(path, directory);
  for (const _ of ['once', 'again']) assert.throws(() => first.check(), { problem: 'replaced' });
  await first.release();
  assert.ok(second.isHeld());
  await second.release();
  assert.throws(() => first.check(), { problem: 'replaced' });
});

test('restoring the lock file on a full disk keeps the lock and is retried later', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-lock-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'lock');
  const lock = await DirectoryLock.acquire(path, directory);
  rmSync(path);
  const full = quotaError('write');
  const append = t.mock.method(fs, 'appendFileSync', () => assert.fail(full));
  syncBuiltinESMExports();
  assert.throws(() => lock.check(), full);
  append.mock.restore();
  syncBuiltinESMExports();

  lock.check();

  assert.ok(lock.isHeld());
  await lock.release();
});
