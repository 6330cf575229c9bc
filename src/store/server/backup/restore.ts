/** Makes the data directory of a member of a new cluster from a backup. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { canCheck } from '../auth/passwords.ts';
import { statedAddresses } from '../cluster/bootstrap.ts';
import type { MemberFlags } from '../config/flags.ts';
import { stateDirectory } from '../state/state-directory.ts';
import { restoredCluster } from './cluster-name.ts';
import { sortBytesOf } from './limits.ts';
import { loadBackup } from './load-backup.ts';
import { checkIsNew, writeLogStore, writeNewDirectory } from './new-directory.ts';
import { readBackup } from './read-backup.ts';
import { checkIsDataDirectory, readDirectory } from './read-directory.ts';
import { type OnProgress, type RestoredState, RestoreFault } from './restoring.ts';

export interface RestoreOptions {
  /** A backup, or the data directory of a stopped member. */
  readonly source: string;
  readonly skipHashCheck: boolean;
  /**
   * How much the revision is raised. All states before it then count as compacted. 0: neither. Null: the
   * first start takes the revision from the time of day.
   */
  readonly bumpRevision: number | null;
  readonly onProgress: OnProgress;
}

export interface RestoreReport {
  readonly keys: number;
  /** The newest revision in the backup. */
  readonly from: number;
  readonly cluster: string;
  /** The users whose password has a hash that the store cannot check. */
  readonly lockedOut: readonly string[];
}

/** @throws RestoreFault, an error of the disk, or that of `onProgress`. Then nothing is left of the new directory */
export async function restore(options: RestoreOptions, flags: MemberFlags): Promise<RestoreReport> {
  const { source, bumpRevision, onProgress } = options;
  const write = (read: (directory: string) => Promise<RestoredState>): Promise<RestoreReport> =>
    writeNewDirectory(flags.dataDir, async (path) => {
      const state = await read(join(path, stateDirectory));
      return found(path, state, bumpRevision, flags).finally(() => state.files.close());
    });
  checkIsNew(flags.dataDir);
  // Otherwise each member would become a cluster of its own.
  if (flags.discovery !== null) {
    throw new RestoreFault('a restore discovers no members: name them in --initial-cluster');
  }
  if (statSync(source).isDirectory()) {
    await checkIsDataDirectory(source);
    return write((directory) => readDirectory(source, directory, onProgress));
  }
  const newestOnly = bumpRevision !== 0;
  const sortBytes = sortBytesOf(flags.memory.budgetBytes);
  return readBackup(source, options, (backup) =>
    write((directory) => loadBackup(backup, { directory, newestOnly, sortBytes, onProgress })),
  );
}

/** Makes a state the first one of a new cluster. */
async function found(
  path: string,
  state: RestoredState,
  bumpRevision: number | null,
  { name, initialCluster, clusterToken }: MemberFlags,
): Promise<RestoreReport> {
  const { machine, access, source, keyCount } = state;
  const from = machine.keyspace.revision;
  const to = from + (bumpRevision ?? 0);
  // If there is a history, the member's garbage collection deletes it.
  if (bumpRevision !== 0) machine.keyspace.restore(to, to);
  const pending = { raisesRevision: bumpRevision === null };
  machine.beginRestore(access, pending);
  // A member that was restored with other options would have a different state at the same log index.
  const names = [...initialCluster.keys()].sort();
  const cluster = restoredCluster(clusterToken, [source, bumpRevision, names, pending]);
  const addresses = statedAddresses(initialCluster);
  await writeLogStore(path, { cluster, node: name, first: names, addresses }, state);
  const lockedOut = access.users.filter(({ password }) => password !== '' && !canCheck(password));
  return { keys: keyCount, from, cluster, lockedOut: lockedOut.map((user) => user.name) };
}
