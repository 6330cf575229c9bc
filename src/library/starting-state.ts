/**
 * Initializes the log of a new node from a backup, as a snapshot at index 1. The snapshot is identical on all initial
 * members of the cluster.
 *
 * This takes three writes: the entry, the snapshot, and the term. In normal operation no entry has a higher term than
 * the current term, so such an entry identifies an interrupted restore.
 */

import { finished } from '../common/finished.ts';
import { messageOf } from '../common/message-of.ts';
import { restoringOf } from '../machine/snapshot-parts.ts';
import type { LogStore, SnapshotMeta, StoredLog, StoredState } from '../persistence/index.ts';
import { withLoading } from '../persistence/with-loading.ts';
import { asLogIndex, asNodeId, asTerm, type HardState, membershipOf } from '../raft/index.ts';
import { StoreWithFiles } from '../replica/log-store-with-files.ts';
import { BackupFault } from './backup-format.ts';
import { type OpenBackup, readBackup } from './backup-reading.ts';
import type { Host } from './host.ts';
import type { LedgerMachine } from './ledger-machine.ts';
import { inSessions, type LoggedCommand } from './logged-command.ts';
import { type Replayer, replaySurvivor } from './survivor.ts';
import type { AnyTextMachine } from './text-machine.ts';
import type { Warnings } from './warnings.ts';

export interface StartingState extends Omit<Replayer, 'machine' | 'version'> {
  readonly host: Host;
  readonly id: string;
  /** The path of a backup file or of a surviving node's directory; null to start from the machine's initial state. */
  readonly backup: string | null;
  /** The initial members of the cluster. */
  readonly nodes: readonly string[];
  /** The version of this node's machine; 0 for none. */
  readonly machineVersion: number;
  /** The machine into which the backup is restored. */
  readonly machine: AnyTextMachine<never>;
  readonly warnings: Warnings;
  /** Wraps the machine, and produces the snapshots of this node. */
  readonly ledger: Pick<LedgerMachine<never>, 'beginAtVersion' | 'snapshotParts'>;
}

type Log = StoredLog<LoggedCommand>;

const first = asLogIndex(1);

/** Adds the backup's state to the store when that is loaded, unless it has data already. */
export function withStartingState(
  store: LogStore<LoggedCommand>,
  starting: StartingState,
): LogStore<LoggedCommand> {
  const { loadLog } = store;
  return withLoading(store, {
    async load(): Promise<StoredState<LoggedCommand>> {
      const stored = await store.load();
      const { snapshot } = stored;
      const log = await begun(store, { ...stored, snapshot: snapshot?.meta ?? null }, starting);
      if (log.snapshot === null || snapshot !== null) return { ...log, snapshot };
      return { ...log, snapshot: { meta: log.snapshot, data: await wholeSnapshot(store) } };
    },
    ...(loadLog && {
      loadLog: async () => begun(store, await loadLog.call(store), starting),
    }),
  });
}

async function begun(
  store: LogStore<LoggedCommand>,
  log: Log,
  starting: StartingState,
): Promise<Log> {
  const { hardState, snapshot, entries } = log;
  const { host, backup, id } = starting;
  if (hardState.currentTerm > 0 || hardState.votedFor !== null) return log;
  if (snapshot !== null) return inTerm(store, log, snapshot.term);
  if (backup !== null) {
    if (await host.isFolder(backup)) return beginWithSurvivor(backup, store, log, starting);
    return readBackup(host, backup, (file) => beginWithFile(file, store, log, starting));
  }
  if (entries.length === 0) return log;
  throw new Error(
    `the start of ${id} from a backup was interrupted: start it again with the option backup`,
  );
}

async function beginWithSurvivor(
  path: string,
  store: LogStore<LoggedCommand>,
  log: Log,
  starting: StartingState,
): Promise<Log> {
  const { host, machineVersion: version, machine, ledger, warnings } = starting;
  const { files } = machine;
  const replayer = { ...starting, version, machine: inSessions(machine) };
  try {
    const { usedVersion, hash, report } = await replaySurvivor(host, path, replayer);
    ledger.beginAtVersion(usedVersion);
    const target = files ? new StoreWithFiles(store, files) : store;
    const begun = await writeFirstSnapshot(termOf(hash), target, log, starting);
    warnings.raise('RAFTWRIGHT_RECOVERED', report);
    return begun;
  } finally {
    // The replica opens them again, at the new snapshot.
    await files?.healable?.close();
  }
}

async function beginWithFile(
  file: OpenBackup,
  store: LogStore<LoggedCommand>,
  log: Log,
  starting: StartingState,
): Promise<Log> {
  const { id, machineVersion, machine, ledger } = starting;
  const { header, hash, bytes, pieces } = file;
  if (header.machineVersion > machineVersion) {
    const own = machineVersion === 0 ? 'a machine without a version' : `version ${machineVersion}`;
    throw new BackupFault(
      `has machine version ${header.machineVersion}, but this node (${id}) runs ${own}: ` +
        'upgrade it',
    );
  }
  try {
    const restoring = restoringOf(machine, bytes);
    for await (const piece of pieces()) restoring.add(piece);
    restoring.finish();
  } catch (error) {
    if (error instanceof BackupFault) throw error;
    const what = `is complete, but the machine cannot restore it: ${messageOf(error)}`;
    throw new BackupFault(what, { cause: error });
  }
  ledger.beginAtVersion(header.machineVersion);
  return writeFirstSnapshot(termOf(hash), store, log, starting);
}

async function writeFirstSnapshot(
  term: SnapshotMeta['term'],
  store: LogStore<LoggedCommand>,
  log: Log,
  { nodes, ledger }: StartingState,
): Promise<Log> {
  const entry = { kind: 'noop', index: first, term, bytes: 0 } as const;
  const truncateFrom = log.entries.length === 0 ? null : first;
  await finished((done) =>
    store.write({ hardState: null, snapshotChunk: null, truncateFrom, entries: [entry] }, done),
  );
  const membership = { index: asLogIndex(0), membership: membershipOf(nodes.map(asNodeId)) };
  const snapshot: SnapshotMeta = { index: first, term, membership };
  await finished((done) => {
    const parts = ledger.snapshotParts();
    if (store.saveSnapshotParts !== undefined) store.saveSnapshotParts(snapshot, parts, done);
    else store.saveSnapshot(snapshot, Buffer.concat([...parts]), done);
  });
  return inTerm(store, { ...log, snapshot, entries: [entry] }, term);
}

/**
 * Derives the term of the first entry from the backup's hash. Raft treats entries with the same index and term as
 * identical, so nodes with different backups, or with none, need different terms in order to reject each other's logs.
 */
function termOf(hash: Buffer): SnapshotMeta['term'] {
  return asTerm(2 + hash.readUInt16BE());
}

async function inTerm(
  store: LogStore<LoggedCommand>,
  log: Log,
  currentTerm: SnapshotMeta['term'],
): Promise<Log> {
  const hardState: HardState = { currentTerm, votedFor: null };
  await finished((done) =>
    store.write({ hardState, snapshotChunk: null, truncateFrom: null, entries: [] }, done),
  );
  return { ...log, hardState };
}

function wholeSnapshot(store: LogStore<LoggedCommand>): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    store.readSnapshot(first, 0, Number.POSITIVE_INFINITY, (part) => {
      if (part === null) reject(new Error(`the store has lost the snapshot at ${first}`));
      else resolve(part.data);
    });
  });
}
