/** Restores a state machine from a snapshot, in chunks if both the store and the machine support that. */

import type { StateMachine } from '../machine/machine.ts';
import type { LogStore, OpenSnapshot, StoredLog } from '../persistence/log-store.ts';
import type { LogIndex } from '../raft/index.ts';
import type { Observer } from './observer.ts';

/** The number of bytes to restore before yielding to the event loop. */
const partBytes = 1024 * 1024;

type Machine = Pick<StateMachine<never, never, unknown, Uint8Array>, 'restore' | 'restoreParts'>;

/** A stored snapshot, which may refer to state machine files. */
export interface RestorableSnapshot extends OpenSnapshot {
  /** Makes the state machine open the snapshot's files. Call it before restoring the snapshot's non-file state. */
  openFiles?(): Promise<void>;
}

interface LoadOptions<Command> {
  readonly store: LogStore<Command>;
  readonly machine: Machine;
  readonly observer?: Observer;
}

/** Loads the log store, restores the state machine from its snapshot, and returns the persisted Raft state. */
export async function load<Command>({
  store,
  machine,
  observer = {},
}: LoadOptions<Command>): Promise<StoredLog<Command>> {
  if (store.loadLog === undefined || machine.restoreParts === undefined) {
    const { snapshot, ...log } = await store.load();
    if (snapshot === null) return { snapshot, ...log };
    observer.onSnapshotLoaded?.(snapshot.data.length);
    machine.restore(snapshot.data);
    observer.onSnapshotRestored?.(snapshot.meta.index);
    return { snapshot: snapshot.meta, ...log };
  }
  const log = await store.loadLog();
  if (log.snapshot === null) return log;
  const snapshot = await openSnapshot(store, machine, log.snapshot.index);
  if (snapshot === null)
    throw new Error(`snapshot at index ${log.snapshot.index} not found in the log store`);
  observer.onSnapshotLoaded?.(snapshot.bytes);
  await restoreParts(machine, snapshot);
  observer.onSnapshotRestored?.(log.snapshot.index);
  return log;
}

/** Opens a snapshot for chunked reading. Returns null if the store or the state machine does not support that. */
export function openSnapshot(
  store: Pick<LogStore<never>, 'openSnapshot'>,
  machine: Machine,
  index: LogIndex,
): Promise<RestorableSnapshot | null> | null {
  if (machine.restoreParts === undefined) return null;
  return store.openSnapshot?.(index) ?? null;
}

/**
 * Restores all chunks, then closes the snapshot.
 *
 * @param shouldContinue aborts the restore by returning false; the machine is not used afterwards
 */
export async function restoreParts(
  machine: Machine,
  snapshot: RestorableSnapshot,
  shouldContinue: () => boolean = () => true,
): Promise<void> {
  try {
    if (shouldContinue()) await snapshot.openFiles?.();
    if (!shouldContinue()) return;
    const restoring = machine.restoreParts?.(snapshot.bytes);
    for (let at = 0; at < snapshot.bytes && shouldContinue(); at += partBytes) {
      restoring?.add(await snapshot.read(at, partBytes));
    }
    if (shouldContinue()) restoring?.finish();
  } finally {
    snapshot.close();
  }
}
