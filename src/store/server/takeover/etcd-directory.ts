/**
 * Opens an etcd data directory read-only. etcd commits its database only every 100 ms, so the last acknowledged writes
 * may exist only in its WAL.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Backup, readBackup, readLiveDatabase } from '../backup/read-backup.ts';
import type { OnProgress } from '../backup/restore-types.ts';
import { decodeInt64, metaKeys } from '../backup/schema.ts';
import { DataError } from '../directory/data-error.ts';
import { etcdSegments } from '../directory/etcd-files.ts';
import { minorVersionIn } from './etcd-entries.ts';
import { EtcdLog, otherSourceAdvice, type Position } from './etcd-log.ts';
import { type EtcdRecords, membersOf } from './etcd-members.ts';
import { paddedHex } from './etcd-snapshot.ts';
import type { EtcdMember } from './member-list.ts';
import { watchEtcd } from './running-etcd.ts';

export interface EtcdInfo {
  readonly voters: readonly EtcdMember[];
  readonly learners: readonly EtcdMember[];
  /** Whether the directory is that of a learner. Its log may lack acknowledged writes. */
  readonly isLearner: boolean;
  /** The last entry of the log. */
  readonly last: Position;
  /** The number of log entries not yet applied to the database. Negative if the database is ahead. */
  readonly unappliedEntries: number;
  readonly isTorn: boolean;
  readonly hasV2Keys: boolean;
}

export interface EtcdDirectory {
  readonly info: EtcdInfo;
  readonly records: EtcdRecords;
  /** Whether etcd runs, or has written since the directory was opened. */
  isRunning(): boolean;
  /** @throws DataError when `isRunning` is true */
  checkIsStopped(): void;
}

export interface EtcdReadOptions {
  readonly walDir: string | null;
  /**
   * Whether etcd may be running. The records may then be mutually inconsistent, and are suitable only for a dry run.
   */
  readonly mayRun: boolean;
  readonly onProgress: OnProgress;
}

/**
 * Checks the directory, and keeps its files open while `use` runs.
 *
 * @throws DataError when etcd runs, or its files are corrupt or incomplete
 */
export async function readEtcdDirectory<Result>(
  path: string,
  { walDir, mayRun, onProgress }: EtcdReadOptions,
  use: (etcd: EtcdDirectory) => Promise<Result>,
): Promise<Result> {
  const [segments, snapDirectory] = [etcdSegments(path, walDir), join(path, 'member', 'snap')];
  const [main, newest] = [join(snapDirectory, 'db'), segments.at(-1)];
  if (newest === undefined) {
    throw new DataError(
      `${path} does not contain etcd's log. If etcd uses --wal-dir, pass the same flag. ${otherSourceAdvice}`,
    );
  }
  if (!existsSync(main)) {
    throw new DataError(`${main} is missing. Use the directory of another member, or a backup`);
  }
  const isRunning = watchEtcd(main, newest);
  const checkIsStopped = (): void => {
    if (!isRunning()) return;
    throw new DataError(
      `etcd is still running in ${path}. Stop it, and keep it from being restarted`,
    );
  };
  if (!mayRun) checkIsStopped();
  // Read the log first, so that the database of a running etcd is not older than a snapshot in the log.
  const log = await EtcdLog.read(segments, onProgress, () => mayRun && isRunning());
  const read = (file: string): Promise<Result> => {
    const useDatabase = async (database: Backup): Promise<Result> => {
      const applied = appliedIndexOf(database);
      if (applied >= log.snapshot.index) {
        const minorVersion = minorVersionIn(database);
        const records = { snapDirectory, log, database, applied, minorVersion };
        return use({ info: await readInfo(records), records, isRunning, checkIsStopped });
      }
      // etcd stopped after receiving a snapshot but before installing it, so read the received file instead.
      const received = join(snapDirectory, `${paddedHex(log.snapshot.index)}.snap.db`);
      if (file !== received && existsSync(received)) return read(received);
      throw new DataError(`${file} is older than the snapshot in etcd's log. ${otherSourceAdvice}`);
    };
    return mayRun
      ? readLiveDatabase(file, useDatabase)
      : readBackup(file, { skipHashCheck: true, onProgress }, useDatabase);
  };
  return read(main);
}

function appliedIndexOf({ meta }: Backup): number {
  const value = meta.get(metaKeys.consistentIndex);
  return value?.length === 8 ? Number(decodeInt64(value.toString('latin1'), 0)) : 0;
}

async function readInfo(records: EtcdRecords): Promise<EtcdInfo> {
  const { log, applied } = records;
  const { members, hasV2Keys } = await membersOf(records);
  const id = log.owner.member.toString(16);
  const localRole = members.get(id)?.role ?? 'none';
  if (localRole === 'none') {
    throw new DataError(
      `etcd's log belongs to ${id}, which is not a member: it was removed, or has not caught up, or log and ` +
        `database belong to different clusters. ${otherSourceAdvice}`,
    );
  }
  const all = [...members.values()];
  return {
    voters: all.filter(({ role }) => role === 'voter'),
    learners: all.filter(({ role }) => role === 'learner'),
    isLearner: localRole === 'learner',
    last: log.last,
    unappliedEntries: log.last.index - applied,
    isTorn: log.isTorn,
    hasV2Keys,
  };
}
