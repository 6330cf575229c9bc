/**
 * Reads the state of a stopped member from its data directory. It copies the tables of the last snapshot, and applies
 * the log to the copy, as the member would at its start.
 */

import { copyFile, mkdir, open } from 'node:fs/promises';
import { join } from 'node:path';
import { faultOf } from '../../../lsm/checking.ts';
import { decodeManifest } from '../../../lsm/manifest.ts';
import { tableName } from '../../../lsm/table-format.ts';
import type { StateFiles } from '../../../machine/machine.ts';
import { load, withFiles } from '../../../replica/restoring.ts';
import { crc32c } from '../../../storage/crc32c.ts';
import { identityFile, readIdentity } from '../../../storage/identity.ts';
import { FileStore, nodeDisk } from '../../../storage/index.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';
import { everything } from '../../mvcc/ordered-map.ts';
import { storedFormat, withSessions } from '../machine/sessions.ts';
import { EngineVersions } from '../state/engine-versions.ts';
import { MemberState } from '../state/member-state.ts';
import { pauses } from '../state/pauses.ts';
import { stateDirectory } from '../state/state-directory.ts';
import { checkNotInterrupted } from './interrupted.ts';
import { engineOptions, type OnProgress, type RestoredState, RestoreFault } from './restoring.ts';

/** A state up to this size is read into memory, in bytes. */
const memoryBytes = 2 ** 20;

/** @throws RestoreFault when this is no data directory */
export async function checkIsDataDirectory(path: string): Promise<void> {
  checkNotInterrupted(path);
  if ((await nodeDisk(path).list()).includes(identityFile)) return;
  throw new RestoreFault(
    `${path} is not the data directory of a member: it has no ${identityFile}`,
  );
}

/**
 * Applies the whole log, including the last entries, which may not be committed: acknowledged writes can be among them.
 *
 * @param directory of the new engine
 * @throws StoreRefusal or EngineFault when the directory is damaged or in use
 */
export async function readDirectory(
  path: string,
  directory: string,
  onProgress: OnProgress,
): Promise<RestoredState> {
  const disk = nodeDisk(path);
  const { node, cluster } = await readIdentity(disk);
  const logStore = new FileStore({ disk, node, cluster, format: storedFormat.command });
  const state = new CopiedState(join(path, stateDirectory), directory, onProgress);
  const old = state.createMachine();
  const replicated = withSessions(old);
  try {
    const { snapshot, entries } = await load(withFiles({ store: logStore, machine: replicated }));
    const pause = pauses();
    for (const [at, entry] of entries.entries()) {
      if (entry.index <= (snapshot?.index ?? 0) || entry.kind !== 'command') continue;
      onProgress('applying the log', at, entries.length);
      await pause();
      await replicated.prepare?.([entry.command]);
      await replicated.applyInSteps?.(entry.command);
    }
    const { index, term } = entries.at(-1) ?? snapshot ?? { index: 0, term: 0 };
    const name = crc32c(Buffer.from(cluster)).toString(16).padStart(8, '0');
    const { keyspace, access } = old;
    // It has the same versions, and no members.
    const machine = state.createMachine();
    machine.keyspace.restore(keyspace.revision, keyspace.compactRevision);
    machine.keyspace.noteRestored(keyspace.bytes);
    return {
      machine,
      files: state,
      leases: keyspace.leases.all(),
      access: access.save(),
      keyCount: await countKeys(keyspace),
      source: `${name}-${term}-${index}`,
    };
  } catch (error) {
    await state.close();
    throw error;
  } finally {
    await logStore.close();
  }
}

/** The count of `live` would begin work in the background. */
async function countKeys({ versions }: Keyspace): Promise<number> {
  return (versions instanceof EngineVersions ? versions.keys : versions.live)
    .view()
    .count(everything);
}

/** A state that begins with copies of another engine's tables. By then, the log store has locked their directory. */
class CopiedState extends MemberState {
  readonly #from: string;
  readonly #to: string;
  readonly #onProgress: OnProgress;

  constructor(from: string, to: string, onProgress: OnProgress) {
    super(nodeDisk(to), { memoryBytes, ...engineOptions });
    this.#from = from;
    this.#to = to;
    this.#onProgress = onProgress;
  }

  override async open(manifest: Uint8Array | null): Promise<StateFiles> {
    const tables = manifest === null ? [] : decodeManifest(manifest).levels.flat();
    await mkdir(this.#to, { recursive: true });
    for (const [at, table] of tables.entries()) {
      this.#onProgress('copying the keys', at, tables.length);
      const fault = await faultOf(nodeDisk(this.#from), table);
      if (fault !== null) throw fault;
      const name = tableName(table.number);
      await copyFile(join(this.#from, name), join(this.#to, name));
      const copy = await open(join(this.#to, name));
      await copy.sync().finally(() => copy.close());
    }
    return super.open(manifest);
  }
}
