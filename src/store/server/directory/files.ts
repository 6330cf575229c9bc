/** File names and file operations for a data directory. */

import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { stateFile } from '../../../cluster/identity/index.ts';
import { checkLockOn } from '../../../persistence/disk/directory-lock.ts';
import type { Disk } from '../../../persistence/disk/disk.ts';
import { nodeDisk } from '../../../persistence/disk/node-disk.ts';
import { privateFileMode } from '../../../persistence/disk/private-files.ts';
import {
  ignoreUnsupportedSync,
  renameSync,
  syncFlags,
} from '../../../persistence/disk/windows-files.ts';
import { identityFile } from '../../../persistence/identity.ts';
import { segmentName, segmentNumbers } from '../../../persistence/log/segment-file.ts';
import { isSnapshotFile } from '../../../persistence/snapshots/snapshot-file.ts';
import { stateDirectory } from './state-directory.ts';

/** The file with this member's node ID and its peers' addresses: see cluster/bootstrap.ts. */
export const membersFile = 'members.json';

/** The file with the revision samples for periodic compaction: see kv/sample-file.ts. */
export const samplesFile = 'compaction.json';

/**
 * A marker file that records that `--force-new-cluster` has taken effect. Without it, every restart with the flag would
 * remove the members added since.
 */
export const forceNewClusterMarker = 'force-new-cluster-was-set';

/** Lists a directory in sorted order. Returns an empty list if it does not exist. */
export function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory).sort();
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
    throw error;
  }
}

export const hasStore = (directory: string): boolean => existsSync(join(directory, identityFile));

/** Whether a directory belongs to a member, even one that is being repaired or has lost store.json. */
export const hasMember = (directory: string): boolean =>
  hasStore(directory) || existsSync(join(directory, stateFile));

/** The names of the segments of the store's log. */
export const segmentsIn = (directory: string): string[] =>
  segmentNumbers(namesIn(directory)).map(segmentName);

const fixedNames: readonly string[] = [identityFile, stateFile, membersFile, stateDirectory];

/** The names of the files that hold a member's state. Certificates and the files of etcd are not among them. */
export const storeFilesAmong = (names: readonly string[]): string[] => [
  ...segmentNumbers(names).map(segmentName),
  ...names.filter((name) => fixedNames.includes(name) || isSnapshotFile(name)),
];

export const storeFilesIn = (directory: string): string[] => storeFilesAmong(namesIn(directory));

export function removeAll(directory: string, names: readonly string[]): void {
  for (const name of names) rmSync(join(directory, name), { recursive: true, force: true });
}

/** Fsyncs a directory, which makes its entries durable. */
export function syncDirectory(directory: string): void {
  try {
    syncFile(directory);
  } catch (error) {
    ignoreUnsupportedSync(error);
  }
}

function syncFile(path: string): void {
  const file = openSync(path, syncFlags());
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

function hasContents(path: string, contents: string | Uint8Array): boolean {
  try {
    return readFileSync(path).equals(Buffer.from(contents));
  } catch {
    return false;
  }
}

/**
 * Replaces a file's contents atomically and durably. The write is skipped if the contents are unchanged, because file
 * watchers such as nodemon react to each write.
 */
export function replaceFile(path: string, contents: string | Uint8Array): void {
  if (hasContents(path, contents)) {
    // The process that wrote the file may have ended before the sync.
    syncFile(path);
  } else {
    checkLockOn(dirname(path));
    const tempPath = `${path}.tmp`;
    writeFileSync(tempPath, contents, { mode: privateFileMode });
    syncFile(tempPath);
    renameSync(tempPath, path);
  }
  // Without this sync, a power failure can undo the rename.
  syncDirectory(dirname(path));
}

/** Whether two paths lead to one directory that exists. */
export function isSameDirectory(...paths: readonly [string, string]): boolean {
  const [a, b] = paths.map((path) => statSync(path, { bigint: true, throwIfNoEntry: false }));
  return a !== undefined && a.dev === b?.dev && a.ino === b.ino;
}

/**
 * Creates a directory if necessary, and holds its lock while `work` runs.
 *
 * @throws StoreRefusal when it is in use
 */
export async function withDirectoryLock<Result>(
  directory: string,
  work: () => Result | Promise<Result>,
  disk: Disk = nodeDisk(directory),
): Promise<Result> {
  await disk.acquire();
  try {
    return await work();
  } finally {
    await disk.release();
  }
}
