/** A common representation of file corruption, for all components that detect it. */

import { isError } from '../../common/realm.ts';
import { systemCodeOf } from '../../common/system-remedy.ts';
import { isDiskError, ReadError } from '../disk/read-error.ts';

/** File corruption: a file was modified or truncated, or is missing. */
export interface FileCorruption {
  /** The path of the file, and the position in it if that is known. */
  readonly where: string;
  /** What is wrong, as a sentence without its full stop. */
  readonly what: string;
}

const isCorruption = (problem?: string): boolean => problem === 'damaged' || problem === 'missing';

/**
 * Extracts the description of file corruption from an error or its causes, or returns null. Works for errors from both
 * the log store and the storage engine.
 */
export function corruptionOf(error: unknown): FileCorruption | null {
  if (!isError(error)) return null;
  const { problem, where, what } = error as Partial<FileCorruption> & { readonly problem?: string };
  if (isCorruption(problem) && where !== undefined && what !== undefined) return { where, what };
  return corruptionOf(error.cause);
}

export const corruptionText = ({ where, what }: FileCorruption): string =>
  `${where} is damaged: ${what}`;

export const missingText = 'the file is missing';
export const changedText = 'the file has changed since it was written';

/** Formats the first part of a storage error message: the file and what is wrong with it. */
export const problemText = (problem: string, where: string, what: string): string =>
  isCorruption(problem) ? corruptionText({ where, what }) : `${where}: ${what}`;

/** One step of a scrub, the background integrity check of files in use. */
export interface ScrubStep {
  /** The number of bytes read in this step. */
  readonly bytes: number;
  /** Set if this step found a corrupt file and rewrote it from memory. Describes the corruption. */
  readonly repaired?: FileCorruption;
}

type CorruptionErrorFactory = (problem: 'damaged' | 'missing', what: string) => Error;

/**
 * Classifies the error from reading a file that must exist.
 *
 * @param createError creates the error for a file that is gone
 */
export function classifyReadError(
  path: string,
  error: unknown,
  createError: CorruptionErrorFactory,
): unknown {
  const code = systemCodeOf(error);
  if (code === 'ENOENT') return createError('missing', missingText);
  if (code === 'EISDIR') return createError('damaged', 'the file was replaced by a directory');
  return isDiskError(error) ? new ReadError(path, error as Error) : error;
}

/**
 * The maximum number of read attempts. The limit is high, because the replica restarts if all attempts fail, which may
 * force an election.
 */
const maxReadAttempts = 8;

/**
 * Reads a file that must exist, and retries after I/O errors.
 *
 * @throws the error that `classifyReadError` returns
 */
export async function readWithRetries<Result>(
  path: string,
  read: () => Promise<Result>,
  createError: CorruptionErrorFactory,
): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read();
    } catch (cause) {
      const error = classifyReadError(path, cause, createError);
      if (!(error instanceof ReadError) || attempt === maxReadAttempts) throw error;
    }
  }
}
