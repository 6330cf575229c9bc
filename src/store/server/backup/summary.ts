/** Validates and summarizes a backup by reading everything that a restore would read, without writing anything. */

import { realLoop } from '../../../replica/event-loop.ts';
import { databaseBytesOf, leaseDatabaseBytes } from '../../mvcc/sizes.ts';
import { pauses } from '../pauses.ts';
import type { Backup } from './read-backup.ts';
import type { OnProgress } from './restore-types.ts';

export interface BackupSummary {
  readonly revision: number;
  readonly versions: number;
  readonly leases: number;
  /** The database size, as counted for the quota, if the backup is restored with its history. */
  readonly databaseBytes: number;
}

/** @throws BoltError or ProtobufError when the backup is corrupt */
export async function summarizeBackup(
  backup: Backup,
  onProgress: OnProgress,
): Promise<BackupSummary> {
  const pause = pauses(realLoop);
  let [versions, leases, databaseBytes] = [0, 0, 0];
  for (const { kv, readBytes } of backup.events()) {
    versions++;
    databaseBytes += databaseBytesOf(kv);
    onProgress('reading the keys', readBytes, backup.file.bytes);
    const waiting = pause();
    if (waiting !== null) await waiting;
  }
  for (const _ of backup.leases()) leases++;
  databaseBytes += leases * leaseDatabaseBytes;
  return { revision: backup.revision, versions, leases, databaseBytes };
}
