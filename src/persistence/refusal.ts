/** Errors that prevent a store from opening or writing, with advice for the operator. */

import {
  byAudience,
  joinPhrases,
  phrase,
  raftwright,
  rejoinSetting,
  type Text,
} from '../common/phrase.ts';
import { whenSafeToReplace } from '../common/replacement-advice.ts';
import { systemRemedy } from '../common/system-remedy.ts';
import { pathIn, type ReadOnlyDisk } from './disk/disk.ts';
import { problemText, readWithRetries } from './integrity/file-corruption.ts';

/** The kind of problem that prevents a store from being opened or written. */
export type StoreProblem =
  /** Durable data can no longer be read. */
  | 'damaged'
  /** A file is missing. */
  | 'missing'
  /** The directory belongs to another node. */
  | 'otherNode'
  /** The store was written by a newer version of this program. */
  | 'newerFormat'
  /** Another process uses the store. */
  | 'inUse'
  /** The directory, or a file in it, was replaced while this process used it. */
  | 'replaced'
  /** The file system lacks a required feature, such as fsync on directories. */
  | 'unsuitable'
  /** The file system has failed. */
  | 'failed';

/**
 * The error thrown when a store cannot be opened, or stops writing. The message says what is wrong, where, and what the
 * operator can do. Programs can use `problem`.
 */
export class StoreRefusal extends Error {
  /** A machine-readable category for the error. */
  readonly problem: StoreProblem;
  /** The path of the affected directory or file. */
  readonly where: string;
  /** What is wrong, as a sentence without its full stop. */
  readonly what: string;

  /** @param cause the underlying system error, if any. Its code selects the recovery advice in the message */
  constructor(
    problem: StoreProblem,
    where: string,
    what: string,
    directory: string,
    cause?: unknown,
  ) {
    super(
      String(refusalText(problem, where, what, directory, cause)),
      cause === undefined ? {} : { cause },
    );
    this.name = 'StoreRefusal';
    this.problem = problem;
    this.where = where;
    this.what = what;
  }
}

/**
 * Whether a read failed for a reason unrelated to the file's contents, such as a resource limit or an I/O error. The
 * file is then not known to be corrupt, and a repair must not discard it.
 */
export function isSystemError(error: unknown): boolean {
  const { code, syscall } = error as NodeJS.ErrnoException;
  return syscall !== undefined && code !== 'ENOENT' && code !== 'EISDIR';
}

/**
 * Reads a file that must exist: see `Disk.read`.
 *
 * @throws StoreRefusal when it is missing
 * @throws ReadError
 */
export function readRequiredFile(
  disk: ReadOnlyDisk,
  name: string,
  offset?: number,
  length?: number,
): Promise<Uint8Array> {
  return withReadErrors(disk, name, () => disk.read(name, offset, length));
}

/** Runs a custom file operation with the same retries and error handling as `readRequiredFile`. */
export function withReadErrors<Result>(
  disk: ReadOnlyDisk,
  name: string,
  read: () => Promise<Result>,
): Promise<Result> {
  return readWithRetries(
    pathIn(disk, name),
    read,
    (problem, what) => new StoreRefusal(problem, pathIn(disk, name), what, disk.path),
  );
}

/** The message of a `StoreRefusal`. */
export function refusalText(
  problem: StoreProblem,
  where: string,
  what: string,
  directory: string,
  cause: unknown,
): Text {
  return phrase`${problemText(problem, where, what)}. ${adviceFor(problem, directory, cause)}`;
}

function adviceFor(problem: StoreProblem, directory: string, cause: unknown): Text {
  switch (problem) {
    case 'damaged':
    case 'missing':
      return joinPhrases([
        'Nothing was changed. If other nodes have the data, start this one with',
        byAudience({
          operator: '`rejoinAs` (the store: `--rejoin`),',
          programmer: phrase`${rejoinSetting},`,
        }),
        `or remove it from the membership and add it again with an empty directory. ${whenSafeToReplace}.`,
        'A single-node cluster needs a backup or a repair.',
        phrase`\`${raftwright} wal verify ${directory}\` shows what is readable and how to recover.`,
        'See docs/data-directory.md#when-a-node-refuses-to-start.',
      ]);
    case 'otherNode':
      return (
        'Nothing was changed. Use a separate directory for each node and state machine. (The initial ' +
        'members identify the cluster: list the same ones at every start, even after members have ' +
        'changed.)'
      );
    case 'newerFormat':
      return 'Nothing was changed. Use the version that wrote it, or a newer one.';
    case 'inUse':
      return (
        'Nothing was changed. Two processes would corrupt a shared directory: stop the other one, or ' +
        'give this one another directory. The lock is released when its process exits, so leave the lock files alone.'
      );
    case 'replaced':
      return (
        'Nothing more is written or acknowledged. Another host may use the directory, or it was ' +
        'deleted, or replaced by a copy. See docs/data-directory.md.'
      );
    case 'unsuitable':
      return (
        'Nothing was acknowledged. Put the directory on another file system: a local disk with ' +
        'ext4, XFS, Btrfs or ZFS, or NFS.'
      );
    case 'failed':
      return (
        'Nothing more is written or acknowledged. All acknowledged writes are on disk. To recover, ' +
        `${systemRemedy(cause) ?? 'check the disk'}. Then start the node again.`
      );
  }
}
