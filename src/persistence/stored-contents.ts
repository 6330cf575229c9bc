/** An in-memory model of a log store's contents, which implements the write semantics of `LogStore`. */

import type {
  Entry,
  HardState,
  LogIndex,
  SnapshotChunk,
  SnapshotMeta,
  Term,
} from '../raft/index.ts';
import type { SnapshotPart, StoredState, StoreWrite } from './log-store.ts';

export class StoredContents<Command> implements StoredState<Command> {
  hardState: HardState = { currentTerm: 0 as Term, votedFor: null };
  snapshot: StoredState<Command>['snapshot'] = null;
  /** The log entries, with consecutive indices. */
  entries: Entry<Command>[] = [];
  /** The chunks of a snapshot that is being received. */
  #parts: Uint8Array[] = [];

  copy(): StoredContents<Command> {
    const copy = new StoredContents<Command>();
    copy.hardState = this.hardState;
    copy.snapshot = this.snapshot;
    copy.entries = [...this.entries];
    copy.#parts = [...this.#parts];
    return copy;
  }

  get lastIndex(): number {
    return this.entries.at(-1)?.index ?? this.snapshot?.meta.index ?? 0;
  }

  /** The size of the received chunks of an incomplete snapshot, in bytes. */
  get receivedBytes(): number {
    return this.#parts.reduce((sum, part) => sum + part.length, 0);
  }

  /** Applies a write, or a part of one. */
  write({ hardState, snapshotChunk, truncateFrom, entries }: StoreWrite<Command>): void {
    if (hardState !== null) this.hardState = hardState;
    if (snapshotChunk !== null) this.#receive(snapshotChunk);
    if (truncateFrom !== null) this.entries.splice(this.#countBefore(truncateFrom));
    for (const entry of entries) {
      const last = this.entries.at(-1);
      // A gap means that a snapshot was ahead of the log. Drop the old entries, and continue after the snapshot.
      if (last !== undefined && last.index !== entry.index - 1) this.entries.length = 0;
      this.entries.push(entry);
    }
  }

  #receive({ snapshot, offset, data, isLast }: SnapshotChunk): void {
    if (offset === 0) this.#parts = [];
    this.#parts.push(data);
    if (!isLast) return;
    this.snapshot = { meta: snapshot, data: concatenate(this.#parts, this.receivedBytes) };
    this.#parts = [];
    this.entries.length = 0;
  }

  /** Stores a locally created snapshot, unless the current snapshot is at least as new. */
  saveSnapshot(meta: SnapshotMeta, data: Uint8Array): void {
    if (meta.index > (this.snapshot?.meta.index ?? 0)) this.snapshot = { meta, data };
  }

  /** Reads a chunk of the current snapshot. Returns null if the snapshot's last index is not `index`. */
  readSnapshot(index: LogIndex, offset: number, maxBytes: number): SnapshotPart | null {
    if (this.snapshot?.meta.index !== index) return null;
    const { data } = this.snapshot;
    const end = offset + maxBytes;
    return { data: data.subarray(offset, end), isLast: end >= data.length };
  }

  /** Deletes the entries up to and including an index. */
  compact(index: LogIndex): void {
    this.entries.splice(0, this.#countBefore(index + 1));
  }

  /** Simulates a restart: the chunks of an incomplete snapshot are dropped. */
  restart(): void {
    this.#parts = [];
  }

  #countBefore(index: number): number {
    return Math.max(0, index - (this.entries[0]?.index ?? index));
  }
}

/** Splits a write into its atomic steps, in order. After a crash, any prefix of these steps may be durable. */
export function partsOf<Command>(write: StoreWrite<Command>): StoreWrite<Command>[] {
  const emptyWrite = { hardState: null, snapshotChunk: null, truncateFrom: null, entries: [] };
  const { hardState, snapshotChunk, truncateFrom, entries } = write;
  const parts: StoreWrite<Command>[] = [];
  if (hardState !== null) parts.push({ ...emptyWrite, hardState });
  if (snapshotChunk !== null) parts.push({ ...emptyWrite, snapshotChunk });
  if (truncateFrom !== null) parts.push({ ...emptyWrite, truncateFrom });
  for (const entry of entries) parts.push({ ...emptyWrite, entries: [entry] });
  return parts;
}

function concatenate(parts: readonly Uint8Array[], bytes: number): Uint8Array {
  const whole = new Uint8Array(bytes);
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}
