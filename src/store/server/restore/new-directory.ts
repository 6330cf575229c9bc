/**
 * Writes the data directory of a member whose log begins with a given state.
 *
 * The files are written to a subdirectory, and moved when they are complete. The identity file, which makes the
 * directory a log store, comes last. Until then a marker file keeps members from starting there, because they would
 * begin with an empty keyspace.
 */

import {
  existsSync,
  lchownSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { StoreWithFiles } from '../../../cluster/replica/log-store-with-files.ts';
import { awaitCallback } from '../../../common/await-callback.ts';
import { createDirectory } from '../../../persistence/disk/node-disk.ts';
import { identityFile } from '../../../persistence/identity.ts';
import { FileStore, nodeDisk } from '../../../persistence/index.ts';
import { asLogIndex, asNodeId, asTerm, membershipOf } from '../../../raft/index.ts';
import type { RestoredState } from '../backup/restore-types.ts';
import { type Bootstrap, saveBootstrap } from '../cluster/bootstrap.ts';
import { DataError } from '../directory/data-error.ts';
import {
  hasStore,
  namesIn,
  removeAll,
  storeFilesIn,
  withDirectoryLock,
} from '../directory/files.ts';
import { checkNotInterrupted, interruptedMarker } from '../directory/interrupted-restore.ts';
import { quotedMemberFiles } from '../directory/log-directory.ts';
import { storedFormat, withSessions } from '../machine/sessions.ts';
import { leaseParts } from '../machine/snapshot-format.ts';

/** @throws DataError when the directory is not empty */
export function checkIsNew(path: string): void {
  if (namesIn(path).every((name) => name === 'lost+found')) return;
  checkNotInterrupted(path);
  throw new DataError(
    `${path} is not empty, and will not be overwritten: specify another directory with --data-dir, ` +
      'or move this one away',
  );
}

/**
 * Creates a data directory with the files that `fill` writes.
 *
 * @param fill writes the files to the staging directory passed to it
 * @throws any error of `fill` or the disk. The directory is then emptied, or removed if this function created it
 */
export async function writeNewDirectory<Result>(
  path: string,
  fill: (stagingDir: string) => Promise<Result>,
): Promise<Result> {
  checkIsNew(path);
  return writeFiles(path, fill);
}

const isInterrupted = (path: string): boolean =>
  existsSync(join(path, interruptedMarker)) && !hasStore(path);

/** @throws DataError when etcd's directory already contains files of this store */
export function checkHasOnlyEtcd(path: string): void {
  const present = isInterrupted(path) ? '' : quotedMemberFiles(path);
  if (present === '') return;
  throw new DataError(
    `${path} already contains a member's files, which will not be overwritten. ` +
      `To migrate etcd's data again, move these files away: ${present}`,
  );
}

/** Like `writeNewDirectory`, but writes into etcd's directory. Removes the leftovers of an interrupted attempt. */
export function writeBesideEtcd<Result>(
  path: string,
  fill: (stagingDir: string) => Promise<Result>,
): Promise<Result> {
  return withDirectoryLock(path, () => {
    checkHasOnlyEtcd(path);
    if (isInterrupted(path))
      removeAll(path, [...storeFilesIn(path), 'restoring', interruptedMarker]);
    return writeFiles(path, async (stagingDir) => {
      const result = await fill(stagingDir);
      // When running as root, give the files to the owner of etcd's data, because the member will run as that user.
      const { uid, gid } = statSync(join(path, 'member'));
      const names = process.getuid?.() === 0 ? readdirSync(stagingDir, { recursive: true }) : [];
      for (const name of names) lchownSync(join(stagingDir, `${name}`), uid, gid);
      return result;
    });
  });
}

async function writeFiles<Result>(
  path: string,
  fill: (stagingDir: string) => Promise<Result>,
): Promise<Result> {
  const created: string[] = [];
  for (let at = resolve(path); !existsSync(at); at = dirname(at)) created.push(at);
  await createDirectory(resolve(path));
  // If two restores write to one directory, only one passes this point.
  writeFileSync(join(path, interruptedMarker), '', { flag: 'wx' });
  const [disk, stagingDir] = [nodeDisk(path), join(path, 'restoring')];
  const moved: string[] = [];
  const remove = (name: string): void => rmSync(join(path, name), { recursive: true, force: true });
  try {
    await disk.syncNames();
    const result = await fill(stagingDir);
    const names = readdirSync(stagingDir).filter((name) => name !== identityFile);
    for (const name of [...names, identityFile]) {
      // Make all other files durable first, because the identity file marks the directory as complete.
      if (name === identityFile) await disk.syncNames();
      renameSync(join(stagingDir, name), join(path, name));
      moved.unshift(name);
    }
    await disk.syncNames();
    for (const name of ['restoring', interruptedMarker]) remove(name);
    return result;
  } catch (error) {
    // Delete the identity file first and the marker last.
    for (const name of [...moved, 'restoring', interruptedMarker]) remove(name);
    for (const directory of created) if (readdirSync(directory).length === 0) rmdirSync(directory);
    throw error;
  }
}

/** Writes the state as a snapshot at log index 1, which is identical on every member. */
export async function writeLogStore(
  path: string,
  bootstrap: Bootstrap,
  { machine, files, leases }: Pick<RestoredState, 'machine' | 'files' | 'leases'>,
): Promise<void> {
  const { node, cluster, first } = bootstrap;
  const disk = nodeDisk(path);
  const logStore = new FileStore({ disk, node, cluster, format: storedFormat.command });
  await logStore.loadLog();
  const [index, term] = [asLogIndex(1), asTerm(1)];
  try {
    await awaitCallback((done) =>
      logStore.write(
        {
          hardState: { currentTerm: term, votedFor: null },
          snapshotChunk: null,
          truncateFrom: null,
          entries: [{ kind: 'noop', index, term, bytes: 0 }],
        },
        done,
      ),
    );
    const membership = { index: asLogIndex(0), membership: membershipOf(first.map(asNodeId)) };
    const meta = { index, term, membership };
    const parts = function* (): Iterable<Uint8Array> {
      yield* withSessions(machine).snapshotParts();
      yield* leaseParts(leases);
    };
    const withFiles = new StoreWithFiles(logStore, files);
    await awaitCallback((done) => withFiles.saveSnapshotParts(meta, parts(), done));
  } finally {
    await logStore.close();
  }
  saveBootstrap(path, bootstrap);
}
