/**
 * The interface of stores, which keep a replica's durable data. conformance.ts tests whether a
 * store fulfils it.
 *
 * Neither side changes data that it has passed to the other, so both may keep it without a copy.
 */

import type { Entry, HardState, LogIndex, PersistEffect, SnapshotMeta } from '../raft/index.ts';

/**
 * One write. Its parts are written in this order: term and vote, part of a snapshot, truncation,
 * entries. See PersistEffect.
 */
export type StoreWrite<Command> = Pick<
  PersistEffect<Command>,
  'hardState' | 'snapshotChunk' | 'truncateFrom' | 'entries'
>;

/** Everything that a store holds when a node starts. */
export interface StoredState<Command> {
  /** The newest term and vote. */
  readonly hardState: HardState;
  /** The newest complete snapshot. */
  readonly snapshot: { readonly meta: SnapshotMeta; readonly data: Uint8Array } | null;
  /** Entries without gaps. Some, all or none of those that the snapshot covers may be there. */
  readonly entries: readonly Entry<Command>[];
}

/** Everything that a store holds when a node starts, except the snapshot's data. */
export interface StoredLog<Command> extends Omit<StoredState<Command>, 'snapshot'> {
  readonly snapshot: SnapshotMeta | null;
}

/** A snapshot that stays readable until it is closed, even after a newer one has replaced it. */
export interface OpenSnapshot {
  readonly bytes: number;
  /** Reads `maxBytes` bytes from `offset` on; fewer only at the end. Rejects when that fails. */
  read(offset: number, maxBytes: number): Promise<Uint8Array>;
  /** Releases the snapshot. */
  close(): void;
}

/** A part of a snapshot. */
export interface SnapshotPart {
  readonly data: Uint8Array;
  /** Whether this is the last part of the snapshot. */
  readonly isLast: boolean;
}

/**
 * Keeps a replica's durable data. `storeConformance` tests whether a store fulfils this contract.
 * Neither side changes data that it has passed to the other.
 */
export interface LogStore<Command> {
  /**
   * Returns everything that is durable. For a new store this is the initial state: term 0, no vote,
   * no snapshot, no entries. It is called first, and once in each run of a node.
   *
   * After a crash, the result contains every acknowledged write. It may also contain a prefix of the unacknowledged
   * writes, which may end within a write. Chunks of an incomplete snapshot are dropped.
   */
  load(): Promise<StoredState<Command>>;
  /**
   * Makes a write durable. Writes are carried out in the order of the calls, and `done` is called
   * once for each, in the same order, at once or later. After a failure, every later write fails
   * too. The next load may find a failed write, or a part of it, as after a crash.
   */
  write(write: StoreWrite<Command>, done: (failure: Error | null) => void): void;
  /**
   * Makes a snapshot of this node durable, in place of older ones. Its entries were written and
   * acknowledged before, and the entries after its index stay. If the store already has a newer
   * snapshot, nothing changes, and that is not a failure. After a failure, the previous snapshot
   * can still be read, and the next load may return either.
   *
   * Other writes need not wait for this, and `done` may be called in any order with theirs.
   */
  saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: (failure: Error | null) => void): void;
  /**
   * Reads a part of the snapshot that ends at `index`: `maxBytes` bytes from `offset` on, fewer
   * only at its end, and none after it. `maxBytes` may be infinite. Null when the newest complete
   * snapshot is another one, or cannot be read.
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
   * Like `load`, for snapshots that should not be in memory as a whole. A store implements this,
   * `openSnapshot` and `saveSnapshotParts`, or none of them.
   */
  loadLog?(): Promise<StoredLog<Command>>;
  /** Opens the newest complete snapshot; null when it does not end at `index`. */
  openSnapshot?(index: LogIndex): Promise<OpenSnapshot | null>;
  /**
   * Like `saveSnapshot`, but creates the parts one by one, each after the one before is written. If
   * creating a part throws, the save fails and nothing changes.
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
}
