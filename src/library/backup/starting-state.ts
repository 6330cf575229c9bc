/**
 * Initializes the log of a new node from a backup, as a snapshot at index 1. The snapshot is identical on all initial
 * members of the cluster.
 *
 * This takes three writes: the entry, the snapshot, and the term. In normal operation no entry has a higher term than
 * the current term, so such an entry identifies an interrupted restore.
 */

import { StoreWithFiles } from '../../cluster/replica/log-store-with-files.ts';
import { awaitCallback } from '../../common/await-callback.ts';
import { messageOf } from '../../common/message-of.ts';
import { restoreAssembler } from '../../machine/snapshot-parts.ts';
import type { LogStore, StoredLog } from '../../persistence/index.ts';
import type { SnapshotMeta } from '../../raft/index.ts';
import {
  asLogIndex,
  asNodeId,
  asTerm,
  type HardState,
  membershipOf,
  type RaftView,
} from '../../raft/index.ts';
import type { PeerMessage } from '../../replica/index.ts';
import type { Host } from '../host.ts';
import { type LoggedCommand, withSessions } from '../machine/logged-command.ts';
import type { RegistryMachine } from '../machine/registry-machine.ts';
import type { AnyTextMachine } from '../machine/text-machine.ts';
import type { CommonOptions } from '../node-options.ts';
import type { Warnings } from '../warnings.ts';
import { BackupError } from './backup-format.ts';
import { type OpenBackup, readBackup } from './backup-reading.ts';
import { type ReplayOptions, replaySurvivor } from './survivor.ts';

interface StartingState extends Omit<ReplayOptions, 'machine' | 'version'> {
  readonly host: Host;
  readonly node: CommonOptions;
  /** The path of a backup file or of a surviving node's directory; null to start from the machine's initial state. */
  readonly backup: string | null;
  /** The machine into which the backup is restored. */
  readonly machine: AnyTextMachine<never>;
  readonly warnings: Warnings;
  /** Wraps the machine, and produces the snapshots of this node. */
  readonly registry: Pick<RegistryMachine<never>, 'beginAtVersion' | 'snapshotParts'>;
}

type Log = StoredLog<LoggedCommand>;

const firstIndex = asLogIndex(1);

/**
 * The current term after a restore. It exceeds every result of `termOf`, so in an election, any entry that the cluster
 * has appended counts as more up to date than any backup.
 */
const termAfterRestore = asTerm(2 + 2 ** 16);

/** Whether a cluster in this term may have begun with a backup. */
export const isRestoredTerm = (term: number): boolean => term >= termAfterRestore;

/**
 * Whether a node whose log holds only a backup requests the vote of a node with a longer log. The request must be
 * dropped: in a cluster that began without a backup, the terms are lower than the backup's, so the node would win.
 */
export function isCampaignWithBackup(
  message: PeerMessage<unknown, unknown>,
  { log }: RaftView,
): boolean {
  if (message.kind !== 'preVoteRequest' && message.kind !== 'voteRequest') return false;
  const { term, lastLogIndex, lastLogTerm } = message;
  const hasOnlyBackup =
    lastLogIndex === firstIndex && lastLogTerm < termAfterRestore && term > termAfterRestore;
  return hasOnlyBackup && log.baseIndex + log.entries.length > firstIndex;
}

/** Restores the backup into a store that has just loaded `log`, unless it already has data. */
export async function initializedLog(
  store: LogStore<LoggedCommand>,
  log: Log,
  startingState: StartingState,
): Promise<Log> {
  const { hardState, snapshot, entries } = log;
  const { host, backup, node } = startingState;
  if (hardState.currentTerm > 0 || hardState.votedFor !== null) return log;
  if (snapshot !== null) return persistTerm(store, log);
  if (backup !== null) {
    if (await host.isFolder(backup)) return restoreFromSurvivor(backup, store, log, startingState);
    return readBackup(host, backup, (file) => restoreFromBackup(file, store, log, startingState));
  }
  if (entries.length === 0) return log;
  throw new Error(
    `restoring ${node.id} from a backup was interrupted: start it again with the option backup`,
  );
}

