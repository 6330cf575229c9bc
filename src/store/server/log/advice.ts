/** Describes why a member cannot start or has stopped, as an error code and a message that includes the remedy. */

import type { Text } from '../../../common/phrase.ts';
import { type FailureCode, PhrasedError, textOf } from '../../../common/phrased-error.ts';
import { systemCodeOf, withRemedy } from '../../../common/system-remedy.ts';
import { type StoreProblem, StoreRefusal } from '../../../persistence/index.ts';
import { refusalText } from '../../../persistence/refusal.ts';
import { EngineFault } from '../../lsm/index.ts';

export interface Failure {
  /** A `FailureCode`, the code of a failed system call, or `FAILED`. */
  readonly code: string;
  readonly text: Text;
}

const codes: { readonly [Problem in StoreProblem | 'closed']?: FailureCode } = {
  damaged: 'DIRECTORY_DAMAGED',
  missing: 'DIRECTORY_DAMAGED',
  otherNode: 'DIRECTORY_MISMATCH',
  newerFormat: 'VERSION_TOO_OLD',
  inUse: 'DIRECTORY_IN_USE',
};

const isStorageError = (error: unknown): error is StoreRefusal | EngineFault =>
  error instanceof StoreRefusal || error instanceof EngineFault;

function codeOf(error: unknown): string {
  const storageCode = isStorageError(error) ? codes[error.problem] : null;
  const specificCode = error instanceof PhrasedError ? error.failureCode : storageCode;
  return specificCode ?? systemCodeOf(error) ?? 'FAILED';
}

/** @param directory the data directory */
export function failureOf(error: unknown, directory: string): Failure {
  const code = codeOf(error);
  // The operator needs the same advice for a corrupt table as for a corrupt log.
  if (isStorageError(error) && error.problem !== 'closed') {
    const { problem, where, what, cause } = error;
    return { code, text: refusalText(problem, where, what, directory, cause) };
  }
  return { code, text: withRemedy(textOf(error), error) };
}

/** Explains why a running member has halted. `reason`, with its stack trace, is shown only for an unknown error. */
export function failureOfHalt(reason: string, cause: unknown, directory: string): Failure {
  if (isStorageError(cause) || cause instanceof PhrasedError) return failureOf(cause, directory);
  return { code: codeOf(cause), text: withRemedy(reason, cause) };
}
