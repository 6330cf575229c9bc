/** Conformance tests for locally created snapshots: saving, reading and log compaction. */

import { type StoreRule, storeRule } from './rule.ts';
import { bytes, chunk, command, commands, hardState, metaAt, text, truncate } from './samples.ts';
import { assertThat, type StoreTester } from './store-tester.ts';

const all = Number.POSITIVE_INFINITY;

/** Asserts that the store holds this many entries after the snapshot, without a gap. */
async function assertEntriesAfterSnapshot(tester: StoreTester, length: number): Promise<void> {
  const { snapshot, entries } = await tester.reopen();
  const beyond = entries.filter(({ index }) => index > (snapshot?.meta.index ?? 0));
  assertThat(beyond.length === length, () => `expected ${length} entries beyond the snapshot`);
}

export const localSnapshotRules: readonly StoreRule[] = [
  storeRule('a saved snapshot and the entries after it survive a restart', async (tester) => {
    await tester.write({ hardState: hardState(1), entries: commands(1, 10) });
    await tester.save(metaAt(4), text('up to the fourth'));
    await assertEntriesAfterSnapshot(tester, 6);
    await tester.write({ ...truncate(8), entries: commands(8, 12, 2) });
    await tester.save(metaAt(9, 2), text('up to the ninth'));
    await assertEntriesAfterSnapshot(tester, 3);
    await tester.save(metaAt(12, 2), text('all'));
    await tester.reopen('close');
    await tester.write({ entries: [command(13, 3)] });
    await assertEntriesAfterSnapshot(tester, 1);
  }),

  storeRule('a saved snapshot never replaces a newer one', async (tester) => {
    await tester.write({ entries: commands(1, 10) });
    await tester.save(metaAt(8), text('newer'));
    await tester.save(metaAt(5), text('older'));
    await tester.assertRead([8, 0, all], text('newer'));
    await tester.reopen();
    const newer = tester.queueSave(metaAt(10), bytes(300_000));
    const older = tester.queueSave(metaAt(9), text('older, and done sooner'));
    await Promise.all([newer, older]);
    await tester.reopen();
    await tester.assertRead([10, 0, all], bytes(300_000));
  }),

  storeRule('a slow local save does not replace a newer received snapshot', async (tester) => {
    await tester.write({ entries: commands(1, 10) });
    const saved = tester.queueSave(metaAt(8), bytes(300_000));
    const received = tester.queue(chunk(metaAt(12), 0, text('received'), true));
    await Promise.all([saved, received]);
    await tester.assertRead([12, 0, all], text('received'));
    await tester.reopen();
    await tester.assertRead([12, 0, all], text('received'));
  }),

  storeRule(
    'a snapshot can be saved concurrently with writes and with an incoming snapshot',
    async (tester) => {
      await tester.write({ entries: commands(1, 10) });
      await tester.write(chunk(metaAt(20), 0, text('received '), false));
      const saved = tester.queueSave(metaAt(8), text('saved'));
      const writes = commands(11, 40).map((entry) => tester.queue({ entries: [entry] }));
      await Promise.all([saved, ...writes]);
      await tester.assertRead([8, 0, all], text('saved'));
      await tester.write(chunk(metaAt(50), 0, text('in two '), false));
      await tester.save(metaAt(9), text('saved again'));
      await tester.write(chunk(metaAt(50), 7, text('parts'), true));
      await tester.reopen();
      await tester.assertRead([50, 0, all], text('in two parts'));
    },
  ),

  storeRule('saving a snapshot is atomic across a crash', async (tester) => {
    for (let round = 1; round <= 10; round++) {
      const last = tester.acknowledged.lastIndex;
      await tester.write({ entries: commands(last + 1, last + 3) });
      tester.queueSave(metaAt(last + 2), bytes(100 * round, round));
      tester.queue({ entries: commands(last + 4, last + 5) });
      await Promise.resolve();
      await tester.reopen();
    }
  }),

  storeRule(
    'a snapshot can be read in chunks, and the last chunk has isLast set',
    async (tester) => {
      await tester.write({ entries: commands(1, 5) });
      await tester.save(metaAt(5), text('abcde'));
      for (const shutdown of ['crash', 'close'] as const) {
        await tester.assertRead([5, 0, 2], text('ab'), false);
        await tester.assertRead([5, 2, 2], text('cd'), false);
        await tester.assertRead([5, 4, 2], text('e'));
        await tester.assertRead([5, 3, 2], text('de'));
        await tester.assertRead([5, 0, 4], text('abcd'), false);
        await tester.assertRead([5, 0, 5], text('abcde'));
        await tester.assertRead([5, 0, 6], text('abcde'));
        await tester.assertRead([5, 1, all], text('bcde'));
        await tester.assertRead([5, 5, 1], text(''));
        await tester.assertRead([5, 9, 1], text(''));
        await tester.reopen(shutdown);
      }
    },
  ),

  storeRule('only the newest complete snapshot can be read', async (tester) => {
    await tester.assertRead([0, 0, all], null);
    await tester.assertRead([1, 0, all], null);
    await tester.write({ entries: commands(1, 9) });
    await tester.save(metaAt(5), text('first'));
    await tester.assertRead([4, 0, all], null);
    await tester.assertRead([6, 0, all], null);
    await tester.save(metaAt(8), text('second'));
    await tester.assertRead([5, 0, all], null);
    await tester.assertRead([8, 0, all], text('second'));
    await tester.write(chunk(metaAt(12), 0, text('third'), true));
    await tester.assertRead([8, 0, all], null);
    await tester.assertRead([12, 0, all], text('third'));
  }),

  storeRule('a snapshot read does not see writes submitted after it', async (tester) => {
    const content = bytes(200_000);
    await tester.write({ entries: commands(1, 9) });
    await tester.save(metaAt(5), content);
    const early = [tester.read(5), tester.read(5, 100_000, 50_000), tester.read(8)];
    const saved = tester.queueSave(metaAt(8), text('newer'));
    const [whole, part, none] = await Promise.all(early);
    await saved;
    assertThat(
      whole?.data.length === 200_000,
      () => 'a later write removed the snapshot before an earlier read completed',
    );
    assertThat(
      part?.data[0] === content[100_000],
      () => 'a later write removed a snapshot chunk before an earlier read completed',
    );
    assertThat(none === null, () => 'a read returned a snapshot that was submitted after it');
    const before = tester.read(8);
    await tester.write(chunk(metaAt(12), 0, text('received'), true));
    assertThat(
      (await before) !== null,
      () => 'a later write removed the snapshot before an earlier read completed',
    );
  }),

  storeRule('concurrent snapshot reads each return the requested range', async (tester) => {
    const content = bytes(10_000);
    await tester.write(chunk(metaAt(5), 0, content, true));
    const reads = Array.from({ length: 100 }, (_, at) =>
      tester.assertRead([5, at * 100, 100], content.subarray(at * 100, at * 100 + 100), at === 99),
    );
    await Promise.all(reads);
  }),

  storeRule('compaction keeps the entries after the snapshot', async (tester) => {
    await tester.write({ entries: commands(1, 20) });
    await tester.save(metaAt(10), text('up to the tenth'));
    tester.compact(4);
    await assertEntriesAfterSnapshot(tester, 10);
    tester.compact(10);
    await assertEntriesAfterSnapshot(tester, 10);
    // Compacting up to an earlier index changes nothing.
    tester.compact(3);
    await assertEntriesAfterSnapshot(tester, 10);
    await tester.save(metaAt(20), text('all'));
    tester.compact(20);
    await assertEntriesAfterSnapshot(tester, 0);
    await tester.write({ entries: commands(21, 22) });
    await assertEntriesAfterSnapshot(tester, 2);
  }),

  storeRule('entries can still be appended and truncated after compaction', async (tester) => {
    await tester.write({ entries: commands(1, 20) });
    await tester.save(metaAt(10), text('up to the tenth'));
    tester.compact(8);
    await tester.write({ ...truncate(15), entries: commands(15, 17, 2) });
    await assertEntriesAfterSnapshot(tester, 7);
    const writes = [tester.queue({ entries: commands(18, 30, 2) })];
    tester.compact(10);
    writes.push(tester.queue({ ...truncate(12), entries: commands(12, 13, 3) }));
    await Promise.all(writes);
    await assertEntriesAfterSnapshot(tester, 3);
    await tester.write(truncate(11));
    await assertEntriesAfterSnapshot(tester, 0);
    await tester.write({ entries: [command(11, 4)] });
    await tester.write(chunk(metaAt(30), 0, text('received'), true));
    tester.compact(30);
    await tester.write({ entries: commands(31, 33, 4) });
    await assertEntriesAfterSnapshot(tester, 3);
  }),

  storeRule('repeated snapshots and compactions keep the tail of a long log', async (tester) => {
    for (let end = 50; end <= 1000; end += 50) {
      const writes = commands(end - 49, end).map((entry) => tester.queue({ entries: [entry] }));
      await Promise.all(writes);
      await tester.save(metaAt(end - 10), bytes(1000, end));
      tester.compact(end - 20);
    }
    await assertEntriesAfterSnapshot(tester, 10);
  }),
];
