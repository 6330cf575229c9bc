/**
 * Reads the state of a stopped etcd from its directory, and changes nothing there. etcd commits its database only every
 * 100 ms, so the last acknowledged writes may be in its log alone.
 */

import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { realLoop } from '../../../replica/event-loop.ts';
import { nodeDisk } from '../../../storage/index.ts';
import { AccessControl } from '../../mvcc/access.ts';
import { type Loading, loadBackup } from '../backup/load-backup.ts';
import { type Backup, readBackup } from '../backup/read-backup.ts';
import { restoredFrom, stateOptions } from '../backup/read-directory.ts';
import type { OnProgress, RestoredState } from '../backup/restoring.ts';
import { metaKeys, parse64 } from '../backup/schema.ts';
import { DataFault } from '../directory/data-fault.ts';
import { etcdSegments } from '../directory/etcd-files.ts';
import { leaseParts } from '../machine/snapshot-format.ts';
import type { StoreMachine } from '../machine/store-machine.ts';
import { pauses } from '../pauses.ts';
import { MemberState } from '../state/member-state.ts';
import { EtcdLog, otherSource, type Position } from './etcd-log.ts';
import { type EtcdMember, membersOf } from './etcd-members.ts';
import { EtcdRequests } from './etcd-requests.ts';

export interface EtcdDirectory {
  readonly voters: readonly EtcdMember[];
  /** Whether the directory is that of a learner. Its log may lack acknowledged writes. */
  readonly isOfLearner: boolean;
  /** The last entry of the log. */
  readonly last: Position;
  /** How many entries are in the log alone. Negative if the database is ahead. */
  readonly lateEntries: number;
  readonly isTorn: boolean;
  /** Writes the state to a new engine. */
  load(loading: Omit<Loading, 'newestOnly'>): Promise<RestoredState>;
}

/**
 * Checks the directory, and keeps its files open while `use` runs.
 *
 * @throws DataFault when etcd runs, or its files are damaged or incomplete
 */
export async function readEtcdDirectory<Result>(
  path: string,
  walDir: string | null,
  onProgress: OnProgress,
  use: (etcd: EtcdDirectory) => Promise<Result>,
): Promise<Result> {
  const segments = etcdSegments(path, walDir);
  const [database, newest] = [join(path, 'member', 'snap', 'db'), segments.at(-1)];
  if (newest === undefined) {
    throw new DataFault(
      `${path} does not have etcd's log. If etcd has a --wal-dir, name it. ${otherSource}`,
    );
  }
  if (!existsSync(database)) {
    throw new DataFault(`${database} is missing. Use the directory of another member, or a backup`);
  }
  const checkIsStopped = watchFiles(path, [database, newest]);
  const read = (file: string, log: EtcdLog): Promise<Result> =>
    readBackup(file, { skipHashCheck: true, onProgress }, (backup) => {
      const index = appliedIndexOf(backup);
      if (index >= log.snapshot.index) return use(opened(backup, index, log, checkIsStopped));
      // etcd has received a snapshot, and has not yet made it its database.
      const name = `${log.snapshot.index.toString(16).padStart(16, '0')}.snap.db`;
      const received = join(path, 'member', 'snap', name);
      if (file !== received && existsSync(received)) return read(received, log);
      throw new DataFault(`${file} is older than the snapshot in etcd's log. ${otherSource}`);
    });
  return read(database, await EtcdLog.read(segments, onProgress));
}

function appliedIndexOf(backup: Backup): number {
  const value = new Map(backup.entries('meta')).get(metaKeys.consistentIndex);
  return value?.length === 8 ? Number(parse64(value.toString('latin1'), 0)) : 0;
}

