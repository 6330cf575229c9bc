/** A store whose loading does something in addition. */

import type { Store } from './store.ts';

export function withLoading<Command>(
  store: Store<Command>,
  loading: Pick<Store<Command>, 'load' | 'loadLog'>,
): Store<Command> {
  const { openSnapshot, saveSnapshotParts } = store;
  return {
    ...loading,
    ...(openSnapshot && { openSnapshot: openSnapshot.bind(store) }),
    ...(saveSnapshotParts && { saveSnapshotParts: saveSnapshotParts.bind(store) }),
    write: (write, done) => store.write(write, done),
    saveSnapshot: (meta, data, done) => store.saveSnapshot(meta, data, done),
    readSnapshot: (index, offset, maxBytes, done) =>
      store.readSnapshot(index, offset, maxBytes, done),
    compact: (index) => store.compact(index),
  };
}