async function restoreFromSurvivor(
  path: string,
  store: LogStore<LoggedCommand>,
  log: Log,
  startingState: StartingState,
): Promise<Log> {
  const { host, node, machine, registry, warnings } = startingState;
  const { machineVersion: version = 0 } = node;
  const { files } = machine;
  const replayOptions = { ...startingState, version, machine: withSessions(machine) };
  try {
    const { usedVersion, hash, report } = await replaySurvivor(host, path, replayOptions);
    registry.beginAtVersion(usedVersion);
    const target = files ? new StoreWithFiles(store, files) : store;
    const restored = await writeFirstSnapshot(termOf(hash), target, log, startingState);
    warnings.raise('RAFTWRIGHT_RECOVERED', report);
    return restored;
  } finally {
    // Close the state machine's files. The replica reopens them from the new snapshot.
    await files?.healable?.close();
  }
}

async function restoreFromBackup(
  file: OpenBackup,
  store: LogStore<LoggedCommand>,
  log: Log,
  startingState: StartingState,
): Promise<Log> {
  const { node, machine, registry } = startingState;
  const { id, machineVersion = 0 } = node;
  const { header, hash, bytes, chunks } = file;
  if (header.machineVersion > machineVersion) {
    const localVersion =
      machineVersion === 0 ? 'a machine without a version' : `version ${machineVersion}`;
    throw new BackupError(
      `has machine version ${header.machineVersion}, but this node (${id}) runs ${localVersion}: ` +
        'upgrade it',
    );
  }
  try {
    const assembler = restoreAssembler(machine, bytes);
    for await (const chunk of chunks()) assembler.add(chunk);
    assembler.finish();
  } catch (error) {
    if (error instanceof BackupError) throw error;
    const what = `is complete, but the machine cannot restore it: ${messageOf(error)}`;
    throw new BackupError(what, { cause: error });
  }
  registry.beginAtVersion(header.machineVersion);
  return writeFirstSnapshot(termOf(hash), store, log, startingState);
}

async function writeFirstSnapshot(
  term: SnapshotMeta['term'],
  store: LogStore<LoggedCommand>,
  log: Log,
  { node, registry }: StartingState,
): Promise<Log> {
  const entry = { kind: 'noop', index: firstIndex, term, bytes: 0 } as const;
  const truncateFrom = log.entries.length === 0 ? null : firstIndex;
  await awaitCallback((done) =>
    store.write({ hardState: null, snapshotChunk: null, truncateFrom, entries: [entry] }, done),
  );
  const membership = { index: asLogIndex(0), membership: membershipOf(node.nodes.map(asNodeId)) };
  const snapshot: SnapshotMeta = { index: firstIndex, term, membership };
  const parts = registry.snapshotParts();
  await awaitCallback((done) => {
    if (store.saveSnapshotParts !== undefined) store.saveSnapshotParts(snapshot, parts, done);
    else store.saveSnapshot(snapshot, Buffer.concat([...parts]), done);
  }).finally(() => parts.return());
  return persistTerm(store, { ...log, snapshot, entries: [entry] });
}

/**
 * Derives the term of the first entry from the backup's hash. Raft treats entries with the same index and term as
 * identical, so nodes with different backups, or with none, need different terms in order to reject each other's logs.
 */
function termOf(hash: Buffer): SnapshotMeta['term'] {
  return asTerm(2 + hash.readUInt16BE());
}

async function persistTerm(store: LogStore<LoggedCommand>, log: Log): Promise<Log> {
  const hardState: HardState = { currentTerm: termAfterRestore, votedFor: null };
  await awaitCallback((done) =>
    store.write({ hardState, snapshotChunk: null, truncateFrom: null, entries: [] }, done),
  );
  return { ...log, hardState };
}