function opened(
  backup: Backup,
  applied: number,
  log: EtcdLog,
  checkIsStopped: () => void,
): EtcdDirectory {
  const members = membersOf(backup, log.entriesAfter(applied, "reading etcd's members"));
  const id = log.owner.member.toString(16);
  if (!members.has(id)) {
    throw new DataFault(
      `etcd's log belongs to ${id}, which is not a member: it was removed, or log and database are of ` +
        `different clusters. ${otherSource}`,
    );
  }
  const load: EtcdDirectory['load'] = async (loading) => {
    // A transaction in the log may read the history.
    const loaded = await loadBackup(backup, { ...loading, newestOnly: false });
    const state = new MemberState(nodeDisk(loading.directory), stateOptions);
    try {
      const machine = await reopened(loaded, state);
      const requests = new EtcdRequests(machine, backup);
      const pause = pauses(realLoop);
      for (const entry of log.entriesAfter(applied, "applying etcd's log")) {
        await requests.apply(entry);
        await pause();
      }
      requests.checkDropped();
      if (requests.isCorrupt) {
        throw new DataFault(
          'etcd has the alarm CORRUPT: the keys of its members differ. Choose a member that you ' +
            'trust, and restore its member/snap/db with --skip-hash-check on each machine',
        );
      }
      checkIsStopped();
      // A follower may apply an entry before it has written it to its log.
      const { term, index } =
        applied > log.last.index ? { ...log.last, index: applied } : log.lastChange;
      // etcdutl gives different backups the same log.
      const source = ['etcd', log.owner.cluster, term, index, machine.keyspace.revision].join('-');
      return await restoredFrom(state, machine.keyspace, requests.access, source);
    } catch (error) {
      await state.close();
      throw error;
    }
  };
  return {
    voters: [...members.values()].filter(({ isLearner }) => !isLearner),
    isOfLearner: members.get(id)?.isLearner === true,
    last: log.last,
    lateEntries: log.last.index - applied,
    isTorn: log.isTorn,
    load,
  };
}

/** Opens the tables of a loaded backup as a member does, so that commands can be applied. */
async function reopened(
  { machine: loaded, files, leases }: RestoredState,
  state: MemberState,
): Promise<StoreMachine> {
  const saved = await files.save().finally(() => files.close());
  loaded.beginRestore(new AccessControl().save(), { raisesRevision: false });
  const machine = state.createMachine();
  (await state.open(saved?.manifest ?? null)).release();
  const restoring = machine.restoreParts();
  for (const part of loaded.snapshotParts()) restoring.add(part);
  for (const part of leaseParts(leases)) restoring.add(part);
  restoring.finish();
  return machine;
}

/**
 * etcd locks its database and its log. Node.js cannot take such locks, but Linux lists them. Elsewhere, and if etcd
 * runs on another host, only a change of the files reveals it.
 *
 * @returns a function that checks again
 * @throws DataFault when etcd runs
 */
function watchFiles(directory: string, paths: readonly string[]): () => void {
  const look = () => paths.map((path) => statSync(path, { bigint: true }));
  const before = look();
  const check = (): void => {
    const list = existsSync('/proc/locks') ? readFileSync('/proc/locks', 'latin1') : '';
    const locks = [...list.matchAll(/ (\w+):(\w+):(\d+) /g)];
    const files = look().map(({ dev, ino, mtimeNs }, at) => {
      const held = locks.filter(([, , , inode]) => inode === `${ino}`);
      const isLocked = held.some(([, major, minor]) => deviceOf(major, minor) === dev);
      return { mayBeLocked: held.length > 0, isInUse: isLocked || mtimeNs !== before[at]?.mtimeNs };
    });
    // Btrfs and overlayfs give a file another device than its lock has.
    if (files.some((it) => it.isInUse) || files.every((it) => it.mayBeLocked)) {
      throw new DataFault(
        `etcd still runs in ${directory}. Stop it, and keep it from being restarted`,
      );
    }
  };
  check();
  return check;
}

/** makedev(3), from hexadecimal digits. */
function deviceOf(major = '0', minor = '0'): bigint {
  const [high, low] = [BigInt(`0x${major}`), BigInt(`0x${minor}`)];
  return (low & 0xffn) | (high << 8n) | ((low >> 8n) << 20n);
}
