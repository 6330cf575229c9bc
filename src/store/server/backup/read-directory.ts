/**
 * Reads the state of a stopped member from its data directory. It copies the tables of the last snapshot, and applies
 * the log to the copy, as the member would at startup.
 */

import { copyFile, open } from 'node:fs/promises';
import { join } from 'node:path';
import { withFiles } from '../../../cluster/replica/log-store-with-files.ts';
import type { StateFiles } from '../../../machine/machine.ts';
import { createDirectory } from '../../../persistence/disk/node-disk.ts';
import { syncFlags } from '../../../persistence/disk/windows-files.ts';
import { identityFile, readIdentity } from '../../../persistence/identity.ts';
import { type Disk, FileStore, nodeDisk } from '../../../persistence/index.ts';
import { crc32c } from '../../../persistence/integrity/crc32c.ts';
import { realLoop } from '../../../replica/event-loop.ts';
import { load } from '../../../replica/restoring.ts';
import { decodeManifest } from '../../lsm/manifest.ts';
import { tableName } from '../../lsm/table-format.ts';
import { findTableError } from '../../lsm/verify.ts';
import type { AccessState } from '../../mvcc/access.ts';
import { Keyspace } from '../../mvcc/keyspace.ts';
import { everything, releasing } from '../../mvcc/ordered-map.ts';
import { stepByStep } from '../../mvcc/steps.ts';
import { DataError } from '../directory/data-error.ts';
import { checkNotInterrupted } from '../directory/interrupted-restore.ts';
import { stateDirectory } from '../directory/state-directory.ts';
import { storedFormat, withSessions } from '../machine/sessions.ts';
import { StoreMachine } from '../machine/store-machine.ts';
import { pauses } from '../pauses.ts';
import { MemberState } from '../state/member-state.ts';
import { checkFreeSpace } from './free-space.ts';
import { type OnProgress, type RestoredState, restoreEngineOptions } from './restore-types.ts';

/** @throws DataError when this is not a data directory */
export async function checkIsDataDirectory(path: string): Promise<void> {
  checkNotInterrupted(path);
  if ((await nodeDisk(path).list()).includes(identityFile)) return;
  throw new DataError(
    `${path} is not the data directory of a member: it has no ${identityFile}, and no etcd member/snap directory`,
  );
}

/**
 * Rebuilds a stopped member's state. Applies the whole log, including the last entries that are not known to be
 * committed, because they may contain acknowledged writes.
 *
 * @param directory the directory in which to create the new storage engine's files
 * @throws StoreRefusal or EngineFault when the directory is corrupt or in use
 */
export async function readDirectory(
  disk: Disk,
  directory: string,
  onProgress: OnProgress,
): Promise<RestoredState & { readonly isRaisePending: boolean }> {
  const { node, cluster } = await readIdentity(disk);
  const logStore = new FileStore({ disk, node, cluster, format: storedFormat.command });
  const state = new CopiedState(join(disk.path, stateDirectory), directory, onProgress);
  const sourceMachine = state.machine;
  const replicated = withSessions(sourceMachine);
  try {
    const { snapshot, entries } = await load(withFiles({ store: logStore, machine: replicated }));
    const pause = pauses(realLoop);
    for (const [at, entry] of entries.entries()) {
      if (entry.index <= (snapshot?.index ?? 0) || entry.kind !== 'command') continue;
      onProgress('applying the log', at, entries.length);
      await pause();
      await replicated.prepare?.([entry.command]);
      await replicated.applyInSteps?.(entry.command);
    }
    const { index, term } = entries.at(-1) ?? snapshot ?? { index: 0, term: 0 };
    const name = crc32c(Buffer.from(cluster)).toString(16).padStart(8, '0');
    const source = `${name}-${term}-${index}`;
    const restored = await restoredStateFrom(
      state,
      sourceMachine.keyspace,
      sourceMachine.access.save(),
      source,
    );
    return { ...restored, isRaisePending: sourceMachine.isRaisePending };
  } catch (error) {
    await state.close();
    throw error;
  } finally {
    await logStore.close();
  }
}

/** Builds a restored cluster's initial state from a keyspace that was rebuilt by replaying a log. */
export async function restoredStateFrom(
  files: MemberState,
  keyspace: Keyspace,
  access: AccessState,
  source: string,
): Promise<RestoredState> {
  while (await stepByStep(keyspace.deferred.execute(), () => files.pause()));
  // Create a new state machine that has the same key data, but none of the old cluster's members.
  const machine = new StoreMachine(
    () => new Keyspace(keyspace.versions, keyspace.thresholds),
    files,
  );
  machine.keyspace.restore(keyspace.revision, keyspace.compactRevision);
  const { memoryBytes, databaseBytes, isMeasured } = keyspace.sizes;
  machine.keyspace.sizes.restore(memoryBytes, isMeasured ? databaseBytes : undefined);
  const keyCount = await releasing(keyspace.view(), async ({ live }) => live.count(everything));
  return { machine, files, leases: keyspace.leases.all(), access, keyCount, source };
}

/**
 * A `MemberState` that is initialized by copying the SSTables from another data directory. The log store already holds
 * the lock on that directory when the tables are copied.
 */
class CopiedState extends MemberState {
  readonly #from: string;
  readonly #to: string;
  readonly #onProgress: OnProgress;

  constructor(from: string, to: string, onProgress: OnProgress) {
    super(nodeDisk(to), restoreEngineOptions);
    this.#from = from;
    this.#to = to;
    this.#onProgress = onProgress;
  }

  override async open(manifest: Uint8Array | null): Promise<StateFiles> {
    const tables = manifest === null ? [] : decodeManifest(manifest).levels.flat();
    await createDirectory(this.#to);
    for (const [at, table] of tables.entries()) {
      this.#onProgress('copying the keys', at, tables.length);
      const corruption = await findTableError(nodeDisk(this.#from), table);
      if (corruption !== null) throw corruption;
      const name = tableName(table.number);
      checkFreeSpace(this.#to, table.bytes);
      await copyFile(join(this.#from, name), join(this.#to, name));
      const copy = await open(join(this.#to, name), syncFlags());
      await copy.sync().finally(() => copy.close());
    }
    return super.open(manifest);
  }
}
