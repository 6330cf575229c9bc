/** What a start does to the data directory before it opens it. */

import { checkNotInterrupted } from '../backup/interrupted.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Log } from '../log/logger.ts';
import { checkEtcdData } from '../takeover/etcd-data.ts';
import { takeOverRestored } from '../takeover/restored-by-etcdutl.ts';
import { finishForcing, forceNewCluster } from './force-new-cluster.ts';
import { placeLog } from './log-directory.ts';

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
