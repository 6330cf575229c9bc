/** Conformance tests for writes: term and vote, entries, truncations, and their order. */

import { type StoreRule, storeRule } from './rule.ts';
import {
  command,
  commands,
  hardState,
  maxSafeInteger,
  membership,
  membershipEntry,
  noop,
  truncate,
  unusualNames,
} from './samples.ts';
import { assertThat, type ShutdownKind } from './store-tester.ts';

const shutdownKinds: readonly ShutdownKind[] = ['crash', 'close'];

export const writingRules: readonly StoreRule[] = [
  storeRule('an empty store loads the initial state, also after reopening', async (tester) => {
    for (const shutdown of shutdownKinds) await tester.reopen(shutdown);
  }),

  storeRule('the latest term and vote survive a restart', async (tester) => {
    await tester.write({ hardState: hardState(1) });
    await tester.reopen();
    await tester.write({ hardState: hardState(1, 'n1') });
    await tester.write({ hardState: hardState(2, 'n2') });
    await tester.reopen();
    await tester.write({ hardState: hardState(3) });
    for (const shutdown of shutdownKinds) await tester.reopen(shutdown);
  }),

  storeRule('a vote for a node with an unusual ID survives a restart', async (tester) => {
    for (const [position, name] of unusualNames.entries()) {
      await tester.write({ hardState: hardState(position + 1, name) });
      await tester.reopen();
    }
  }),

  storeRule('a write leaves the fields that it omits unchanged', async (tester) => {
    await tester.write({ hardState: hardState(2, 'n2'), entries: commands(1, 3) });
    await tester.write({ entries: [command(4)] });
    await tester.write({ hardState: hardState(3, 'n3') });
    await tester.reopen();
  }),

  storeRule('entries of every kind survive a restart unchanged', async (tester) => {
    await tester.write({
      entries: [
        noop(1),
        command(2, 1, 'set x'),
        membershipEntry(3, membership(['n1'])),
        membershipEntry(4, membership(['n1', 'n2', 'n3'], ['n1', 'n4'], ['n5', 'n6']), 2),
        membershipEntry(5, membership(unusualNames, [...unusualNames].reverse(), ['another']), 2),
        membershipEntry(6, membership([]), 3),
        command(7, 4, 'weighs more than it is long', 70_000),
        command(8, 4, 'weighs nothing', 0),
      ],
    });
    for (const shutdown of shutdownKinds) await tester.reopen(shutdown);
  }),

  storeRule('empty, large and non-ASCII commands survive a restart unchanged', async (tester) => {
    const texts = ['', '\u0000', '{"json":[1]}\n', 'žluťoučký kůň 馬 🐎', 'x'.repeat(65_537)];
    await tester.write({ entries: texts.map((content, at) => command(at + 1, 1, content)) });
    await tester.reopen();
    // A command larger than any buffer that a store may have allocated in advance.
    await tester.write({
      entries: [command(6, 2, '0123456789abcdef'.repeat(2 ** 17)), noop(7, 2)],
    });
    await tester.write({ entries: [command(8, 2, 'small again')] });
    await tester.reopen();
  }),

  storeRule('terms up to 2 ** 53 - 1 survive a restart', async (tester) => {
    for (const exponent of [8, 16, 31, 32, 33, 48, 52]) {
      const term = 2 ** exponent - 1;
      const index = tester.acknowledged.lastIndex + 1;
      await tester.write({
        hardState: hardState(term + 1, 'n1'),
        entries: [command(index, term), noop(index + 1, term + 1)],
      });
    }
    await tester.reopen();
    const last = tester.acknowledged.lastIndex + 1;
    await tester.write({
      hardState: hardState(maxSafeInteger),
      entries: [command(last, maxSafeInteger)],
    });
    await tester.reopen();
  }),

  storeRule('an acknowledged write survives an immediate crash', async (tester) => {
    for (let index = 1; index <= 12; index++) {
      await tester.write({ hardState: hardState(index), entries: [command(index, index)] });
      await tester.reopen();
    }
  }),

  storeRule('loading does not change the stored state', async (tester) => {
    await tester.write({ hardState: hardState(1, 'n1'), entries: commands(1, 5) });
    for (const shutdown of [...shutdownKinds, ...shutdownKinds]) await tester.reopen(shutdown);
  }),

  storeRule('queued writes are acknowledged once each, in order', async (tester) => {
    const reports: number[] = [];
    const writes = Array.from({ length: 300 }, async (_, position) => {
      const index = position + 1;
      // Every seventh write is empty, which makes it a barrier.
      const isBarrier = index % 7 === 0;
      const at = index - Math.floor(index / 7);
      await tester.queue(isBarrier ? {} : { hardState: hardState(at), entries: [command(at, at)] });
      reports.push(index);
    });
    await Promise.all(writes);
    assertThat(reports.length === 300 && reports.every((report, at) => report === at + 1), () =>
      ['expected acknowledgements 1 to 300 in this order, found', ...reports].join(' '),
    );
    await tester.reopen();
  }),

  storeRule(
    'a write issued from a completion callback is ordered after queued writes',
    async (tester) => {
      const nested: Promise<void>[] = [];
      const waiting = Array.from({ length: 20 }, (_, at) =>
        tester.queue({ hardState: hardState(at + 1), entries: [] }, () => {
          nested.push(tester.queue({ hardState: hardState(at + 1, 'from within') }));
        }),
      );
      await Promise.all(waiting);
      await Promise.all(nested);
      await tester.reopen();
    },
  ),

  storeRule('an empty write acts as a barrier for earlier writes', async (tester) => {
    await tester.write({});
    const before = tester.queue({ entries: commands(1, 200) });
    await tester.write({});
    await tester.reopen();
    await before;
  }),

  storeRule('a crash loses only a suffix of the unacknowledged writes', async (tester) => {
    await tester.write({ entries: commands(1, 2) });
    for (let round = 1; round <= 10; round++) {
      const from = tester.acknowledged.lastIndex - 1;
      for (let at = 0; at < 20; at++) {
        const term = round * 20 + at;
        const entries = commands(from + at * 3, from + at * 3 + 2, term);
        const cut = at === 0 ? truncate(from) : {};
        tester.queue({ hardState: hardState(term, `n${at}`), ...cut, entries });
      }
      await Promise.resolve();
      await tester.reopen();
      await tester.write({
        entries: [command(tester.acknowledged.lastIndex + 1, round * 20 + 19)],
      });
    }
  }),

  storeRule('a truncated entry does not reappear after a restart', async (tester) => {
    await tester.write({ entries: commands(1, 4) });
    await tester.write({ entries: commands(5, 8) });
    await tester.write({ entries: [command(9)] });
    // Truncate within an earlier write, and append nothing.
    await tester.write(truncate(7));
    await tester.reopen();
    // Truncate across several writes, and append fewer entries than were deleted.
    await tester.write({ ...truncate(2), entries: [command(2, 2)] });
    await tester.reopen();
    await tester.write({ entries: [command(3, 2)] });
    await tester.reopen();
    await tester.write(truncate(1));
    for (const shutdown of shutdownKinds) await tester.reopen(shutdown);
    await tester.write({ hardState: hardState(3), entries: [noop(1, 3)] });
    await tester.reopen();
  }),

  storeRule(
    'a write applies its truncation before it appends at the same index',
    async (tester) => {
      await tester.write({ entries: commands(1, 3) });
      await tester.write({ ...truncate(3), entries: commands(3, 5, 2) });
      await tester.write({ ...truncate(4), entries: commands(4, 4, 3) });
      await tester.write({ ...truncate(1), entries: commands(1, 6, 4) });
      await tester.reopen();
    },
  ),

  storeRule('queued truncations and appends are applied in submission order', async (tester) => {
    const writes = [tester.queue({ entries: commands(1, 30) })];
    for (let term = 2; term <= 15; term++) {
      const from = 31 - 2 * term;
      writes.push(tester.queue({ ...truncate(from), entries: commands(from, from + 3, term) }));
      writes.push(tester.queue({ entries: [command(from + 4, term)] }));
    }
    await Promise.all(writes);
    await tester.reopen();
  }),

  storeRule('a write does not modify its arguments', async (tester) => {
    const submitted = {
      hardState: hardState(2, 'n2'),
      ...truncate(2),
      entries: [command(2, 2), membershipEntry(3, membership(['n1'], ['n2'], ['n3']), 2)],
    };
    await tester.write({ entries: commands(1, 3) });
    const before = structuredClone(submitted);
    await tester.write(submitted);
    await tester.reopen();
    assertThat(
      JSON.stringify(submitted) === JSON.stringify(before),
      () => `expected ${JSON.stringify(before)}, found ${JSON.stringify(submitted)}`,
    );
  }),
];
