/**
 * Reads the directory of a stopped node as a backup, to recover from the loss of a quorum. Nothing is
 * written there, not even a lock.
 *
 * The whole log is applied. The survivor cannot know whether its last entries were committed, and
 * dropping them could lose acknowledged commands.
 */

import { hash } from 'node:crypto';
import { join, resolve, sep } from 'node:path';
import { examineState } from '../../cluster/identity/index.ts';
import { partsOf } from '../../cluster/replica/files-format.ts';
import { batchesOf } from '../../cluster/replica/sliced-applier.ts';
import { messageOf } from '../../common/message-of.ts';
import type { MachineFiles } from '../../machine/machine.ts';
import { type Identity, identityFile, readIdentity } from '../../persistence/identity.ts';
import { type Disk, StoreRefusal } from '../../persistence/index.ts';
import { corruptionOf } from '../../persistence/integrity/file-corruption.ts';
import type { Replay } from '../../persistence/log/replay.ts';
import { SnapshotReader } from '../../persistence/snapshots/snapshot-file.ts';
import { readStore, refusalOf } from '../../persistence/store-reading.ts';
import { restoreParts } from '../../replica/restoring.ts';
import { MachineChecks, type MachineChecksOptions } from '../divergence/machine-checks.ts';
import type { RestoreCheck } from '../divergence/restore-check.ts';
import { recoveryPage } from '../errors.ts';
import type { Host } from '../host.ts';
import { type LoggedCommand, loggedCommandFormat } from '../machine/logged-command.ts';
import { RegistryMachine, type RegistryMachineOptions } from '../machine/registry-machine.ts';
import { type CommonOptions, clusterOf } from '../node-options.ts';
import { Warnings } from '../warnings.ts';

/** The state machine and options used to replay a surviving node's log. The replay has its own client sessions. */
export type ReplayOptions = Pick<RegistryMachineOptions<never>, 'machine' | 'initialState'> &
  Pick<MachineChecksOptions, 'machine' | 'version' | 'formats' | 'clock'> & {
    readonly restoreCheck: RestoreCheck | null;
  };

export interface RecoveryResult {
  /** The highest version of any command. */
  readonly usedVersion: number;
  /** Identifies the recovered state. It is the same for all copies of the directory. */
  readonly hash: Buffer;
  /** A message that states which commands may be missing. */
  readonly report: string;
}

const divergedSurvivorMessage =
  'its state differs from the one that its log records. Use the program that wrote the log, ' +
  'another survivor or a backup. To accept the state as it is, set compareStates: false';

const isWithin = (path: string, folder: string): boolean =>
  join(resolve(path), sep).startsWith(join(resolve(folder), sep));

/**
 * Checks that recovery will not modify the surviving directory, and that old nodes cannot connect. Call this before the
 * new directory is created, because that records the cluster name.
 *
 * @throws TypeError
 */
export async function checkRecoveryOptions(
  host: Host,
  node: CommonOptions,
  files: MachineFiles | undefined,
): Promise<void> {
  const { backup, storage } = node;
  // If this is not a node's directory, the restore reports the error later.
  const identity = backup && (await readIdentity(host.disk(backup)).catch(() => null));
  if (!backup || !identity) return;
  const directory = storage !== 'memory' && 'directory' in storage ? storage.directory : null;
  const reject = (requirement: string): never => {
    throw new TypeError(`to recover from ${backup}, ${requirement}. See ${recoveryPage}`);
  };
  if (directory !== null && isWithin(directory, backup)) {
    reject('storage.directory must be a new directory outside that directory');
  }
  if (identity.cluster === clusterOf(node)) {
    reject('set the option cluster to a new name on all nodes, so that old nodes cannot connect');
  }
  const tables = files?.healable?.directory;
  if (files && !(tables && directory && isWithin(tables, directory) && !isWithin(tables, backup))) {
    reject(
      "the machine must use a copy of the survivor's tables, in a folder within storage.directory",
    );
  }
}

/**
 * Brings a new machine to the state at the end of the survivor's log.
 *
 * @throws Error which names the directory, and says why it cannot be used
 */
