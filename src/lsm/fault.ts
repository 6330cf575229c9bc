/** What goes wrong with files, as errors that name the file and the place. */

import { problemText } from '../persistence/file-damage.ts';

/** The kind of problem, for programs. */
export type EngineProblem =
  /** A file has changed, or a part of it is missing. */
  | 'damaged'
  /** A file that the manifest names is gone. */
  | 'missing'
  /** A newer version of this program has written it. */
  | 'newerFormat'
  /** The disk has refused a write. `flush` tries again. */
  | 'failed'
  /** The engine was closed. */
  | 'closed';

/** A file is damaged, or the disk refuses something. The message names the file and the place. */
export class EngineFault extends Error {
  readonly problem: EngineProblem;
  /** The file, and the position in it if that is known. */
  readonly where: string;
  readonly what: string;

  constructor(problem: EngineProblem, where: string, what: string, cause?: unknown) {
    super(problemText(problem, where, what), cause === undefined ? {} : { cause });
    this.name = 'EngineFault';
    this.problem = problem;
    this.where = where;
    this.what = what;
  }
}

/** A place in a file, for messages. */
export function placeIn(directory: string, file: string): string {
  return `${directory}/${file}`;
}
