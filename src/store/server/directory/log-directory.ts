/**
 * `--wal-dir` keeps the segments of the Raft log in a separate directory. The data directory holds all other files and
 * records where the segments are. Every release, even an older one, refuses to open either directory without the other.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import {
  bareSetting,
  joinPhrases,
  phrase,
  rejoinSetting,
  setting,
} from '../../../common/phrase.ts';
import { PhrasedError } from '../../../common/phrased-error.ts';
import { whenSafeToReplace } from '../../../common/replacement-advice.ts';
import { shellQuote } from '../../../common/shell-quote.ts';
import { openToRead } from '../../../persistence/disk/disk.ts';
import { identityTempFile, readIdentity } from '../../../persistence/identity.ts';
import { type Disk, nodeDisk } from '../../../persistence/index.ts';
import {
  changedText,
  corruptionOf,
  type FileCorruption,
} from '../../../persistence/integrity/file-corruption.ts';
import { DataError } from './data-error.ts';
import {
  hasStore,
  isSameDirectory,
  removeAll,
  replaceFile,
  segmentsIn,
  storeFilesIn,
  syncDirectory,
  withDirectoryLock,
} from './files.ts';
import { corruptFile, realFiles, type TextFiles } from './text-files.ts';

/** A file in the data directory that contains the path of the WAL directory, followed by a newline. */
export const logPointer = 'log-directory';

/** A file in the WAL directory that contains the path of the data directory. */
export const dataPointer = 'data-directory';

/** Reads a pointer file. Null if it is missing or corrupt; a start with `--wal-dir` then rewrites it. */
function readPointer(
  directory: string,
  name: string,
  files: Pick<TextFiles, 'read'> = realFiles,
): string | null {
  const path = readPathOrCorruption(join(directory, name), files);
  return typeof path === 'string' ? resolve(directory, path) : null;
}

function readPathOrCorruption(
  file: string,
  files: Pick<TextFiles, 'read'>,
): string | FileCorruption | null {
  try {
    const text = files.read(file);
    if (text === null) return null;
    const isPath = text.length > 1 && text.endsWith('\n') && !text.includes('\0');
    return isPath ? text.slice(0, -1) : { where: file, what: changedText };
  } catch (error) {
    const corruption = corruptionOf(error);
    if (corruption === null) throw error;
    return corruption;
  }
}

/**
 * Finds corruption in the two files that link the data and WAL directories. A corrupted path that is still well-formed
 * goes undetected, because it looks like a moved directory.
 */
export function findPointerCorruption(
  dataDir: string,
  walDir: string | null = readPointer(dataDir, logPointer),
): FileCorruption[] {
  const files = [
    join(dataDir, logPointer),
    ...(walDir === null ? [] : [join(walDir, dataPointer)]),
  ];
  return files.flatMap((file) => {
    const found = readPathOrCorruption(file, realFiles);
    return found === null || typeof found === 'string' ? [] : found;
  });
}

/** The data directory whose log is in this directory, or null. */
export const dataDirectoryOf = (walDir: string): string | null => readPointer(walDir, dataPointer);

/** Another data directory that uses the log in `walDir`, such as the original of a copy. Null if there is none. */
function otherOwner(dataDir: string, walDir: string): string | null {
  const owner = dataDirectoryOf(walDir);
  if (owner === null || isSameDirectory(owner, dataDir)) return null;
  const isUsed = isSameDirectory(readPointer(owner, logPointer) ?? owner, walDir);
  return isUsed && segmentsIn(walDir).length > 0 ? owner : null;
}

/**
 * The shell-quoted paths of all of a member's files. They are listed one by one, because etcd's files may share the
 * directory.
 */
export function quotedMemberFiles(dataDir: string): string {
  const walDir = readPointer(dataDir, logPointer);
  const paths = storeFilesIn(dataDir).map((name) => join(dataDir, name));
  if (walDir !== null) {
    const segments = otherOwner(dataDir, walDir) === null ? segmentsIn(walDir) : [];
    paths.push(join(dataDir, logPointer), ...segments.map((name) => join(walDir, name)));
  }
  return paths.map(shellQuote).join(' ');
}

