/** The walk-through in src/README.md names every file outside the core whose code runs for one write. */

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryFile } from '../support/process.ts';

test('the walk-through of a write names each file that the write runs', async (t) => {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true });
  const { Journal } = await import('../../src/maelstrom/journal.ts');
  const { PipedCluster } = await import('./piped-cluster.ts');
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-write-path-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const cluster = await PipedCluster.start(
    (owner) =>
      new Journal({ file: join(directory, owner), owner, parseCommand: () => assert.fail() }),
  );
  const follower = cluster.nodeWithRole('follower');

  await session.post('Profiler.takePreciseCoverage');
  await cluster.ask(follower, [{ type: 'write', key: 1, value: 2 }]);
  const { result } = await session.post('Profiler.takePreciseCoverage');
  session.disconnect();

  const files = result
    .filter(({ functions }) => functions.some(({ ranges }) => ranges[0]?.count))
    .flatMap(({ url }) => /\/src\/((?!raft\/|lab\/|common\/).*)\.ts$/.exec(url)?.[1] ?? []);
  assert.ok(files.includes('replica/replica'), files.join());
  const page = readFileSync(repositoryFile('src/README.md'), 'utf8');
  assert.deepEqual(
    files.filter((file) => !page.includes(`](${file}.ts)`)),
    [],
  );
});
