/** Reads the state of a stopped member from its data directory. */

import { join } from 'node:path';
import { load, withFiles } from '../../../replica/restoring.ts';
import { crc32c } from '../../../storage/crc32c.ts';
import { identityFile, readIdentity } from '../../../storage/identity.ts';
import { FileStore, nodeDisk } from '../../../storage/index.ts';
import { storedFormat, withSessions } from '../machine/sessions.ts';
import { MemberState } from '../state/member-state.ts';
import { stateDirectory } from '../state/state-directory.ts';
import { type Restored, RestoreFault } from './read-backup.ts';

/**
 * Applies the whole log, including the last entries, which may not be committed: acknowledged writes can be among them.
 *
 * @throws RestoreFault, or StoreRefusal when the directory is damaged or in use
 */
export async function readDirectory(path: string): Promise<Restored> {
  const disk = nodeDisk(path);
  if (!(await disk.list()).includes(identityFile)) {
    throw new RestoreFault(
      `${path} is not the data directory of a member: it has no ${identityFile}`,
    );
  }
  const { node, cluster } = await readIdentity(disk);
  const files = new FileStore({ disk, node, cluster, format: storedFormat.command });
  const state = new MemberState(nodeDisk(join(path, stateDirectory)), {
    memoryBytes: Number.POSITIVE_INFINITY,
  });
  const machine = state.createMachine();
  const replicated = withSessions(machine);
  try {
    const loading = withFiles({ store: files, machine: replicated });
    const { snapshot, entries } = await load(loading);
    const covered = snapshot?.index ?? 0;
    for (const entry of entries) {
      if (entry.index > covered && entry.kind === 'command') replicated.apply(entry.command);
    }
    const { index, term } = entries.at(-1) ?? snapshot ?? { index: 0, term: 0 };
    const name = crc32c(Buffer.from(cluster)).toString(16).padStart(8, '0');
    const { keyspace, access } = machine;
    const { live, old, changes } = keyspace.versions;
    // Detach the keyspace from the directory's engine.
    keyspace.moveTo({ live, old, changes });
    return { keyspace, access: access.save(), source: `${name}-${term}-${index}` };
  } finally {
    await state.close();
    await files.close();
  }
}
