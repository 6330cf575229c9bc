/** Finds the backups in a directory, and the order in which a restore tries them. */

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { escapeControls } from '../../../common/escape-controls.ts';
import { InvalidBackupError } from '../backup/invalid-backup-error.ts';
import { isRestoredTag, type NamedBackup, newestFirst, parseBackupName } from '../backup/names.ts';
import { peekAtBackup, type ReadBackupOptions } from '../backup/read-backup.ts';
import { DataError } from '../directory/data-error.ts';

export interface Candidate {
  readonly path: string;
  /** When the backup was taken, or else when its file was written. In milliseconds since 1970. */
  readonly timeMs: number;
  readonly revision: number;
}

/** Called with the reason whenever the restore skips a file that may be newer than the chosen backup. */
export type OnSkipped = (reason: string) => void;

/** A backup that was not made by a schedule. Only its member list identifies its cluster. */
interface ManualBackup extends Candidate {
  readonly members: readonly string[];
}

interface Cluster {
  readonly isRestored: boolean;
  /** The cluster's backups, newest first. */
  readonly backups: [Candidate, ...Candidate[]];
  readonly members: Set<string>;
}

/** The revision of a store to which no key was ever written. */
const emptyRevision = 1;

/**
 * The backups of one cluster, the newest first. Null if the directory has none.
 *
 * @throws DataError when the directory has backups of several clusters, and none supersedes the others
 */
export async function backupsIn(
  directory: string,
  readOptions: ReadBackupOptions,
  onSkipped: OnSkipped,
): Promise<Cluster['backups'] | null> {
  const scheduled: (NamedBackup & Candidate)[] = [];
  const manualBackups: ManualBackup[] = [];
  for (const name of readdirSync(directory).sort()) {
    const path = join(directory, name);
    const file = statSync(path, { throwIfNoEntry: false });
    if (file?.isFile() !== true) continue;
    const named = parseBackupName(name);
    if (named !== null) scheduled.push({ ...named, path });
    else if (name.endsWith('.part')) onSkipped(`${path} is an unfinished backup`);
    else {
      const found = await peekAtBackup(path, readOptions).catch(skipIfBad(onSkipped));
      if (found !== null) manualBackups.push({ path, timeMs: file.mtimeMs, ...found });
    }
  }
  const clusters = new Map<string, Cluster>();
  for (const backup of scheduled.sort(newestFirst)) {
    const cluster = addTo(clusters, backup.cluster, backup);
    if (manualBackups.length === 0) continue;
    const found = await peekAtBackup(backup.path, readOptions).catch(skipIfBad(() => {}));
    for (const member of found?.members ?? []) cluster.members.add(member);
  }
  for (const other of manualBackups.sort(
    (a, b) => b.revision - a.revision || b.timeMs - a.timeMs,
  )) {
    assignToCluster(clusters, other);
  }
  return chooseCluster([...clusters.values()], directory, onSkipped)?.backups ?? null;
}

/**
 * A `catch` handler that skips a bad backup. Other errors, such as missing permissions, must not cause a fallback to an
 * older one.
 */
export const skipIfBad =
  (onSkipped: OnSkipped) =>
  (error: unknown): null => {
    if (!(error instanceof InvalidBackupError)) throw error;
    onSkipped(error.problem);
    return null;
  };

function addTo(clusters: Map<string, Cluster>, tag: string, backup: Candidate): Cluster {
  const existing = clusters.get(tag);
  existing?.backups.push(backup);
  const cluster = existing ?? {
    isRestored: isRestoredTag(tag),
    backups: [backup],
    members: new Set(),
  };
  clusters.set(tag, cluster);
  return cluster;
}

/**
 * Adds a manual backup to the cluster with which it shares a member, keeping that cluster's backups ordered by
 * revision. The modification time only breaks ties, because it changes when a file is copied.
 */
function assignToCluster(clusters: Map<string, Cluster>, other: ManualBackup): void {
  const { revision, timeMs, members } = other;
  const existing = [...clusters.values()].find((it) => members.some((id) => it.members.has(id)));
  const cluster = existing ?? addTo(clusters, `file ${clusters.size}`, other);
  for (const member of members) cluster.members.add(member);
  if (existing === undefined) return;
  const { backups } = cluster;
  const at = backups.findIndex((it) => (revision - it.revision || timeMs - it.timeMs) > 0);
  backups.splice(at < 0 ? backups.length : at, 0, other);
}

/** Whether the first cluster was created by a restore, and all its backups are newer than those of the second. */
const hasReplaced = ({ isRestored, backups }: Cluster, { backups: [last] }: Cluster): boolean =>
  isRestored && backups.every((it) => it.timeMs > last.timeMs && it.revision >= last.revision);

function chooseCluster(
  clusters: readonly Cluster[],
  directory: string,
  onSkipped: OnSkipped,
): Cluster | undefined {
  const used = clusters.filter(({ backups }) => backups.some((it) => it.revision > emptyRevision));
  const candidates = used.length > 0 ? used : clusters;
  const current = candidates.filter((one) => !candidates.some((other) => hasReplaced(other, one)));
  if (current.length > 1) {
    const lines = current.map(({ backups: [newest] }) => `\n  ${describeBackup(newest)}`);
    throw new DataError(
      `${directory} has backups of ${current.length} clusters. Specify the file to restore. The newest backup of each cluster:${lines.join('')}`,
    );
  }
  for (const cluster of clusters.filter((one) => !current.includes(one))) {
    const which = candidates.includes(cluster)
      ? 'was replaced by a restored cluster'
      : 'has never had a key';
    onSkipped(`${cluster.backups[0].path} is the newest backup of another cluster, which ${which}`);
  }
  return current[0];
}

export const describeBackup = ({ path, revision, timeMs }: Candidate): string =>
  `${escapeControls(path)} (revision ${revision}, taken ${new Date(timeMs).toISOString()})`;
