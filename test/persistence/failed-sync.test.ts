/**
 * A failed sync may have lost data, although readers of the file still see it and the next sync
 * succeeds. (Rebello et al., "Can Applications Recover from fsync Failures?", 2020) So the
 * next process must write the data again before it relies on it.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mountDisk } from '../../src/lab/model/disk/mounted-disk.ts';
import { SimulatedDisk } from '../../src/lab/model/disk/simulated-disk.ts';
import { nothingSurvives } from '../../src/lab/model/disk/survival.ts';
import { Rng } from '../../src/lab/model/rng.ts';
import { settled, VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { command, hardState } from '../../src/persistence/conformance/samples.ts';
import { FileStore } from '../../src/persistence/file-store.ts';
import { persist, textFormat } from './text-commands.ts';

const noFaults = { diskMs: 0, diskFailure: 0, syncFailure: 0, lostWrites: 1, looseSectors: 0 };

function storeOn(disk: SimulatedDisk): FileStore<string> {
  disk.unlock();
  return new FileStore({
    disk: mountDisk(disk),
    node: 'n1',
    format: textFormat,
    segmentBytes: 600,
    createId: () => 'simulated',
  });
}

// In some of these cases a segment fills up, so the failing fsync is that of its end record or of the next segment.
for (let before = 1; before <= 8; before++) {
  test(`data recovered after a failed fsync is made durable (earlier entries: ${before})`, async () => {
    const rng = new Rng(before);
    const disk = new SimulatedDisk({ clock: new VirtualClock(), rng, faults: noFaults });
    const first = storeOn(disk);
    await first.load();
    for (let index = 1; index <= before; index++) {
      assert.equal(await persist(first, { entries: [command(index, 1, 'x'.repeat(40))] }), null);
    }
    // Wait until the next segment is ready, because a failed directory fsync would stop the disk altogether.
    await settled();
    disk.faults = { ...noFaults, syncFailure: 1 };
    const lost = { hardState: hardState(7, 'n2'), entries: [command(before + 1, 7)] };
    assert.ok((await persist(first, lost)) instanceof Error);
    disk.faults = noFaults;

    // The process exits, but the OS and its page cache survive.
    const second = storeOn(disk);
    const { hardState: found, entries } = await second.load();
    const last = entries.at(-1)?.index ?? 0;
    assert.equal(await persist(second, { entries: [command(last + 1, 8)] }), null);

    disk.crash(nothingSurvives);
    const state = await storeOn(disk).load();
    assert.deepEqual(state.hardState, found);
    assert.deepEqual(state.entries, [...entries, command(last + 1, 8)]);
  });
}
