/** The state of etcd: its database, and the entries of its log that the database lacks. */

import { nodeDisk } from '../../../persistence/index.ts';
import { realLoop } from '../../../replica/event-loop.ts';
import { AccessControl, type AccessState } from '../../mvcc/access.ts';
import { Leases } from '../../mvcc/leases.ts';
import { type LoadOptions, loadBackup } from '../backup/load-backup.ts';
import { restoredStateFrom } from '../backup/read-directory.ts';
import {
  type OnProgress,
  type RestoredState,
  restoreEngineOptions,
} from '../backup/restore-types.ts';
import { type BackupSummary, summarizeBackup } from '../backup/summary.ts';
import type { EtcdLogEnd } from '../cluster/introduction.ts';
import { DataError } from '../directory/data-error.ts';
import { decodeResult } from '../machine/results.ts';
import { leaseParts } from '../machine/snapshot-format.ts';
import type { StoreMachine } from '../machine/store-machine.ts';
import { pauses } from '../pauses.ts';
import { MemberState } from '../state/member-state.ts';
import type { EtcdRecords } from './etcd-members.ts';
import { EtcdRequests, UncertainEntryError } from './etcd-requests.ts';

export interface EtcdState extends RestoredState {
  /** The number of writes in etcd's log that were rejected, keyed by etcd's error message. */
  readonly refused: ReadonlyMap<string, number>;
  /**
   * The end of etcd's log. Undefined if etcdutl created the log, because such logs are the same for different states.
   */
  readonly etcdLog: EtcdLogEnd | undefined;
}

/** Writes the state to a new engine. @throws DataError */
export async function loadState(
  records: EtcdRecords,
  options: Omit<LoadOptions, 'newestOnly'>,
): Promise<EtcdState> {
  const { database, log, applied } = records;
  // Load the full key history, because a transaction in etcd's log may read old revisions.
  const loaded = await loadBackup(database, { ...options, newestOnly: false });
  const state = new MemberState(nodeDisk(options.directory), restoreEngineOptions);
  try {
    const machine = await reopen(loaded, state);
    const requests = new EtcdRequests(records, machine.keyspace.leases);
    await replay(records, requests, async (command) => {
      await machine.prepare();
      const result = await machine.applyInSteps(command);
      requests.recordRefusal(decodeResult(result).refusal);
    });
    checkNotCorrupt(requests);
    // The database may be ahead of the log, because an etcd follower can apply an entry before persisting it.
    const { term, index } =
      applied > log.last.index ? { ...log.last, index: applied } : log.lastChange;
    // Include the revision, because etcdutl writes identical logs for different backups.
    const source = ['etcd', log.owner.cluster, term, index, machine.keyspace.revision].join('-');
    const restored = await restoredStateFrom(state, machine.keyspace, requests.access, source);
    const committedChange = log.lastChangeUntil(Math.max(applied, log.commit));
    const end = { cluster: log.owner.cluster.toString(16), lastChange: index, committedChange };
    return {
      ...restored,
      etcdLog: log.isUnused ? undefined : end,
      wasEnabledInStore: database.wasEnabledInStore,
      refused: requests.refused,
    };
  } catch (error) {
    await state.close();
    throw error;
  }
}

/**
 * Runs the checks of `loadState` without building a keyspace. The size estimate therefore counts each write in etcd's
 * WAL at its full size.
 *
 * @param isRunning if true, uncertain entries are ignored, because etcd will apply them before the migration
 * @throws DataError
 */
export async function summarizeState(
  records: EtcdRecords,
  isRunning: () => boolean,
  onProgress: OnProgress,
): Promise<BackupSummary & { readonly access: AccessState }> {
  const summary = await summarizeBackup(records.database, onProgress);
  const requests = new EtcdRequests(records, new Leases());
  let { databaseBytes } = summary;
  await replay(records, requests, (command) => {
    databaseBytes += command.length;
  }).catch((error: unknown) => {
    if (!(error instanceof UncertainEntryError && isRunning())) throw error;
  });
  checkNotCorrupt(requests);
  return { ...summary, databaseBytes, access: requests.access };
}

async function replay(
  { log, applied }: EtcdRecords,
  requests: EtcdRequests,
  apply: (command: Uint8Array) => void | Promise<void>,
): Promise<void> {
  const pause = pauses(realLoop);
  for (const entry of log.entriesAfter(applied, "applying etcd's log")) {
    const command = await requests.commandOf(entry);
    if (command !== null) await apply(command);
    await pause();
  }
  requests.checkDropped();
}

function checkNotCorrupt({ isCorrupt }: EtcdRequests): void {
  if (!isCorrupt) return;
  throw new DataError(
    'etcd has a CORRUPT alarm: its members have different keys. Choose a member that you ' +
      'trust, and restore its member/snap/db with --skip-hash-check on each machine',
  );
}

/** Opens the tables of a loaded backup as a member does, so that commands can be applied. */
async function reopen(
  { machine: loaded, files, leases }: RestoredState,
  state: MemberState,
): Promise<StoreMachine> {
  const saved = await files.save().finally(() => files.close());
  loaded.beginRestore(new AccessControl().save(), { raisesRevision: false });
  const { machine } = state;
  (await state.open(saved?.manifest ?? null)).release();
  const restoring = machine.restoreParts();
  for (const part of loaded.snapshotParts()) restoring.add(part);
  for (const part of leaseParts(leases)) restoring.add(part);
  restoring.finish();
  return machine;
}
