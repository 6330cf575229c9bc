/** The errors of the storage engine. */

import { problemText } from '../../persistence/integrity/file-corruption.ts';

/** A machine-readable classification of an `EngineFault`. */
export type EngineProblem =
  /** A file is corrupt or truncated. */
  | 'damaged'
  /** A file listed in the manifest is missing. */
  | 'missing'
  /** A file was written by a newer version. */
  | 'newerFormat'
  /** A disk write has failed. `flush` retries. */
  | 'failed'
  /** The engine was closed. */
  | 'closed';

/** A file is corrupt, or disk I/O has failed. The message names the file, and the offset if it is known. */
export class EngineFault extends Error {
  readonly problem: EngineProblem;
  /** The file, and the position in it if that is known. */
  readonly where: string;
  /** The description of the error, without the location. */
  readonly what: string;

  constructor(problem: EngineProblem, where: string, what: string, cause?: unknown) {
    super(problemText(problem, where, what), cause === undefined ? {} : { cause });
    this.name = 'EngineFault';
    this.problem = problem;
    this.where = where;
    this.what = what;
  }
}

/** Formats the path of a file for error messages. */
export function pathIn(directory: string, file: string): string {
  return `${directory}/${file}`;
}
