/** The file of the audit log. */

import { messageOf } from '../../../common/message-of.ts';
import { phrase, setting } from '../../../common/phrase.ts';
import { PhrasedError } from '../../../common/phrased-error.ts';
import { systemCodeOf } from '../../../common/system-remedy.ts';
import {
  LineFile,
  type LineFileOptions,
  maxBufferedBytes,
  type OpenFile,
  openFile,
} from '../log/line-file.ts';
import type { Problem, Problems } from '../log/problems.ts';

export interface AuditFileOptions extends Pick<LineFileOptions, 'file' | 'clock'> {
  readonly problems: Pick<Problems, 'set'>;
}

/** @throws Error that names the flag, when the file cannot be opened */
export function openAuditFile(path: string): Promise<OpenFile> {
  return openFile(path, 0o600).catch((error: unknown) => {
    const remedy = 'specify a writable file in an existing directory, or a pipe that has a reader';
    throw new PhrasedError(
      phrase`cannot open ${setting('audit-log')} (${messageOf(error)}): ${remedy}`,
      { cause: error },
    );
  });
}

export class AuditFile extends LineFile {
  constructor({ file, clock, problems }: AuditFileOptions) {
    const report = (error: Error | null): void =>
      problems.set('audit-log', error && problemOf(error, file.volume.path));
    super({ file, clock, report });
  }
}

function problemOf(error: Error, file: string): Problem {
  const remedy = ['ENOSPC', 'EDQUOT', 'EFBIG'].includes(systemCodeOf(error) ?? '')
    ? 'free up space on its disk, or rotate it'
    : 'check its directory, its permissions and its disk, or the program that reads it';
  return {
    what: 'the audit log cannot be written',
    cause: messageOf(error),
    remedy: `${remedy}. The member keeps serving, and buffers up to ${maxBufferedBytes >> 20} MiB of lines until the file can be written`,
    details: { file },
  };
}
