/**
 * Supports scripts that restore a backup with `etcdutl snapshot restore`, and then start etcd. No member has
 * acknowledged a write since such a directory was created, so the store migrates it automatically.
 */

import type { MemberFlags } from '../config/flags.ts';
import { etcdSegments } from '../directory/etcd-files.ts';
import { hasMember } from '../directory/files.ts';
import type { Log } from '../log/logger.ts';
import { EtcdLog } from '../takeover/etcd-log.ts';
import { restore } from './restore.ts';

/** @throws DataError, or an error of the disk */
export async function migrateEtcdutlRestore(flags: MemberFlags, log: Log): Promise<void> {
  const { dataDir, etcdDataDir: source, walDir } = flags;
  const segments = etcdSegments(source, walDir);
  if (hasMember(dataDir) || segments.length !== 1) return;
  const onProgress = (): void => {};
  // Ignore read errors. If the directory is not migrated here, `checkEtcdData` rejects it, and explains what to do.
  const found = await EtcdLog.read(segments, onProgress).catch(() => null);
  if (found?.isUnused !== true) return;
  log('info', 'taking over a directory that etcdutl has restored', { directory: source });
  const options = { source, skipHashCheck: true, bumpRevision: undefined, onProgress };
  for (const { verdict, text } of (await restore(options, flags)).findings) {
    if (verdict !== 'ok') log('warn', 'the restored data needs attention', { cause: text });
  }
}
