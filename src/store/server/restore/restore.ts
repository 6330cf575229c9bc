/** Makes the data directory of a member of a new cluster from a backup. */

import { existsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { realLoop } from '../../../replica/event-loop.ts';
import { isSnapshotFile } from '../../../storage/snapshot-file.ts';
import { sortBytesOf } from '../backup/limits.ts';
import { loadBackup } from '../backup/load-backup.ts';
import { readBackup } from '../backup/read-backup.ts';
import { checkIsDataDirectory, readDirectory } from '../backup/read-directory.ts';
import type { OnProgress, RestoredState } from '../backup/restoring.ts';
import { checkRoom } from '../backup/room.ts';
import { statedAddresses } from '../cluster/bootstrap.ts';
import { restoredCluster } from '../cluster/cluster-name.ts';
import { clusterOfOne } from '../config/address-flags.ts';
import type { MemberFlags } from '../config/flags.ts';
import { DataFault } from '../directory/data-fault.ts';
import { isOfEtcd } from '../directory/etcd-files.ts';
import { hasStore, isSameDirectory, storeFilesIn } from '../directory/files.ts';
import { checkNotInterrupted } from '../directory/interrupted.ts';
import { logStoreDisk } from '../directory/log-directory.ts';
import { stateDirectory } from '../directory/state-directory.ts';
import { canCheck } from '../passwords/passwords.ts';
import { type EtcdDirectory, readEtcdDirectory } from '../takeover/etcd-directory.ts';
import { continuedCluster } from '../takeover/etcd-members.ts';
import { backupsIn, type Candidate, type OnSkipped, skipIfBad } from './choose-backup.ts';
import { checkIsNew, writeBesideEtcd, writeLogStore, writeNewDirectory } from './new-directory.ts';

export interface RestoreOptions {
  /** A backup, `-` for one on the standard input, a directory of backups, or the data directory of a stopped member or etcd. */
  readonly source: string;
  readonly skipHashCheck: boolean;
  /**
   * How much the revision is raised. All states before it then count as compacted. 0: neither. Null: the
   * first start takes the revision from the time of day. Undefined: 0 if all voters of an etcd go on, else null.
   */
  readonly bumpRevision: number | null | undefined;
  readonly onProgress: OnProgress;
  /** For a directory of backups. */
  readonly onSkipped?: OnSkipped;
}

export interface RestoreReport {
  readonly keys: number;
  /** The newest revision in the backup. */
  readonly from: number;
  /** See `RestoreOptions`. */
  readonly bumpRevision: number | null;
  readonly cluster: string;
  readonly members: readonly string[];
  /** Defined if the source was the directory of etcd. */
  readonly etcd?: Omit<EtcdDirectory, 'load'>;
  /** Defined if the source was a directory of backups: the one that was used, and all of its cluster. */
  readonly choice?: { readonly used: Candidate; readonly among: readonly Candidate[] };
  /** The users whose password has a hash that the store cannot check. */
  readonly lockedOut: readonly string[];
}

/** @throws DataFault, an error of the disk, or that of `onProgress`. Then nothing is left of the new directory */
export async function restore(asked: RestoreOptions, given: MemberFlags): Promise<RestoreReport> {
  const { dataDir } = given;
  // The system's directory for temporary files may be in memory.
  let scratchDirectory = resolve(dataDir);
  while (!existsSync(scratchDirectory)) scratchDirectory = dirname(scratchDirectory);
  const onProgress = watchingRoom(scratchDirectory, asked.onProgress);
  const options = { ...asked, scratchDirectory, onProgress };
  const { source, bumpRevision = null } = options;
  const flags = given.forcesNewCluster
    ? { ...given, initialCluster: clusterOfOne(given), discovery: null }
    : given;
  const isDirectory = source !== '-' && statSync(source).isDirectory();
  // After a takeover, the files of the store are the newer ones.
  const isOwn = isDirectory && isSameDirectory(source, dataDir);
  if (isDirectory && isOfEtcd(source) && (isOwn || !hasStore(source)))
    return takeOver(options, flags);
  const write = (read: (directory: string) => Promise<RestoredState>): Promise<RestoreReport> =>
    writeNewDirectory(dataDir, async (path) =>
      found(path, await read(join(path, stateDirectory)), bumpRevision, flags),
    );
  checkIsNew(dataDir);
  checkHasMembers(flags);
  if (isDirectory) checkNotInterrupted(source);
  if (isDirectory && storeFilesIn(source).some(isOfLog)) {
    await checkIsDataDirectory(source);
    return write((directory) => readDirectory(logStoreDisk(source), directory, onProgress));
  }
  const newestOnly = bumpRevision !== 0;
  const sortBytes = sortBytesOf(flags.thresholds.budgetBytes);
  const restoreFile = (path: string): Promise<RestoreReport> =>
    readBackup(path, options, (backup) =>
      write((directory) => loadBackup(backup, { directory, newestOnly, sortBytes, onProgress })),
    );
  return isDirectory ? restoreNewest(options, restoreFile) : restoreFile(source);
}

/** People also give backups names that end like those of a member's snapshots. */
const isOfLog = (name: string): boolean => !isSnapshotFile(name);

/** How often a restore looks at the free space, in milliseconds. */
const roomMs = 5;

/** Ends the work before it fills the disk, on which the old member may still run. */
function watchingRoom(directory: string, onProgress: OnProgress): OnProgress {
  let checkedMs = Number.NEGATIVE_INFINITY;
  return (...progress) => {
    onProgress(...progress);
    if (realLoop.now() - checkedMs < roomMs) return;
    checkedMs = realLoop.now();
    checkRoom(directory, 0);
  };
}

/** Tries the backups of a directory, from the newest on. */
async function restoreNewest(
  options: RestoreOptions,
  restoreFile: (path: string) => Promise<RestoreReport>,
): Promise<RestoreReport> {
  const { source, onSkipped = () => {} } = options;
  const among = await backupsIn(source, options, onSkipped);
  if (among === null) {
    throw new DataFault(
      `${source} has no backups, and is not the data directory of a member or of etcd`,
    );
  }
  if (options.skipHashCheck) {
    throw new DataFault('--skip-hash-check would hide which backups are damaged: name one file');
  }
  for (const used of among) {
    const report = await restoreFile(used.path).catch(skipIfBad(onSkipped));
    if (report !== null) return { ...report, choice: { used, among } };
  }
  throw new DataFault(`${source} has no good backup of its cluster`);
}

/** Otherwise each member would become a cluster of its own. */
function checkHasMembers({ discovery }: MemberFlags): void {
  if (discovery === null) return;
  throw new DataFault(
    'a restore cannot use discovery for its members: name them in --initial-cluster',
  );
}

/**
 * Each voter of etcd takes over its own directory. The name of the new cluster depends on the end of the log, so only
 * a majority with the same log founds it. Such a log has every acknowledged write.
 */
function takeOver(options: RestoreOptions, flags: MemberFlags): Promise<RestoreReport> {
  const { source, onProgress } = options;
  const { dataDir, etcdDataDir, walDir, forcesNewCluster } = flags;
  const isBeside = isOfEtcd(dataDir);
  if (!isBeside) checkIsNew(dataDir);
  const isContinued = !forcesNewCluster && (isBeside || isSameDirectory(source, etcdDataDir));
  if (!isContinued) checkHasMembers(flags);
  return readEtcdDirectory(source, walDir, onProgress, ({ load, ...etcd }) => {
    const initialCluster = isContinued ? continuedCluster(etcd, flags) : flags.initialCluster;
    const isComplete =
      !etcd.isOfLearner &&
      (etcd.voters.length === 1 || etcd.voters.every((it) => initialCluster.has(it.name)));
    const { bumpRevision = isContinued || isComplete ? 0 : null } = options;
    const sortBytes = sortBytesOf(flags.thresholds.budgetBytes);
    return (isBeside ? writeBesideEtcd : writeNewDirectory)(dataDir, async (path) => {
      const state = await load({ directory: join(path, stateDirectory), sortBytes, onProgress });
      const members = { ...flags, initialCluster };
      return { etcd, ...(await found(path, state, bumpRevision, members, isContinued)) };
    });
  });
}

/**
 * Makes a state the first one of a new cluster, and closes its files.
 *
 * @param isContinued the members are those of etcd, which ignores the token and `--initial-cluster` after its first start
 */
export async function found(
  path: string,
  state: RestoredState,
  bumpRevision: number | null,
  { name, initialCluster, clusterToken }: MemberFlags,
  isContinued = false,
): Promise<RestoreReport> {
  const { machine, access, source, keyCount } = state;
  const from = machine.keyspace.revision;
  const to = from + (bumpRevision ?? 0);
  // If there is a history, the member's garbage collection deletes it.
  if (bumpRevision !== 0) machine.keyspace.restore(to, to);
  const pending = { raisesRevision: bumpRevision === null };
  machine.beginRestore(access, pending);
  // A member that was restored with other options would have a different state at the same log index.
  const members = [...initialCluster.keys()].sort();
  const origin = [source, bumpRevision, members, pending];
  const cluster = restoredCluster(isContinued ? null : clusterToken, origin);
  const bootstrap = {
    cluster,
    node: name,
    first: members,
    addresses: statedAddresses(initialCluster),
    ...(isContinued && members.length > 1 && { etcdPeerURLs: [...initialCluster] }),
  };
  await writeLogStore(path, bootstrap, state).finally(() => state.files.close());
  const lockedOut = access.users
    .filter(({ password }) => password !== '' && !canCheck(password))
    .map((user) => user.name);
  return { keys: keyCount, from, bumpRevision, cluster, members, lockedOut };
}
