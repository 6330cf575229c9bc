/** The operating system services that a node uses, other than clock and network. The simulator replaces them. */

import { randomBytes } from 'node:crypto';
import { open, stat } from 'node:fs/promises';
import { getHeapStatistics } from 'node:v8';
import { type Folders, realFolders } from '../cluster/startup/folders.ts';
import { lockHolderOf } from '../persistence/disk/node-disk.ts';
import { type Disk, type DiskObserver, nodeDisk } from '../persistence/index.ts';
import { incarnations } from '../raft/incarnation.ts';
import { defaultSettings, type Settings } from '../raft/index.ts';
import type { WarningCode } from './warnings.ts';

/** The part of a `FileHandle` that is needed to read a backup. */
export interface InputFile {
  stat(): Promise<{ readonly size: number }>;
  read(
    buffer: Uint8Array,
    offset: number,
    length: number,
    position: number,
  ): Promise<{ readonly bytesRead: number }>;
  close(): Promise<void>;
}

export interface Host extends Folders {
  disk(folder: string, observer?: DiskObserver): Disk;
  openFile(path: string): Promise<InputFile>;
  isFolder(path: string): Promise<boolean>;
  /** The ID of the process that has locked a folder, or null. */
  lockHolderOf(folder: string): Promise<number | null>;
  /** Returns a random ID of 32 hexadecimal digits. */
  createId(): string;
  warn(code: WarningCode, message: string): void;
  /** Determines how long a log may grow in memory while snapshots fail: see snapshot-failures.ts. */
  readonly minSnapshotInterval: Pick<Settings, 'snapshotEntries' | 'snapshotBytes'>;
  heap(): { readonly usedBytes: number; readonly maxBytes: number };
}

/** Draws an incarnation number. It must not depend on the option `seed`, which may be the same at each start. */
export function newIncarnation(host: Host): number {
  return Number.parseInt(host.createId().slice(0, 8), 16) % incarnations;
}

export const realHost: Host = {
  ...realFolders,
  disk: nodeDisk,
  openFile: (path) => open(path, 'r'),
  isFolder: (path) =>
    stat(path).then(
      (stats) => stats.isDirectory(),
      () => false,
    ),
  lockHolderOf,
  createId: () => randomBytes(16).toString('hex'),
  warn: (code, message) => process.emitWarning(message, { code }),
  minSnapshotInterval: defaultSettings,
  heap() {
    const { used_heap_size, heap_size_limit } = getHeapStatistics();
    return { usedBytes: used_heap_size, maxBytes: heap_size_limit };
  },
};
