/**
 * The names of the files that the backup schedule creates. The schedule stores no other state.
 *
 * ```text
 * backup-20260301T120000.000Z-8e9e05c52164694d-r5120-n731.db    time, cluster, revision, number
 * draft-8e9e05c52164694d-1a2b3c4d-5e6f7a8b.part                 cluster, member, a random part
 * ```
 */

import { createHash, randomBytes } from 'node:crypto';

export interface BackupName {
  /** When the backup's state was current, by its author's clock. In milliseconds since 1970. */
  readonly timeMs: number;
  /** See `clusterTag`. */
  readonly cluster: string;
  readonly revision: number;
  /** Orders the backups of a cluster without a clock: see `nextNumber`. */
  readonly number: number;
}

export interface NamedBackup extends BackupName {
  readonly name: string;
}

const restoredMark = '-restored';

/** The cluster ID as etcdctl prints it, with a suffix if the cluster was created by a restore. */
export const clusterTag = (id: bigint, isRestored: boolean): string =>
  id.toString(16) + (isRestored ? restoredMark : '');

export const isRestoredTag = (tag: string): boolean => tag.endsWith(restoredMark);

export function backupName({ timeMs, cluster, revision, number }: BackupName): string {
  const time = new Date(timeMs).toISOString().replace(/[-:]/g, '');
  return `backup-${time}-${cluster}-r${revision}-n${number}.db`;
}

const backupPattern =
  /^backup-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)-([\da-f]+(?:-restored)?)-r(\d{1,16})-n(\d{1,15})\.db$/;

/** Null if `name` is not the name of a backup. */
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
 * The number of a new backup. It is above all numbers in the directory. It is also at least the index of the last
 * applied entry, so that backups keep their order when they are collected from the directories of several members.
 */
export const nextNumber = (newest: BackupName | undefined, appliedIndex: number): number =>
  Math.max((newest?.number ?? 0) + 1, appliedIndex);

/** A short hash of a node's name, which itself may not be valid in a file name. */
export const authorTag = (node: string): string =>
  createHash('sha256').update(node).digest('hex').slice(0, 8);

export const newDraftName = (cluster: string, author: string): string =>
  `draft-${cluster}-${author}-${randomBytes(4).toString('hex')}.part`;

export interface Draft {
  readonly name: string;
  readonly cluster: string;
  /** See `authorTag`. */
  readonly author: string;
}

/** Null if `name` is not the name of a draft. */
export function parseDraftName(name: string): Draft | null {
  const [, cluster, author = ''] = /^draft-(.+)-([\da-f]{8})-[\da-f]{8}\.part$/.exec(name) ?? [];
  return cluster === undefined ? null : { name, cluster, author };
}
