/** Makes the data directory of a member of a new cluster from a backup. */

import { statSync } from 'node:fs';
import { atOnce } from '../../mvcc/steps.ts';
import { canCheck } from '../auth/passwords.ts';
import { statedAddresses } from '../cluster/bootstrap.ts';
import type { MemberFlags } from '../config/flags.ts';
import { StoreMachine } from '../machine/store-machine.ts';
import { restoredCluster } from './cluster-name.ts';
import { checkIsNew, writeNewDirectory } from './new-directory.ts';
import { readBackup } from './read-backup.ts';
import { readDirectory } from './read-directory.ts';

export interface RestoreOptions {
  /** A backup, or the data directory of a stopped member. */
  readonly source: string;
  readonly skipHashCheck: boolean;
  /**
   * How much the revision is raised. All states before it then count as compacted. 0: neither. Null: the
   * first start takes the revision from the time of day.
   */
  readonly bumpRevision: number | null;
}

export interface RestoreReport {
  readonly keys: number;
  /** The newest revision in the backup. */
  readonly from: number;
  readonly cluster: string;
  /** The users whose password has a hash that the store cannot check. */
  readonly lockedOut: readonly string[];
}

/** @throws RestoreFault, and then nothing was written */
export async function restore(
  { source: path, skipHashCheck, bumpRevision }: RestoreOptions,
  { name, dataDir, initialCluster, clusterToken }: MemberFlags,
): Promise<RestoreReport> {
  checkIsNew(dataDir);
  const { keyspace, access, source } = statSync(path).isDirectory()
    ? await readDirectory(path)
    : readBackup(path, { skipHashCheck, newestOnly: bumpRevision !== 0 });
  // The terms of the new cluster begin again.
  keyspace.leases.term = 0;
  const from = keyspace.revision;
  const to = from + (bumpRevision ?? 0);
  if (bumpRevision !== 0) keyspace.restore(to, to);
  while (atOnce(keyspace.collectInSteps()));
  // Members publish their addresses again.
  const machine = new StoreMachine(() => keyspace);
  const pending = { raisesRevision: bumpRevision === null };
  machine.beginRestore(access, pending);
  // A member that was restored with other options would have a different state at the same log index.
  const names = [...initialCluster.keys()].sort();
  const cluster = restoredCluster(clusterToken, [source, bumpRevision, names, pending]);
  const bootstrap = {
    cluster,
    node: name,
    first: names,
    addresses: statedAddresses(initialCluster),
  };
  await writeNewDirectory({ path: dataDir, bootstrap, machine });
  const lockedOut = access.users.filter(({ password }) => password !== '' && !canCheck(password));
  return { keys: keyspace.keyCount, from, cluster, lockedOut: lockedOut.map((user) => user.name) };
}
