import type { LogIndex, SnapshotMeta } from '../raft/index.ts';
import type { LogStore, SnapshotPart, StoredState, StoreWrite } from './log-store.ts';
import { StoredContents } from './stored-contents.ts';

/**
 * An in-memory log store. Its contents survive a replica restart, but not a process restart. After a process restart,
 * the node must not rejoin under its old ID, because it has lost its vote and its log.
 */
export class MemoryStore<Command> implements LogStore<Command> {
  readonly #contents = new StoredContents<Command>();

  async load(): Promise<StoredState<Command>> {
    const { hardState, snapshot, entries } = this.#contents;
    return { hardState, snapshot, entries: [...entries] };
  }

  write(write: StoreWrite<Command>, done: (failure: Error | null) => void): void {
    this.#contents.write(write);
    done(null);
  }

  saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: (failure: Error | null) => void): void {
    this.#contents.saveSnapshot(meta, data);
    done(null);
  }

  readSnapshot(
    index: LogIndex,
    offset: number,
    maxBytes: number,
    done: (part: SnapshotPart | null) => void,
  ): void {
    done(this.#contents.readSnapshot(index, offset, maxBytes));
  }

  compact(index: LogIndex): void {
    this.#contents.compact(index);
  }
}
