/** The flags for scheduled backups. */

import { join, resolve, sep } from 'node:path';
import { phrase, setting } from '../../../common/phrase.ts';
import type { DirectoryFlags } from './directory-flags.ts';
import { FlagError } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';

export interface BackupFlags {
  /** An absolute path. */
  readonly directory: string;
  readonly intervalMs: number;
  /** How many valid backups to keep. */
  readonly keep: number;
}

/** The subdirectories of a data directory whose files a member deletes. */
const managedDirectories = ['state', 'damaged'] as const;

const isWithin = (path: string, outer: string): boolean =>
  join(path, sep).startsWith(join(resolve(outer), sep));

export function backupFlagsOf(
  rawFlags: RawFlags,
  { dataDir, walDir }: DirectoryFlags,
): BackupFlags | null {
  const intervalMs = Math.min(rawFlags.duration('backup-interval'), Number.MAX_SAFE_INTEGER);
  const keep = rawFlags.integer('backup-keep', 1);
  const configuredDir = rawFlags.text('backup-dir');
  if (configuredDir === '') {
    const dependentFlag = (['backup-interval', 'backup-keep'] as const).find((name) =>
      rawFlags.has(name),
    );
    if (dependentFlag === undefined) return null;
    throw new FlagError(
      phrase`${setting(dependentFlag)} needs ${setting('backup-dir')}, the directory for the backups`,
    );
  }
  if (/^[a-z][a-z\d+]*:\/\//i.test(configuredDir)) {
    throw new FlagError(
      phrase`${setting('backup-dir')} must be a local directory, got the URL ${configuredDir}`,
    );
  }
  const directory = resolve(configuredDir);
  const memberDirs = walDir === null ? [dataDir] : [dataDir, walDir];
  const isManaged = managedDirectories.some((name) => isWithin(directory, join(dataDir, name)));
  if (isManaged || memberDirs.some((path) => resolve(path) === directory)) {
    throw new FlagError(
      phrase`${setting('backup-dir')} needs a directory of its own: ${configuredDir} holds the member's data`,
    );
  }
  if (memberDirs.some((path) => isWithin(directory, path))) {
    rawFlags.notices.push({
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
