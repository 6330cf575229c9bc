/** What a start does to the data directory before it opens it. */

import type { MemberFlags } from '../config/flags.ts';
import { checkNotInterrupted } from '../directory/interrupted.ts';
import { placeLog } from '../directory/log-directory.ts';
import type { Log } from '../log/logger.ts';
import { finishForcing, forceNewCluster } from '../restore/force-new-cluster.ts';
import { takeOverRestored } from '../restore/restored-by-etcdutl.ts';
import { checkEtcdData } from '../takeover/etcd-data.ts';

/** @throws Error saying what the operator can do */
export async function prepareDirectory(flags: MemberFlags, log: Log): Promise<void> {
  const { dataDir, walDir } = flags;
  await finishForcing(dataDir);
  await takeOverRestored(flags, log);
  checkEtcdData(flags, log);
  checkNotInterrupted(dataDir);
  await placeLog(dataDir, walDir);
  await forceNewCluster(flags, log);
  // The log of a new cluster begins in the data directory.
  await placeLog(dataDir, walDir);
}
