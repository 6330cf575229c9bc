/** The file that `--bin` names. */

import { accessSync, constants, statSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';

function isFile(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** A name without a folder is a file of the working directory, or else a program in `PATH`. Others stay as they are. */
export function findProgram(bin: string, searchPath: string = process.env['PATH'] ?? ''): string {
  if (basename(bin) !== bin || isFile(bin, constants.F_OK)) return bin;
  const paths = searchPath.split(delimiter).map((folder) => join(folder, bin));
  return paths.find((path) => isFile(path, constants.X_OK)) ?? bin;
}