export async function replaySurvivor(
  host: Host,
  path: string,
  replayOptions: ReplayOptions,
): Promise<RecoveryResult> {
  const disk = host.disk(path);
  try {
    const { identity, replay } = await readSurvivor(host, disk);
    const old = { ...replayOptions, id: identity.node };
    const warnings = new Warnings(() => {});
    const { restoreCheck } = old;
    const checks =
      restoreCheck &&
      new MachineChecks({ ...old, restoreCheck, warnings, onDiverged() {}, onResolved() {} });
    const machine = new RegistryMachine({ ...old, checks });
    machine.checkStored(null, replay.entries);
    const last = await applyLog(disk, replay, machine).finally(() => {
      if (checks?.objection) throw new Error(divergedSurvivorMessage);
    });
    machine.endReplay();
    const committed = await committedIndexOf(disk, replay);
    return {
      usedVersion: machine.registry.usedVersion,
      hash: hash('sha256', `${identity.store} ${last.term} ${last.index}`, 'buffer'),
      report:
        `recovered from ${path}, the directory of node ${identity.node}, whose log ends at index ${last.index} in ` +
        `term ${last.term}. All commands up to index ${committed} are included. After that index, ` +
        'acknowledged commands may be missing, and unacknowledged ones may have taken effect',
    };
  } catch (cause) {
    // Do not attach a corruption error as the cause. This node would mistake it for corruption of its own directory,
    // and try to repair that.
    const options = corruptionOf(cause) === null ? { cause } : {};
    throw new Error(`cannot recover from ${path}: ${describe(cause)}`, options);
  }
}

/** Formats an error, replacing the usual advice for corrupt files, which assumes that the cluster still works. */
function describe(error: unknown): string {
  if (!(error instanceof StoreRefusal) || error.problem === 'newerFormat') return messageOf(error);
  return `${error.where}: ${error.what}. Use another survivor, or run \`raftwright wal repair\` on a copy of this one`;
}

async function readSurvivor(
  host: Host,
  disk: Disk,
): Promise<{ readonly identity: Identity; readonly replay: Replay<LoggedCommand> }> {
  const names = await disk.list();
  if (!names.includes(identityFile)) {
    throw new Error(
      `${identityFile} not found. The option backup must be a backup file, or the storage.directory of a node`,
    );
  }
  if (names.includes('members.json')) {
    throw new Error('it belongs to a member of the key-value store. Use `raftwright restore`');
  }
  const holder = await host.lockHolderOf(disk.path);
  if (holder !== null)
    throw new Error(`directory is in use by process ${holder}. Stop that node first`);
  const identity = await readIdentity(disk);
  const readResult = await readStore(disk, identity, loggedCommandFormat);
  if (readResult.kind === 'damaged') throw refusalOf(readResult.corruption, disk);
  return { identity, replay: readResult.replay };
}

/** Restores the stored snapshot and applies all later entries. Returns the position of the last entry. */
async function applyLog(
  disk: Disk,
  { snapshot, entries, hardState }: Replay<LoggedCommand>,
  machine: RegistryMachine<never>,
): Promise<{ readonly index: number; readonly term: number }> {
  const tail = entries.filter(({ index }) => index > (snapshot?.meta.index ?? 0));
  const last = tail.at(-1) ?? snapshot?.meta;
  // If the log has an entry but the current term is 0, a restore was interrupted. Treat that log as empty.
  if (last === undefined || hardState.currentTerm === 0) {
    throw new Error('its log is empty. Use the directory of a node that has kept its data');
  }
  if (snapshot === null) await machine.files?.open(null);
  else {
    const reader = await SnapshotReader.open(disk, snapshot);
    const { files } = machine;
    const stored = { bytes: snapshot.bytes, read: reader.read.bind(reader) };
    const { stateBytes, manifest } = files
      ? await partsOf(stored)
      : { stateBytes: stored.bytes, manifest: null };
    // Do not release the state machine's files afterwards, because an interrupted recovery needs them again.
    await files?.open(manifest);
    await restoreParts(machine, {
      bytes: stateBytes,
      read: (offset, maxBytes) => stored.read(offset, Math.min(maxBytes, stateBytes - offset)),
      close() {},
    });
  }
  for (const batch of batchesOf(tail)) {
    const logged = batch.filter((entry) => entry.kind === 'command');
    await machine.prepare?.(logged.map(({ command }) => command));
    for (const { index, command } of logged) {
      machine.appliedIndex = index;
      machine.apply(command);
    }
  }
  return last;
}

/** Returns the highest index in the surviving node's log that is known to be committed. */
async function committedIndexOf(
  disk: Disk,
  { snapshot, entries }: Replay<unknown>,
): Promise<number> {
  const state = await examineState(disk);
  const terms = 'cluster' in state ? (state.cluster?.terms ?? []) : [];
  const last = entries.at(-1) ?? { index: 0, term: 0 };
  // The leader of `last.term` had this log as a prefix of its own. It also had all entries that were committed in its
  // term or earlier, so the commit indices of those terms apply to this log too. (Paper 5.4)
  const known = terms
    .filter(({ term }) => term <= last.term)
    .map(({ commitIndex }) => Math.min(commitIndex, last.index));
  return Math.max(snapshot?.meta.index ?? 0, ...known);
}