function missingLogError(dataDir: string, walDir: string): Error {
  // A valid pointer back to the data directory proves that the right disk is mounted.
  const isMounted = isSameDirectory(dataDirectoryOf(walDir) ?? walDir, dataDir);
  if (isMounted && !isSameDirectory(walDir, dataDir)) {
    return corruptFile(
      join(walDir, '*.wal'),
      'all segments of the log are missing. If you have moved them, start the member with the --wal-dir that has them',
    );
  }
  return new DataError(
    joinPhrases([
      `the log of ${dataDir} is not in ${walDir}.`,
      phrase`Mount its disk, or start the member with the ${bareSetting('wal-dir')} that has it,`,
      `even if ${join(dataDir, logPointer)} is damaged.`,
      'If the log is lost, the member can get a new copy of the data.',
      phrase`${whenSafeToReplace}. To get the copy, start the member with ${rejoinSetting}`,
      `after moving these files away: ${quotedMemberFiles(dataDir)}`,
    ]),
  );
}

/**
 * Returns a `Disk` for the log store that spans the data directory and the WAL directory.
 *
 * @throws DataError or StoreRefusal when the WAL directory contains no log
 */
export function logStoreDisk(
  dataDir: string,
  diskOf: (path: string) => Disk = nodeDisk,
  files: Pick<TextFiles, 'read'> = realFiles,
): Disk {
  const [data, walDir] = [diskOf(dataDir), readPointer(dataDir, logPointer, files)];
  if (walDir === null) return data;
  if (hasStore(dataDir) && segmentsIn(walDir).length === 0) throw missingLogError(dataDir, walDir);
  const log = diskOf(walDir);
  // Also matches the temporary files and backups of a repair, whose names start with the segment's name.
  const isLogFile = (name: string): boolean => /^\d{10}\.wal/.test(name);
  const diskFor = (name: string): Disk => (isLogFile(name) ? log : data);
  return {
    path: data.path,
    pathOf: (name) => join(diskFor(name).path, name),
    async acquire() {
      await data.acquire();
      await log.acquire().catch(async (error: unknown) => {
        await data.release();
        throw error;
      });
    },
    checkLock: () => data.checkLock?.() ?? log.checkLock?.() ?? null,
    release: () => log.release().finally(() => data.release()),
    list: async () => [
      ...(await data.list()).filter((name) => !isLogFile(name)),
      ...(await log.list()).filter(isLogFile),
    ],
    read: (name, offset, length) => diskFor(name).read(name, offset, length),
    openToRead: (name) => openToRead(diskFor(name), name),
    open: (name) => diskFor(name).open(name),
    rename: (from, to) => diskFor(from).rename(from, to),
    remove: (name) => diskFor(name).remove(name),
    syncNames: async () => void (await Promise.all([log.syncNames(), data.syncNames()])),
  };
}

/** Deletes a log that is in a separate WAL directory. The next log is created in the data directory. */
export function removeLogDirectory(dataDir: string): void {
  const walDir = readPointer(dataDir, logPointer);
  if (walDir === null) return;
  if (otherOwner(dataDir, walDir) === null) removeAll(walDir, segmentsIn(walDir));
  syncDirectory(walDir);
  removeAll(dataDir, [logPointer]);
}

/**
 * Makes `walDir` the WAL directory. If the log is in the data directory, it is moved to `walDir`. A log anywhere else
 * is never moved, because this data directory may be a copy, and the log may belong to the original.
 *
 * @throws Error when the member would start without its log, or with another member's log
 */
