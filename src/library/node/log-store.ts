/** Creates a node's log store. */

import { messageOf } from '../../common/message-of.ts';
import { isError } from '../../common/realm.ts';
import {
  type Disk,
  type FileCorruption,
  FileStore,
  type LogStore,
  MemoryStore,
} from '../../persistence/index.ts';
import type { LogIndex } from '../../raft/index.ts';
import type { Host } from '../host.ts';
import type { Instruments } from '../instruments.ts';
import { type LoggedCommand, loggedCommandFormat } from '../machine/logged-command.ts';
import { hasCompleteRegistry } from '../machine/registry-snapshot.ts';
import { type CommonOptions, clusterOf, type Storage } from '../node-options.ts';

/** A store, with a function to close it if it needs one. */
export type ClosableLogStore = LogStore<LoggedCommand> & { close?(): Promise<void> };

/**
 * Creates the log store that the `storage` option selects.
 *
 * @param disk the disk of `storage.directory`
 */
export function createLogStore(
  { createId }: Host,
  options: CommonOptions,
  disk: Disk | undefined,
  wal: Instruments['wal'],
  onDamage: (corruption: FileCorruption) => void,
): ClosableLogStore {
  const { id, storage, observer } = options;
  if (storage !== 'memory' && 'store' in storage) return storage.store;
  if (storage === 'memory' || disk === undefined) return new MemoryStore();
  const { segmentBytes } = storage;
  const store = new FileStore({
    disk,
    node: id,
    cluster: clusterOf(options),
    createId,
    onDamage,
    format: loggedCommandFormat,
    onRepair(repair) {
      wal.onRepair?.(repair);
      observer?.onRepair?.(repair);
    },
    ...(segmentBytes === undefined ? {} : { segmentBytes }),
  });
  wal.onOpen?.(() => store.logUsage);
  return store;
}

/** Reads the beginning of a snapshot, up to the end of its machine registry. */
export async function readSnapshotPrefix(
  store: LogStore<LoggedCommand>,
  index: LogIndex,
): Promise<Uint8Array> {
  const snapshot = await store.openSnapshot?.(index);
  if (!snapshot) throw new Error(`the log store has lost the snapshot at ${index}`);
  try {
    for (let maxBytes = 64 * 1024; ; maxBytes *= 2) {
      const data = await snapshot.read(0, maxBytes);
      if (data.length === snapshot.bytes || hasCompleteRegistry(data)) return data;
    }
  } finally {
    snapshot.close();
  }
}

/**
 * Prefixes a file system error with `storage.directory`, because the original message names only a file and a system
 * call.
 */
export function throwWithDirectory(error: unknown, storage: Storage): never {
  const isFileSystemError = isError(error) && 'syscall' in error;
  if (!isFileSystemError || storage === 'memory' || !('directory' in storage)) throw error;
  const what = `cannot use storage.directory ${storage.directory}: ${messageOf(error)}`;
  throw new Error(what, { cause: error });
}
