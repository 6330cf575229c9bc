/** Lets one command, query or result of a state machine carry several. */

import { EncodedSnapshots, type SnapshotFormat } from './encoded-snapshots.ts';
import type { StateMachine } from './machine.ts';
import type { WireFormat } from './session-wire.ts';

/** Commands, queries or results, in order. The unusual key tells a batch from a single command in an older log. */
export interface Batch<Item> {
  readonly $batch: readonly Item[];
  /** @internal The numbers that a test has given to the operations. */
  readonly $ids?: readonly number[];
}

/** The items of a batch. Logs and snapshots of version 0.7.0 and earlier have single items instead. */
function itemsOf<Item>(value: Batch<Item> | Item): readonly Item[] {
  return (value as Batch<Item> | null)?.$batch ?? [value as Item];
}

/** @throws TypeError when `value` is not a batch, or `parseItem` rejects one of its items */
export function parseBatch<Item>(value: unknown, parseItem: (item: unknown) => Item): Batch<Item> {
  const items = itemsOf(value);
  if (!Array.isArray(items)) throw new TypeError('$batch must be an array');
  const $batch = items.map((item) => parseItem(item));
  const $ids = (value as Batch<unknown> | null)?.$ids;
  return Array.isArray($ids) && $ids.every(Number.isSafeInteger) ? { $batch, $ids } : { $batch };
}

export function batchWireFormat<Command, Result>(
  items: WireFormat<Command, Result>,
): WireFormat<Batch<Command>, Batch<Result>> {
  const parseCommand = (value: unknown): Command => items.parseCommand(value);
  const parseResult = (value: unknown): Result => items.parseResult(value);
  return {
    parseCommand: (value) => parseBatch(value, parseCommand),
    parseResult: (value) => parseBatch(value, parseResult),
  };
}

/**
 * Adapts a machine for a Maelstrom node. It applies the commands of a batch one after the other, and likewise answers
 * queries. Its snapshots are bytes.
 */
export function inBatches<Command, Query, Result, Snapshot>(
  machine: StateMachine<Command, Query, Result, Snapshot>,
  format: SnapshotFormat<Snapshot>,
): StateMachine<Batch<Command>, Batch<Query>, Batch<Result>, Uint8Array> {
  const snapshots = new EncodedSnapshots(machine, format);
  return {
    apply: (batch) => ({ $batch: itemsOf(batch).map((command) => machine.apply(command)) }),
    query: ({ $batch }) => ({ $batch: $batch.map((query) => machine.query(query)) }),
    snapshot: () => snapshots.snapshot(),
    snapshotParts: () => snapshots.snapshotParts(),
    restore: (snapshot) => snapshots.restore(snapshot),
    restoreParts: (bytes) => snapshots.restoreParts(bytes),
  };
}
