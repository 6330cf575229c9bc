/** Creates a store with a single seeded bug. */

import type {
  LogStore,
  MemoryStore,
  StoredState,
  StoreWrite,
} from '../../src/persistence/index.ts';
import type { Entry, HardState, SnapshotMeta } from '../../src/raft/index.ts';

export type Write = StoreWrite<string>;
export type Chunk = NonNullable<Write['snapshotChunk']>;
export type Done = (failure: Error | null) => void;

export interface BuggyStore<Inner> {
  readonly defect: string;
  readonly create: (inner: Inner) => LogStore<string>;
}

/** Wraps a store, and overrides the given methods. */
export function withOverrides(
  inner: LogStore<string>,
  overrides: Partial<LogStore<string>>,
): LogStore<string> {
  return {
    load: () => inner.load(),
    write: (write, done) => inner.write(write, done),
    saveSnapshot: (meta, data, done) => inner.saveSnapshot(meta, data, done),
    readSnapshot: (index, offset, max, done) => inner.readSnapshot(index, offset, max, done),
    compact: (index) => inner.compact(index),
    ...overrides,
  };
}

export type BuggyMemoryStore = BuggyStore<MemoryStore<string>>;

export function writeBug(defect: string, change: (write: Write) => Write): BuggyMemoryStore {
  return {
    defect,
    create: (inner) =>
      withOverrides(inner, { write: (write, done) => inner.write(change(write), done) }),
  };
}

export function hardStateBug(
  defect: string,
  change: (hardState: HardState) => HardState,
): BuggyMemoryStore {
  return writeBug(defect, ({ hardState, ...rest }) => ({
    ...rest,
    hardState: hardState && change(hardState),
  }));
}

export function entryBug(
  defect: string,
  change: (entry: Entry<string>) => Entry<string>[],
): BuggyMemoryStore {
  return writeBug(defect, ({ entries, ...rest }) => ({
    ...rest,
    entries: entries.flatMap(change),
  }));
}

/** Changes the text of commands. */
export function commandBug(defect: string, change: (command: string) => string): BuggyMemoryStore {
  return entryBug(defect, (entry) => [
    entry.kind === 'command' ? { ...entry, command: change(entry.command) } : entry,
  ]);
}

export function chunkBug(defect: string, change: (chunk: Chunk) => Chunk): BuggyMemoryStore {
  return writeBug(defect, ({ snapshotChunk, ...rest }) => ({
    ...rest,
    snapshotChunk: snapshotChunk && change(snapshotChunk),
  }));
}

export function saveBug(
  defect: string,
  change: (data: Uint8Array) => Uint8Array,
): BuggyMemoryStore {
  return {
    defect,
    create: (inner) =>
      withOverrides(inner, {
        saveSnapshot: (meta, data, done) => inner.saveSnapshot(meta, change(data), done),
      }),
  };
}

export function loadBug(
  defect: string,
  change: (state: StoredState<string>) => StoredState<string>,
): BuggyMemoryStore {
  return {
    defect,
    create: (inner) => withOverrides(inner, { load: async () => change(await inner.load()) }),
  };
}

export type Read = Parameters<LogStore<string>['readSnapshot']>;

export function readBug(
  defect: string,
  read: (inner: LogStore<string>, ...read: Read) => void,
): BuggyMemoryStore {
  return {
    defect,
    create: (inner) =>
      withOverrides(inner, { readSnapshot: (...request) => read(inner, ...request) }),
  };
}

export const asIndex = (index: number): SnapshotMeta['index'] => index as SnapshotMeta['index'];
export const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
