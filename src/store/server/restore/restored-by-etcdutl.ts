/**
 * Scripts restore a backup with `etcdutl snapshot restore`, and then start etcd. In such a directory, no member has
 * acknowledged anything yet, so the store takes it over without asking.
 */

import type { MemberFlags } from '../config/flags.ts';
import { etcdSegments } from '../directory/etcd-files.ts';
import { hasMember } from '../directory/files.ts';
import type { Log } from '../log/logger.ts';
import { EtcdLog } from '../takeover/etcd-log.ts';
import { restore } from './restore.ts';

/** @throws DataFault, or an error of the disk */
export async function takeOverRestored(flags: MemberFlags, log: Log): Promise<void> {
  const { dataDir, etcdDataDir: source, walDir } = flags;
  const segments = etcdSegments(source, walDir);
  if (hasMember(dataDir) || segments.length !== 1) return;
  const onProgress = (): void => {};
  // Every other directory gets a refusal that says what to do.
  const found = await EtcdLog.read(segments, onProgress).catch(() => null);
  // etcdutl writes the members in term 1, and a snapshot of them. etcd's first leader has term 2.
  if (found?.last.term !== 1 || found.snapshot.index !== found.last.index) return;
  log('info', 'taking over a directory that etcdutl has restored', { directory: source });
  await restore({ source, skipHashCheck: true, bumpRevision: undefined, onProgress }, flags);
}