export async function placeLog(dataDir: string, walDir: string | null): Promise<void> {
  const [from, to] = [readPointer(dataDir, logPointer) ?? dataDir, walDir ?? dataDir];
  const isDataDirectory = (path: string): boolean =>
    resolve(path) === resolve(dataDir) || isSameDirectory(path, dataDir);
  const isSameLocation = resolve(from) === resolve(to) || isSameDirectory(from, to);
  // If the data directory was moved or copied, the WAL directory's pointer is stale and must be checked.
  if (isSameLocation && (isDataDirectory(to) || isDataDirectory(dataDirectoryOf(to) ?? to))) return;
  await withDirectoryLock(dataDir, async () => {
    const owner = otherOwner(dataDir, to);
    if (owner !== null) {
      throw new PhrasedError(
        joinPhrases([
          `${to} has a log that does not belong to ${dataDir}, but to ${owner}.`,
          phrase`A copy of a data directory needs a copy of the log in its own ${bareSetting('wal-dir')}.`,
          `If the copy replaces ${owner}, move the original away`,
        ]),
      );
    }
    const isLogAtTarget = await hasLogOf(dataDir, to);
    const mayRemainAtSource =
      !isSameLocation && !isDataDirectory(from) && otherOwner(dataDir, from) === null;
    if (mayRemainAtSource && (await hasLogOf(dataDir, from))) {
      throw new PhrasedError(
        joinPhrases([
          `the log of ${dataDir} is in ${from}.`,
          phrase`Start the member with ${setting('wal-dir', shellQuote(from))}, or move the log:`,
          `mkdir -p ${shellQuote(to)} && mv ${shellQuote(from)}/??????????.wal ${shellQuote(to)}/`,
        ]),
      );
    }
    if (!isLogAtTarget && segmentsIn(to).length > 0) {
      throw new PhrasedError(
        joinPhrases([
          `${to} has a log that does not belong to ${dataDir}.`,
          phrase`Correct ${setting('data-dir')} or ${setting('wal-dir')}.`,
          `If the data directory of that log was lost or replaced, move ${shellQuote(to)}/??????????.wal away,`,
          'and keep those files until the cluster is healthy',
        ]),
      );
    }
    const segmentsToMove = isDataDirectory(from) ? segmentsIn(from) : [];
    if (hasStore(dataDir) && !isLogAtTarget && segmentsToMove.length === 0)
      throw missingLogError(dataDir, to);
    if (isDataDirectory(to)) return removeAll(dataDir, [logPointer]);
    await withDirectoryLock(to, () => {
      moveSegments(segmentsToMove, dataDir, to);
      writePointers(dataDir, to);
    });
  });
}

/** Writes the pointer files that link the data directory and the log directory. */
export function writePointers(dataDir: string, walDir: string): void {
  replaceFile(join(walDir, dataPointer), `${resolve(dataDir)}\n`);
  // Store a relative path if the WAL directory is inside the data directory, so that it stays valid after a move or
  // copy.
  const relativePath = relative(dataDir, walDir);
  replaceFile(
    join(dataDir, logPointer),
    `${relativePath.startsWith('..') ? resolve(walDir) : relativePath}\n`,
  );
}

/** Whether `directory` holds the log of `dataDir`, judged by the store ID in each segment's first record. */
async function hasLogOf(dataDir: string, directory: string): Promise<boolean> {
  const segments = segmentsIn(directory);
  if (!hasStore(dataDir)) return segments.length > 0 && existsSync(join(dataDir, identityTempFile));
  const { store } = await readIdentity(nodeDisk(dataDir));
  for (const name of segments) {
    if (Buffer.from(await nodeDisk(directory).read(name, 0, 4096)).includes(store)) return true;
  }
  return false;
}

/** Copies all segments before deleting any, so that the move can be repeated after a crash. */
function moveSegments(names: readonly string[], from: string, to: string): void {
  if (names.length === 0) return;
  const present = segmentsIn(to);
  const copied = names.filter((name) => present.includes(name));
  const read = (directory: string, name: string): Buffer => readFileSync(join(directory, name));
  const isSame = copied.every((name) => read(from, name).equals(read(to, name)));
  if (!isSame || (present.length > 0 && copied.length === 0)) {
    throw new Error(
      `both ${from} and ${to} contain a log of this member. It last used the one in ${from}: ` +
        `move ${shellQuote(to)}/??????????.wal away`,
    );
  }
  for (const name of names) replaceFile(join(to, name), read(from, name));
  removeAll(from, names);
  syncDirectory(from);
}
