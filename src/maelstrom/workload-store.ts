/** The durable log store of a Maelstrom node with `--data-dir`. */

import type { SnapshotFormat } from '../machine/encoded-snapshots.ts';
import { parseJson } from '../machine/json.ts';
import type { WalObserver } from '../observe/instruments/wal.ts';
import { nodeDisk } from '../persistence/disk/node-disk.ts';
import { FileStore } from '../persistence/file-store.ts';
import type { MaelstromNode } from './node.ts';
import {
  clusterName,
  type Logged,
  parseLogged,
  type StoredWorkload,
  withLockRetry,
} from './stored-workload.ts';

/** Returns the JSON encoding of a workload's commands for the log store. */
export function workloadLogFormat<Command>(
  machine: StoredWorkload<Command>['machine'],
): SnapshotFormat<Logged<Command>> {
  return {
    encode: (command) => Buffer.from(JSON.stringify(command)),
    decode: ({ buffer, byteOffset, byteLength }) =>
      parseLogged(parseJson(Buffer.from(buffer, byteOffset, byteLength).toString()), machine),
  };
}

/** Creates a log store that fsyncs every write, in the directory `path`. The node must have received `init`. */
export function createFileStore<Command>(
  path: string,
  node: MaelstromNode,
  { name, machine }: StoredWorkload<Command>,
  observer: WalObserver = {},
): FileStore<Logged<Command>> {
  node.log(`data in ${path}`);
  const disk = nodeDisk(path, observer);
  const store = new FileStore({
    disk: { ...disk, acquire: () => withLockRetry(() => disk.acquire()) },
    node: node.id,
    cluster: clusterName(node.nodeIds, name),
    format: workloadLogFormat(machine),
    onRepair: (repair) => {
      observer.onRepair?.(repair);
      const { file, offset, bytes } = repair;
      node.log(`${file}: removed a torn write left by a crash: ${bytes} bytes at ${offset}`);
    },
  });
  observer.onOpen?.(() => store.logUsage);
  return store;
}
