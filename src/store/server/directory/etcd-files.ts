/** Recognises the files of etcd, which may be in the same directory as those of the store. */

import { join } from 'node:path';
import { namesIn } from './files.ts';

export const etcdSegmentsIn = (directory: string): string[] =>
  namesIn(directory)
    .filter((name) => /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/.test(name))
    .map((name) => join(directory, name));

/** The files of etcd's write-ahead log, in order. */
export function etcdSegments(directory: string, walDir: string | null): string[] {
  const inWalDir = walDir === null ? [] : etcdSegmentsIn(walDir);
  return inWalDir.length > 0 ? inWalDir : etcdSegmentsIn(join(directory, 'member', 'wal'));
}

/**
 * Whether a directory contains etcd's database or log. A member/wal folder alone does not prove that, because this
 * store's `--wal-dir` may have the same path.
 */
export const isEtcdDirectory = (directory: string): boolean =>
  namesIn(join(directory, 'member')).includes('snap') || etcdSegments(directory, null).length > 0;
