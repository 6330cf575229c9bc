/** The flags that say where a member's data is. */

import { existsSync, readdirSync } from 'node:fs';
import { defaults } from './flag-table.ts';
import type { Given } from './given.ts';

export interface DirectoryFlags {
  readonly dataDir: string;
  /** Where etcd has its data if it is started with these flags. */
  readonly etcdDataDir: string;
  /** The directory of the Raft log. Null: the data directory. */
  readonly walDir: string | null;
  /** The member leaves its cluster, and becomes a cluster of one. */
  readonly forcesNewCluster: boolean;
}

export function directoriesOf(given: Given): DirectoryFlags {
  const named = given.has('data-dir') ? given.text('data-dir') : '';
  const etcdDataDir = named || `${given.text('name')}.etcd`;
  const isRestoredThere = (): boolean =>
    !existsSync(defaults['data-dir']) && isOfStore(etcdDataDir);
  return {
    dataDir: named || (isRestoredThere() ? etcdDataDir : defaults['data-dir']),
    etcdDataDir,
    walDir: given.text('wal-dir') || null,
    forcesNewCluster: given.isOn('force-new-cluster'),
  };
}

/** While a directory is being restored or replaced, it has a name that ends like that of a snapshot. */
function isOfStore(directory: string): boolean {
  try {
    return readdirSync(directory).some((name) => /^store\.json$|\.snapshot$/.test(name));
  } catch {
    return false;
  }
}
