/** A read that the system has failed. No byte was seen, so the file may be intact, and the next read may work. */

import { systemCodeOf } from '../common/system-remedy.ts';

/** Limits, permissions and wrong paths. They say nothing about the file or its disk. */
const ofSetup: readonly string[] = [
  'EMFILE',
  'ENFILE',
  'EACCES',
  'EPERM',
  'ENOENT',
  'ENOTDIR',
  'ELOOP',
];

export function isOfDisk(error: unknown): boolean {
  const code = systemCodeOf(error);
  return code !== null && !ofSetup.includes(code);
}

export class ReadFailure extends Error {
  readonly path: string;
  /** Both are those of the system's error. */
  readonly code: string | undefined;
  readonly syscall: string;

  constructor(path: string, cause: NodeJS.ErrnoException) {
    super(`${path} cannot be read: ${cause.message}`, { cause });
    this.path = path;
    this.code = systemCodeOf(cause) ?? cause.code;
    this.syscall = cause.syscall ?? 'read';
  }
}

/** The failed read that is an error, or has caused it. */
export function readFailureOf(error: unknown): ReadFailure | null {
  if (error instanceof ReadFailure) return error;
  if (!(error instanceof Error)) return null;
  // The error of a listing names its directory, so no caller needs to wrap it.
  const { syscall, path } = error as NodeJS.ErrnoException;
  if (syscall === 'scandir' && path !== undefined && isOfDisk(error))
    return new ReadFailure(path, error);
  return readFailureOf(error.cause);
}
