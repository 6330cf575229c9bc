/**
 * The `LogStore` interface, through which a replica persists its term, vote, log and snapshots. conformance.ts tests
 * implementations against it.
 *
 * Neither the replica nor the store mutates data after passing it to the other, so neither needs to copy it.
 */

import type { Entry, HardState, LogIndex, PersistEffect, SnapshotMeta } from '../raft/index.ts';

/**
 * One write to a log store. Its fields are persisted in this order: term and vote, snapshot chunk, truncation, entries.
 * See `PersistEffect`.
 */
export type StoreWrite<Command> = Pick<
  PersistEffect<Command>,
  'hardState' | 'snapshotChunk' | 'truncateFrom' | 'entries'
>;

/** The persisted state that a node loads from its log store at startup. */
export interface StoredState<Command> {
  /** The newest term and vote. */
  readonly hardState: HardState;
  /** The newest complete snapshot. */
  readonly snapshot: { readonly meta: SnapshotMeta; readonly data: Uint8Array } | null;
  /** The log entries, with consecutive indices. They may include entries that the snapshot already covers. */
  readonly entries: readonly Entry<Command>[];
}

/** Like `StoredState`, but with only the snapshot's metadata instead of its data. */
export interface StoredLog<Command> extends Omit<StoredState<Command>, 'snapshot'> {
  readonly snapshot: SnapshotMeta | null;
}

/** A snapshot that stays readable until it is closed, even after a newer one has replaced it. */
export interface OpenSnapshot {
  readonly bytes: number;
  /** Reads `maxBytes` bytes at `offset`, or fewer at the end of the snapshot. Rejects if the read fails. */
  read(offset: number, maxBytes: number): Promise<Uint8Array>;
  /** Releases the snapshot. */
  close(): void;
}

/** A chunk of snapshot data, as returned by `LogStore.readSnapshot`. */
export interface SnapshotPart {
  readonly data: Uint8Array;
  /** Whether this is the last part of the snapshot. */
  readonly isLast: boolean;
}

/**
 * Persists a replica's term, vote, log and snapshots. Use `storeConformance` to test an implementation. Neither the
 * replica nor the store may mutate data after passing it to the other.
 */
export interface LogStore<Command> {
  /**
   * Loads the persisted state. A new store returns term 0, with no vote, snapshot or entries. The replica calls this
   * once at startup, before any other method.
   *
   * After a crash, the result contains every acknowledged write. It may also contain a prefix of the unacknowledged
   * writes, which may end within a write. Chunks of an incomplete snapshot are dropped.
   */
  load(): Promise<StoredState<Command>>;
  /**
   * Makes a write durable. Writes take effect in call order, and `done` is called once for each, in the same order,
   * either synchronously or later. After a failure, every later write fails too. As after a crash, the next `load` may
   * return all, part or none of a failed write.
   */
  write(write: StoreWrite<Command>, done: (failure: Error | null) => void): void;
  /**
   * Persists a locally created snapshot, replacing older snapshots. The entries that it covers are already durable, and
   * later entries must be kept. If the store already has a newer snapshot, the call succeeds without changing anything.
   * If the save fails, the previous snapshot stays readable, and the next `load` may return either snapshot.
   *
   * Log writes need not wait for the save, and their callbacks may run before or after `done`.
   */
  saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: (failure: Error | null) => void): void;
  /**
   * Reads up to `maxBytes` bytes at `offset` from the snapshot whose last index is `index`. The result is shorter only
   * at the end of the snapshot, and `maxBytes` may be infinite. `done` receives null if that snapshot is not the newest
   * complete one, or cannot be read.
   *
   * A read sees every write that was acknowledged before it, and none that was submitted after it.
   */
  readSnapshot(
    index: LogIndex,
    offset: number,
    maxBytes: number,
    done: (part: SnapshotPart | null) => void,
  ): void;
  /**
   * Like `load`, but omits the snapshot's data, so that large snapshots can be streamed. A store must implement either
   * all or none of `loadLog`, `openSnapshot` and `saveSnapshotParts`.
   */
  loadLog?(): Promise<StoredLog<Command>>;
  /** Opens the newest complete snapshot for reading. Resolves to null if its last index is not `index`. */
  openSnapshot?(index: LogIndex): Promise<OpenSnapshot | null>;
  /**
   * Like `saveSnapshot`, but streams the data: each chunk is pulled from `parts` only after the previous one is
   * written. If the iterator throws, the save fails and nothing changes.
   */
  saveSnapshotParts?(
    meta: SnapshotMeta,
    parts: Iterable<Uint8Array>,
    done: (failure: Error | null) => void,
  ): void;
  /**
   * Entries up to this index are no longer needed, because a durable snapshot covers them. The
   * store may delete them now, later or never.
   */
  compact(index: LogIndex): void;
  /**
   * Verifies that no other process has taken over the storage. The replica calls it before it answers a query or sends
   * a message, neither of which needs a write, and stops if it throws. It must be fast. Optional.
   */
  checkOwnership?(): void;
}
