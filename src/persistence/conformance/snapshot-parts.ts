/** Conformance tests for the optional streaming snapshot methods. Stores without them always pass. */

import type { LogIndex, SnapshotMeta } from '../../raft/index.ts';
import type { LogStore, OpenSnapshot, StoredLog } from '../log-store.ts';
import { firstDifference, formatEntry, formatMeta, formatValue } from './format.ts';
import { type StoreRule, storeRule } from './rule.ts';
import { bytes, chunk, commands, hardState, metaAt, text } from './samples.ts';
import { assertThat } from './store-tester.ts';

const all = Number.POSITIVE_INFINITY;

function formatLog({ hardState, snapshot, entries }: StoredLog<string>): string {
  const lines = [formatValue(hardState), formatMeta(snapshot ?? undefined)];
  return [...lines, ...entries.map(formatEntry)].join('\n');
}

function open(store: LogStore<string>, index: number): Promise<OpenSnapshot | null> {
  return store.openSnapshot?.(index as LogIndex) ?? Promise.resolve(null);
}

async function assertData(snapshot: OpenSnapshot | null, expected: Uint8Array): Promise<void> {
  assertThat(snapshot !== null, () => 'the snapshot cannot be opened');
  if (snapshot === null) return;
  const length = expected.length;
  assertThat(
    snapshot.bytes === length,
    () => `the opened snapshot has ${snapshot.bytes} bytes, not ${length}`,
  );
  const ranges = [
    [0, all],
    [1, 2],
    [length - 1, 9],
    [length, 1],
  ] as const;
  for (const [offset, maxBytes] of ranges) {
    const part = await snapshot.read(offset, maxBytes);
    const difference = firstDifference(expected.subarray(offset, offset + maxBytes), part);
    assertThat(difference === null, () => `${maxBytes} bytes at offset ${offset}: ${difference}`);
  }
}

function save(
  store: LogStore<string>,
  meta: SnapshotMeta,
  parts: Iterable<Uint8Array>,
): Promise<Error | null> {
  return new Promise((resolve) => store.saveSnapshotParts?.(meta, parts, resolve));
}

export const snapshotPartsRules: readonly StoreRule[] = [
  storeRule('loadLog returns the same state as load, without the snapshot data', async (tester) => {
    await tester.write({ hardState: hardState(2), entries: commands(1, 10) });
    await tester.save(metaAt(4), bytes(200_000));
    const whole = await tester.reopen('close');
    await tester.harness.close();
    const store = await tester.harness.open();
    if (store.loadLog === undefined) return;
    const log = await store.loadLog();
    const expected = formatLog({ ...whole, snapshot: whole.snapshot?.meta ?? null });
    const found = formatLog(log);
    assertThat(found === expected, () => `expected ${expected}\nfound ${found}`);
    await assertData(await open(store, 4), bytes(200_000));
    assertThat((await open(store, 3)) === null, () => 'a nonexistent snapshot was opened');
  }),

  storeRule('an open snapshot stays readable after a newer one replaces it', async (tester) => {
    const { store } = tester;
    if (store.openSnapshot === undefined) return;
    await tester.write({ entries: commands(1, 10) });
    await tester.save(metaAt(4), text('saved'));
    const saved = await open(store, 4);
    await tester.write(chunk(metaAt(12), 0, text('received'), true));
    const received = await open(store, 12);
    await tester.write(chunk(metaAt(20), 0, text('newest'), true));
    await assertData(saved, text('saved'));
    await assertData(received, text('received'));
    saved?.close();
    await assertData(received, text('received'));
    received?.close();
    await assertData(await open(store, 20), text('newest'));
  }),

  storeRule('saveSnapshotParts saves either all parts or none', async (tester) => {
    const { store } = tester;
    if (store.saveSnapshotParts === undefined) return;
    await tester.write({ entries: commands(1, 10) });
    const parts = [text('in '), bytes(0), text('three '), text('parts')];
    const failure = await save(store, metaAt(4), parts);
    assertThat(failure === null, () => `saving the snapshot failed: ${failure?.message}`);
    await tester.assertRead([4, 0, all], text('in three parts'));
    const failingParts = function* (): Iterable<Uint8Array> {
      yield text('a beginning');
      throw new Error('injected failure while producing a part');
    };
    const reason = await save(store, metaAt(8), failingParts());
    assertThat(reason !== null, () => 'a snapshot was saved although producing a part failed');
    await tester.assertRead([8, 0, all], null);
    await tester.assertRead([4, 0, all], text('in three parts'));
    await tester.write({ entries: commands(11, 12) });
  }),
];
