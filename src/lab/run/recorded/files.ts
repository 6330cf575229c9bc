/** Reads the files in the directory of a run. */

import { closeSync, existsSync, openSync, readdirSync, readSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { readTextFile, TextFileError } from '../../../common/text-file.ts';
import { RunFileError } from './run-file-error.ts';

/** The name of the request log. Only `raftwright test -w store` writes this file. */
export const storeCallsName = 'calls.jsonl';

export class RunFiles {
  readonly directory: string;

  /** @throws RunFileError when the directory does not exist */
  constructor(directory: string) {
    this.directory = directory;
    let isDirectory: boolean;
    try {
      isDirectory = statSync(directory).isDirectory();
    } catch {
      throw new RunFileError(`${directory}: no such directory`);
    }
    if (!isDirectory) throw new RunFileError(`${directory} is not a directory`);
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  has(name: string): boolean {
    return existsSync(this.path(name));
  }

  /**
   * Reads a file in the run directory as text. Returns null if it does not exist.
   *
   * @throws RunFileError when it cannot be read
   */
  text(name: string): string | null {
    const path = this.path(name);
    if (!existsSync(path)) return null;
    try {
      return readTextFile(path);
    } catch (error) {
      if (!(error instanceof TextFileError)) throw error;
      throw new RunFileError(error.message);
    }
  }

  /** The beginning of a file, up to `bytes`; empty when there is no file. */
  head(name: string, bytes: number): string {
    const path = this.path(name);
    if (!existsSync(path)) return '';
    const file = openSync(path, 'r');
    try {
      const buffer = Buffer.alloc(Math.min(bytes, statSync(path).size));
      return buffer.toString('utf8', 0, readSync(file, buffer, 0, buffer.length, 0));
    } catch (error) {
      throw new RunFileError(`${path} cannot be read: ${(error as Error).message}`);
    } finally {
      closeSync(file);
    }
  }

  /** Lists the files in a subdirectory that have this suffix, without the suffix, in natural order. */
  names(subdirectory: string, suffix: string): string[] {
    const path = this.path(subdirectory);
    if (!existsSync(path)) return [];
    return readdirSync(path)
      .filter((name) => name.endsWith(suffix))
      .map((name) => basename(name, suffix))
      .sort(compareNatural);
  }
}

/** Compares names in natural order: n2 sorts before n10. */
export function compareNatural(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true });
}
