/** Discarding the log of a store is atomic, and keeps the store's ID. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mountDisk } from '../../src/lab/model/disk/mounted-disk.ts';
import { Rng } from '../../src/lab/model/rng.ts';
import { readIdentity } from '../../src/persistence/identity.ts';
import { FileStore } from '../../src/persistence/index.ts';
import { markLogForDiscard } from '../../src/persistence/open-store.ts';
import { disksAfter, recordScript } from './crash-harness.ts';
import { crashScript } from './crash-script.ts';
import { openFileStore } from './file-store-cases.ts';
import { type CrashPoint, recordDisk } from './recorded-disk.ts';
import { textFormat } from './text-commands.ts';

test('a store whose log is marked for discarding opens empty and with its ID, after a crash at any point', async () => {
  const rng = new Rng(1);
  const last = (await recordScript(openFileStore, crashScript)).at(-1) ?? assert.fail();
  const [{ disk } = assert.fail()] = disksAfter(last, rng);
  assert.notEqual((await openFileStore(mountDisk(disk.copy())).load()).snapshot, null);
  await markLogForDiscard(mountDisk(disk));
  const points: CrashPoint[] = [];
  await openFileStore(recordDisk(disk, (point) => points.push(point))).load();
  assert.ok(points.some(({ next }) => next === 'remove discard-log'));
  for (const point of points) {
    for (const crashed of disksAfter(point, rng, 1024)) {
      const mounted = mountDisk(crashed.disk);
      const store = new FileStore({
        disk: mounted,
        node: 'n1',
        format: textFormat,
        segmentBytes: 4096,
      });
      const empty = { hardState: { currentTerm: 0, votedFor: null }, entries: [], snapshot: null };
      assert.deepEqual(await store.load(), empty, crashed.what);
      assert.equal((await readIdentity(mounted)).store, 'simulated');
      assert.doesNotMatch(`${await mounted.list()}`, /snapshot|discard/);
    }
  }
});
