/** Creates a member's data directory for a new cluster from a backup. */

import { join } from 'node:path';
import { realLoop } from '../../../replica/event-loop.ts';
import { checkFreeSpace } from '../backup/free-space.ts';
import { sortBytesOf } from '../backup/limits.ts';
import { loadBackup } from '../backup/load-backup.ts';
import { readBackup } from '../backup/read-backup.ts';
import { checkIsDataDirectory, readDirectory } from '../backup/read-directory.ts';
import type { OnProgress, RestoredState } from '../backup/restore-types.ts';
import { configuredAddresses } from '../cluster/bootstrap.ts';
import { restoredClusterName } from '../cluster/cluster-name.ts';
import { defaults } from '../config/flag-table.ts';
import type { MemberFlags } from '../config/flags.ts';
import { isSecure } from '../config/urls.ts';
import { isEtcdDirectory } from '../directory/etcd-files.ts';
import { logStoreDisk } from '../directory/log-directory.ts';
import { stateDirectory } from '../directory/state-directory.ts';
import { type EtcdInfo, readEtcdDirectory } from '../takeover/etcd-directory.ts';
import { type EtcdState, loadState } from '../takeover/etcd-state.ts';
import { type Finding, lossFindings, quotaFinding, userFindings } from './findings.ts';
import { addressFindings } from './flag-findings.ts';
import { checkIsNew, writeBesideEtcd, writeLogStore, writeNewDirectory } from './new-directory.ts';
import {
  type BackupChoice,
  kindOf,
  migrationPlan,
  nearestExisting,
  type Plan,
  planFromFlags,
  type RestoreOptions,
  withNewestBackup,
} from './plan.ts';

export interface RestoreReport extends Plan {
  readonly keys: number;
  /** The newest revision in the backup. */
  readonly from: number;
  readonly cluster: string;
  readonly members: readonly string[];
  /** Defined if the source was the directory of etcd. */
  readonly etcd?: EtcdInfo & Pick<EtcdState, 'refused'>;
  /** Defined if the source was a directory of backups. */
  readonly choice?: BackupChoice;
  /** The results of the checks on the restored data. */
  readonly findings: readonly Finding[];
}

/**
 * Restores a member's data directory. On failure, no new files remain.
 *
 * @throws DataError, a disk error, or an error from `onProgress`
 */
export async function restore(
  requested: RestoreOptions,
  flags: MemberFlags,
): Promise<RestoreReport> {
  const { dataDir } = flags;
  // Keep temporary files on the data disk, because the system's temporary directory may be in memory.
  const scratchDirectory = nearestExisting(dataDir);
  const onProgress = withSpaceCheck(scratchDirectory, requested.onProgress);
  const options = { ...requested, scratchDirectory, onProgress };
  const { source } = options;
  const kind = kindOf(source, dataDir);
  if (kind === 'etcd') return migrateEtcd(options, flags);
  checkIsNew(dataDir);
  const plan = planFromFlags(options, flags);
  const write = (read: (directory: string) => Promise<RestoredState>): Promise<RestoreReport> =>
    writeNewDirectory(dataDir, async (path) =>
      writeInitialState(path, await read(join(path, stateDirectory)), plan, flags),
    );
  if (kind === 'member') {
    await checkIsDataDirectory(source);
    return write((directory) => readDirectory(logStoreDisk(source), directory, onProgress));
  }
  const newestOnly = plan.bumpRevision !== 0;
  const sortBytes = sortBytesOf(flags.thresholds.budgetBytes);
  const restoreFile = (path: string): Promise<RestoreReport> =>
    readBackup(path, options, (backup) =>
      write((directory) => loadBackup(backup, { directory, newestOnly, sortBytes, onProgress })),
    );
  return kind === 'backups' ? withNewestBackup(options, restoreFile) : restoreFile(source);
}

/** How often a restore checks the free space, in milliseconds. */
const spaceCheckMs = 5;

/** Wraps `onProgress` to abort the restore before it fills the disk, which the old member may still be using. */
function withSpaceCheck(directory: string, onProgress: OnProgress): OnProgress {
  let checkedMs = Number.NEGATIVE_INFINITY;
  return (...progress) => {
    onProgress(...progress);
    if (realLoop.now() - checkedMs < spaceCheckMs) return;
    checkedMs = realLoop.now();
    checkFreeSpace(directory, 0);
  };
}

/**
 * Converts the data directory of one etcd voter. The new cluster's name is derived from the end of etcd's log, so the
 * cluster can only be bootstrapped by a majority with identical logs. A log that a majority shares contains every
 * acknowledged write.
 */
function migrateEtcd(options: RestoreOptions, flags: MemberFlags): Promise<RestoreReport> {
  const { source, onProgress } = options;
  const { dataDir, walDir } = flags;
  const isBeside = isEtcdDirectory(dataDir);
  if (!isBeside) checkIsNew(dataDir);
  const readOptions = { walDir, mayRun: false, onProgress };
  return readEtcdDirectory(source, readOptions, ({ info, records, checkIsStopped }) => {
    const plan = migrationPlan(options, flags, info);
    const sortBytes = sortBytesOf(flags.thresholds.budgetBytes);
    return (isBeside ? writeBesideEtcd : writeNewDirectory)(dataDir, async (path) => {
      const directory = join(path, stateDirectory);
      const state = await loadState(records, { directory, sortBytes, onProgress });
      const report = await writeInitialState(path, state, plan, flags);
      checkIsStopped();
      // Skip the address check if the listen URLs are the default, as in the restore command that `serve` suggests.
      const hasAddresses = flags.listenPeerUrls.join() !== defaults['listen-peer-urls'];
      const findings = [
        ...lossFindings(info, plan),
        ...(hasAddresses ? addressFindings(plan, flags) : []),
        ...report.findings,
      ];
      return { ...report, findings, etcd: { ...info, refused: state.refused } };
    });
  });
}

/** Stores a state as the initial state of a new cluster, and closes its files. */
export async function writeInitialState(
  path: string,
  state: RestoredState & Partial<Pick<EtcdState, 'etcdLog'>>,
  plan: Plan,
  flags: MemberFlags,
): Promise<RestoreReport> {
  const { machine, access, source, keyCount } = state;
  const { initialCluster, bumpRevision, isContinued, hasAddressesOfEtcd } = plan;
  const { revision: from, databaseBytes } = machine.keyspace;
  const to = from + (bumpRevision ?? 0);
  // Raising the revision marks all history as compacted. The member's garbage collection deletes it later.
  if (bumpRevision !== 0) machine.keyspace.restore(to, to);
  const pending = { raisesRevision: bumpRevision === null };
  machine.beginRestore(access, pending);
  // Derive the cluster name from all restore options, so that members with different initial states cannot form a
  // cluster.
  const members = [...initialCluster.keys()].sort();
  const origin = [source, bumpRevision, members, pending];
  const cluster = restoredClusterName(isContinued ? null : flags.clusterToken, origin);
  const urls = [...initialCluster];
  const bootstrap = {
    cluster,
    node: flags.name,
    first: members,
    addresses: configuredAddresses(initialCluster),
    ...(hasAddressesOfEtcd && {
      etcdPeerURLs: urls,
      etcdLog: state.etcdLog,
      isSecure: Object.fromEntries(urls.map(([member, [url = '']]) => [member, isSecure(url)])),
    }),
  };
  await writeLogStore(path, bootstrap, state).finally(() => state.files.close());
  const findings = [quotaFinding(databaseBytes, plan, flags), ...userFindings(state, flags)];
  return { ...plan, keys: keyCount, from, cluster, members, findings };
}
