/**
 * Startup must not rewrite unchanged files, because file watchers such as nodemon restart the program on each write.
 */

import assert from 'node:assert/strict';
import { linkSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { type Store, startStore } from '../../../src/store/embedded/index.ts';
import { readBootstrap } from '../../../src/store/server/cluster/bootstrap.ts';
import { freePorts } from '../../support/free-ports.ts';
import { hangMs } from '../../support/process.ts';

test('restarting an embedded store rewrites no unchanged file, even after membership changes', async (t) => {
  const scratch = mkdtempSync(join(tmpdir(), 'raftwright-restart-'));
  t.after(() => rmSync(scratch, { recursive: true, force: true }));
  const [ownAddress, other, later] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const directory = join(scratch, 'data');
  const start = (): Promise<Store> =>
    startStore({ name: 'a', directory, peers: `a=${ownAddress}`, timeoutMs: hangMs, log() {} });
  const untilSaved = async (addresses: readonly unknown[]): Promise<void> => {
    const isSaved = (): boolean => {
      const saved = readBootstrap({ dataDir: directory });
      return !!saved?.published && `${Object.values(saved.addresses)}` === `${addresses}`;
    };
    while (!isSaved()) await turn();
  };

  const first = await start();
  await first.ready;
  await first.client.addMember(`${other}`);
  const { members } = await first.client.health();
  await first.client.removeMember(members.find(({ name }) => name !== 'a')?.id ?? '');
  await untilSaved([ownAddress]);
  await first.stop();

  // A hard link reveals whether a file is replaced.
  const files = ['members.json', 'store.json', 'state/manifest'].map((it) => join(directory, it));
  for (const [at, file] of files.entries()) linkSync(file, join(scratch, `${at}`));
  await using second = await start();
  await second.ready;
  assert.deepEqual(
    files.filter((file) => statSync(file).nlink === 1),
    [],
  );

  await second.client.addMember(`${later}`);
  assert.ok(
    Object.values(readBootstrap({ dataDir: directory })?.addresses ?? {}).includes(`${later}`),
  );
});
