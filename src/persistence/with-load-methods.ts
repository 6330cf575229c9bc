/** Wraps a log store, and overrides its load methods. */

import type { LogIndex } from '../raft/index.ts';
import type { LogStore, StoredLog } from './log-store.ts';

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
    checkOwnership: () => store.checkOwnership?.(),
  };
}

/**
 * Wraps a log store, so that both load methods pass the log through `step`. The step may write to the store, and add
 * a snapshot to a log that has none.
 *
 * @param step also gets the snapshot's data, if the store has loaded it
 * @param onFailure throws the error to report if the store or the step has failed
 */
export function withLoadStep<Command>(
  store: LogStore<Command>,
  step: (log: StoredLog<Command>, snapshotData?: Uint8Array) => Promise<StoredLog<Command>>,
  onFailure?: (error: unknown) => never,
): LogStore<Command> {
  const { loadLog } = store;
  const load: LogStore<Command>['load'] = async () => {
    const { snapshot, ...rest } = await store.load();
    const log = await step({ ...rest, snapshot: snapshot?.meta ?? null }, snapshot?.data);
    if (log.snapshot === null || snapshot !== null) return { ...log, snapshot };
    const data = await readWholeSnapshot(store, log.snapshot.index);
    return { ...log, snapshot: { meta: log.snapshot, data } };
  };
  return withLoadMethods(store, {
    load: () => load().catch(onFailure),
    ...(loadLog && { loadLog: () => loadLog.call(store).then(step).catch(onFailure) }),
  });
}

function readWholeSnapshot<Command>(
  store: LogStore<Command>,
  index: LogIndex,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    store.readSnapshot(index, 0, Number.POSITIVE_INFINITY, (part) => {
      if (part === null) reject(new Error(`the log store has lost the snapshot at ${index}`));
      else resolve(part.data);
    });
  });
}
