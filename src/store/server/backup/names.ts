/**
 * The names of the files that the backup schedule creates. The schedule stores no other state.
 *
 * ```text
 * backup-20260301T120000.000Z-8e9e05c52164694d-r5120-n731.db    time, cluster, revision, number
 * draft-8e9e05c52164694d-1a2b3c4d-5e6f7a8b.part                 cluster, member, a random part
 * ```
 */

import { hash, randomBytes } from 'node:crypto';

export interface BackupName {
  /** When the backup was started, according to the member that wrote it, in milliseconds since 1970. */
  readonly timeMs: number;
  /** Identifies the cluster that was backed up: see `clusterTag`. */
  readonly cluster: string;
  readonly revision: number;
  /** A sequence number that orders a cluster's backups without relying on clocks: see `nextSequenceNumber`. */
  readonly number: number;
}

export interface NamedBackup extends BackupName {
  readonly name: string;
}

const restoredSuffix = '-restored';

/** The cluster ID as etcdctl prints it, with a suffix if the cluster was created by a restore. */
export const clusterTag = (id: bigint, isRestored: boolean): string =>
  id.toString(16) + (isRestored ? restoredSuffix : '');

export const isRestoredTag = (tag: string): boolean => tag.endsWith(restoredSuffix);

export function backupName({ timeMs, cluster, revision, number }: BackupName): string {
  const time = new Date(timeMs).toISOString().replace(/[-:]/g, '');
  return `backup-${time}-${cluster}-r${revision}-n${number}.db`;
}

const backupPattern =
  /^backup-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)-([\da-f]+(?:-restored)?)-r(\d{1,16})-n(\d{1,15})\.db$/;

/** Parses the file name of a scheduled backup. Returns null for any other name. */
export function parseBackupName(name: string): NamedBackup | null {
  const [, year, month, dayAndHour, minute, second, cluster, revision, number] =
    backupPattern.exec(name) ?? [];
  const timeMs = Date.parse(`${year}-${month}-${dayAndHour}:${minute}:${second}`);
  if (cluster === undefined || Number.isNaN(timeMs)) return null;
  return { name, timeMs, cluster, revision: Number(revision), number: Number(number) };
}

/** Sorts the backups of one cluster. */
export const newestFirst = (a: BackupName, b: BackupName): number =>
  b.number - a.number || b.timeMs - a.timeMs;

/**
 * Returns the sequence number for a new backup, which is higher than that of every backup in the directory. It is also
 * at least the applied index, so that backups from different members' directories sort correctly when combined.
 */
export const nextSequenceNumber = (newest: BackupName | undefined, appliedIndex: number): number =>
  Math.max((newest?.number ?? 0) + 1, appliedIndex);

/** Identifies a node in file names by a short hash, because the node's name may contain invalid characters. */
export const authorTag = (node: string): string => hash('sha256', node, 'hex').slice(0, 8);

export const newDraftName = (cluster: string, author: string): string =>
  `draft-${cluster}-${author}-${randomBytes(4).toString('hex')}.part`;

export interface Draft {
  readonly name: string;
  readonly cluster: string;
  /** Identifies the member that is writing the file: see `authorTag`. */
  readonly author: string;
}

/** Parses the file name of a draft (an unfinished backup). Returns null for any other name. */
export function parseDraftName(name: string): Draft | null {
  const [, cluster, author = ''] = /^draft-(.+)-([\da-f]{8})-[\da-f]{8}\.part$/.exec(name) ?? [];
  return cluster === undefined ? null : { name, cluster, author };
}
