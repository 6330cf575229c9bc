/** Lets one command, query or result of a state machine carry several. */

import type { StateMachine } from './machine.ts';
import { restoreAssembler } from './snapshot-parts.ts';

/** Commands, queries or results, in order. The unusual key tells a batch from a single command in an older log. */
export interface Batch<Item> {
  readonly $batch: readonly Item[];
}

/** The items of a batch. Logs and snapshots of version 0.7.0 and earlier have single items instead. */
function itemsOf<Item>(value: Batch<Item> | Item): readonly Item[] {
  return (value as Batch<Item> | null)?.$batch ?? [value as Item];
}

/** @throws TypeError when `value` is not a batch, or `parseItem` rejects one of its items */
export function parseBatch<Item>(value: unknown, parseItem: (item: unknown) => Item): Batch<Item> {
  const items = itemsOf(value);
  if (!Array.isArray(items)) throw new TypeError('$batch must be an array');
  return { $batch: items.map((item) => parseItem(item)) };
}

/** Wraps a machine, so that it applies the commands of a batch one after the other, and likewise answers queries. */
export function inBatches<Command, Query, Result>(
  machine: StateMachine<Command, Query, Result, Uint8Array>,
): StateMachine<Batch<Command>, Batch<Query>, Batch<Result>, Uint8Array> {
  return {
    apply: (batch) => ({ $batch: itemsOf(batch).map((command) => machine.apply(command)) }),
    query: ({ $batch }) => ({ $batch: $batch.map((query) => machine.query(query)) }),
    snapshot: () => machine.snapshot(),
    snapshotParts: () => machine.snapshotParts?.() ?? [machine.snapshot()],
    restore: (snapshot) => machine.restore(snapshot),
    restoreParts: (bytes) => restoreAssembler(machine, bytes),
  };
}
