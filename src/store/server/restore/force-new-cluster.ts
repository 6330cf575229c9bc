/**
 * `--force-new-cluster`: restores a member from its own directory, as the only member of a new cluster.
 *
 * The new files are written to a subdirectory whose name records the progress. Once they are complete, any later start
 * finishes the operation, with or without the flag.
 */

import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { identityFile } from '../../../persistence/identity.ts';
import { nodeDisk } from '../../../persistence/index.ts';
import { readDirectory } from '../backup/read-directory.ts';
import { singleMemberCluster } from '../config/address-flags.ts';
import type { MemberFlags } from '../config/flags.ts';
import {
  forceNewClusterMarker,
  hasStore,
  namesIn,
  removeAll,
  replaceFile,
  storeFilesIn,
  syncDirectory,
  withDirectoryLock,
} from '../directory/files.ts';
import { logStoreDisk, removeLogDirectory } from '../directory/log-directory.ts';
import { stateDirectory } from '../directory/state-directory.ts';
import type { Log } from '../log/logger.ts';
import { writeInitialState } from './restore.ts';

/**
 * The staging directory's name in each phase. Because of the `.snapshot` suffix, no release of the store mistakes the
 * data directory for an empty one while its files are being replaced.
 */
const stagingNames = {
  writing: 'new-cluster.tmp',
  complete: 'new-cluster-complete.snapshot',
  moving: 'new-cluster-moving.snapshot',
} as const;

/** @throws Error when the directory is corrupt or in use. It is then unchanged */
export async function forceNewCluster(flags: MemberFlags, log: Log): Promise<void> {
  const { dataDir, forcesNewCluster } = flags;
  if (forcesNewCluster === existsSync(join(dataDir, forceNewClusterMarker))) {
    const remedy = 'remove the flag. To use it again, first start once without it';
    if (forcesNewCluster) log('warn', '--force-new-cluster acts only once', { remedy });
    return;
  }
  await withDirectoryLock(dataDir, async () => {
    if (!forcesNewCluster) return removeAll(dataDir, [forceNewClusterMarker]);
    if (!hasStore(dataDir)) return replaceFile(join(dataDir, forceNewClusterMarker), '');
    const stagingDir = join(dataDir, stagingNames.writing);
    try {
      // This process has the lock already.
      const disk = logStoreDisk(dataDir, (path) =>
        path === dataDir ? { ...nodeDisk(path), acquire: async () => {} } : nodeDisk(path),
      );
      const state = await readDirectory(disk, join(stagingDir, stateDirectory), () => {});
      const bumpRevision = state.isRaisePending ? null : 0;
      const plan = { initialCluster: singleMemberCluster(flags), bumpRevision };
      const { cluster, from } = await writeInitialState(stagingDir, state, plan, flags);
      replaceFile(join(stagingDir, forceNewClusterMarker), '');
      advance(dataDir, 'writing', 'complete');
      const remedy =
        'restart all clients: if the other members had more writes, their revision numbers will be reused';
      log('warn', 'this member is now a single-member cluster', {
        cluster,
        revision: from,
        remedy,
      });
    } finally {
      removeAll(dataDir, [stagingNames.writing]);
    }
    replaceFiles(dataDir);
  });
}

/** Completes a `--force-new-cluster` operation that was interrupted. */
export async function finishForceNewCluster(dataDir: string): Promise<void> {
  if (!Object.values(stagingNames).some((name) => existsSync(join(dataDir, name)))) return;
  await withDirectoryLock(dataDir, () => replaceFiles(dataDir));
}

function replaceFiles(dataDir: string): void {
  if (existsSync(join(dataDir, stagingNames.complete))) {
    removeAll(dataDir, [identityFile]);
    removeLogDirectory(dataDir);
    removeAll(dataDir, storeFilesIn(dataDir));
    advance(dataDir, 'complete', 'moving');
  }
  const stagingDir = join(dataDir, stagingNames.moving);
  const isLast = (name: string): number => Number(name === identityFile);
  for (const name of namesIn(stagingDir).sort((a, b) => isLast(a) - isLast(b))) {
    renameSync(join(stagingDir, name), join(dataDir, name));
    syncDirectory(dataDir);
  }
  removeAll(dataDir, Object.values(stagingNames));
  syncDirectory(dataDir);
}

function advance(
  dataDir: string,
  from: keyof typeof stagingNames,
  to: keyof typeof stagingNames,
): void {
  syncDirectory(dataDir);
  renameSync(join(dataDir, stagingNames[from]), join(dataDir, stagingNames[to]));
  syncDirectory(dataDir);
}
