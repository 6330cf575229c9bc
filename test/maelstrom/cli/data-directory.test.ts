/** A node's data directory depends on its name, and in a test run also on the run. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { dataDirectory } from '../../../src/maelstrom/quirks/node-store.ts';
import { testRunOf } from '../../../src/maelstrom/quirks/test-run.ts';

const underMaelstrom = (node: string, pid = 0): string =>
  dataDirectory('/data', testRunOf({}, [{ pid, command: 'java -jar maelstrom.jar' }]).id, node);

function directory(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'raftwright-data-'));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

test('a manually started node uses the same data directory at every start', () => {
  const path = dataDirectory('/data', testRunOf({}, []).id, 'n1');
  assert.equal(path, '/data/n1');
});

test('named test runs get separate data directories', () => {
  const inRun = (run: string): string => dataDirectory('/data', run, 'n1');
  assert.equal(inRun('2026-11-21-17'), '/data/2026-11-21-17/n1');
  assert.notEqual(inRun('a'), inRun('b'));
  assert.equal(inRun(''), '/data/n1');
});

test('node IDs map to distinct data directories and cannot escape the base directory', () => {
  const names = ['n1', '.', '..', '...', '../n1', 'a/b', 'a%2Fb', '/etc', '%2E', 'ž', 'N1'];
  const paths = names.map((name) => dataDirectory('/data', '', name));
  assert.equal(new Set(paths).size, names.length);
  for (const path of paths) assert.match(path, /^\/data\/[^/]+$/);
  for (const path of paths) assert.doesNotMatch(path, /\/\.+$/);
});

test('each Maelstrom JVM process gets separate data directories', async (t) => {
  const start = async (): Promise<string> => {
    const maelstrom = spawn(process.execPath, [
      '-e',
      `setInterval(() => {}, 1000); console.log('up')`,
    ]);
    t.after(() => maelstrom.kill('SIGKILL'));
    await once(maelstrom.stdout, 'data');
    const parentPid = maelstrom.pid ?? 0;
    const path = underMaelstrom('n1', parentPid);
    assert.match(path, new RegExp(`^/data/maelstrom-${parentPid}-[0-9]+/n1$`));
    assert.equal(underMaelstrom('n1', parentPid), path);
    return path;
  };
  assert.notEqual(await start(), await start());
});

test('each test in a Maelstrom process gets its own data directory, reused after a node restart', async (t) => {
  const base = directory(t);
  // Opens and closes node logs on command, to imitate Maelstrom.
  const maelstrom = spawn(process.execPath, [
    '-e',
    `const fs = require('node:fs');
    const open = new Map();
    require('node:readline').createInterface({ input: process.stdin }).on('line', (path) => {
      if (open.has(path)) fs.closeSync(open.get(path));
      if (!open.delete(path)) open.set(path, fs.openSync(path, 'w'));
      console.log('done');
    });`,
  ]);
  t.after(() => maelstrom.kill('SIGKILL'));
  const log = (test: string, node: string): string => {
    const logs = join(base, 'store', 'lin-kv', test, 'node-logs');
    mkdirSync(logs, { recursive: true });
    return join(logs, `${node}.log`);
  };
  const toggle = async (path: string): Promise<void> => {
    maelstrom.stdin.write(`${path}\n`);
    await once(maelstrom.stdout, 'data');
  };
  const found = (node: string): string => underMaelstrom(node, maelstrom.pid);

  const [one, two] = ['20261221T100000.000Z', '20261221T100130.500Z'];
  await toggle(log(one, 'n1'));
  const first = found('n1');
  assert.match(first, /^\/data\/maelstrom-[0-9]+-[0-9]+-20261221T100000\.000Z\/n1$/);
  await toggle(log(one, 'n2'));
  assert.equal(dirname(found('n2')), dirname(first));
  for (const node of ['n1', 'n2']) await toggle(log(one, node)); // all are killed
  await toggle(log(one, 'n1')); // and started again
  assert.equal(found('n1'), first);

  // The previous test's log is still open here, as when Maelstrom leaves its nodes running.
  await toggle(log(two, 'n1'));
  const second = found('n1');
  assert.notEqual(second, first);
  await toggle(log(one, 'n1'));
  assert.equal(found('n1'), second);
});
