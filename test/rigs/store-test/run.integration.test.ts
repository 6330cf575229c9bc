import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Clock, realClock } from '../../../src/replica/index.ts';
import { repositoryFile, run } from '../../support/process.ts';
import { isDeep } from '../../support/tiers.ts';
import { MaintenanceTest } from './maintenance.ts';
import { runStoreTest } from './run.ts';
import { resolvesInTime, sleep } from './sleep.ts';

test('the store survives all faults combined', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-store-test-'));
  const flags = ['--time-limit', isDeep ? '120' : '20'];
  const { status, stdout } = await run(repositoryFile('bin/raftwright'), [
    ...['test', '-w', 'store', '--store', directory, ...flags],
  ]);
  assert.equal(status, 0, stdout);
  assert.match(stdout, /[1-9]\d* ok.*[1-9]\d* leases.*VALID/s);
  // Keep the logs and the report after a failure, because the run is not reproducible.
  rmSync(directory, { recursive: true });
});

test('the store test fails immediately, with the reason, if the store program cannot start', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-store-test-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const program = '#!/bin/sh\necho "no such cluster" >&2\nexit 3\n';
  writeFileSync(join(directory, 'program'), program, { mode: 0o755 });
  const command = 'cd "$1" && exec "$0" test -w store --bin program';
  const args = ['-c', command, repositoryFile('bin/raftwright'), directory];
  const { status, stderr } = await run('sh', args);
  assert.equal(status, 254, stderr);
  assert.match(
    stderr,
    /n\d exited with status 3, which no fault explains: see n\d\.log in store.*\n.*: no such cluster/,
  );
});

test('the store test reports members that never list their client URLs, and stops polling them', async (t) => {
  const store = mkdtempSync(join(tmpdir(), 'raftwright-store-test-'));
  t.after(() => rmSync(store, { recursive: true }));
  const bin = join(store, 'program');
  const serve = `"${repositoryFile('bin/raftwright')}" serve "$@"`;
  writeFileSync(bin, `#!/bin/sh\nexec ${serve} --advertise-client-urls http://wrong:1\n`, {
    mode: 0o755,
  });
  // The timeout is counted in one-second timers. Speed them up while the member lists are polled.
  const areListed = t.mock.method(MaintenanceTest.prototype, 'areListed');
  let shortenedCount = 0;
  const after: Clock['after'] = (ms, action) => {
    const isShortened = ms === 1000 && areListed.mock.callCount() > 0 && shortenedCount++ < 120;
    return realClock.after(isShortened ? 1 : ms, action);
  };
  const { violations } = await runStoreTest({
    names: ['n1'],
    bin,
    clients: 1,
    rate: 10,
    timeLimitSeconds: 2,
    faults: [],
    nemesisIntervalSeconds: 1,
    seed: 1,
    store,
    startedAt: new Date(),
    clock: { ...realClock, after },
    print: () => {},
    interrupt: new AbortController().signal,
  });
  assert.deepEqual(violations, [
    'some member returns an incomplete or wrong member list, although all faults have ended',
  ]);
  const callCount = areListed.mock.callCount();
  await sleep(realClock, 300);
  assert.equal(areListed.mock.callCount(), callCount);
});

test('store test timeouts exclude time during which the host is suspended', async () => {
  const timers: (() => void)[] = [];
  const after = (_: number, action: () => void): (() => void) => {
    timers.push(action);
    return () => {};
  };
  let resolvePromise = (): void => {};
  const promise = new Promise<void>((resolve) => {
    resolvePromise = resolve;
  });
  const resolved = resolvesInTime({ ...realClock, after }, promise);
  // Simulate the host resuming from suspend, which makes all timers due at once.
  for (const fire of timers.splice(0)) fire();
  setImmediate(resolvePromise);
  assert.equal(await resolved, true);
});

test('an interrupted store test checks its partial history, and leaves no process or data behind', async (t) => {
  if (!existsSync('/proc/self/cmdline')) return t.skip('needs /proc');
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-store-test-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const remainingPids = (): string[] =>
    readdirSync('/proc').filter((name) => {
      try {
        return readFileSync(`/proc/${name}/cmdline`, 'latin1').includes(join(directory, 'store'));
      } catch {
        return false; // not a process, or one that has just exited
      }
    });
  const child = spawn(
    process.execPath,
    [
      ...[repositoryFile('bin/raftwright'), 'test', '-w', 'store', '--store', directory],
      ...['--nemesis', 'pause', '--nemesis-interval', '0.1'],
    ],
    { stdio: ['ignore', 'pipe', 'inherit'], detached: true },
  );
  const ended = new Promise((resolve) => child.once('close', resolve));
  let text = '';
  await new Promise<void>((resolve) => {
    child.stdout.on('data', (chunk) => {
      text += chunk;
      if (text.includes('pause: ')) resolve();
    });
  });
  assert.ok(remainingPids().length > 0);
  // Signal the whole process group, as a terminal does.
  process.kill(-(child.pid ?? 0), 'SIGINT');
  assert.equal(await ended, 0, text);
  assert.match(text, /interrupted: checking the history so far\n.*\nVALID\n$/s);
  assert.deepEqual(remainingPids(), []);
  assert.equal(existsSync(join(directory, 'store', 'latest', 'data')), false);
});
