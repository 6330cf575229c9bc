/** Wraps a log store, and overrides its load methods. */

import type { LogStore } from './log-store.ts';

export function withLoadMethods<Command>(
  store: LogStore<Command>,
  loadMethods: Pick<LogStore<Command>, 'load' | 'loadLog'>,
): LogStore<Command> {
  const { openSnapshot, saveSnapshotParts } = store;
  return {
    ...loadMethods,
    ...(openSnapshot && { openSnapshot: openSnapshot.bind(store) }),
    ...(saveSnapshotParts && { saveSnapshotParts: saveSnapshotParts.bind(store) }),
    write: (write, done) => store.write(write, done),
    saveSnapshot: (meta, data, done) => store.saveSnapshot(meta, data, done),
    readSnapshot: (index, offset, maxBytes, done) =>
      store.readSnapshot(index, offset, maxBytes, done),
    compact: (index) => store.compact(index),
  };
}
