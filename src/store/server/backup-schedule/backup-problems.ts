/** The problems that the backup schedule reports to the operator. */

import { VolumeTimeoutError } from '../../../common/auxiliary-volume.ts';
import { formatDuration } from '../../../common/format-duration.ts';
import { messageOf } from '../../../common/message-of.ts';
import { bareSetting, phrase, setting, type Text } from '../../../common/phrase.ts';
import { whenSafeToReplace } from '../../../common/replacement-advice.ts';
import { systemCodeOf } from '../../../common/system-remedy.ts';
import { isDiskFull } from '../../../persistence/disk/disk.ts';
import { corruptionOf } from '../../../persistence/integrity/file-corruption.ts';
import { TempFileError } from '../backup/temp-file.ts';
import { remedyFor } from '../log/failed-tasks.ts';
import type { Problem } from '../log/problems.ts';

/** A new backup failed its checksum when it was read back. */
export class BackupVerificationError extends Error {
  override readonly name: string = 'BackupVerificationError';
}

export function backupFailedProblem(error: unknown, directory: string): Problem {
  return {
    what: 'a scheduled backup has failed',
    cause: messageOf(error),
    remedy: phrase`${remedyOf(error, directory)}. The member retries automatically`,
  };
}

function remedyOf(error: unknown, directory: string): Text {
  const code = systemCodeOf(error);
  if (error instanceof TempFileError) return 'free up space on the disk of the data directory';
  if (isDiskFull(error))
    return phrase`free up space on the disk of ${directory}, or lower ${setting('backup-keep')}: the disk needs room for that many backups plus one`;
  if (error instanceof VolumeTimeoutError || error instanceof BackupVerificationError)
    return phrase`check the disk or the file server of ${directory}, or choose another ${bareSetting('backup-dir')}`;
  if (corruptionOf(error) !== null)
    return `replace this member, because its data files are damaged. ${whenSafeToReplace}`;
  if (code === 'EROFS')
    return `make ${directory} writable: mount it for writing, or add it to ReadWritePaths in systemd`;
  if (code === 'ENOENT')
    return `check that ${directory} is mounted, and that no program empties it`;
  return remedyFor(error);
}

/** Builds the warning for an overdue backup. `ageMs` is the age of the last valid backup, or null if there is none. */
export function backupOverdueProblem(
  ageMs: number | null,
  intervalMs: number,
  delayReason: string,
): Problem {
  const last =
    ageMs === null
      ? 'no valid backup exists'
      : `the last valid backup is ${formatDuration(ageMs)} old`;
  return {
    what: 'a backup is overdue',
    cause: `${last}, and the interval is ${formatDuration(intervalMs)}: ${delayReason}`,
    remedy: phrase`resolve the other warnings of this member. If backups take longer than ${setting('backup-interval')}, raise the interval`,
  };
}

export const backupCorruptProblem = (paths: readonly string[]): Problem => ({
  what: 'a backup is damaged',
  cause: `SHA-256 checksum mismatch: ${paths.join(', ')}`,
  remedy:
    'check that disk, and delete the file. It does not count towards the number of retained backups',
});
