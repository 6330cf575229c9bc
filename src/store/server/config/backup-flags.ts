/** The flags for scheduled backups. */

import { join, resolve, sep } from 'node:path';
import { phrase, setting } from '../../../common/phrase.ts';
import type { DirectoryFlags } from './directory-flags.ts';
import { FlagFault } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';

export interface BackupFlags {
  /** An absolute path. */
  readonly directory: string;
  readonly intervalMs: number;
  /** How many valid backups to keep. */
  readonly keep: number;
}

/** The subdirectories of a data directory whose files a member deletes. */
const managed = ['state', 'damaged'] as const;

const isWithin = (path: string, outer: string): boolean =>
  join(path, sep).startsWith(join(resolve(outer), sep));

export function backupsOf(
  given: RawFlags,
  { dataDir, walDir }: DirectoryFlags,
): BackupFlags | null {
  const intervalMs = Math.min(given.duration('backup-interval'), Number.MAX_SAFE_INTEGER);
  const keep = given.count('backup-keep', 1);
  const named = given.text('backup-dir');
  if (named === '') {
    const lone = (['backup-interval', 'backup-keep'] as const).find((name) => given.has(name));
    if (lone === undefined) return null;
    throw new FlagFault(
      phrase`${setting(lone)} needs ${setting('backup-dir')}, the directory for the backups`,
    );
  }
  if (/^[a-z][a-z\d+]*:\/\//i.test(named)) {
    throw new FlagFault(
      phrase`${setting('backup-dir')} must be a local directory, got the URL ${named}`,
    );
  }
  const directory = resolve(named);
  const own = walDir === null ? [dataDir] : [dataDir, walDir];
  const isManaged = managed.some((name) => isWithin(directory, join(dataDir, name)));
  if (isManaged || own.some((path) => resolve(path) === directory)) {
    throw new FlagFault(
      phrase`${setting('backup-dir')} needs a directory of its own: ${named} holds the member's data`,
    );
  }
  if (own.some((path) => isWithin(directory, path))) {
    given.remarks.push({
      level: 'warn',
      msg: "the backups are inside the member's directory",
      fields: {
        cause: 'the backups are lost when that directory is lost or emptied',
        remedy: phrase`put ${setting('backup-dir')} on another disk, or copy the backups to another machine`,
      },
    });
  }
  return { directory, intervalMs, keep };
}
