/** Checks, migrates and repairs the data directory before a member opens it. */

import type { MemberFlags } from '../config/flags.ts';
import { checkNotInterrupted } from '../directory/interrupted-restore.ts';
import { findPointerDamage, placeLog } from '../directory/log-directory.ts';
import type { Log } from '../log/logger.ts';
import { logRepairedFile } from '../log/repaired-file.ts';
import { finishForceNewCluster, forceNewCluster } from '../restore/force-new-cluster.ts';
import { migrateEtcdutlRestore } from '../restore/restored-by-etcdutl.ts';
import { checkEtcdData } from '../takeover/etcd-data.ts';

/** @throws Error saying what the operator can do */
export async function prepareDirectory(flags: MemberFlags, log: Log): Promise<void> {
  const { dataDir, walDir } = flags;
  await finishForceNewCluster(dataDir);
  await migrateEtcdutlRestore(flags, log);
  checkEtcdData(flags, log);
  checkNotInterrupted(dataDir);
  const damages = walDir === null ? [] : findPointerDamage(dataDir, walDir);
  await placeLog(dataDir, walDir);
  for (const damage of damages) logRepairedFile(log, damage);
  await forceNewCluster(flags, log);
  // Call `placeLog` again, because `--force-new-cluster` writes its new log to the data directory.
  await placeLog(dataDir, walDir);
}
