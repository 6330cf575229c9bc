import { DataError } from '../directory/data-error.ts';

/** Thrown when a file is corrupt or is not a backup. The caller may fall back to another backup file. */
export class InvalidBackupError extends DataError {
  /** The part of the error message that names the file and the problem, without the suggested fix. */
  readonly problem: string;

  constructor(problem: string, advice?: string) {
    // The error needs a startup error code, because it can occur while a member migrates an etcd data directory.
    super(advice === undefined ? problem : `${problem}. ${advice}`, { code: 'DIRECTORY_DAMAGED' });
    this.problem = problem;
  }
}
