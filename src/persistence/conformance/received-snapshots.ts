/** Conformance tests for snapshots that are received in chunks from another node. */

import { type StoreRule, storeRule } from './rule.ts';
import {
  bytes,
  chunk,
  command,
  commands,
  hardState,
  maxSafeInteger,
  membership,
  metaAt,
  noop,
  text,
  truncate,
  unusualNames,
} from './samples.ts';
import { assertThat, type StoreTester } from './store-tester.ts';

const all = Number.POSITIVE_INFINITY;

async function receive(tester: StoreTester, index: number, content: Uint8Array, size = all) {
  const snapshot = metaAt(index);
  let offset = 0;
  for (;;) {
    const data = content.subarray(offset, offset + size);
    const isLast = offset + size >= content.length;
    await tester.write(chunk(snapshot, offset, data, isLast));
    if (isLast) return;
    offset += data.length;
  }
}

export const receivedSnapshotRules: readonly StoreRule[] = [
  storeRule('a received snapshot replaces all entries', async (tester) => {
    await tester.write({ entries: commands(1, 9) });
    await receive(tester, 5, text('up to the fifth'));
    await tester.reopen();
    // The snapshot has discarded the old entries 6 to 9, so the next entry has index 6.
    await tester.write({ entries: [command(6, 2)] });
    await tester.reopen();
    await receive(tester, 20, text('far beyond the log'), 4);
    await tester.reopen();
    await tester.write({ entries: commands(21, 23, 3) });
    await tester.reopen('close');
  }),

  storeRule('a received snapshot replaces older snapshots', async (tester) => {
    await receive(tester, 5, text('the first, and the longer one of both'), 10);
    await receive(tester, 6, text('the second'), 3);
    await tester.reopen();
    await tester.assertRead([6, 0, all], text('the second'));
    await tester.assertRead([5, 0, all], null);
  }),

  storeRule('a received snapshot is invisible until its last chunk is written', async (tester) => {
    await tester.write({ hardState: hardState(1), entries: commands(1, 3) });
    const snapshot = metaAt(9);
    await tester.write(chunk(snapshot, 0, text('hello '), false));
    await tester.write(chunk(snapshot, 6, text('wor'), false));
    await tester.assertRead([9, 0, all], null);
    await tester.reopen();
    await tester.assertRead([9, 0, all], null);
    await tester.write({ entries: [command(4)] });
    await tester.reopen();
  }),

  storeRule(
    'a chunk at offset 0 starts a new snapshot and discards an incomplete one',
    async (tester) => {
      await tester.write(chunk(metaAt(7), 0, text('of another snapshot, '), false));
      await tester.write(chunk(metaAt(7), 21, text('and more of it'), false));
      await tester.write(chunk(metaAt(9), 0, text('a first try, '), false));
      await tester.write(chunk(metaAt(9), 0, text('hello '), false));
      await tester.write(chunk(metaAt(9), 6, text('world'), true));
      await tester.reopen();
      await tester.write(chunk(metaAt(10), 0, text('before the crash'), false));
      await tester.reopen();
      await tester.write(chunk(metaAt(10), 0, text('after '), false));
      await tester.write(chunk(metaAt(10), 6, text('it'), true));
      await tester.reopen();
    },
  ),

  storeRule(
    'a write with both a snapshot chunk and entries applies them in order',
    async (tester) => {
      await tester.write({ entries: commands(1, 6) });
      await tester.write({
        hardState: hardState(2, 'n2'),
        ...chunk(metaAt(9, 2), 0, text('hello '), false),
        ...truncate(5),
        entries: commands(5, 7, 2),
      });
      await tester.reopen();
      await tester.write(chunk(metaAt(9, 2), 0, text('good '), false));
      await tester.write({
        hardState: hardState(3, 'n3'),
        ...chunk(metaAt(9, 2), 5, text('bye'), true),
        entries: commands(10, 12, 3),
      });
      await tester.reopen();
    },
  ),

  storeRule(
    'queued snapshot chunks and entries are written in submission order',
    async (tester) => {
      const writes: Promise<void>[] = [];
      for (let round = 0; round < 10; round++) {
        const end = 10 * round + 10;
        writes.push(tester.queue({ entries: commands(end - 9, end + 2) }));
        writes.push(tester.queue(chunk(metaAt(end), 0, text(`${round} `), false)));
        writes.push(tester.queue(chunk(metaAt(end), 2, text('is over'), true)));
      }
      await Promise.all(writes);
      await tester.reopen();
    },
  ),

  storeRule('installing a received snapshot is atomic across a crash', async (tester) => {
    for (let round = 1; round <= 10; round++) {
      const last = tester.acknowledged.lastIndex;
      const end = last + 5;
      tester.queue({ hardState: hardState(round), entries: commands(last + 1, last + 3) });
      tester.queue(chunk(metaAt(end), 0, text(`the first part of ${round}, `), false));
      tester.queue({
        ...chunk(metaAt(end), `the first part of ${round}, `.length, text('the last'), true),
        entries: commands(end + 1, end + 2),
      });
      await Promise.resolve();
      await tester.reopen();
      await receive(tester, tester.acknowledged.lastIndex + 1, text(`all of ${round}`));
    }
  }),

  storeRule('indices up to 2 ** 53 - 1 survive a restart', async (tester) => {
    for (const exponent of [16, 31, 32, 33, 48, 52]) {
      await receive(tester, 2 ** exponent - 2, text(`${exponent}`));
      await tester.write({ entries: commands(2 ** exponent - 1, 2 ** exponent + 1) });
      await tester.reopen();
      await tester.write({ ...truncate(2 ** exponent), entries: [noop(2 ** exponent)] });
      await tester.reopen();
    }
    await tester.write(chunk(metaAt(maxSafeInteger - 3, maxSafeInteger), 0, text('late'), true));
    await tester.write({ entries: commands(maxSafeInteger - 2, maxSafeInteger, maxSafeInteger) });
    await tester.reopen();
  }),

  storeRule("a snapshot's membership survives a restart", async (tester) => {
    const joint = membership(['n1', 'n2', 'n3'], ['n1', 'n4'], unusualNames);
    const meta = metaAt(9, 4, joint);
    const later = { ...meta, membership: { ...meta.membership, index: meta.index } };
    await tester.write(chunk(later, 0, text('received'), true));
    await tester.reopen();
    await tester.write({ entries: commands(10, 19, 5) });
    const early = metaAt(15, 5, membership([], [], []));
    await tester.save(early, text('saved'));
    await tester.reopen();
  }),

  storeRule('an empty snapshot can be stored and read', async (tester) => {
    const empty = new Uint8Array(0);
    await tester.write(chunk(metaAt(3), 0, empty, true));
    await tester.assertRead([3, 0, 10], empty);
    await tester.reopen();
    await tester.assertRead([3, 0, all], empty);
    await tester.write(chunk(metaAt(5), 0, text('all in the first part'), false));
    await tester.write(chunk(metaAt(5), 21, empty, true));
    await tester.reopen();
    await tester.write({ entries: [command(6)] });
    await tester.save(metaAt(6), empty);
    await tester.reopen();
    await tester.assertRead([6, 0, all], empty);
  }),

  storeRule('a snapshot of several megabytes survives a restart', async (tester) => {
    const content = bytes(5 * 2 ** 20 + 1);
    await receive(tester, 3, content, 2 ** 20);
    await tester.reopen();
    await tester.assertRead([3, 2 ** 21, 2 ** 21], content.subarray(2 ** 21, 2 ** 22), false);
    await tester.write({ entries: [command(4)] });
    const saved = bytes(5 * 2 ** 20 - 1, 2);
    await tester.save(metaAt(4), saved);
    await tester.reopen();
    await tester.assertRead([4, 0, all], saved);
    await receive(tester, 5, content.subarray(0, 2000), 7);
    await tester.reopen();
  }),

  storeRule('snapshot data may be a view into a larger buffer', async (tester) => {
    const whole = bytes(1000);
    const before = whole.slice();
    await tester.write(chunk(metaAt(3), 0, whole.subarray(10, 20), false));
    await tester.write(chunk(metaAt(3), 10, Buffer.from(whole.buffer, 100, 30), true));
    await tester.reopen();
    await tester.write({ entries: [command(4)] });
    await tester.save(metaAt(4), whole.subarray(500, 900));
    await tester.reopen();
    assertThat(Buffer.compare(whole, before) === 0, () => 'the store modified the input bytes');
  }),
];
